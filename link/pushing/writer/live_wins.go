package writer

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// LiveWinsQuery gives the keys of the source's own records the values of this cluster.
var LiveWinsQuery = leaders.Query[*Leader, map[kafka.TopicID]Step, Fetched]{Name: "push.live-wins",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in map[kafka.TopicID]Step) ([]Fetched, error) {
		until := l.Broker.Now().Add(RoundTime)
		return each(l, led, func(part leaders.Led) Fetched {
			done, err := l.writeLiveValues(ctx, part, in[part.ID.Topic], until)
			if err != nil {
				return Fetched{Problem: errcode.Problem(err)}
			}
			return Fetched{Done: done}
		}), nil
	}}

// liveValues is how far a partition has got. It is read twice: for the last offset of each key, and for the records there. So few values are in
// memory. Another leader begins again, but writes no key twice.
type liveValues struct {
	mu   sync.Mutex              // held during a round
	last map[string]kafka.Offset // of the keys that are not written yet; NoOffset for a key without a record here
	// searched and written are the next offsets of the two readings. seen is that of the source's records after the pushed ones.
	searched, written, seen kafka.Offset
	// own has the source's own records below ownRead, while a quota holds their reading up.
	own     *unmirrored
	ownRead kafka.Offset
	done    bool
	restamp bool   // the source refuses old timestamps
	repair  Repair // the result of RepairQuery
	// searchEnd keeps the keys of a repair the same in each try. If a retry left a batch out, the first one could still land, after newer values.
	searchEnd *kafka.Offset
}

type valuesKey struct {
	stage     pushplan.Stage
	partition int32
}

// writeLiveValues works for a round.
func (l *Leader) writeLiveValues(ctx context.Context, led leaders.Led, want Step, until time.Time) (done bool, _ error) {
	return l.withValues(ctx, led, want, until, func(r *round, v *liveValues, part pushplan.PushPart) (bool, error) {
		if err := r.findContested(v, part); err != nil {
			return false, err
		}
		if err := r.findValues(v, part); err != nil || len(v.last) > 0 && v.searched < part.Local {
			return false, err
		}
		return r.writeFound(v, part)
	})
}

// withValues calls do with a connection to a partition that has unmirrored records, unless an earlier call was done.
func (l *Leader) withValues(ctx context.Context, led leaders.Led, want Step, until time.Time,
	do func(*round, *liveValues, pushplan.PushPart) (bool, error)) (done bool, _ error) {
	rec, err := l.current(led.ID.Topic, want)
	if err != nil {
		return false, err
	}
	part := stored.PartOf(rec, led.ID.Partition)
	if part.Tail == kafka.NoOffset {
		return true, nil
	}
	kept, _ := l.runOf(rec).values.LoadOrStore(valuesKey{want.Stage, led.ID.Partition}, &liveValues{seen: part.Target})
	v := kept.(*liveValues)
	if !v.mu.TryLock() {
		return false, nil // a round for an earlier coordinator is still waiting for the source
	}
	defer v.mu.Unlock()
	r := &round{writer: newWriter(part), ctx: ctx, leader: l, rec: rec, until: until, oldAfter: time.Minute, repairs: want.Stage == pushplan.Preparing}
	if v.done || r.enough() {
		return v.done, nil
	}
	if r.log, err = logOf(led.MirrorPartition); err != nil {
		return false, errcode.Local(err)
	}
	if r.remote, err = l.remote(ctx, logins.Login{Name: rec.Login}, rec.Target, led.ID.Partition); err != nil {
		return false, err
	}
	defer r.remote.Close()
	r.remote.PatientUntil(until) // all pushes wait for this call
	r.remote.Guard(source.Guard{Check: r.mayWrite})
	if err := r.resume(); err != nil {
		return false, err
	}
	r.Pushed.Target = r.bounds.End
	v.done, err = do(r, v, part)
	if v.done {
		v.last = nil
	}
	return v.done, err
}

func (r *round) writeFound(v *liveValues, part pushplan.PushPart) (done bool, _ error) {
	err := r.writeValues(v, part)
	v.restamp = v.restamp || kafka.CodeOf(err) == kafka.InvalidTimestamp
	return err == nil && (len(v.last) == 0 || v.written >= part.From), err
}

