package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// Verb is what a command does.
type Verb string

// The verbs.
const (
	Failback       Verb = "failback"
	CancelFailback Verb = "cancel-failback"
	Create         Verb = "create"
	Complete       Verb = "complete"
	Delete         Verb = "delete"
	// Abandon ends a failback in any stage, because the source has failed again. It is what a failover does.
	Abandon Verb = "abandon"
)

// OfFailbacks reports whether the verb is for failbacks, and not for other pushes.
func (v Verb) OfFailbacks() bool { return v == Failback || v == CancelFailback || v == Abandon }

// event returns how the verb changes the stage of a push, if it does.
func (v Verb) event(rec *meta.Push) pushplan.Event {
	switch {
	case v == Abandon:
		return pushplan.OnAbandoned
	case v == Delete, v == CancelFailback:
		return pushplan.OnCanceled
	case stored.MethodOf(rec).Writes():
		return pushplan.OnBegun
	}
	return pushplan.OnNoCopy
}

// Command is a command to the pushes or failbacks of some topics.
type Command struct {
	Verb    Verb
	Topics  []string
	Pattern string          // a regular expression that matches full names. Package link resolves it
	Matched bool            // a pattern has selected Topics
	Method  pushplan.Method // empty: the same offsets
	Prepare bool            // a failback stays in the stage COPYING
	NoLock  bool
	// AcceptDifference allows a failback that undoes a recovery.
	AcceptDifference bool
	// LiveWins gives the keys of the source's unmirrored records the values of this cluster.
	LiveWins bool
	// Configs has credentials that replace those of the link, and Principal is their name on the other cluster if that is not Kafka's default.
	Configs      map[string]string
	Principal    string
	Replicas     int16 // of a topic that a push creates; 0: the target's default
	Gap          int64 // how many offsets the failover of Abandon leaves unused
	ValidateOnly bool
	Whole        *Whole `json:"-"`

	ofMove bool // no operator has given it, so it accepts no risk
}

// Whole makes a command a part of the failback of a whole link. It changes all of its topics or none.
type Whole struct {
	Methods map[string]pushplan.Method // by topic. The others keep their offsets
	// New has topics that were created on this cluster. They get a mirror record, and so become mirror topics in place.
	New []string
	// NoClients says that the operator has asked for Command.NoLock. It is also set without that, for a source that has no authorizer.
	NoClients bool
}

// execution is a command that is being carried out.
type execution struct {
	*Runner
	cmd       Command
	login     logins.Login
	principal string // of those credentials on the other cluster; empty if unknown
	// overrules says that the source was found unlocked. Canceled failbacks wait for this command then, so it cannot wait for them.
	overrules bool
	// changes decides about the record of each topic that accepts the command, once more when it is stored.
	changes map[*Outcome]func(*meta.Image) (*meta.Push, error)
}

