package push

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The failback of a moved topic continues a log twice: first that of the source, and then that of the target, so that the topic can move again.
// Only a command may continue a topic (rule F31), and here the stored return is that command. Both topics are fenced by another link at first. So
// each push sets its lock beside that fence, and waits until package back has lifted it.

// continueAgain is how long the topic of a return waits after its push was refused.
const continueAgain = 5 * time.Second

// RunReturns creates the pushes that returns ask of this link, until ctx ends. A comparison can take hours, and must not hold up RunMove.
func (r *Runner) RunReturns(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.returnWakes:
		}
		img := r.broker.Metadata.Image()
		move := stored.MoveOver(img, r.id)
		hasReturns := move != nil && (stored.IsHidden(move) || len(move.Returns) > 0)
		if _, blocked := r.link.Blocked(); !hasReturns || blocked || img.Restore.Waits(r.id) || r.link.Settings().Paused {
			continue
		}
		for _, wave := range r.uncontinued(img, move) {
			r.continueWave(ctx, img, wave[:min(len(wave), beginAtOnce)])
		}
	}
}

// belongsToReturn reports whether RunReturns creates the push of a mirror topic, and not RunMove.
func belongsToReturn(img *meta.Image, m stored.Mirror) bool {
	return stored.IsHidden(img.Links[m.Rec.Link]) || stored.ReturnRuns(stored.ReturnOf(img, m.Rec.Link, m.Rec.SourceTopic))
}

// returnBatch is the topics that one command can take.
type returnBatch struct {
	wave  kafka.TopicID
	locks bool
}

func (r *Runner) uncontinued(img *meta.Image, move *meta.Link) map[returnBatch][]stored.Mirror {
	stage := stored.ReturnRejoining
	if stored.IsHidden(move) {
		stage = stored.ReturnCopying
	}
	batches := map[returnBatch][]stored.Mirror{}
	for _, m := range stored.Mirrors(img, move.ID) {
		ret := stored.ReturnOf(img, move.ID, m.Rec.SourceTopic)
		old := img.Pushes[meta.PushID(r.id, m.Topic.ID)]
		hasPush := old != nil && (!stored.StageOf(old).Ended() || stored.Pushed(old))
		isKnown := m.State == mirror.Stopped || m.Rec.Shape != nil && !isStarting(img, m)
		justRefused := r.broker.Now().Sub(r.refusalOf(m.Topic.ID).at) < continueAgain
		if stored.ReturnIn(ret, stage) && isKnown && !hasPush && !justRefused {
			key := returnBatch{ret.Wave, mayLock(img, m)}
			batches[key] = append(batches[key], m)
		}
	}
	return batches
}

func mayLock(img *meta.Image, m stored.Mirror) bool {
	ret := stored.ReturnOf(img, m.Rec.Link, m.Rec.SourceTopic)
	if stored.IsHidden(img.Links[m.Rec.Link]) {
		return ret.LocksSource
	}
	return ret.LocksTarget
}

func (r *Runner) continueWave(ctx context.Context, img *meta.Image, list []stored.Mirror) {
	cmd := Command{Verb: Create, NoLock: !mayLock(img, list[0])}
	for _, m := range list {
		cmd.Topics = append(cmd.Topics, m.Topic.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, beginMax)
	defer cancel()
	outcomes, err := r.Command(ctx, cmd)
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, m := range list {
		why := refusal{at: r.broker.Now()}
		switch out := outcomes[i]; {
		case err != nil:
			why.Problem = errcode.Problem(err)
		case out.Code == 0, out.Code == Comparing:
			delete(r.refusals, m.Topic.ID)
			r.WakeMove()
			continue
		case out.Obstacle.Code == obstacle.NotCompared:
			why.Problem = mirror.Problem{Code: string(mirror.BrokerUnavailable), Text: out.Text}
		default:
			why.Problem = mirror.Problem{Code: string(mirror.InvalidRequest), Text: out.Text}
			why.invitesDeletion = !stored.IsHidden(img.Links[r.id]) && m.Rec.Move == nil
			why.repeats = r.refusals[m.Topic.ID].repeats + 1
		}
		r.refusals[m.Topic.ID] = why
	}
}

// LastingRefusal says why the push of a return cannot begin, or is empty. A single refusal can be that of a moment, as during a rebalance.
func (r *Runner) LastingRefusal(topic kafka.TopicID) string {
	const lasting = 6
	if why := r.refusalOf(topic); why.repeats >= lasting {
		return why.Text
	}
	return ""
}

// awaitsFence reports whether a push must wait for the fence that it relieves. After LOCKING, that fence would refuse its records. And a canceled
// or abandoned push keeps its lock until the fence stands again.
func awaitsFence(img *meta.Image, rec *meta.Push) bool {
	ret := stored.ServedReturn(img, rec)
	fence := stored.RelievedFence(img, rec)
	if ret == nil {
		return stored.StageOf(rec) == pushplan.Checking && fence != nil
	}
	goesBack := stored.IsHidden(img.Links[rec.Link])
	isAbandoned := goesBack && ret.Stage == stored.ReturnAbandoning
	if stored.StageOf(rec) == pushplan.Canceling || isAbandoned {
		isFenced := fence != nil && fence.State == string(aclplan.Fenced)
		return goesBack && ret.Fence != nil && !isFenced
	}
	return stored.StageOf(rec) == pushplan.Checking && fence != nil
}

// commitsHaveSettled is false while a late commit of a return could take a group back after it has started on the source. On the way to the
// target, the status waits for that before it advises the promotion. A return has no such pause.
func (r *finisher) commitsHaveSettled(j *job) bool {
	img := r.broker.Metadata.Image()
	rec := img.Pushes[j.ID()]
	return rec == nil || !stored.IsHidden(img.Links[rec.Link]) || !carry.MayCommitLate(rec, r.broker.Now())
}

// overlookFence keeps a fence that will be lifted from counting as a missing permission.
func (a *assessment) overlookFence() {
	if stored.RelievedFence(a.img, a.rec) != nil {
		isWrite := func(operation string) bool { return operation == "WRITE" }
		a.target.Denied = slices.DeleteFunc(slices.Clone(a.target.Denied), isWrite)
		a.target.DeniedIfCreated = slices.DeleteFunc(slices.Clone(a.target.DeniedIfCreated), isWrite)
	}
}

// goesBack reports whether a push takes a moved topic to the source of its move.
func (a *assessment) goesBack() bool { return stored.IsHidden(a.img.Links[a.rec.Link]) }

// hasComparedHistory reports whether the move has compared the records before this cluster's log start, in the topic that is still there.
func (t *foundTopic) hasComparedHistory() bool {
	ret := stored.ServedReturn(t.img, t.rec)
	return t.goesBack() && ret != nil && ret.Starts != nil && ret.SourceID == t.there.ID
}

// sourceLeads reports whether the groups get the offsets of the Kafka that is live, even where the other one has higher ones. Those may be from a
// return that was canceled, or about records that the live Kafka never had (rule F13).
func (a *assessment) sourceLeads() bool {
	ret := stored.ServedReturn(a.img, a.rec)
	return a.goesBack() && ret != nil && (ret.Copied != nil || ret.TargetLeads)
}

// forwardPush returns the push that had moved a returning topic, or nil.
func (a *assessment) forwardPush() *meta.Push {
	if ret := stored.ServedReturn(a.img, a.rec); ret != nil && a.goesBack() {
		return stored.MovePush(a.img, a.img.Mirrors[ret.Copy])
	}
	return nil
}
