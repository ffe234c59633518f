package push

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A move takes topics from one Kafka to another over two links. The first link mirrors them from the source, and the second pushes the mirror
// topics to the target. The operator gives commands only to the first link, so the second one watches the mirror topics, and gives itself the
// commands that follow from their states (rule F23):
//
//   - A topic has joined the move: beginMove creates its push.
//   - The topic has stopped, by a promotion or a failover: followMove tells the push to finish, which opens the topic on the target.
//   - The topic has left the move: followMove cancels the push.
//
// Each decision follows from the stored records alone, so a restart loses nothing but the reasons of refusals, which the next try finds again.

const (
	// beginAgain is how long a topic waits after its push was refused or has failed.
	beginAgain = 15 * time.Second
	// beginAtOnce and beginMax limit the topics and the time of one command, because no promoted topic is told to finish while it runs.
	beginAtOnce = 200
	beginMax    = 55 * time.Second
)

// refusal is why the push of a move's topic has not begun.
type refusal struct {
	mirror.Problem
	at              time.Time
	invitesDeletion bool // see obstacle.Obstacle
	repeats         int  // how many tries in a row have refused the topic of a return
	offersDeletion  bool // the status advises that, once it has counted the stakes
}

// WakeMove makes RunMove and RunReturns look at what is stored.
func (r *Runner) WakeMove() {
	wakeup.Send(r.moveWakes)
	wakeup.Send(r.returnWakes)
}

// RunMove keeps the pushes of the link in step with the migration that names it, until ctx ends. An error waits for the next wake, which is at most
// a second away.
func (r *Runner) RunMove(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.moveWakes:
		}
		if r.broker.Metadata.Image().Restore.Waits(r.id) {
			continue
		}
		if err := r.keepCopies(ctx); err != nil && ctx.Err() == nil {
			r.broker.Logger.Warn("cannot store that a topic of the standby waits for its next mirror topic", "link", r.name, "error", err)
		}
		if err := r.followMove(ctx); err != nil && ctx.Err() == nil {
			r.broker.Logger.Warn("cannot store that the pushes of a move finish or end", "link", r.name, "error", err)
		}
		if err := r.freeNames(ctx); err != nil && ctx.Err() == nil {
			r.broker.Logger.Warn("cannot store that a topic of the standby is replaced", "link", r.name, "error", err)
		}
		r.beginMove(ctx)
		r.weighMove(ctx)
		if rest := stored.RestAfterLook(r.broker.Metadata.Image()); rest > 0 {
			backoff.Sleep(ctx, rest)
		}
	}
}

// followed returns the record of a running push as the state of its mirror topic requires it, or nil if the record needs no change.
func (r *Runner) followed(img *meta.Image, old *meta.Push) *meta.Push {
	if !stored.Running(old) || stored.IsReplaced(img.Links[old.Link]) || old.Merge == nil || old.Failback || stored.StageOf(old).Opened() {
		return nil
	}
	rec := *old
	m := img.Mirrors[old.Topic]
	switch {
	case stored.AwaitsDeletion(img, old) && !plant.On("standby-unlocked-by-deletion"):
		return nil
	case r.outlivesMirror(img, old):
		return nil
	case stored.HasLostMove(img, old):
		rec.Error, rec.ErrorText = "", ""
		if stored.Apply(&rec, pushplan.OnCanceled, r.broker.Now().UnixMilli()) != nil {
			return nil
		}
	case !stored.Moves(img, m, r.id):
		return nil
	case !stored.OfMove(old) && !old.Finish: // the operator had begun it before the link got its target
		rec.ChangeMerge(func(merge *meta.PushDetails) { merge.Move = m.Link })
	case stored.OfMove(old) && !old.Finish && m.State == mirror.Stopped.String():
		rec.Finish = true
		if stored.AwaitsCommand(old) && stored.PolicyOf(old).Final { // the failover is that command
			stored.LockAgain(&rec)
		}
	default:
		return nil
	}
	return &rec
}

// followMove stores the records that followed returns, in as few transactions as fit.
func (r *Runner) followMove(ctx context.Context) error {
	img := r.broker.Metadata.Image()
	var due []*meta.Push
	for _, rec := range img.Pushes {
		if rec.Link == r.id && r.followed(img, rec) != nil {
			due = append(due, rec)
		}
	}
	if len(due) > 0 {
		defer r.Wake()
	}
	for len(due) > 0 {
		some := due[:outage.Fitting(due, stored.BatchMax, func(rec *meta.Push) any { return rec })]
		due = due[len(some):]
		type change struct{ before, after *meta.Push }
		var changed []change
		err := r.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			changed = nil
			for _, rec := range some {
				before := img.Pushes[rec.ID()]
				if after := r.followed(img, before); after != nil {
					changed = append(changed, change{before, after})
					changes = append(changes, meta.PutPush(after))
				}
			}
			return changes, nil
		})
		if err != nil {
			return err
		}
		for _, c := range changed {
			r.announce(c.before.Stage, pushplan.OnCanceled, c.after)
		}
	}
	return nil
}