// Command carries out a command. It returns once that is stored: Run does the work. An error means that the other cluster cannot be used.
func (r *Runner) Command(ctx context.Context, cmd Command) ([]Outcome, error) {
	e := &execution{Runner: r, cmd: cmd, changes: map[*Outcome]func(*meta.Image) (*meta.Push, error){}}
	e.login = logins.Choose(r.broker, r.id, cmd.Configs)
	e.principal = cmd.Principal
	if e.principal == "" && (cmd.Verb == Failback || cmd.Verb == Create || cmd.Verb == Complete) { // the others must not wait for that cluster
		e.principal = r.Principal(ctx, e.login.Configs)
	}
	e.overrules = cmd.Whole != nil && r.Standby().Unlocked
	if cmd.Whole != nil && !e.overrules {
		r.awaitCanceled(ctx)
	}
	outcomes := make([]Outcome, len(cmd.Topics))
	img, err := e.adopt(ctx)
	if added := e.newMirrors(img); err == nil && len(added) > 0 {
		img, err = img.With(added)
	}
	if err != nil {
		return outcomes, err
	}
	var begun []*assessment
	var theirs []*Outcome
	for i, name := range cmd.Topics {
		out := &outcomes[i]
		out.Topic = name
		if e.decide(ctx, img, out) {
			continue
		}
		if a := e.check(img, out); a != nil {
			begun, theirs = append(begun, a), append(theirs, out)
		}
		e.spareMovedGroups(ctx, img, out)
	}
	begun, theirs, progress, err := e.takeFound(ctx, begun, theirs)
	if err != nil || progress != "" {
		return putOff(outcomes, progress), err
	}
	if progress, err = e.begin(ctx, begun, theirs); err != nil {
		return outcomes, err
	}
	if progress != "" {
		return putOff(outcomes, progress), nil
	}
	switch {
	case cmd.Whole != nil && !e.decideWhole(begun, theirs, outcomes):
		return outcomes, nil
	case cmd.Whole == nil && cmd.Verb == Failback:
		there := e.sourceACLs(ctx, img)
		e.refuseRevoked(img, there, outcomes)
		e.decideTogether(img, begun, outcomes)
		e.nameSchemas(ctx, outcomes)
		e.nameLeftovers(img, there, outcomes)
	}
	if cmd.ValidateOnly {
		return outcomes, nil
	}
	r.fences.Storing.Add(1)
	defer r.fences.Storing.Add(-1)
	if err := e.storeNewMirrors(ctx); err != nil {
		return outcomes, err
	}
	defer r.Wake()
	if !slices.Contains([]Verb{Failback, Create, Complete}, cmd.Verb) {
		defer r.hurry()
	}
	return outcomes, e.storeAll(ctx, outcomes)
}

// check decides about a topic that has a push already. For a new push, it returns what must be assessed.
func (e *execution) check(img *meta.Image, out *Outcome) *assessment {
	topic := img.TopicByName(out.Topic)
	if topic == nil {
		out.refuse(obstacle.New(obstacle.TopicRefused, "Topic '%s' does not exist.", out.Topic))
		out.Code = 404
		return nil
	}
	old := img.Pushes[meta.PushID(e.id, topic.ID)]
	if e.cmd.Verb == Create && e.cmd.Matched && stored.Pushed(old) {
		out.warn(skipped)
		return nil
	}
	if (e.cmd.Verb == Failback || e.cmd.Verb == Create) && (old == nil || stored.StageOf(old).Ended()) {
		a, err := e.draft(img, topic, old)
		if err != nil {
			out.refuse(obstacleOf(err))
		}
		return a
	}
	if old == nil {
		out.refuse(obstacle.New(obstacle.TopicRefused, "Topic '%s' has no %s over cluster link '%s'.", out.Topic, kindOf(e.cmd.Verb.OfFailbacks()), e.name))
		out.Code = 404
		return nil
	}
	change := func(img *meta.Image) (*meta.Push, error) { return e.apply(img.Pushes[old.ID()], out.Topic) }
	if _, err := change(img); err != nil {
		out.refuse(obstacleOf(err))
		return nil
	}
	out.Method, e.changes[out] = stored.MethodOf(old), change
	e.describeLatePurge(img, old, out)
	if next, _ := change(img); next != nil && next.Merged().Discards {
		out.Changes = append(out.Changes, "Delete the incomplete copy.")
		return nil
	}
	if verb := e.cmd.Verb; stored.Running(old) && stored.FillStep(old).MayShow() && (verb == Delete || verb == Abandon) {
		if old.Merged().Declared {
			out.warn("The incomplete copy has fillers, so it stays locked until you delete it on the target.")
		} else {
			out.Changes = append(out.Changes, "Delete the incomplete copy, because it still has fillers.")
		}
	}
	return nil
}

func kindOf(failback bool) string {
	if failback {
		return "failback"
	}
	return "push"
}

