package link

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
)

// This file joins a migration and the link that it names as its target. Each broker runs both, but two different ones can coordinate them.

// checkTarget returns an error unless the link that a migration names can be its target.
func checkTarget(img *meta.Image, link *meta.Link) error {
	name := stored.TargetName(link)
	if name == "" {
		return nil
	}
	target := img.Links[img.LinkIDs[name]]
	if target == nil || stored.IsHidden(target) && !stored.IsHidden(link) {
		return failure.OfRequest("%s names the link '%s', which does not exist. Create it first, with --target-bootstrap-server.", config.TargetLink, name)
	}
	switch other := stored.MoveOver(img, target.ID); {
	case settings.ModeOf(target.Configs) != config.ModePush:
		return failure.OfRequest("%s needs a link with the mode PUSH, and '%s' has the mode %s.", config.TargetLink, name, settings.ModeOf(target.Configs))
	case other != nil && other.ID != link.ID:
		return failure.OfRequest("Cluster link '%s' is the target of '%s' already. Create another link to the same cluster.", name, other.Name)
	case target.RemoteClusterID != "" && target.RemoteClusterID == link.RemoteClusterID:
		return failure.OfRequest("The source and the target have the same cluster ID, %s. If both addresses lead to one Kafka, correct them. Two Kafkas share an "+
			"ID if they come from one image or copied file, and hawser cannot tell them apart. If the target is still empty, format its storage again with "+
			"an ID from 'kafka-storage.sh random-uuid'. In a container, set CLUSTER_ID.", link.RemoteClusterID)
	case stored.StepOf(img, link.ID).Open():
		return failure.OfRequest("Cluster link '%s' has failed over as a whole. To copy its topics to another Kafka, use 'hawser push create'.", link.Name)
	}
	return nil
}

// withTarget adds to the changes that store a link what keeps its new target from being deleted meanwhile.
func withTarget(img *meta.Image, link *meta.Link, changes ...meta.Change) ([]meta.Change, error) {
	name := stored.TargetName(link)
	if name == "" || name == stored.TargetName(img.Links[link.ID]) {
		return changes, nil
	}
	if err := checkTarget(img, link); err != nil {
		return nil, err
	}
	return append(changes, meta.PutLink(img.Links[img.LinkIDs[name]])), nil
}

// targetRunner returns the link that this one names as its target, or nil.
func (r *runner) targetRunner(img *meta.Image) *runner {
	if target := stored.TargetOf(img, r.id); target != nil {
		return r.ls.runner(target.ID)
	}
	return nil
}

// pushingLink is a link as its pushes use it.
type pushingLink struct{ procedureLink }

// Settings implements push.Link.
func (l pushingLink) Settings() settings.Settings {
	set, ls := l.Cluster.Settings(), l.runner.ls
	if set.Mode != config.ModePush {
		return set
	}
	move := stored.MoveOver(ls.env.Metadata.Image(), l.runner.id)
	if move == nil {
		return set
	}
	r := ls.runner(move.ID)
	if r == nil {
		return set.AsTargetOf(move, settings.Settings{Paused: true}) // it is starting
	}
	its, img := r.remote.Settings(), ls.env.Metadata.Image()
	// A topic that has failed over opens although its link is paused, as it would on this cluster.
	its.Paused = its.Paused && !hasTopicUnderway(img, move.ID)
	return set.AsTargetOf(move, its)
}

func hasTopicUnderway(img *meta.Image, link kafka.TopicID) bool {
	for _, rec := range img.Mirrors {
		if rec.Link == link && stored.Underway(img, rec) {
			return true
		}
	}
	return false
}

// LaggingOver implements push.Link.
func (l pushingLink) LaggingOver(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror) []stored.Mirror {
	if r := l.runner.ls.runner(link); r != nil {
		return r.partitions.Lagging(ctx, mirrors)
	}
	return mirrors
}

// CaughtUpOnceOver implements push.Link.
func (l pushingLink) CaughtUpOnceOver(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror) []stored.Mirror {
	if r := l.runner.ls.runner(link); r != nil {
		return r.partitions.CaughtUpOnce(ctx, mirrors)
	}
	return nil
}

// RefillOver implements push.Link.
func (l pushingLink) RefillOver(ctx context.Context, m stored.Mirror, from []kafka.Offset) error {
	r := l.runner.ls.runner(m.Rec.Link)
	if r == nil {
		return errLinkStarts
	}
	return r.partitions.Refill(ctx, m, from)
}

