package writer

import (
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// deletedKeys is the state of checkDeletedKeys between rounds.
type deletedKeys struct {
	home   kafka.TopicID // of the log that is compared
	next   kafka.Offset
	keys   compare.Keys
	passed bool // later records cannot change that

	// With translated offsets, the keys are divided into shares. For each, the target is read, and then this cluster.
	share, shares uint64
	end           kafka.Offset            // of the target
	values        map[uint64]kafka.Offset // where the target has the last value, by the hash of its key
	readThere     bool
}

// staleKeys counts the keys that have a value on the target, although the source has deleted them.
type staleKeys struct {
	n     int64
	first kafka.Offset // on the target
}

func (s staleKeys) String() string {
	if s.n == 0 {
		return ""
	}
	return fmt.Sprintf("the target still has keys that the source has deleted, because the mirror topic missed their tombstones. The first of %d is "+
		"at offset %d", s.n, s.first)
}

// checkDeletedKeys compares all records again if the topic was copied again since it missed tombstones (rule T3). The new copy has neither these
// tombstones nor the values that they deleted, but the target may have the values.
func (r *round) checkDeletedKeys() (stale staleKeys, done bool, err error) {
	home, d := r.log.Entry().Home, &r.deleted
	if d.home != home {
		*d = deletedKeys{home: home}
	}
	// The cleaner here can have removed a tombstone between the comparison of a continued topic and the start of its push.
	mayLack := !home.IsZero() || r.rec.Merged().Continued && r.log.CleanedTo() > r.first.Local
	if !mayLack || d.passed || r.rec.Failback || !configplan.Compacts(r.retention().Policy) {
		return stale, true, nil
	}
	find := r.findDeletedKeys
	if r.dense() {
		find = r.findTranslatedKeys
	}
	stale, done, err = find(d)
	if entry := r.log.Entry(); entry.Home != home || entry.Truncations != r.Truncations {
		*d = deletedKeys{}
		return stale, false, err
	}
	d.passed = done && stale.n == 0
	return stale, done, err
}

// findDeletedKeys goes on with that comparison, up to the pushed records.
func (r *round) findDeletedKeys(d *deletedKeys) (stale staleKeys, done bool, _ error) {
	kept, end := r.bounds.Start, r.Pushed.Target
	at := r.log.Offsets()
	start := at.BufferStart()
	if r.retention().Deletes() || at.FreedTo > 0 || stored.IsSeamStart(r.leader.Broker.Metadata.Image().Mirrors[r.rec.Topic], r.partition, start) {
		kept = max(kept, start)
	}
	from := min(max(d.next, kept), end)
	found, err := compare.Visible{Ours: ours(r.ctx, r.log, from, end), Theirs: theirs(r.remote, r.bounds.Start, from, end), Keys: &d.keys,
		Enough: r.enough}.Run()
	if err != nil { // the last record of each key decides, so the range can be read again
		return stale, false, err
	}
	if difference := found.Difference("target"); found.Mismatch != 0 {
		return stale, false, errcode.Differs("at offset %d, %s", difference.Offset, difference.Why)
	}
	d.next = found.Theirs
	if !found.Done {
		return stale, false, nil
	}
	if err := d.keys.ReadLater(compare.OnlyTheirs, ours(r.ctx, r.log, end, r.log.Offsets().LastStable)); err != nil {
		return stale, false, err
	}
	_, stale.first, stale.n = d.keys.Unexplained(kept)
	return stale, true, nil
}

// keysAtOnce is how many keys findTranslatedKeys has in memory.
const keysAtOnce = 1 << 20

var keySeed = maphash.MakeSeed()

// findTranslatedKeys cannot match records by their offsets. So it looks for keys that have a value on the target, and no record here.
func (r *round) findTranslatedKeys(d *deletedKeys) (stale staleKeys, done bool, err error) {
	// Retention may have removed the keys of earlier records here.
	kept := func() kafka.Offset { return r.first.Target + max(r.log.Offsets().LogStart-r.first.Local, 0) }
	if d.shares == 0 {
		d.shares, d.end = uint64(max(r.Pushed.Target-kept(), 0))/keysAtOnce+1, r.Pushed.Target
	}
	for ; d.share < d.shares; d.share, d.values, d.readThere, d.next = d.share+1, nil, false, 0 {
		if !d.readThere {
			if d.next, err = r.readKeys(d, theirs(r.remote, r.bounds.Start, max(d.next, kept()), d.end)); err != nil || d.next < d.end {
				return stale, false, err
			}
			d.readThere, d.next = true, 0
		}
		end := r.log.Offsets().LastStable
		if d.next, err = r.readKeys(d, ours(r.ctx, r.log, d.next, end)); err != nil || d.next < end {
			return stale, false, err
		}
		from := kept()
		maps.DeleteFunc(d.values, func(_ uint64, offset kafka.Offset) bool { return offset < from })
		if len(d.values) > 0 {
			return staleKeys{int64(len(d.values)), slices.Min(slices.Collect(maps.Values(d.values)))}, true, nil
		}
	}
	return stale, true, nil
}

// readKeys adds the values of the target, or removes the keys of this cluster.
func (r *round) readKeys(d *deletedKeys, rest compare.Range) (next kafka.Offset, _ error) {
	if d.values == nil {
		d.values = map[uint64]kafka.Offset{}
	}
	return r.readOn(rest, func(b batch.Batch) error {
		return rest.Records(b, func(record batch.Record) {
			switch hash := maphash.Bytes(keySeed, record.Key); {
			case record.Key == nil || hash%d.shares != d.share:
			case d.readThere || record.Value == nil:
				delete(d.values, hash)
			default:
				d.values[hash] = record.Offset
			}
		})
	})
}
