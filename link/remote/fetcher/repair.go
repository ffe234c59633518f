package fetcher

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
)

// startRepair compares the history of a partition with its source beside the loops, so that other partitions do not wait for it. At most
// repairsAtOnce repairs run at a time. Afterwards, findLeaders gets the partition.
func (p *Pool) startRepair(q *part) {
	p.wg.Go(func() {
		if !q.waitUntilDue() {
			return
		}
		select {
		case p.repair <- struct{}{}:
			defer func() { <-p.repair }()
		case <-q.ctx.Done():
			return
		}
		q.align()
		if q.short == 1 && q.waitUntilDue() {
			// This was seen only once. Check again before the next fetch. Otherwise, the source could grow past the mirror meanwhile, and
			// hide the difference.
			q.align()
		}
		if q.ctx.Err() == nil {
			p.lose(q)
		}
	})
}

// waitUntilDue waits until the partition can be checked. It reports false if the partition was dropped.
func (q *part) waitUntilDue() bool {
	if wait := time.Until(q.notBefore); wait > 0 {
		backoff.Sleep(q.ctx, wait)
	}
	return q.ctx.Err() == nil
}

// align finds out where the mirror is in the history of the source, and corrects the mirror: it skips records that the source deleted,
// truncates records that the source lost, or shows a fault.
func (q *part) align() {
	f, err := q.gather()
	if err != nil {
		q.compareFailed(err)
		return
	}
	v := fetchplan.Align(f)
	if v.Course == fetchplan.Jump || v.Course == fetchplan.Truncate {
		if f, v, err = q.confirmHistories(f, v); err != nil {
			q.wait(q.pool.cfg.Load().Backoff)
			return
		}
	}
	switch v.Course {
	case fetchplan.Continue:
		q.unproven.Store(v.Prove)
		q.aligned, q.short = !v.Prove, 0
		q.noEpoch, q.reread = v.Unnamed, v.Reread
		q.wait(q.pool.cfg.Load().Backoff) // if the same happens again soon, wait longer each time
		if fault := q.patient(fetchplan.SourceUnreachable); f.Doubt == fetchplan.DoubtRange && fault != fetchplan.NoFault {
			q.show(fault, fmt.Errorf("the source answers fetches of %s with OFFSET_OUT_OF_RANGE, although its log starts at offset %d and ends "+
				"at %d, and the mirror ends at %d. Check the log of its leader", q.Source, f.SourceStart, f.SourceEnd, f.MirrorEnd))
		}
	case fetchplan.CompareAgain:
		q.unproven.Store(q.unproven.Load() || v.Prove)
		q.wait(q.pool.cfg.Load().Backoff)
		if fault := q.patient(fetchplan.SourceUnreachable); v.Why != nil && fault != fetchplan.NoFault {
			q.show(fault, v.Why)
		}
	case fetchplan.Jump:
		q.jump(f, v)
	case fetchplan.Truncate:
		q.truncate(f, v)
	case fetchplan.ShowFault:
		q.showDifference(v)
	}
}

// compareFailed waits, and shows an error of the source if it lasts.
func (q *part) compareFailed(err error) {
	q.wait(q.pool.cfg.Load().Backoff)
	if fault := q.patient(faultOf(err)); fault != fetchplan.NoFault && (!final(fault) || q.seenTwice(fault, err)) {
		q.show(fault, fmt.Errorf("compare the history of source partition %s with the mirror's: %w", q.Source, err))
	}
}

// confirmHistories compares the histories once more before the mirror skips records or is truncated. One wrong response must not cause
// that.
func (q *part) confirmHistories(f fetchplan.Histories, v fetchplan.Aligned) (fetchplan.Histories, fetchplan.Aligned, error) {
	g, err := q.gather()
	if err != nil {
		return g, v, err
	}
	w := fetchplan.Align(g)
	if w.Course != v.Course || w.Course == fetchplan.Truncate && w.To != v.To {
		return g, fetchplan.Aligned{Course: fetchplan.CompareAgain, Prove: v.Prove}, nil
	}
	w.To = min(w.To, v.To) // the next comparison finds records that were deleted in between
	return g, w, nil
}

// gather asks the source and the mirror.
func (q *part) gather() (fetchplan.Histories, error) {
	f := fetchplan.Histories{Doubt: q.doubt, Source: q.Source, Known: !q.SourceID.IsZero() || !q.topicID.IsZero()}
	leaders, err := q.pool.src.Leaders(q.ctx, q.Source.Topic, true)
	leader, _, err := q.choose(leaders, err)
	if err != nil {
		return f, err
	}
	f.SourceEpoch = leader.Epoch
	f.Saves = q.Saver != nil && q.Saver.Saves()
	o := q.Target.Offsets()
	f.TruncatedUnder, f.TruncatedTo = q.cutUnder, q.cutTo
	f.Generation, f.MirrorStart, f.MirrorEnd, f.Open = o.Generation, o.LogStart, o.LogEnd, o.LastStable < o.LogEnd
	if f.SourceStart, err = q.pool.src.ListOffset(q.ctx, q.Source, -2); err != nil {
		return f, err
	}
	if f.SourceEnd, err = q.pool.src.ListOffset(q.ctx, q.Source, -1); err != nil {
		return f, err
	}
	if f.Doubt == fetchplan.DoubtOpen {
		if f.SourceStable, err = q.pool.src.LastStable(q.ctx, q.Source); err != nil {
			return f, err
		}
	}
	epochs := q.Target.Epochs()
	f.Empty = o.BufferStart() == o.LogEnd || len(epochs) == 0
	if f.Empty {
		return f, nil
	}
	f.MirrorEpoch = epochs[len(epochs)-1].Epoch
	if f.SourceStart > f.MirrorEnd {
		return f, nil
	}
	last, err := q.Target.LastBatch()
	if err != nil || last == nil {
		return f, errors.Join(err, partition.ErrStale)
	}
	f.LastBase = last.BaseOffset()
	f.Compacted = q.Target.Compacts()
	// Ask the source for the end of one epoch after another.
	err = fetchplan.FindShared(&f, q.Target, func(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, error) {
		return q.pool.src.EpochEnd(q.ctx, q.Source, leader.Epoch, epoch)
	})
	if err == nil && f.NeedsLastShared() {
		f.LastShared, err = q.compareAt(leader, f.Shared-1)
	}
	return f, err
}