// CompleteAtOver implements push.Link.
func (l pushingLink) CompleteAtOver(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror) map[kafka.TopicID]time.Time {
	if r := l.runner.ls.runner(link); r != nil {
		return r.partitions.CompleteAt(ctx, mirrors)
	}
	return nil
}

// Site implements leaders.Site.
func (r *runner) Site() (*local.Broker, kafka.TopicID) { return r.ls.broker, r.id }

var targetStateCall = leaders.Call[*runner, leaders.None, moveplan.TargetState]{Name: "push.target-state",
	Here: func(ctx context.Context, r *runner, _ leaders.None) (moveplan.TargetState, error) {
		r.pushes.AwaitInspections(ctx)
		return r.pushes.TargetState(r.ls.env.Metadata.Image()), nil
	}}

// targetState asks the coordinator of the link's target. It returns nil if the link has none.
func (r *runner) targetState(ctx context.Context) *moveplan.TargetState {
	img := r.ls.env.Metadata.Image()
	if stored.TargetName(img.Links[r.id]) == "" {
		return nil
	}
	unknown := &moveplan.TargetState{Problem: mirror.Problem{Code: string(mirror.BrokerUnavailable), Text: "its link is starting, or moving to another broker"}}
	target := r.targetRunner(img)
	if target == nil {
		return unknown
	}
	node, here := r.ls.coordinator(target.id)
	if !here && node < 0 {
		return unknown
	}
	ctx, cancel := context.WithTimeout(ctx, hearMax)
	defer cancel()
	state, err := targetStateCall.On(ctx, target, node, leaders.None{})
	if err != nil {
		return &moveplan.TargetState{Problem: errcode.Problem(errcode.Local(err))}
	}
	peer := protect.PeerOf(img, stored.TargetOf(img, r.id))
	named := func(p mirror.Problem) mirror.Problem {
		return peer.Problem(mirror.Problem{Code: p.Code, Text: phrase.AboutTarget(p.Text)})
	}
	state.Problem = named(state.Problem)
	state.QuotaProblem = named(state.QuotaProblem)
	if problem := target.remote.Health().Problem; problem.Code == string(mirror.Authentication) {
		state.RefusedLogin = named(problem).Text
	}
	for name, c := range state.Topics {
		c.Problem = named(c.Problem)
		c.Warnings = slices.Clone(c.Warnings) // they can belong to a stored record
		for i, text := range c.Warnings {
			c.Warnings[i] = peer.Text(text)
		}
		state.Topics[name] = c
	}
	return &state
}

// TargetState implements protect.Mirrors.
func (w linkMirrors) TargetState(ctx context.Context) *moveplan.TargetState {
	if stored.Clears(w.ls.env.Metadata.Image(), w.id) { // its link has not begun to work
		return &moveplan.TargetState{}
	}
	state := w.targetState(ctx)
	if state == nil {
		return nil
	}
	state.Members, state.IsSilent = w.membersOnTarget(ctx), w.targetIsSilent()
	state.Returns = map[string]moveplan.ReturnState{}
	for _, info := range w.returns.Infos(w.ls.env.Metadata.Image()) {
		state.Returns[info.Topic] = moveplan.ReturnState{KeepsUp: info.KeepsUp, Overdue: w.returns.IsOverdue(info.StageMs), Problem: info.Problem}
	}
	return state
}

// noteUnderway shows what the stopped topics of a move wait for.
func (r *runner) noteUnderway(ctx context.Context) {
	img := r.ls.env.Metadata.Image()
	underway := slices.DeleteFunc(stored.Mirrors(img, r.id), func(m stored.Mirror) bool { return m.State != mirror.Stopped || !stored.Underway(img, m.Rec) })
	if len(underway) == 0 {
		return
	}
	state := cmp.Or(r.targetState(ctx), &moveplan.TargetState{})
	for _, m := range underway {
		problem := mirror.Problem{Code: string(mirror.LagNotZero), Text: "the topic is becoming writable on the target"}
		if stored.MayOpenHere(img, m.Rec) {
			problem = mirror.Problem{Code: string(mirror.InvalidRequest), Text: stored.WhereMoved(img, m.Rec)}
		} else if cmp.Or(state.Problem, state.Topics[m.Topic.Name].Problem).Code != "" {
			problem = state.Obstacle(m.Topic.Name)
		}
		r.notes.Note(m.Topic.ID, []mirror.Problem{problem})
	}
}

