package push

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/meta"
)

// A link that a migration names as its target gives itself the commands of an operator: it creates the push of each mirror topic, completes it when
// that topic has stopped, and cancels it when the topic no longer moves (rule F23).

const (
	// beginAgain is how long a topic waits after its push was refused or has failed.
	beginAgain = 15 * time.Second
	// beginAtOnce and beginMax limit one command, which keeps promoted topics waiting.
	beginAtOnce, beginMax = 200, 55 * time.Second
)

// refusal is why the push of a move's topic has not begun.
type refusal struct {
	plan.Problem
	at time.Time
}

// WakeMove makes RunMove look at what is stored.
func (r *Runner) WakeMove() { wakeup.Send(r.moveWakes) }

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
		if err := r.followMove(ctx); err != nil && ctx.Err() == nil {
			r.broker.Logger.Warn("cannot store that the pushes of a move finish or end", "link", r.name, "error", err)
		}
		r.beginMove(ctx)
		r.weighMove(ctx)
	}
}

// followed returns the record that a running push needs for the state of its mirror topic, or nil if it has that.
func (r *Runner) followed(img *meta.Image, old *meta.Push) *meta.Push {
	if !stored.Running(old) || old.Merge == nil || old.Failback || stored.StageOf(old).Opened() {
		return nil
	}
	rec, m := *old, img.Mirrors[old.Topic]
	moves := stored.Moves(img, m, r.id)
	switch {
	case stored.HasLostMove(img, old):
		rec.Error, rec.ErrorText = "", ""
		if stored.Apply(&rec, plan.OnCanceled, r.broker.Now().UnixMilli()) != nil {
			return nil
		}
	case !moves:
		return nil
	case !stored.OfMove(old) && !old.Finish: // the operator had begun it before the link got its target
		rec.ChangeMerge(func(merge *meta.PushMerge) { merge.Move = m.Link })
	case stored.OfMove(old) && !old.Finish && m.State == mirror.Stopped.String():
		rec.Finish = true
	default:
		return nil
	}
	return &rec
}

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
		var changed [][2]*meta.Push
		err := r.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			changed = nil
			for _, rec := range some {
				if next := r.followed(img, img.Pushes[rec.ID()]); next != nil {
					changed, changes = append(changed, [2]*meta.Push{img.Pushes[rec.ID()], next}), append(changes, meta.PutPush(next))
				}
			}
			return changes, nil
		})
		if err != nil {
			return err
		}
		for _, pair := range changed {
			r.announce(pair[0].Stage, plan.OnCanceled, pair[1])
		}
	}
	return nil
}

// unpushed lists the mirror topics whose push can begin now.
func (r *Runner) unpushed(ctx context.Context, img *meta.Image, move *meta.Link) (list []stored.Mirror) {
	now := r.broker.Now()
	var tables []stored.Mirror
	for _, m := range stored.Mirrors(img, move.ID) {
		old := img.Pushes[meta.PushID(r.id, m.Topic.ID)]
		isBusy := old != nil && (!stored.StageOf(old).Ended() || old.Forget)
		hasFailed := stored.StageOf(old) == plan.PushFailed && now.Sub(time.UnixMilli(old.StageMs)) < beginAgain
		switch {
		case isBusy, hasFailed, stored.Pushed(old), stored.OnTarget(img, m.Rec), !stored.Moves(img, m.Rec, r.id):
		case m.State == mirror.Failed, now.Sub(r.refusalOf(m.Topic.ID).at) < beginAgain:
		case m.State == mirror.Stopped:
			list = append(list, m)
		case m.Rec.Shape == nil, isStarting(img, m):
		case plan.Compacts(m.Topic.Configs["cleanup.policy"]):
			tables = append(tables, m)
		default:
			list = append(list, m)
		}
	}
	if len(tables) > 0 { // only the holes that are here at the beginning can get fillers
		list = append(list, r.link.CaughtUpOnceOver(ctx, move.ID, tables)...)
	}
	return list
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

func (r *Runner) beginMove(ctx context.Context) {
	img := r.broker.Metadata.Image()
	move := stored.MoveOver(img, r.id)
	r.mu.Lock()
	stored.ForgetGone(img, r.refusals)
	r.mu.Unlock()
	if _, blocked := r.link.Blocked(); move == nil || blocked || r.link.Settings().Paused {
		return
	}
	list := r.unpushed(ctx, img, move)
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
	for i, m := range list {
		switch out := outcomes[i]; {
		case err != nil: // it is no fault of the topic, so the next try comes soon
			r.refusals[m.Topic.ID] = refusal{errcode.OnTarget(errcode.Problem(err)), r.broker.Now().Add(time.Second - beginAgain)}
		case out.Code != 0:
			r.refusals[m.Topic.ID] = refusal{plan.Problem{Code: string(mirror.InvalidRequest), Text: out.Text}, r.broker.Now()}
		default:
			delete(r.refusals, m.Topic.ID)
		}
	}
	r.WakeMove()
}

// joinMove makes a new push a part of the move of its topic, if it has one. It returns the method that the migration asks for, or "".
func (e *execution) joinMove(img *meta.Image, rec *meta.Push) plan.Method {
	m := img.Mirrors[rec.Topic]
	if rec.Failback || !stored.Moves(img, m, e.id) {
		return ""
	}
	rec.Merge.Move, rec.Finish = m.Link, m.State == mirror.Stopped.String()
	if settings.Translates(img.Links[m.Link], rec.Target.Name) {
		return plan.TranslateOffsets
	}
	return ""
}

func (r *tracker) command(verb, topic string, flags ...string) string {
	return "'" + shellword.Command("hawser push "+verb, topic, append([]string{"--link", r.name}, flags...)...) + "'"
}
