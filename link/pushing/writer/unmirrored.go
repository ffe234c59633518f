package writer

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/recovery/stranded"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// A source that fails has records that were not mirrored. If it keeps them, its topic joins two histories.

const (
	// A partition's unmirrored records are read up to keyedBytes if their keys matter. The first sampleBytes have the transactions that adjoin
	// the stop point.
	keyedBytes, sampleBytes = 64 << 20, 4 << 20
	// keysMax limits the different keys of a partition, and producersMax its producers and schema IDs.
	keysMax, producersMax = 100_000, 64
	// KeysShown is how many keys a message names.
	KeysShown = 10
)

// unmirrored collects what the records of the source's own producers have.
type unmirrored struct {
	pushplan.Unmirrored
	keyed  bool
	keys   map[string]bool
	first  kafka.Offset
	bytes  int
	rhythm pushplan.Rhythm
	// unread has the ranges that were too long.
	unread []meta.OffsetRange
}

func newUnmirrored(keyed bool) *unmirrored {
	return &unmirrored{keyed: keyed, keys: map[string]bool{}, first: kafka.NoOffset}
}

// read adds a range of the source. pushed gets the offset of each batch that a push has written, and says whether others can follow.
func (u *unmirrored) read(r compare.Range, pushed func(kafka.Offset) (more bool)) error {
	return r.Batches(func(b batch.Batch) (bool, error) {
		if b.ProducerID() == pushplan.RepairProducer {
			return true, nil
		}
		if b.ProducerID() == pushplan.PushProducer {
			return pushed(b.BaseOffset()), nil
		}
		u.Partial = u.bytes > keyedBytes || !u.keyed && u.bytes > sampleBytes || len(u.keys) > keysMax
		from := max(b.BaseOffset(), r.From)
		if u.Partial {
			u.unread = append(u.unread, meta.OffsetRange{From: from, To: r.To})
			return false, nil
		}
		u.bytes += len(b)
		n := min(int64(b.Count()), int64(min(b.NextOffset(), r.To)-from))
		u.NewestMs = max(u.NewestMs, b.MaxTimestamp())
		u.End = b.NextOffset()
		u.rhythm.Add(b.MaxTimestamp())
		u.Records += n
		if u.first == kafka.NoOffset {
			u.first = from
		}
		if b.IsTransactional() && len(u.Producers) < producersMax && !slices.Contains(u.Producers, b.ProducerID()) {
			u.Producers = append(u.Producers, b.ProducerID())
		}
		if b.IsTransactional() {
			u.Transactional += n
		}
		if !u.keyed {
			return true, nil
		}
		return true, r.Records(b, u.add)
	})
}

// readLast notes only where and when a range ends that was too long to read.
func (u *unmirrored) readLast(r compare.Range) error {
	return r.Batches(func(b batch.Batch) (bool, error) {
		if !pushplan.Pushed(b) {
			u.NewestMs = max(u.NewestMs, b.MaxTimestamp())
			u.End = max(u.End, b.NextOffset())
		}
		return true, nil
	})
}

func (u *unmirrored) add(r batch.Record) {
	if id, is := pushplan.SchemaID(r.Key, r.Value); is && len(u.Schemas) < producersMax {
		u.Schemas = append(u.Schemas, id)
	}
	if r.Key == nil || u.keys[string(r.Key)] {
		return
	}
	u.keys[string(r.Key)], u.Keys, u.bytes = true, u.Keys+1, u.bytes+len(r.Key)
	if u.Keys <= KeysShown {
		u.SomeKeys = append(u.SomeKeys, fmt.Sprintf("%.60q", r.Key))
	}
}

// readUnmirrored reads what the source has before the pushed records, and after them.
func (s *surveyor) readUnmirrored() error {
	f := &s.found
	from := f.Stop
	for _, at := range []kafka.Offset{f.Committed, f.Tail} {
		if at != kafka.NoOffset {
			from = min(from, at)
		}
	}
	if f.Diverged != "" {
		from = min(from, f.Same)
	}
	u, rest := newUnmirrored(s.Keyed), f.Target.Stable
	if s.gap > f.Stop { // an interrupted failback has pushed the records between two gaps
		if err := u.read(theirs(s.remote, f.Target.Start, from, min(s.gap, rest)), func(at kafka.Offset) bool { return at < f.Stop }); err != nil {
			return err
		}
		from = s.gap
	}
	err := u.read(theirs(s.remote, f.Target.Start, from, f.Target.Stable), func(at kafka.Offset) bool {
		if s.Keyed && s.gap > f.Stop && at < f.Own {
			return true // values that the interrupted failback has let win
		}
		if at >= f.Stop {
			u.Appended, rest = at < f.Own, max(at, f.Same)
		}
		return at < f.Stop // of an earlier outage
	})
	if err == nil {
		err = u.read(theirs(s.remote, f.Target.Start, rest, f.Target.Stable), func(kafka.Offset) bool { return s.Translate })
	}
	for i := 0; i < len(u.unread) && err == nil; i++ {
		var to kafka.Offset
		to, err = stranded.PushedFrom(s.remote, u.unread[i].From, u.unread[i].To)
		u.Records += int64(to - u.unread[i].From)
		if err == nil {
			err = u.readLast(theirs(s.remote, f.Target.Start, max(to-checkedBelow, u.unread[i].From), to))
		}
	}
	u.DueMs = u.rhythm.DueMs(s.StoppedMs, u.NewestMs)
	if f.Target.Stable < f.Target.High { // an open transaction may still commit
		u.Records += int64(f.Target.End - f.Target.Stable)
		u.End = f.Target.End
	}
	f.Unmirrored = u.Unmirrored
	if u.first != kafka.NoOffset {
		f.Tail = u.first
	}
	return err
}