// unpushed lists the mirror topics whose push can begin now.
func (r *Runner) unpushed(ctx context.Context, img *meta.Image, move *meta.Link) (list []stored.Mirror) {
	now, inUse := r.broker.Now(), r.namesInUse(img)
	var tables []stored.Mirror
	for _, m := range stored.Mirrors(img, move.ID) {
		old := img.Pushes[meta.PushID(r.id, m.Topic.ID)]
		isBusy := old != nil && (!stored.StageOf(old).Ended() || old.Forget)
		hasMoved := stored.Pushed(old) || stored.OnTarget(img, m.Rec)
		justFailed := stored.StageOf(old) == pushplan.PushFailed && now.Sub(time.UnixMilli(old.StageMs)) < beginAgain
		justRefused := now.Sub(r.refusalOf(m.Topic.ID).at) < beginAgain
		switch {
		case isBusy, hasMoved, !stored.Moves(img, m.Rec, r.id): // it needs no new push
		case belongsToReturn(img, m):
		case justFailed, justRefused, inUse[m.Topic.Name], m.State == mirror.Failed: // it must wait
		case m.State == mirror.Stopped:
			list = append(list, m)
		case m.Rec.Shape == nil, isStarting(img, m): // too little is known to create it on the target
		case configplan.Compacts(m.Topic.Configs["cleanup.policy"]):
			tables = append(tables, m)
		default:
			list = append(list, m)
		}
	}
	// Compaction leaves holes in a table. Only the holes that are here when its push begins can get fillers, which are much faster than markers.
	// So a table waits until it was mirrored whole.
	return append(list, r.mirroredOrFull(ctx, move.ID, tables...)...)
}

// mirroredOrFull returns the topics that have had all records of their source, or whose buffers take no more before they are pushed.
func (r *Runner) mirroredOrFull(ctx context.Context, link kafka.TopicID, mirrors ...stored.Mirror) []stored.Mirror {
	if len(mirrors) == 0 {
		return nil
	}
	mirrored := r.link.CaughtUpOnceOver(ctx, link, mirrors)
	isMirrored := map[kafka.TopicID]bool{}
	for _, m := range mirrored {
		isMirrored[m.Topic.ID] = true
	}
	others := slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return isMirrored[m.Topic.ID] })
	return append(mirrored, leaders.Full(ctx, r.broker, others...)...)
}

// isStarting reports whether a new mirror topic does not know its log starts yet, or is about to stop.
func isStarting(img *meta.Image, m stored.Mirror) bool {
	states := img.Partitions[m.Topic.ID]
	return states == nil || slices.ContainsFunc(states.List, func(p meta.Partition) bool { return p.Role != meta.RoleMirror })
}

func (r *Runner) refusalOf(topic kafka.TopicID) refusal {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.refusals[topic]
}

// beginMove creates the pushes that the move lacks. Nobody waits for the answer, so it keeps each refusal for the status.
func (r *Runner) beginMove(ctx context.Context) {
	img := r.broker.Metadata.Image()
	move := stored.MoveOver(img, r.id)
	r.mu.Lock()
	stored.ForgetGone(img, r.refusals)
	r.mu.Unlock()
	if _, blocked := r.link.Blocked(); move == nil || blocked || r.link.Settings().Paused || stored.PairEnd(move) != "" {
		return
	}
	continued := r.continueStandby(ctx, move)
	list := slices.DeleteFunc(r.unpushed(ctx, img, move), func(m stored.Mirror) bool { return continued[m.Topic.ID] })
	list = r.spareNewTopics(ctx, img, move, list)
	if len(list) == 0 {
		return
	}
	cmd := Command{Verb: Create, Matched: true, ofMove: true}
	list = list[:min(len(list), beginAtOnce)]
	for _, m := range list {
		cmd.Topics = append(cmd.Topics, m.Topic.Name)
	}
	bounded, cancel := context.WithTimeout(ctx, beginMax)
	defer cancel()
	outcomes, err := r.Command(bounded, cmd)
	r.mu.Lock()
	defer r.mu.Unlock()
	soon := r.broker.Now().Add(time.Second - beginAgain)
	for i, m := range list {
		switch out := outcomes[i]; {
		case err != nil: // it is no fault of the topic, so the next try comes soon
			r.refusals[m.Topic.ID] = refusal{Problem: errcode.OnTarget(errcode.Problem(err)), at: soon}
		case out.Code != 0 && stored.LastRefillMs(r.broker.Metadata.Image(), m.Topic.ID) != stored.LastRefillMs(img, m.Topic.ID):
			r.refusals[m.Topic.ID] = refusalFor(out, soon) // the command itself has removed the obstacle
		case out.Code != 0:
			r.refusals[m.Topic.ID] = refusalFor(out, r.broker.Now())
		default:
			delete(r.refusals, m.Topic.ID)
		}
	}
	r.WakeMove()
}

// joinMove makes a new push a part of the move of its topic, if it has one. It returns the method that the migration asks for, or "".
func (e *execution) joinMove(img *meta.Image, rec *meta.Push) pushplan.Method {
	m := img.Mirrors[rec.Topic]
	if rec.Failback || !stored.Moves(img, m, e.id) {
		return ""
	}
	rec.Merge.Move = m.Link
	if stored.IsPair(img.Links[m.Link]) {
		rec.Whole = &meta.PushWhole{}
	}
	rec.Target.Name = m.SourceTopic // the mirror topic of a return has another name here
	rec.Finish = m.State == mirror.Stopped.String()
	if settings.Translates(img.Links[m.Link], rec.Target.Name) {
		return pushplan.TranslateOffsets
	}
	return ""
}

// command returns a 'hawser push' command for a topic of this link, in quotes for a message.
func (r *tracker) command(verb, topic string, flags ...string) string {
	return "'" + shellword.Command("hawser push "+verb, topic, append([]string{"--link", r.name}, flags...)...) + "'"
}