// apply returns the record of a push after the command, or nil if it stays as it is.
func (e *execution) apply(old *meta.Push, topic string) (*meta.Push, error) {
	if old == nil {
		return nil, fmt.Errorf("The push of topic '%s' was deleted meanwhile.", topic)
	}
	rec, stage, kind := *old, stored.StageOf(old), kindOf(old.Failback)
	if err := e.applyToMove(&rec, topic); err != nil {
		return nil, err
	}
	replaces := e.login.Replaces(old.Login) || e.login.Name != "" && e.cmd.Whole != nil
	if replaces && !stage.Ended() { // a password can change in any stage
		rec.Login, rec.Principal = e.login.Name, cmp.Or(e.principal, rec.Principal)
	}
	rec.Principal = cmp.Or(e.cmd.Principal, rec.Principal)
	if e.cmd.Verb == Abandon && stage.Opened() {
		rec.Gap = e.cmd.Gap // the source may have new records
	}
	switch verb := e.cmd.Verb; {
	case verb == CancelFailback && stage == pushplan.Canceling:
	case verb == Delete && (stage.Ended() || stage == pushplan.Canceling):
		rec.Forget = true
	case verb == Abandon && stage.After(pushplan.OnAbandoned) == stage:
		rec.Stop = true
	case verb == Complete && stage == pushplan.Complete:
		return nil, nil
	case (verb == Abandon || verb == CancelFailback) && !stored.Running(old) && stage != pushplan.Complete:
		return nil, nil
	case stage == pushplan.Canceling && e.overrules:
	case stage == pushplan.Canceling:
		return nil, fmt.Errorf("The last %s of topic '%s' is still undoing its changes on the other cluster. Wait until it has ended. "+
			"If 'hawser push list' shows that its credentials are refused, cancel it again with others.", kind, topic)
	case stage.Ended():
		return nil, fmt.Errorf("The %s of topic '%s' has ended: it is %s. %s", kind, topic, stage, old.ErrorText)
	case verb == Abandon, verb == Delete, verb == CancelFailback:
		if why := pushplan.CannotCancel(stage, stored.MethodOf(old)); why != "" && verb != Abandon {
			return nil, fmt.Errorf("The %s of topic '%s' can no longer be canceled, because %s. If that cluster has failed again, fail the "+
				"topic over.", kind, topic, why)
		}
		rec.Forget = verb == Delete
		rec.Error, rec.ErrorText = "", ""
		return &rec, stored.Apply(&rec, verb.event(&rec), e.broker.Now().UnixMilli())
	case e.methodFor(topic, old) != "" && e.methodFor(topic, old) != stored.MethodOf(old):
		return nil, fmt.Errorf("The %s of topic '%s' is running with the method %s. Cancel it first.", kind, topic, old.Method)
	case e.cmd.LiveWins && leavesKeys(old) && !stage.HoldsCommits():
		return nil, fmt.Errorf("The failback of topic '%s' leaves unmirrored keys as they are on the source. Cancel it first. What it has copied "+
			"is kept.", topic)
	default:
		rec.Finish = rec.Finish || verb == Complete || verb == Failback && !e.cmd.Prepare
		rec.AcceptDifference = rec.AcceptDifference || e.cmd.AcceptDifference
		rec.NoLock = rec.NoLock || verb == Create && e.cmd.NoLock // the target may have refused the lock
		if e.cmd.Whole != nil && !stage.ReadOnly() && stored.MethodOf(old).Writes() {
			rec.Whole, rec.NoLock = cmp.Or(rec.Whole, &meta.PushWhole{}), rec.NoLock || e.cmd.NoLock
		} else if verb == Failback && !e.cmd.Prepare { // the operator lets this topic return by itself
			rec.Whole = nil
		}
		rec.Error, rec.ErrorText = "", ""
	}
	return &rec, nil
}

// leavesKeys reports whether a failback may let unmirrored records decide the values of keys. One of feature level 2 has not looked at them.
func leavesKeys(rec *meta.Push) bool {
	if rec.Merge == nil {
		return slices.ContainsFunc(rec.Parts, func(part meta.PushPart) bool { return part.Tail != kafka.NoOffset })
	}
	return rec.Merge.Contested && !rec.Merge.LiveWins
}

