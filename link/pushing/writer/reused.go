package writer

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// A target that has lost its last records gives their offsets to new ones. So its end does not show that it still has what was compared (rule F17).

// foreignAt returns the batch of the target that has an offset, or nil if there is none, or a push has written it. It is valid until the next fetch.
func foreignAt(remote source.Partition, there pushplan.Bounds, at kafka.Offset) (batch.Batch, error) {
	if at < there.Start || at >= there.High {
		return nil, nil
	}
	read, _, err := remote.Fetch(at, kafka.ReadUncommitted)
	if err != nil {
		return nil, err
	}
	for b, err := range wholeBatches(read).All() {
		if err != nil || b.BaseOffset() > at {
			return nil, err
		}
		if b.NextOffset() > at && !pushplan.Pushed(b) {
			return b, nil
		}
	}
	return nil, nil
}

func usedByOthers(remote source.Partition, there pushplan.Bounds, at kafka.Offset) (bool, error) {
	b, err := foreignAt(remote, there, at)
	return b != nil, err
}

// lostMirrored reports whether the source has other records now where the survey has found the last mirrored ones.
func (o *original) lostMirrored(ctx context.Context, remote source.Partition, there pushplan.Bounds) (bool, error) {
	stop := o.log.Entry().Stop
	if stop == nil {
		return false, nil
	}
	s := &surveyor{ctx: ctx, log: o.log, remote: remote}
	s.found = pushplan.Survey{Start: o.log.Offsets().LogStart, CleanedTo: o.log.CleanedTo(), Stop: min(stop.Offset, o.part.Kept), Target: there,
		Committed: kafka.NoOffset}
	at := min(s.found.Stop, there.High) - 1
	if at < s.found.Start {
		return false, nil
	}
	last, err := foreignAt(remote, there, at)
	if last == nil || last.LeaderEpoch() == s.epochAt(at) {
		return false, err
	}
	s.Compacted = o.compacted
	err = s.checkBelow()
	keepsBytes := o.method == pushplan.SameOffsets || o.part.Cut > s.found.Start
	return s.found.Diverged != "" && (keepsBytes || s.found.Same < s.found.Stop), err
}

// checkKept returns an error if the target has lost the last compared record, and others have written as many since.
func (r *round) checkKept() error {
	if r.Known && r.sequence == r.expected && r.Problem.Code == "" {
		return nil
	}
	if r.Compared.Target <= r.first.Target {
		if !r.rec.Failback {
			return nil
		}
		if lost, err := r.leader.originalIn(r.rec, r.partition, r.log).lostMirrored(r.ctx, r.remote, r.bounds); !lost {
			return err
		}
		return errcode.Differs("the source has lost mirrored records, and has used their offsets again")
	}
	last := r.Compared.Target - 1
	reused, err := usedByOthers(r.remote, r.bounds, last)
	if !reused {
		return err
	}
	if !r.dense() { // an aborted transaction may use up offsets without a record
		from := max(last-checkedBelow, r.first.Target, r.bounds.Start, r.log.Offsets().BufferStart(), r.log.CleanedTo())
		from = min(from, last)
		found, err := compare.Visible{Ours: ours(r.ctx, r.log, from, last+1), Theirs: theirs(r.remote, r.bounds.Start, from, last+1)}.Run()
		if found.Mismatch == 0 {
			return err
		}
	}
	return errcode.Differs("the target has lost pushed records, and another writer has used offset %d", last)
}

// checkLastPushed returns an error if the source has lost its last pushed record, and has used the offset again. Nothing else reads it once more.
func checkLastPushed(ctx context.Context, remote source.Partition, own *original, there pushplan.Bounds) error {
	last := own.part.Target - 1
	if there.High <= own.part.Target || last < max(own.part.Base, there.Start) {
		return nil
	}
	read, err := fetchWhole(remote, last)
	if err != nil {
		return err
	}
	if b := batch.Batch(read); b.BaseOffset() <= last && b.Count() > 0 && !pushplan.Pushed(b) && !b.IsTransactional() {
		return errPushedLost(b.BaseOffset()) // also a staged marker must not hide a record
	}
	return own.check(ctx, read)
}