// jump continues at the log start of the source, or at the end of the mirror if it only must end transactions (rule D5).
func (q *part) jump(f fetchplan.Histories, v fetchplan.Aligned) {
	to, keep := v.To, v.Keep || q.pool.cfg.Load().KeepHoles || q.Target.Keeps()
	around, err := q.batchAround(f, to, keep)
	if err != nil {
		q.compareFailed(err)
		return
	}
	if around != nil {
		to = batch.Batch(around.Batches).BaseOffset()
	}
	var lost int64
	err = q.target(func() (err error) {
		lost, err = q.Target.JumpTo(q.ctx, f.Generation, to, keep)
		return err
	})
	if q.targetFailed(err, fmt.Sprintf("go on at %d", to)) {
		return
	}
	q.unproven.Store(true)
	q.last.known, q.noEpoch = false, true
	q.report.noteLost(lost)
	if lost > 0 { // otherwise, only transactions were ended
		q.pool.emit(Event{Mirror: q.Mirror, Kind: Lost, From: f.MirrorEnd, To: to,
			Err: fmt.Errorf("the source deleted offsets %d to %d of %s before they were mirrored. %d records are "+
				"lost", f.MirrorEnd, to-1, q.Source, lost)})
	}
	if around != nil {
		q.asked = asked{generation: q.Target.Offsets().Generation, offset: to, epoch: f.SourceEpoch}
		if !q.append(around, around.parse()) {
			return
		}
	}
	q.noteSuccess()
}

// batchAround returns the batch of the source that its log start is inside of, or nil. A mirror that keeps its records skips only to that batch.
// If its end were inside the batch for a moment, its own mirrors would pass that offset, and could never append the batch.
func (q *part) batchAround(f fetchplan.Histories, start kafka.Offset, keep bool) (*Fetched, error) {
	if !keep || start <= f.MirrorEnd || start >= f.SourceEnd {
		return nil, nil
	}
	found, err := q.fetchOne(Leader{Broker: q.leader.Load().Broker, Epoch: f.SourceEpoch}, start)
	if err != nil {
		return nil, err
	}
	if first := batch.Batch(found.parse().whole); len(first) == 0 || first.BaseOffset() >= start || first.BaseOffset() < f.MirrorEnd {
		return nil, nil
	}
	return found, nil
}

// truncate removes records that the source lost (rule E2).
func (q *part) truncate(f fetchplan.Histories, v fetchplan.Aligned) {
	quarantine, may := q.save(f, v)
	if !may {
		return
	}
	var kept kafka.Offset
	err := q.target(func() (err error) {
		kept, err = q.Target.TruncateMirror(q.ctx, f.Generation, v.To, v.Why.Error())
		return err
	})
	if q.targetFailed(err, fmt.Sprintf("truncate to %d", v.To)) {
		return
	}
	q.unproven.Store(true)
	q.last.known, q.short = false, 0
	q.start.forget()
	q.cutUnder, q.cutTo = f.SourceEpoch, v.To
	q.pool.emit(Event{Mirror: q.Mirror, Kind: Truncated, From: f.MirrorEnd, To: kept, Epoch: f.SourceEpoch, Err: v.Why, Saved: f.Saves,
		Quarantine: quarantine})
	q.noteSuccess()
}

// save reports whether the partition may be truncated (rule L1). It only reads the partition, so a failover does not wait for it.
func (q *part) save(f fetchplan.Histories, v fetchplan.Aligned) (quarantine string, may bool) {
	if !f.Saves {
		return "", true
	}
	quarantine, err := q.Saver.Save(q.ctx, f.Generation, v.To)
	if err == nil {
		return quarantine, true
	}
	q.unproven.Store(true)
	q.wait(stuckWait)
	if !errors.Is(err, partition.ErrStale) {
		q.show(fetchplan.Halted, fmt.Errorf("%w. The partition keeps these records, and mirrors no new ones, because they cannot be saved: %w", v.Why, err))
	}
	return "", false
}

// showDifference shows a difference that cannot be repaired, immediately or when it is seen for the second time.
func (q *part) showDifference(v fetchplan.Aligned) {
	if v.Twice {
		q.short++
		if q.short < 2 {
			q.notBefore = time.Now().Add(q.pool.cfg.Load().Backoff)
			return
		}
	}
	q.unproven.Store(true) // the source may grow past the mirror before the next try (rule E6)
	if v.Twice {
		q.wait(stuckWait)
		q.show(v.Fault, v.Why)
		return
	}
	q.fail(v.Fault, v.Why, stuckWait)
}

// targetFailed shows why the mirror could not be changed. If the mirror has changed meanwhile, it shows nothing, because the next
// comparison uses the new state.
func (q *part) targetFailed(err error, order string) bool {
	switch {
	case err == nil:
		return false
	case errors.Is(err, context.Canceled):
	case errors.Is(err, partition.ErrStale):
		q.wait(q.pool.cfg.Load().Backoff)
	default:
		q.fail(targetFault(err), fmt.Errorf("%s: %s: %w", q.Mirror, order, err), stuckWait)
	}
	return true
}