// draft returns a new push that is not assessed yet. old is the last one of the topic, or nil.
func (e *execution) draft(img *meta.Image, topic *meta.Topic, old *meta.Push) (*assessment, error) {
	now := e.broker.Now().UnixMilli()
	rec := &meta.Push{Link: e.id, Topic: topic.ID, Run: e.broker.NewID(), Failback: e.cmd.Verb == Failback, StageMs: now, SinceMs: now,
		Login: e.login.Name, NoLock: e.cmd.NoLock, AcceptDifference: e.cmd.AcceptDifference, Target: meta.PushTarget{Name: topic.Name, Replicas: e.cmd.Replicas}}
	rec.Merge = &meta.PushDetails{LiveWins: e.cmd.LiveWins}
	if err := e.checkTopic(img, topic); err != nil {
		return nil, err
	}
	if m := img.Mirrors[topic.ID]; rec.Failback {
		rec.Finish, rec.Target.Name, rec.Target.ID = !e.cmd.Prepare, m.SourceTopic, m.SourceTopicID
		if old != nil && stored.StageOf(old) == pushplan.Complete { // it belongs to an earlier failover
			rec.Attempt, old = old.Attempt, nil
		}
	}
	if e.cmd.Whole != nil {
		rec.Whole = &meta.PushWhole{}
	}
	asked := cmp.Or(e.methodFor(topic.Name, old), e.joinMove(img, rec))
	a := &assessment{rec: rec, old: old, topic: e.topicOf(img, rec), asked: asked, prepare: e.cmd.Prepare, img: img}
	if err := topicplan.MayChange(rec.Target.Name); err != nil && a.asked != pushplan.DiscardWrites {
		return nil, err
	}
	if a.asked == pushplan.DiscardWrites {
		rec.Merge.Released = copiedUntilRelease(img, rec, old)
	} else if rec.Failback && outage.RefuseReleased(img, topic.ID, kafka.InvalidRequest) != nil {
		return nil, obstacle.New(obstacle.TopicRefused, "'hawser link release' has made the source of topic '%s' live, so this failback would put "+
			"older records over newer ones. 'hawser link status' has the command that mirrors it again.", topic.Name).Err()
	}
	if old == nil {
		return a, nil
	}
	if old.Staging != "" {
		return nil, obstacle.New(obstacle.TopicRefused, "The last failback of topic '%s' is still cleaning up. Wait a moment.", topic.Name).With(obstacle.Wait).Err()
	}
	if old.Target.Deleted && a.asked != pushplan.Recreate {
		return nil, obstacle.New(obstacle.IncompleteCopy, "An earlier failback has deleted topic '%s' on the source, and has not copied it completely.",
			rec.Target.Name).With(obstacle.Recreate).Err()
	}
	rec.Attempt, rec.Target.Created, rec.Target.Deleted = old.Attempt, old.Target.Created, old.Target.Deleted
	if !rec.Failback {
		rec.Target.ID, rec.Target.Lock = old.Target.ID, old.Merged().LeftLock
	}
	a.continueAfter(old)
	return a, nil
}

// continueAfter takes over what earlier runs have written to the target, and what they have saved of a topic that they deleted.
func (a *assessment) continueAfter(old *meta.Push) {
	rec, parts := a.rec, old.Parts
	rec.Merge.Read = old.Merged().Read // that run may have moved the groups
	rec.Merge.Overwritten = old.Merged().Overwritten
	rec.Merge.Copied, rec.Merge.CopiedTo = old.Merged().Copied, old.Merged().CopiedTo
	rec.Merge.Settled = old.Merged().Settled && a.asked != pushplan.TranslateOffsets
	if len(parts) == 0 { // it ended before its own check
		parts = old.Earlier
	}
	switch method := stored.MethodOf(old); {
	case method == pushplan.TranslateOffsets:
		rec.Merge.Appended = parts
	case method != pushplan.SameOffsets || len(old.Parts) == 0: // otherwise, its check has found that nothing was appended
		rec.Merge.Appended = old.Merged().Appended
	}
	switch method := stored.MethodOf(old); {
	case a.asked == pushplan.TranslateOffsets:
		a.earlier, rec.Merge.Appended = rec.Merge.Appended, nil
		if method == pushplan.TranslateOffsets || a.earlier != nil {
			rec.Target.ID = old.Target.ID
		}
	case method == pushplan.SameOffsets:
		a.earlier = parts
	case method == pushplan.Recreate && a.asked == pushplan.Recreate: // the topic that these came from may be gone
		rec.Target.Groups, rec.Target.Configs, rec.Target.Replicas = old.Target.Groups, old.Target.Configs, old.Target.Replicas
		rec.Merge = new(old.Merged())
		rec.Merge.Temporary, rec.Merge.Fill = nil, nil
	}
}

