package commitlog

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

// Salvage reads the complete batches of a log that cannot be opened, in the order of their offsets, and skips damaged ones. It
// changes nothing. An error of take stops it.
func Salvage(dir store.Dir, take func(batch.Batch) error) error {
	infos, err := dir.List()
	if err != nil {
		return err
	}
	start := kafka.Offset(0)
	if ck, _, err := readCheckpoint(dir); err == nil && ck != nil {
		start = ck.start
	}
	var bases []kafka.Offset
	for _, info := range infos {
		if base, is := parseName(info.Name, ".log"); is && info.Size > 0 {
			bases = append(bases, base)
		}
	}
	slices.Sort(bases)
	found := salvaged{start: start, next: start, epoch: kafka.NoEpoch, take: take}
	for _, base := range bases {
		g := newSegment(dir, newState(base, 0))
		err := salvageSegment(g, found.add)
		g.kill()
		if err != nil {
			return fmt.Errorf("read segment %s: %w", logName(base), err)
		}
	}
	return found.flush()
}

// salvaged passes on batches with rising offsets and epochs. The CRC does not cover these two fields, so each batch waits for the
// next one. If the next one belongs before it, the header of the waiting batch is damaged.
type salvaged struct {
	start, next kafka.Offset // next is the end of the last batch that was passed on
	epoch       kafka.LeaderEpoch
	waits       batch.Batch
	take        func(batch.Batch) error
}

func (s *salvaged) add(b batch.Batch) error {
	if b.NextOffset() <= s.next || b.BaseOffset() < s.next && s.next > s.start || b.LeaderEpoch() < s.epoch {
		return nil
	}
	if s.waits == nil || b.BaseOffset() >= s.waits.NextOffset() && b.LeaderEpoch() >= s.waits.LeaderEpoch() {
		if err := s.flush(); err != nil {
			return err
		}
	}
	s.waits = slices.Clone(b)
	return nil
}

// flush passes on the waiting batch.
func (s *salvaged) flush() error {
	b := s.waits
	if b == nil {
		return nil
	}
	s.waits, s.next, s.epoch = nil, b.NextOffset(), b.LeaderEpoch()
	return s.take(b)
}

func salvageSegment(g *segment, take func(batch.Batch) error) error {
	shared, err := g.acquire()
	if err != nil {
		return err
	}
	defer shared.release()
	f := lossy{shared.File}
	next := g.base
	s := scanner{file: f, end: f.Size(), chunk: walkChunk}
	for {
		at := s.pos
		b, _, err := s.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && b.CheckCRC() == nil && b.BaseOffset() >= next-searchWindow && b.BaseOffset() <= next+searchWindow &&
			!overlaps(store.LostIn(shared.File), at, s.pos) {
			next = b.NextOffset()
			if err := take(b); err != nil {
				return err
			}
			continue
		}
		if _, ok := errors.AsType[*readError](err); ok {
			return err
		}
		found, err := findBatch(f, at+1, s.end, next)
		if err != nil || found < 0 {
			return err
		}
		s.pos = found
	}
}