// showMove lets a topic count as STOPPED only when applications can use it on its target.
func showMove(img *meta.Image, m stored.Mirror, info *MirrorInfo) {
	switch {
	case m.Rec.Move == nil || m.State != mirror.Stopped:
	case stored.OnTarget(img, m.Rec):
		info.TransitionErrors = nil
	default:
		info.Status = mirror.PendingStopped.String()
	}
	if m.Rec.Move != nil && img.Links[m.Rec.Move.Target] != nil {
		info.Target = img.Links[m.Rec.Move.Target].Name
	}
}

// checkMove refuses what a failover can do only on this cluster.
func (e *execution) checkMove() error {
	if stored.TargetName(e.link) != "" && e.cmd.Recovery != nil && e.cmd.Recovery.Standby == nil {
		return failure.OfRequest("Cluster link '%s' has a target, which cannot remove records. Fail over without choosing a state.",
			e.link.Name)
	}
	return nil
}

// askTarget asks only a broker of this cluster, so a failover does not wait for the target.
func (e *execution) askTarget(ctx context.Context) *moveplan.TargetState {
	if r := e.ls.runner(e.link.ID); r != nil && e.stops() {
		return r.targetState(ctx)
	}
	return nil
}

func (e *execution) showTarget(m stored.Mirror, out *Outcome, target *moveplan.TargetState) {
	if target != nil && m.State.Live() && e.cmd.ValidateOnly {
		problem := target.Obstacle(m.Topic.Name)
		isAccepted := problem.Code == string(mirror.DiffersFromSource) && e.event != mirror.PromoteAsked
		if problem.Code != "" && !isAccepted && !e.opensDiverged(m) {
			out.Waits = append(out.Waits, Coded{problem.Code, problem.Text})
		}
	}
}

// opensHere reports whether the command is the failover of a topic that has stopped for a target which the link no longer has.
func (e *execution) opensHere(img *meta.Image, m stored.Mirror) bool {
	return e.event == mirror.FailoverAsked && stored.MayOpenHere(img, m.Rec)
}

// awaitsTarget reports whether the command repeats the stop of a topic that has not opened on its target yet. To users, that is still PENDING_STOPPED,
// so the command is accepted, and --wait waits.
func (e *execution) awaitsTarget(img *meta.Image, m stored.Mirror) bool {
	return e.already(m) && stored.Underway(img, m.Rec)
}

func (e *execution) openHere(ctx context.Context) error {
	for some := range slices.Chunk(e.stranded, stored.BatchMax) {
		err := e.ls.env.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, m := range some {
				switch rec := img.Mirrors[m.Topic.ID]; {
				case stored.MayOpenHere(img, rec):
					changes = append(changes, stored.OpenHere(rec))
				case rec != nil && rec.Move != nil:
					e.outcomes[m.Topic.Name].Code, e.outcomes[m.Topic.Name].Text = 400, stored.WhereMoved(img, rec)
				}
			}
			return changes, nil
		})
		if err != nil {
			return failure.OfBroker("make the topics writable on this cluster", err)
		}
	}
	if r := e.ls.runner(e.link.ID); r != nil {
		for _, m := range e.stranded {
			r.notes.Note(m.Topic.ID, nil)
		}
	}
	return nil
}

// checkMoveEnds returns an error if the deletion of a link would leave a move unfinished.
func checkMoveEnds(img *meta.Image, link *meta.Link, force bool) error {
	if move := stored.MoveOver(img, link.ID); move != nil {
		return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' is the target of link '%s'.", link.Name, move.Name),
			Hint: "Delete that link instead, or first run '" + shellword.Command("hawser link update", move.Name, "--remove", config.TargetLink) + "'."}
	}
	var underway []string
	for _, m := range stored.Mirrors(img, link.ID) {
		if stored.Underway(img, m.Rec) {
			underway = append(underway, m.Topic.Name)
		}
	}
	if len(underway) == 0 || force {
		return nil
	}
	return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' cannot be deleted: these topics are not writable on its target yet: %s.", link.Name,
		some(underway)), Hint: "To see why, run '" + shellword.Command("hawser link status", link.Name) + "'. To leave them incomplete there, use " +
		"'hawser link delete --with-live-mirrors' or force=true in REST."}
}

