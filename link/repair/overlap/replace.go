package overlap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/local/leaders"
	pushing "github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The second and third steps follow the operator's consent and last choice.

// mirrorWhole waits until hawser could give the standby every record without the live Kafka. Package recopy fetches the records before a seam.
// A topic that is larger than the buffer cannot wait for that.
func (w work) mirrorWhole(ctx context.Context, m stored.Mirror) error {
	switch seam := m.Rec.Seam; {
	case seam != nil && !seam.Broken:
		return w.change(ctx, m, func(_ *meta.Image, rec *meta.Mirror) ([]meta.Change, error) {
			if rec.Seam != nil {
				rec.Seam = new(*rec.Seam)
				rec.Seam.Broken = true
			}
			return nil, nil
		})
	case seam != nil, m.Rec.Recopy != nil, !w.Link.HasCaughtUp(ctx, m) && len(leaders.Full(ctx, w.Broker, m)) == 0:
		return nil
	}
	return w.change(ctx, m, func(_ *meta.Image, rec *meta.Mirror) ([]meta.Change, error) {
		rec.Overlap.Whole = rec.Seam == nil
		return nil, nil
	})
}

// replace deletes the standby's topic by its ID, so a late request cannot hit the new copy. The look at its ends comes last, because a super
// user can write at any moment.
func (w work) replace(ctx context.Context, m stored.Mirror, push *meta.Push) error {
	o, name := m.Rec.Overlap, m.Rec.SourceTopic
	if stored.AwaitsCommand(push) {
		return w.lockAgain(ctx, m, push)
	}
	t, err := w.describe(ctx, name, o.TargetID)
	if err != nil {
		return err
	}
	if !t.Exists {
		return w.finishIfGone(ctx, m)
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	if err := w.checkReplaceable(ctx, m, push, t); err != nil {
		return err
	}
	if t, err = w.describe(ctx, name, o.TargetID); err != nil || !t.Exists {
		return err
	}
	if !slices.Equal(t.ends(), o.Ends) && !plant.On("overlap-ignores-new-records") {
		return w.saveAgain(ctx, m)
	}
	err = leaders.Change(ctx, w.Broker, func() error {
		img := w.Broker.Metadata.Image()
		rec := img.Mirrors[m.Topic.ID]
		if !w.mayWork(img) || rec == nil || rec.State != m.Rec.State || rec.Overlap == nil {
			return errors.New("the link has begun to switch")
		}
		return w.standby.DeleteTopic(ctx, name, o.TargetID)
	})
	if err != nil {
		return fmt.Errorf("delete the standby's topic: %w", err)
	}
	if w.Broker.Audit != nil {
		w.Broker.Audit(event.AuditEntry{Verb: "sync-replace-topic", Link: w.Name, Topics: []string{m.Topic.Name}})
	}
	return w.finish(ctx, m)
}

// checkReplaceable returns an error unless the topic is locked, this cluster is in charge, and the standby would accept the new copy.
func (w work) checkReplaceable(ctx context.Context, m stored.Mirror, push *meta.Push, t standbyTopic) error {
	if err := cmp.Or(w.checkLocked(ctx, push, t), w.Link.CheckInCharge(ctx), w.checkLiveHasIt(ctx, m)); err != nil {
		return err
	}
	trials, err := pushing.TryReplacing(ctx, w.standby, map[string]pushing.Replacement{t.name: {Old: t.Target, Live: m.Topic}})
	if why := trials[t.name].Refusal; err == nil && why != "" {
		return fmt.Errorf("the standby would refuse the new copy: %s", why)
	}
	return err
}

// checkLiveHasIt is for a topic that hawser does not have whole, so that its new copy needs the live Kafka.
func (w work) checkLiveHasIt(ctx context.Context, m stored.Mirror) error {
	if !stored.HasFreed(w.Broker.Metadata.Image(), m.Topic.ID) && len(leaders.Full(ctx, w.Broker, m)) == 0 {
		return nil
	}
	live, err := w.Link.KnownSource()
	if err != nil {
		return err
	}
	there, err := live.Leaders(ctx, m.Rec.SourceTopic, true)
	hasLostRecords := m.Rec.Spared != nil || len(m.Rec.Halted) > 0
	if err == nil && (hasLostRecords || there.TopicID != m.Rec.SourceTopicID) {
		return errors.New("the live Kafka lacks records of the topic, and hawser has no room for them")
	}
	return err
}

var errNotLocked = errors.New("the standby's topic is not locked yet")

func (w work) checkLocked(ctx context.Context, push *meta.Push, t standbyTopic) error {
	if !stored.Running(push) || push.Target.ID != t.ID || stored.StageOf(push) == pushplan.Locking || stored.StageOf(push).Opened() {
		return errNotLocked
	}
	closers := stored.PlanACLs(footprint.Closers(push))
	if push.NoLock || len(closers) == 0 {
		return nil
	}
	locked, err := w.standby.Settled(ctx, nil, aclplan.ACLSet(closers, true))
	if err == nil && !locked {
		return errNotLocked
	}
	return err
}

// lockAgain is for a topic whose lock someone has removed. The operator has confirmed by now that it is not live there.
func (w work) lockAgain(ctx context.Context, m stored.Mirror, push *meta.Push) error {
	return w.change(ctx, m, func(img *meta.Image, _ *meta.Mirror) ([]meta.Change, error) {
		old := img.Pushes[push.ID()]
		if !stored.AwaitsCommand(old) {
			return nil, nil
		}
		next := *old
		stored.LockAgain(&next)
		return []meta.Change{meta.PutPush(&next)}, nil
	})
}

// saveAgain is for a topic that has got offsets since they were saved. Any record among them needs another repair, with another plan.
func (w work) saveAgain(ctx context.Context, m stored.Mirror) error {
	return w.change(ctx, m, func(_ *meta.Image, rec *meta.Mirror) ([]meta.Change, error) {
		o := rec.Overlap
		o.Repaired, o.Ends, o.Quarantines, o.Saved = o.Ends, nil, nil, false
		return nil, nil
	})
}

// finishIfGone is for a topic that the standby seems to lack, after a crash or because its owner has deleted it. A broker that has just started
// can be behind, so it asks again after a while.
func (w work) finishIfGone(ctx context.Context, m stored.Mirror) error {
	if !backoff.Sleep(ctx, retryAfter) {
		return ctx.Err()
	}
	if t, err := w.describe(ctx, m.Rec.SourceTopic, m.Rec.Overlap.TargetID); err != nil || t.Exists {
		return err
	}
	return w.finish(ctx, m)
}

// finish ends the overlap and the push of a topic that the standby no longer has. A mirror topic without a push gets a new one. The saved
// records are the last copy from now on, so their time in quarantine begins again.
func (w work) finish(ctx context.Context, m stored.Mirror) error {
	nowMs := w.Broker.Now().UnixMilli()
	return w.change(ctx, m, func(img *meta.Image, rec *meta.Mirror) (changes []meta.Change, _ error) {
		saved, _ := w.quarantinesOf(img, rec.Overlap)
		for _, a := range saved {
			a.SinceMs = nowMs
			changes = append(changes, a.Put(img))
		}
		if old := stored.PushToStandby(img, rec); stored.Running(old) && old.Target.ID == rec.Overlap.TargetID {
			next := *old
			next.Error, next.ErrorText, next.Forget = "", "", true
			if err := stored.Apply(&next, pushplan.OnCanceled, nowMs); err != nil {
				return nil, err
			}
			changes = append(changes, meta.PutPush(&next))
		}
		rec.Overlap, rec.OnlyOnSource, rec.OnlyOnTarget = nil, nil, nil
		return changes, nil
	})
}

// forgetOpened is for a topic that a failover has opened as the standby had it. Its own records are live there, so no repair must write them.
func (w work) forgetOpened(ctx context.Context, m stored.Mirror) error {
	return w.change(ctx, m, func(img *meta.Image, rec *meta.Mirror) (changes []meta.Change, _ error) {
		for _, a := range stored.SetAside(img, w.ID) {
			isOfOverlap := a.Cause == meta.CauseOverlap && a.Original == rec.Topic && a.AtMs >= rec.Overlap.FoundMs
			if isOfOverlap && a.Loss && len(changes) < stored.BatchMax-1 {
				a.Loss, a.Settled = false, true
				changes = append(changes, a.Put(img))
			}
		}
		rec.Overlap = nil
		return changes, nil
	})
}
