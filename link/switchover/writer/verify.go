package writer

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Verify compares all records of a partition that were pushed, and that both clusters still have. Compaction
// explains a record that only one side has, if its key has a later one.
func (l *Leader) Verify(ctx context.Context, id kafka.PartitionID) (found compare.Verified, err error) {
	img := l.Broker.Metadata.Image()
	rec, topic, part := img.Pushes[meta.PushID(l.Link, id.Topic)], img.Topics[id.Topic], l.Broker.Partitions.Mirror(id)
	if rec == nil || topic == nil || part == nil {
		return found, errors.New("the push was deleted, or its partition is not open on this broker")
	}
	log, err := logOf(part)
	if err != nil {
		return found, err
	}
	remote, err := l.remote(ctx, logins.Login{}, rec.Target, id.Partition, true)
	if err != nil {
		return found, err
	}
	defer remote.Close()
	bounds, err := remote.Bounds()
	if err != nil {
		return found, err
	}
	at, pushed, compacted := log.Offsets(), stored.PartOf(rec, id.Partition), plan.Compacts(topic.Configs["cleanup.policy"])
	found.Here, found.There = compare.Range{From: at.LogStart, To: at.LastStable}, compare.Range{From: bounds.Start, To: bounds.Stable}
	if stored.MethodOf(rec) == plan.TranslateOffsets {
		if pushed.From < at.LogStart && at.LogStart > 0 || pushed.Base < bounds.Start || log.CleanedTo() > pushed.From {
			return found, fmt.Errorf("records were removed since they were pushed with translated offsets, so the others cannot be matched")
		}
		found.HereRead, found.ThereRead = compare.Range{From: pushed.From, To: pushed.Local}, compare.Range{From: pushed.Base, To: pushed.Target}
		found.Agreement, err = compare.Visible{Dense: true, Ours: ours(ctx, log, pushed.From, at.LastStable),
			Theirs: theirs(remote, bounds.Start, pushed.Base, pushed.Target)}.Run()
		return found, err
	}
	from, to := max(at.LogStart, bounds.Start), min(at.LastStable, bounds.Stable)
	if plan.Stage(rec.Stage).Ended() { // both sides may have got other records since
		to = pushed.Local
	}
	to = max(from, to, pushed.Local)
	found.HereRead, found.ThereRead = compare.Range{From: from, To: to}, compare.Range{From: from, To: to}
	v := compare.Visible{Ours: ours(ctx, log, from, to), Theirs: theirs(remote, bounds.Start, from, to)}
	passFillers(&v, stored.FillPart(rec, id.Partition).To, func(kafka.Offset) {})
	if compacted {
		v.Keys = &compare.Keys{}
	}
	if found.Agreement, err = v.Run(); err != nil || found.Mismatch != 0 || !compacted {
		return found, err
	}
	if bounds, err = remote.Bounds(); err != nil { // both cleaners can have used later records
		return found, err
	}
	at = log.Offsets()
	err = errors.Join(v.Keys.ReadLater(compare.OnlyTheirs, ours(ctx, log, to, at.LastStable)),
		v.Keys.ReadLater(compare.OnlyOurs, theirs(remote, bounds.Start, to, bounds.Stable)))
	if kind, first, n := v.Keys.Unexplained(max(at.LogStart, bounds.Start)); n > 0 {
		found.Mismatch, found.Theirs, found.Accepted = kind, first, found.Accepted-n
	}
	return found, err
}

// deletedKeys is the state of checkDeletedKeys between rounds.
type deletedKeys struct {
	home kafka.TopicID // of the log that is compared
	next kafka.Offset
	keys compare.Keys

	// With translated offsets, the keys are divided into shares. For each, the target is read, and then this cluster.
	share, shares uint64
	end           kafka.Offset            // of the target
	values        map[uint64]kafka.Offset // where the target has the last value, by the hash of its key
	readThere     bool
}

// checkDeletedKeys compares all records again if the topic was copied again since it missed tombstones (rule T3). The new copy has neither these
// tombstones nor the values that they deleted, but the target may have the values.
func (r *round) checkDeletedKeys() (done bool, _ error) {
	home, topic := r.log.Entry().Home, r.leader.Broker.Metadata.Image().Topics[r.rec.Topic]
	if home.IsZero() || r.rec.Failback || topic == nil || !plan.Compacts(topic.Configs["cleanup.policy"]) {
		return true, nil
	}
	d, end := &r.deleted, r.Pushed.Target
	if d.home != home {
		*d = deletedKeys{home: home}
	}
	if r.dense() {
		return r.checkTranslatedKeys(d)
	}
	from := min(max(d.next, r.log.Offsets().LogStart, r.bounds.Start), end)
	found, err := compare.Visible{Ours: ours(r.ctx, r.log, from, end), Theirs: theirs(r.remote, r.bounds.Start, from, end), Keys: &d.keys,
		Enough: r.enough}.Run()
	if entry := r.log.Entry(); err != nil || entry.Home != home || entry.Truncations != r.Truncations {
		*d = deletedKeys{}
		return false, err
	}
	if difference := found.Difference("target"); found.Mismatch != 0 {
		return false, errcode.Differs("at offset %d, %s", difference.Offset, difference.Why)
	}
	d.next = found.Theirs
	at := r.log.Offsets()
	if !found.Done || at.LogEnd > end {
		return false, nil
	}
	if _, first, n := d.keys.Unexplained(at.LogStart); n > 0 {
		return false, errDeletedKeys(n, first)
	}
	return true, nil
}

func errDeletedKeys(n int64, first kafka.Offset) error {
	return errcode.Differs("the target still has keys that the source has deleted, because the mirror topic missed their tombstones. The first of %d is "+
		"at offset %d", n, first)
}

// keysAtOnce is how many keys checkTranslatedKeys has in memory.
const keysAtOnce = 1 << 20

var keySeed = maphash.MakeSeed()

// checkTranslatedKeys cannot match records by their offsets. So it looks for keys that have a value on the target, and no record here.
func (r *round) checkTranslatedKeys(d *deletedKeys) (done bool, err error) {
	// Retention may have removed the keys of earlier records here.
	kept := func() kafka.Offset { return r.first.Target + max(r.log.Offsets().LogStart-r.first.Local, 0) }
	from := kept()
	shares := uint64(max(r.Pushed.Target-from, 0))/keysAtOnce + 1
	if d.shares != shares || d.end != r.Pushed.Target {
		*d = deletedKeys{home: d.home, shares: shares, end: r.Pushed.Target}
	}
	for ; d.share < shares; d.share, d.values, d.readThere, d.next = d.share+1, nil, false, 0 {
		if !d.readThere {
			if d.next, err = r.readKeys(d, theirs(r.remote, r.bounds.Start, max(d.next, from), d.end)); err != nil || d.next < d.end {
				return false, err
			}
			d.readThere, d.next = true, 0
		}
		if d.next, err = r.readKeys(d, ours(r.ctx, r.log, d.next, r.Pushed.Local)); err != nil || d.next < r.Pushed.Local {
			return false, err
		}
		// Later records can have let compaction remove those that were read.
		if entry, now := r.log.Entry(), r.log.Offsets(); entry.Home != d.home || entry.Truncations != r.Truncations || now.LogEnd > r.Pushed.Local {
			*d = deletedKeys{}
			return false, nil
		}
		from = kept()
		maps.DeleteFunc(d.values, func(_ uint64, offset kafka.Offset) bool { return offset < from })
		if len(d.values) > 0 {
			return false, errDeletedKeys(int64(len(d.values)), slices.Min(slices.Collect(maps.Values(d.values))))
		}
	}
	return true, nil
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
