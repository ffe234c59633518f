package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/carry"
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
	case !moves && stored.OfMove(old):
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
			r.refusals[m.Topic.ID] = refusal{errcode.Problem(err), r.broker.Now().Add(time.Second - beginAgain)}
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

// refuseTaken stops a topic of a move whose name the target uses already. Only the operator knows whose topic that is.
func (e *execution) refuseTaken(a *assessment) (none obstacle.Obstacle) {
	isOwn := a.old != nil && a.target.ID == a.old.Target.ID
	if !e.cmd.ofMove || !a.target.Exists || isOwn && !a.plan.Obstacle.Blocks() || a.err != nil {
		return none
	}
	if isOwn {
		return obstacle.New(obstacle.TopicRefused, "Its earlier copy there cannot be continued. Delete that topic on the target, and hawser copies it again.")
	}
	if slices.ContainsFunc(a.facts.Parts, func(s plan.Survey) bool { return s.Target.End > 0 }) {
		return obstacle.New(obstacle.TopicRefused, "The target has a topic with this name already, with records. If applications use it, leave the "+
			"topic out of the link, or append to it with %s. Otherwise, delete it there, and hawser copies the topic.",
			e.command("create", a.topic.Name, "--translate-offsets"))
	}
	return obstacle.New(obstacle.TopicRefused, "The target has a topic with this name already, without records. If you delete it there, hawser copies "+
		"the topic. To copy into it as it is, run %s.", e.command("create", a.topic.Name))
}

// applyToMove checks a command to the push of a move, and adds what it means there.
func (e *execution) applyToMove(rec *meta.Push, topic string) error {
	img := e.broker.Metadata.Image()
	m := img.Mirrors[rec.Topic]
	if !stored.OfMove(rec) || !stored.Moves(img, m, e.id) {
		return nil
	}
	switch link := img.Links[m.Link].Name; {
	case e.cmd.Verb == Complete && m.Move == nil:
		return fmt.Errorf("Topic '%s' moves with link '%s', so its promotion completes the push. Run '%s'.", topic, link,
			shellword.Command("hawser mirror promote", topic, "--link", link, "--wait"))
	case e.cmd.Verb == Delete && m.Move != nil && m.Move.Opened:
		return fmt.Errorf("Topic '%s' has moved to the target. Its push is deleted with link '%s'.", topic, link)
	case e.cmd.Verb == Delete && stored.Running(rec):
		isUseless := m.State == mirror.Failed.String() || rec.Error == string(mirror.PushedRecordsTruncated)
		discards := isUseless && rec.Target.Created && !stored.HasOpened(rec) && rec.Error != string(mirror.TargetDiffers)
		rec.ChangeMerge(func(merge *meta.PushMerge) { merge.Discards = discards })
	}
	return nil
}

// spareMovedGroups refuses to discard a copy on which groups have continued. Kafka deletes their offsets with the topic, and the next copy would
// give them the old ones of the source.
func (e *execution) spareMovedGroups(ctx context.Context, img *meta.Image, out *Outcome) {
	change := e.changes[out]
	if change == nil || e.cmd.Verb != Delete {
		return
	}
	next, _ := change(img) // it has passed before
	if next == nil || !next.Merged().Discards {
		return
	}
	target, err := e.leader.Connect(logins.Login{})
	var groups []string
	if err == nil {
		groups, err = carry.OwnPositions(ctx, target, next)
	}
	switch {
	case err != nil:
		out.refuse(obstacleOf(fmt.Errorf("read the groups of the target: %w", err)))
	case len(groups) > 0:
		out.refuse(obstacle.New(obstacle.TopicRefused, "These groups have continued on the target, and would lose their offsets with its topic: %s. "+
			"Stop them, note their offsets, and delete these with kafka-consumer-groups.sh. Then repeat this command. When the target has caught "+
			"up, set them again, but not beyond the records that the source has kept.", brief.Quoted(groups)))
	default:
		return
	}
	out.Changes = nil
	delete(e.changes, out)
}

// opensMove reports whether the next stage of a push takes its topic from this cluster for good.
func (j *job) opensMove() bool { return stored.OfMove(j.Push) && j.stage() == plan.HandingOver }

// halts reports whether a final error leaves a push where it is. Its lock then keeps applications from a copy that cannot be completed.
func (j *job) halts() bool {
	return stored.OfMove(j.Push) && (j.stage().Writes() || j.stage() == plan.HandingOver) && !j.fillStep().MayShow()
}

func (j *job) isHalted() bool { return j.Error != "" && j.halts() }

func (r *tracker) halt(ctx context.Context, j *job, problem plan.Problem) {
	r.show(j, problem)
	_ = r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { // after an error, the next round finds the same problem
		rec.Error, rec.ErrorText = problem.Code, problem.Text
	})
}

// settle lets the target remove records, once it has all of them and they are compared. Translated offsets are found by counting records.
func (r *copier) settle(ctx context.Context, caughtUp []*job) error {
	due := where(caughtUp, func(j *job) bool { return stored.OfMove(j.Push) && !j.Merged().Settled && j.method().KeepsOffsets() })
	for _, j := range due {
		j.live.syncedAt = time.Time{}
	}
	return r.amend(ctx, due, func(j *job, rec *meta.Push) {
		storeProgress(j, rec)
		rec.ChangeMerge(func(m *meta.PushMerge) { m.Settled = true })
	})
}

// spoiledMove says what to do about a copy that cannot be completed.
func (r *tracker) spoiledMove(j *job, problem plan.Problem) string {
	if problem.Code == string(mirror.PushedRecordsTruncated) && j.Target.Created {
		return "To delete the topic on the target and copy it again, run " + r.command("delete", cmp.Or(j.topic, &meta.Topic{}).Name) + "."
	}
	return "If you delete the topic on the target, hawser copies it again."
}
