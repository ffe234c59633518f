package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A switch is given up after switchMax if it makes no progress, and after ReadOnlyMax in any case. Producers wait meanwhile.
const (
	switchMax   = time.Minute
	ReadOnlyMax = 5 * time.Minute
)

// returning has the topics of the failback that are not mirror topics yet.
func (s State) returning() []Topic {
	return those(s.Topics, func(t Topic) bool { return !t.mirrors() && !slices.Contains(s.Record.Return.Leave, t.Name) })
}

// copy keeps a failback running for each topic, also for new ones. It begins the switch when all are ready.
func (d *stepping) copy() {
	finish := d.Record.Return.Finish
	d.Idle = !finish
	if d.undoesAlarm() && !finish {
		d.giveUpFalseAlarm(Note{Kind: Quoted, Text: d.Record.Undone})
		return
	}
	if d.undoesAlarm() && !d.staysUnused() {
		return
	}
	if d.awaits(Action{Verb: KeepCopying}) || d.forgetsFences() || d.awaitsFailbacks() {
		return
	}
	topics := d.returning()
	lags := func(t Topic) bool {
		return !stored.Handed(t.Failback) && (!d.Seen[t.Name].KeepsUp || d.Seen[t.Name].Problem != "")
	}
	switch {
	case len(topics) == 0 && !finish: // commands for single topics have returned them
		d.store(StaysHere)
	case !finish || d.needs(Action{Verb: Observe}) || slices.ContainsFunc(topics, lags):
	case d.awaits(Action{Verb: AskReaders}), d.awaits(Action{Verb: PlanAccess, Rebuilt: d.Record.Rebuilt}):
	case !d.awaits(Action{Verb: ReleaseMembers}):
		d.Record.LostACLs = d.Record.LostACLs || d.Access.LostACLs
		d.Record.LostQuotas = d.Record.LostQuotas || d.Access.LostQuotas
		d.beginSwitch()
	}
}

func (d *stepping) beginSwitch() {
	options := *d.Record.Return
	options.SwitchMs = d.nowMs()
	d.Record.Return = &options
	d.Record.Undone = ""
	d.store(CaughtUp)
}

// awaitsFailbacks gives the stored command to the topics that have not got it. A failback that has ended since is not repeated by itself.
func (d *stepping) awaitsFailbacks() bool {
	options := *d.Record.Return
	issued := d.Memory.IssuedMs == options.AtMs
	a := d.away(options.Leave)
	var todo, ended []string
	for _, name := range a.returning() {
		switch p := d.failbackOf(name); {
		case stored.Running(p) && (issued || stored.StageOf(p).ReadOnly()):
		case stored.StageOf(p) == pushplan.PushFailed && stored.MethodOf(p) == pushplan.MirrorAgain: // it has got its first records here
			todo = append(todo, name)
		case !stored.Running(p) && p != nil && p.StageMs > options.AtMs && stored.StageOf(p) != pushplan.Complete:
			ended = append(ended, name)
		default:
			todo = append(todo, name)
		}
	}
	if len(todo) > 0 {
		if issued && d.rests() {
			return true
		}
		d.Memory.IssuedMs = options.AtMs
		if d.awaits(Action{Verb: BeginFailbacks, Topics: todo, Created: a.created, Return: options}) {
			d.Memory.Wait.Stuck = slices.ContainsFunc(d.Assessed, func(one Assessment) bool { return one.NeedsMethod || len(one.Shown.MissingPermissions) > 0 })
			d.retryLater()
			return true
		}
	}
	if len(ended) > 0 {
		d.stuck(Note{Kind: FailbackEnded, Names: ended})
	}
	return len(ended) > 0
}

// switchBack makes all topics read-only, and waits until the source has everything. Then it decides that the source is live (rule F11).
func (d *stepping) switchBack() {
	took := d.since(d.Record.StepMs)
	d.within = max(ReadOnlyMax-took, time.Second)
	var draining, copying []string
	for _, t := range d.returning() {
		switch p := t.Failback; {
		case p == nil || stored.Handed(p):
		case !t.returns() || stored.StageOf(p) == pushplan.Copying && p.StageMs > d.Record.StepMs:
			d.Change = reopening(d.Record, Note{Kind: TopicDidNotFinish, Names: []string{t.Name}, Text: p.ErrorText})
			return
		case !stored.StageOf(p).ReadOnly():
			copying = append(copying, t.Name)
		case !plant.On("link-opens-early"):
			draining = append(draining, t.Name)
		}
	}
	switch {
	case len(copying) > 0 && took > switchMax, len(draining) > 0 && took > ReadOnlyMax:
		d.Change = reopening(d.Record, Note{Kind: TopicsTooSlow, Names: union(copying, draining), Span: &took})
	case len(copying)+len(draining) > 0:
		d.awaits(Action{Verb: HandOver})
	case d.undoesAlarm() && !d.staysUnused():
	case d.needs(Action{Verb: CarryAccess, Rebuilt: d.Record.Rebuilt}):
	case d.Settled:
		d.store(HandedOver)
	case d.failed(CarryAccess) && took > switchMax, took > ReadOnlyMax:
		d.Change = reopening(d.Record, Note{Kind: AccessPending, Text: d.Results[CarryAccess].Text})
	default:
		d.wait(Note{Kind: AccessPending, Text: d.Results[CarryAccess].Text})
		d.Idle = d.failed(CarryAccess)
	}
}

// reopening makes all topics writable again. They keep copying, and the operator decides about the next try.
func reopening(rec meta.Switchover, why Note) *Change {
	options := *rec.Return
	options.Finish = false
	rec.Return = &options
	return &Change{Event: Withdrawn, Record: rec, Undone: &why}
}

// open waits until all topics are mirror topics, and removes what is left of the outage.
func (d *stepping) open() {
	var deleted, lifting []string
	for _, f := range d.Fences {
		if aclplan.FenceState(f.State) == aclplan.FenceLifting {
			lifting = append(lifting, f.Name)
		} else if d.Image.Topics[f.Topic] == nil && d.Image.TopicByName(d.Settings.Prefix+f.Name) == nil {
			deleted = append(deleted, f.Name)
		}
	}
	topics := d.returning()
	undoes := func(t Topic) bool { return stored.StageOf(t.Failback) == pushplan.Canceling }
	switch {
	case d.awaits(Action{Verb: HandOver}): // one may have gone back just before the decision
	case d.awaitsGone():
	case d.awaitsFor(LiftFences, deleted), slices.ContainsFunc(topics, Topic.returns), slices.ContainsFunc(topics, undoes):
	case len(topics) > 0: // a failover of single topics has ended their failbacks
		d.Record.Return = nil
		d.store(StaysHere)
	case len(lifting) > 0:
		d.needs(Action{Verb: Observe})
		d.wait(Note{Kind: FenceLifting, Names: lifting, Text: d.FenceProblems[lifting[0]]})
	case !d.awaits(Action{Verb: CleanUp, Return: *d.Record.Return, Rebuilt: d.Record.Rebuilt}):
		var warnings Notes
		warnings.each(NotDeleted, d.Undeleted)
		warnings.about(CreatedInSwitch, d.away(d.Record.Return.Leave).created)
		d.finish(warnings...)
	}
}