// findContested notes the keys of the source's own records, without those that an earlier round has written.
func (r *round) findContested(v *liveValues, part pushplan.PushPart) error {
	if v.last == nil {
		if err := r.readOwn(v, part); err != nil {
			return err
		}
	}
	later := theirs(r.remote, r.bounds.Start, v.seen, r.bounds.End)
	if r.repairs {
		later.To = min(later.To, r.gapEnd())
	}
	err := later.Batches(func(b batch.Batch) (bool, error) {
		if !r.repairs || b.ProducerID() == pushplan.RepairProducer {
			if err := later.Records(b, func(record batch.Record) { delete(v.last, string(record.Key)) }); err != nil {
				return false, err
			}
		}
		v.seen = min(b.NextOffset(), later.To)
		return true, nil
	})
	if err == nil {
		v.seen = max(v.seen, later.To)
	}
	return err
}

// readOwn sets v.last to the keys of the source's own records. After a throttle, the next round continues where it was.
func (r *round) readOwn(v *liveValues, part pushplan.PushPart) error {
	u, next := v.own, v.ownRead
	if u == nil {
		u, next = newUnmirrored(true), part.Tail
	}
	v.own = nil
	stop := r.log.Entry().Stop
	mixed := r.dense() || stop != nil && stop.Returned > stop.Offset // the source has accepted writes between pushed records
	err := u.read(theirs(r.remote, r.bounds.Start, next, part.Base), func(pushed kafka.Offset) bool {
		next = max(next, pushed)
		return mixed
	})
	if kafka.CodeOf(err) == kafka.ThrottlingQuotaExceeded {
		v.own = u
		v.ownRead = max(next, u.End)
	}
	if err != nil {
		return err
	}
	v.last = make(map[string]kafka.Offset, len(u.keys))
	for key := range u.keys {
		v.last[key] = kafka.NoOffset
	}
	return nil
}

// findValues searches for the last offset of each key.
func (r *round) findValues(v *liveValues, part pushplan.PushPart) (err error) {
	if len(v.last) == 0 {
		return nil
	}
	rest := ours(r.ctx, r.log, v.searched, part.Local)
	v.searched, err = r.readOn(rest, func(b batch.Batch) error {
		return rest.Records(b, func(record batch.Record) {
			if _, is := v.last[string(record.Key)]; is && record.Key != nil {
				v.last[string(record.Key)] = record.Offset
			}
		})
	})
	return err
}

// readOn passes batches to do until the round is over, but at least one. It returns where the next round continues.
func (r *round) readOn(rest compare.Range, do func(batch.Batch) error) (next kafka.Offset, _ error) {
	next = max(rest.From, rest.To)
	err := rest.Batches(func(b batch.Batch) (bool, error) {
		if err := do(b); err != nil || !r.enough() {
			return true, err
		}
		next = b.NextOffset()
		return false, nil
	})
	if err != nil {
		return rest.From, err
	}
	return next, nil
}

// writeValues appends the tombstones, and then the records that findValues has found.
func (r *round) writeValues(v *liveValues, part pushplan.PushPart) error {
	if len(v.last) == 0 {
		return nil
	}
	now := r.leader.Broker.Now().UnixMilli()
	var records []batch.Record
	for _, key := range slices.Sorted(maps.Keys(v.last)) {
		if v.last[key] == kafka.NoOffset {
			records = append(records, batch.Record{Key: []byte(key), Timestamp: now})
		}
	}
	if err := r.appendRecords(records, batch.CodecNone); err != nil {
		return err
	}
	rest := ours(r.ctx, r.log, v.written, part.From) // later records have followed those of the source
	var j joined                                     // each old batch costs a round trip
	flush := func() error {
		full := j
		j = joined{}
		return r.appendRecords(full.records, full.codec)
	}
	next, err := r.readOn(rest, func(b batch.Batch) error {
		err := rest.Records(b, func(record batch.Record) {
			if at, is := v.last[string(record.Key)]; is && at == record.Offset {
				if v.restamp {
					record.Timestamp = now
				}
				j.records = append(j.records, compare.Detached(record))
				j.bytes += sizeOf(record)
				j.codec = b.Codec()
			}
		})
		if err != nil || j.bytes < pageBytes/2 {
			return err
		}
		return flush()
	})
	if err == nil {
		err = cmp.Or(flush(), r.drain(0))
	}
	if err == nil {
		v.written = next
	}
	return err
}

// appendRecords keeps the timestamps of the records, because Kafka Streams restores them as state.
func (r *round) appendRecords(records []batch.Record, codec batch.Codec) error {
	if len(records) == 0 {
		return nil
	}
	for i := range records {
		records[i].Offset = kafka.Offset(i)
	}
	b, err := batch.Build(batch.Spec{Codec: codec, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, records)
	if err != nil {
		return err
	}
	runs, err := b.Runs(0, r.rec.Target.BatchMax, plainMax)
	for i := 0; i < len(runs) && err == nil; i++ {
		err = r.append(runs[i])
	}
	return err
}