// checkTopic says why a topic cannot begin a push or a failback.
func (e *execution) checkTopic(img *meta.Image, topic *meta.Topic) error {
	if e.cmd.Verb == Create {
		return stored.Activities(img, topic).Allow(mirror.Push)
	}
	rec := img.Mirrors[topic.ID]
	if rec != nil && rec.Link != e.id && img.Links[rec.Link] != nil {
		return fmt.Errorf("Topic '%s' belongs to cluster link '%s'. Fail it back over that link.", topic.Name, img.Links[rec.Link].Name)
	}
	if rec == nil || rec.Link != e.id {
		return fmt.Errorf("Topic '%s' was not a mirror topic of cluster link '%s'. To copy it to another Kafka, use 'hawser push create'.",
			topic.Name, e.name)
	}
	return stored.Activities(img, topic).Allow(mirror.Failback)
}

// newRecord returns how a new push is stored.
func (e *execution) newRecord(a *assessment, out *Outcome) func(*meta.Image) (*meta.Push, error) {
	rec := *a.rec
	rec.Earlier, rec.Warnings = a.earlier, out.Warnings
	err := stored.Apply(&rec, e.cmd.Verb.event(&rec), rec.SinceMs)
	if !a.plan.Method.Writes() { // the others are checked again when the target is locked
		a.applyTo(&rec)
		rec.Finish = !stored.PolicyOf(&rec).Together
	}
	return func(img *meta.Image) (*meta.Push, error) {
		if old := img.Pushes[rec.ID()]; img.Topics[rec.Topic] == nil || old != nil && !stored.StageOf(old).Ended() {
			return nil, fmt.Errorf("Another command has changed topic '%s' meanwhile. Try again.", a.topic.Name)
		}
		return &rec, cmp.Or(err, e.checkTopic(img, a.topic))
	}
}

// storeAll stores the command for all topics that accept it.
func (e *execution) storeAll(ctx context.Context, outcomes []Outcome) error {
	var accepted []*Outcome
	for i := range outcomes {
		if e.changes[&outcomes[i]] != nil {
			accepted = append(accepted, &outcomes[i])
		}
	}
	for some := range slices.Chunk(accepted, stored.BatchMax/2-1) { // each also keeps its mirror record, and there is the link
		var before, after []*meta.Push
		err := e.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			before, after = nil, nil
			for _, out := range some {
				rec, err := e.changes[out](img)
				if err != nil {
					out.refuse(obstacleOf(err))
				} else if rec != nil {
					before, after, changes = append(before, img.Pushes[rec.ID()]), append(after, rec), append(changes, meta.PutPush(rec))
					changes = append(changes, mirrorChangesOnHandOff(img, rec)...)
					if rec.Failback && img.Mirrors[rec.Topic] != nil {
						changes = append(changes, meta.KeepMirror(rec.Topic))
					}
				}
			}
			return e.login.Store(img.Links[e.id], changes)
		})
		if err != nil {
			return errcode.Local(fmt.Errorf("store the command: %w", err))
		}
		for i, rec := range after {
			if old := before[i]; old == nil || old.Run != rec.Run {
				e.announce("", e.cmd.Verb.event(rec), rec)
			} else {
				e.announce(old.Stage, e.cmd.Verb.event(rec), rec)
			}
		}
	}
	return nil
}

// methodFor returns the method that the command asks for. old is the last push of the topic, or nil.
func (e *execution) methodFor(topic string, old *meta.Push) pushplan.Method {
	switch w := e.cmd.Whole; {
	case w == nil:
		return e.cmd.Method
	case old != nil && old.Target.Deleted && stored.StageOf(old) != pushplan.Complete: // the source has only an incomplete copy
		return pushplan.Recreate
	default:
		return w.Methods[topic]
	}
}
