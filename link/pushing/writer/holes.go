package writer

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// At the same offsets, the time of a copy depends on the holes between its records, and on the distance.

const (
	// holeSamples is how many pages of a range are read to estimate its holes. Compaction leaves more of them in older records.
	holeSamples = 3
	// searchTime is how long a survey reads whole tables for a later end of their fillers. The plan of a move reads searchBytes of each.
	searchTime, searchBytes = 15 * time.Second, 16 << 20
)

func (s *surveyor) countHoles(limits func() pushplan.FillLimits, enough func() bool) (err error) {
	f, at := &s.found, s.log.Offsets()
	from := max(f.Start, f.Own, f.Local)
	later, earlier := holesIn(s.ctx, s.log, from, at.LastStable), holesIn(s.ctx, s.log, f.Start, min(from, at.LastStable))
	f.Holes, f.EarlierHoles, f.Empty, f.Bytes = later.Runs, earlier.Runs, later.Empty+earlier.Empty, at.Size
	if !s.Compacted || f.Empty == 0 {
		return nil
	}
	t := tableOf(s.ctx, s.log, at.BufferStart(), limits())
	t.enough = enough
	if f.IsFull { // a later end follows, and must be newer than all records before this one
		f.Fill, _, err = t.planByLastBatches()
	} else {
		f.Fill, err = t.planFill()
	}
	f.Unfilled = t.unfilled(f.Fill)
	return err
}

func (l *Leader) fillLimits(topic kafka.TopicID) pushplan.FillLimits {
	img := l.Broker.Metadata.Image()
	passes := stored.Moves(img, img.Mirrors[topic], l.Link)
	return pushplan.FillLimitsOf(cmp.Or(img.Topics[topic], &meta.Topic{}).Configs, l.Broker.Now().UnixMilli(), passes)
}

func holesIn(ctx context.Context, l log, from, to kafka.Offset) pushplan.HoleCount {
	return sample(ours(ctx, l, from, to)).HoleCount
}

// SampleHoles reads some pages of a partition of another cluster.
func SampleHoles(remote source.Partition, at pushplan.Bounds) moveplan.HoleSample {
	return sample(theirs(remote, at.Start, at.Start, at.Stable))
}

// SampleCommits estimates how many commits such a partition has got since an offset.
func SampleCommits(remote source.Partition, at pushplan.Bounds, since kafka.Offset) int64 {
	return sample(theirs(remote, at.Start, max(since, at.Start), at.Stable)).Runs
}

var errReadEnough = errors.New("the sample has ended")

// SampleFill plans the fillers of such a partition as a survey would, and also returns the holes that they leave. If it cannot read enough for that,
// it expects none. A survey decides again before the copy.
func SampleFill(remote source.Partition, at pushplan.Bounds, limits pushplan.FillLimits,
	search func(ms int64) (kafka.Offset, error)) (pushplan.FillPart, pushplan.HoleCount) {
	whole, left := theirs(remote, at.Start, at.Start, at.Stable), searchBytes
	t := table{Range: whole, FillLimits: limits, search: search, enough: func() bool { return false }}
	t.Read = func(from kafka.Offset) (compare.Page, error) {
		if left <= 0 {
			return compare.Page{}, errReadEnough
		}
		page, err := whole.Read(from)
		left -= max(bytesOf(page), searchBytes/256) // a page can have only markers
		return page, err
	}
	part, err := t.planFill()
	if err != nil {
		return pushplan.FillPart{To: at.Stable}, pushplan.HoleCount{}
	}
	t.Range = whole
	return part, t.unfilled(part)
}

func bytesOf(page compare.Page) (bytes int) {
	for _, b := range page.Batches {
		bytes += len(b)
	}
	return bytes
}

// sample estimates what a range has from some of its pages.
func sample(r compare.Range) moveplan.HoleSample {
	s, from := moveplan.HoleSample{Offsets: int64(r.To - r.From)}, r.From
	for n := kafka.Offset(holeSamples); n > 0 && from < r.To; n-- {
		page, err := r.Read(from)
		if err != nil || page.Next <= from {
			break // retention has passed it. An estimate must not refuse a command
		}
		read := min(page.Next, r.To)
		end := max(read, from+(r.To-from)/n)
		scale := float64(end-from) / float64(read-from)
		s.HoleCount = s.Plus(holesOf(page, from, read).Times(scale))
		s.Bytes += scale * float64(bytesOf(page))
		s.Batches += scale * float64(len(page.Batches))
		if len(page.Batches) > 0 {
			s.Codec = page.Batches[0].Codec()
		}
		from = end
	}
	return s
}

func holesOf(page compare.Page, from, to kafka.Offset) pushplan.HoleCount {
	found, next := pushplan.HoleCount{Empty: int64(to - from)}, from
	_ = compare.Range{From: from, To: to, Read: func(kafka.Offset) (compare.Page, error) { return page, nil }}.Offsets(
		func(first, after kafka.Offset) bool {
			if first > next {
				found.Runs++
			}
			next, found.Empty = after, found.Empty-int64(after-first)
			return true
		}) // the copy reports a damaged batch
	if next < to {
		found.Runs++
	}
	return found
}