// unlockMax is how long the deletion of a link waits until its target has no lock or temporary config.
const unlockMax = 20 * time.Second

// leaveTarget ends the pushes of a move. A forced deletion first removes the target, so that its failovers complete none of them.
func (d deletion) leaveTarget(ctx context.Context, force bool) error {
	if force && stored.TargetName(d.link) != "" {
		if err := d.ls.AlterConfigs(ctx, d.link.Name, []AlterConfig{{Name: config.TargetLink}}, false); err != nil {
			return err
		}
	}
	locking := func(img *meta.Image) *meta.Link {
		for _, p := range img.Pushes {
			if p.Merged().Move == d.link.ID && !stored.StageOf(p).Ended() {
				return img.Links[p.Link]
			}
		}
		return nil
	}
	if locking(d.ls.env.Metadata.Image()) == nil {
		return nil
	}
	watch, cancel := context.WithTimeout(ctx, unlockMax)
	defer cancel()
	d.ls.env.Metadata.Watch(watch, func(_, img *meta.Image) {
		if locking(img) == nil {
			cancel()
		}
	})
	target := locking(d.ls.env.Metadata.Image())
	if target == nil {
		return nil
	}
	var filled []string
	for _, p := range stored.PushesOver(d.ls.env.Metadata.Image(), target.ID) {
		if stored.StageOf(p) == pushplan.Canceling && p.Merged().Declared && stored.FillStep(p).MayShow() {
			filled = append(filled, p.Target.Name)
		}
	}
	if len(filled) > 0 {
		return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' has given up its move, but these topics have fillers on the target, and stay "+
			"locked: %s.", d.link.Name, some(filled)),
			Hint: "Hawser does not delete topics that it has not created, and has not counted what only the target has in them. " +
				"Delete them there, create them again, and repeat this command."}
	}
	return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' has given up its move, but is not deleted yet, because the target still has locks or "+
		"temporary configs.", d.link.Name),
		Hint: "Hawser goes on removing them, so try again. 'hawser push list' says what it waits for. If the target is gone for good, first run '" +
			shellword.Command("hawser link delete", target.Name, "--with-live-mirrors") + "'."}
}

// checkTargetAnswers refuses a deletion that would get stuck after it has ended the move.
func (d deletion) checkTargetAnswers(ctx context.Context) error {
	img, r := d.ls.env.Metadata.Image(), d.ls.runner(d.link.ID)
	target := stored.TargetOf(img, d.link.ID)
	if r == nil || target == nil || stored.CheckNoPushes(img, target) == nil {
		return nil
	}
	problem := cmp.Or(r.targetState(ctx), &moveplan.TargetState{}).Problem
	if problem.Code == "" {
		problem = r.probeTarget(ctx, img)
	}
	if problem.Code == "" {
		return nil
	}
	return &Error{Kind: InUse, Text: fmt.Sprintf("Cluster link '%s' cannot remove its locks from the target, so nothing was changed: %s", d.link.Name,
		problem.Text), Hint: "Try again later. If the target is gone for good, first run '" +
		shellword.Command("hawser link update", d.link.Name, "--remove", config.TargetLink) + "' and '" +
		shellword.Command("hawser link delete", target.Name, "--with-live-mirrors") + "'."}
}

// probeTarget asks the target itself, because its state needs some seconds to show a failure.
func (r *runner) probeTarget(ctx context.Context, img *meta.Image) (none mirror.Problem) {
	const probeMax = 5 * time.Second
	target := r.targetRunner(img)
	if target == nil {
		return none
	}
	ctx, cancel := context.WithTimeout(ctx, probeMax)
	defer cancel()
	cluster, err := target.remote.Source()
	if err == nil {
		_, err = cluster.Probe(ctx)
	}
	if err != nil {
		return errcode.OnTarget(errcode.Problem(err))
	}
	return none
}

// deleteTarget deletes the link that was created together with this one, unless the operator has found another use for it.
func (d deletion) deleteTarget(ctx context.Context) error {
	img := d.ls.env.Metadata.Image()
	for _, link := range img.Links {
		if link.CreatedWith == d.link.ID && stored.MoveOver(img, link.ID) == nil && stored.CheckNoPushes(img, link) == nil {
			return d.ls.Delete(ctx, link.Name, false, false)
		}
	}
	return nil
}
