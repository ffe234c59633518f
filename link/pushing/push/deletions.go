package push

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Suppose that someone deletes the topic orders on the live Kafka of a pair. The guard renames hawser's copy to a quarantine topic, and its push
// stays in its stage without doing any work. So the standby keeps orders, with its lock and its groups (rule B3). The wait ends in one of four ways:
//
//   - A failover or a repair gives hawser's copy its name back, and the push goes on.
//   - The guard lets go. It cancels the push, which then deletes the topic on the standby by its ID.
//   - The live Kafka gets a new topic orders, which needs the name on the standby. This file cancels the old push in the same way. The old
//     records stay in the quarantine topic.
//   - A switch makes the standby live, where applications may want to create orders again. This file does the same then.
//
// After a reversal, a record takes the place of that push, and package waiting keeps the topic. This file ends such a wait too.

// keepWaitingLocked does for the waiting topics what runStage does for the others. A new ALLOW can need a DENY in their locks.
func (r *Runner) keepWaitingLocked(ctx context.Context) {
	img := r.broker.Metadata.Image()
	var jobs []*job
	for _, rec := range stored.PushesOver(img, r.id) {
		if stored.AwaitsDeletion(img, rec) && !stored.AwaitsCommand(rec) {
			jobs = append(jobs, r.jobOf(img, rec))
		}
	}
	jobs = slices.DeleteFunc(jobs, r.wasAway)
	if len(jobs) > 0 {
		bounded, cancel := context.WithTimeout(ctx, stepMax)
		defer cancel()
		r.locker.keepLocks(bounded, jobs)
	}
}

// successorOf returns the mirror topic that has the name of a quarantine topic now.
func (r *Runner) successorOf(img *meta.Image, a stored.Aside) (_ stored.Mirror, exists bool) {
	rec := img.Mirrors[img.TopicIDs[a.Name]]
	if !stored.Moves(img, rec, r.id) {
		return stored.Mirror{}, false
	}
	return stored.NewMirror(rec, img.Topics[rec.Topic]), true
}

// freeNames ends the wait of the topics whose names are needed: by their successors on the standby, or by the applications.
func (r *Runner) freeNames(ctx context.Context) error {
	img := r.broker.Metadata.Image()
	move := stored.MoveOver(img, r.id)
	if !stored.IsPair(move) {
		return nil
	}
	for _, a := range stored.SetAside(img, move.ID) {
		_, isOnStandby := a.OnStandby(img)
		successor, exists := r.successorOf(img, a)
		blocksSuccessor := exists && isOnStandby && a.MayDeleteOnKafka(img)
		isNeeded := a.BlocksName(img) || blocksSuccessor
		if !isNeeded || a.LacksHistory(img) {
			continue
		}
		if exists && !r.keepsName(ctx, img, a, successor) {
			continue
		}
		var changes []meta.Change
		err := r.broker.Metadata.Update(ctx, func(img *meta.Image) (_ []meta.Change, err error) {
			changes = nil
			if now, is := stored.AsideOf(img, a.Link, a.Topic.ID); exists || is && now.BlocksName(img) { // a mass deletion may have been found since
				changes, err = a.EndOfWait(img, r.broker.Now().UnixMilli())
			}
			return changes, err
		})
		if err != nil {
			return fmt.Errorf("free the name of topic '%s' on the standby: %w", a.Name, err)
		}
		if len(changes) > 0 && r.broker.Audit != nil {
			verb := "sync-delete-topic"
			if exists {
				verb = "sync-replace-topic"
			}
			r.broker.Audit(event.AuditEntry{Verb: verb, Link: move.Name, Topics: []string{a.Name, a.Topic.Name}})
		}
		r.Wake()
	}
	return nil
}

// keepsName reports whether a failover would open the successor of a quarantine topic. After a loss, it brings the old topic back instead, unless
// applications have gone on with the new one (rule L5).
func (r *Runner) keepsName(ctx context.Context, img *meta.Image, a stored.Aside, successor stored.Mirror) bool {
	mayReturn := a.Cause != meta.CauseSwitch && (a.Owed(img) || len(a.Awaited) > 0)
	switch {
	case successor.State == mirror.Stopped, plant.On("standby-replaced-too-early"):
		return true
	case successor.State == mirror.Failed: // the source may have deleted that one too
		return false
	case !mayReturn:
		return true
	case !a.Owed(img) && len(leaders.Full(ctx, r.broker, successor)) > 0: // the repaired records cannot be mirrored before the name is free
		return true
	case a.Cause == meta.CauseLostEnd: // nobody has meant to delete anything, so a repair or 'link follow' decides
		return false
	}
	states, err := leaders.States(ctx, r.broker, leaders.Whole(successor.Topic))
	if err != nil || !states.Complete(successor.Topic) || states.Every(successor.Topic, func(s leaders.State) bool { return s.End == s.Start }) {
		return false
	}
	return len(r.mirroredOrFull(ctx, a.Link, successor)) > 0
}

// namesInUse returns the topics of a standby whose deletion waits, or is being carried out. No other push can begin there.
func (r *Runner) namesInUse(img *meta.Image) map[string]bool {
	names := map[string]bool{}
	for _, rec := range stored.PushesOver(img, r.id) {
		if stored.PolicyOf(rec).Final && img.Mirrors[rec.Topic] == nil && !stored.StageOf(rec).Ended() {
			names[rec.Target.Name] = true
		}
	}
	for _, w := range stored.WaitingOn(img, r.id) {
		names[w.Name] = true
	}
	return names
}

// addSuccessors says why the topics that wait for their names have no copy.
func (r *Runner) addSuccessors(img *meta.Image, s *moveplan.TargetState) {
	move := stored.MoveOver(img, r.id)
	if move == nil {
		return
	}
	for _, a := range stored.WaitingOnStandby(img, move.ID) {
		keepsOldTopic := a.Owed(img) || len(a.Awaited) > 0 || a.OnlyOnKafka
		if _, exists := r.successorOf(img, a); exists && keepsOldTopic {
			text := fmt.Sprintf("The standby keeps the topic as it was before the loss, so it does not get the present one. Repair the loss, or "+
				"give the old records up with '%s'.", shellword.Command("hawser link follow", move.Name, "--topics", a.Name))
			s.Topics[a.Name] = moveplan.TargetCopy{Stopped: true, Problem: mirror.Problem{Code: string(mirror.TargetDiffers), Text: text}}
		}
	}
}
