package switching

import (
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Between two hawser clusters, each command runs on the cluster that is to become live. So the old source fails back: it restores its topics from
// the other cluster, mirrors the new ones, and reverses all of them.

// takeBack plans the failback on the old source.
func (d *deciding) takeBack(rq api.FailbackRequest) {
	following := names(d.Topics, Topic.mirrors)
	changedRoles := slices.ContainsFunc(d.Topics, func(t Topic) bool { return t.Rec.RoleChange != nil })
	if d.needs(Action{Verb: AskOther}) {
		return
	}
	overtaken := len(d.contested(d.State, roleplan.TakenThere)) > 0
	switch {
	case len(rq.Recreate)+len(rq.TranslateOffsets)+len(rq.Delete) > 0 || rq.NewClusterID != "":
		d.Mistake = Note{Kind: OptionsOfTwo}
	case d.Step == pushplan.StepReversing:
		d.Summary.say(ReversingAlready)
	case d.Step.Open() && d.Step != pushplan.StepRestoring && (d.Step != pushplan.StepHere || !overtaken), !overtaken && d.tookOver():
		d.block(Note{Kind: RunOnOldSource})
	case len(following) > 0 && !overtaken && (d.Record.FailoverMs != 0 || !changedRoles):
		d.finished(StandbyAlready)
	case d.needs(d.probe()):
	case d.failed(Probe):
		d.block(Note{Kind: OtherSilent, Text: d.Results[Probe].Text})
	case !d.needs(Action{Verb: PlanRestore}) && !d.needs(Action{Verb: ListSource}) && d.compared(PlanRestore, ListSource):
		d.planTakeBack(rq, len(following))
	}
}

// tookOver reports whether this cluster is the live one in an outage. If the other one cannot say, the record of the outage must do.
func (d *deciding) tookOver() bool {
	if d.Pairs != nil {
		return d.Step != pushplan.StepRestoring && len(d.contested(d.State, roleplan.TakenHere)) > 0
	}
	o := d.Image.Outages[d.Link.ID]
	return o != nil && o.DownMs != 0
}

func (d *deciding) planTakeBack(rq api.FailbackRequest, following int) {
	restored, refused := d.restorable(rq.Leave)
	if len(refused) > 0 {
		d.block(aboutEach(TopicRefused, refused), obstacle.Leave)
	} else if len(restored)+following == 0 {
		d.finished(LiveAlready)
		return
	}
	missing := without(d.Missing, rq.Leave)
	d.Report = Reported{Topics: len(restored) + following + len(missing), Unmirrored: map[string]int64{}}
	var removed int64
	for _, name := range restored {
		d.Report.Unmirrored[name] = d.Restores[name]
		removed += d.Restores[name]
	}
	d.Summary.add(Note{Kind: TakesBack, N: int64(d.Report.Topics)})
	d.Lines.about(RestoresTopics, restored)
	if removed > 0 {
		d.Lines.add(Note{Kind: Saves, N: removed})
		d.risk(api.RiskLoss, those(restored, func(name string) bool { return d.Restores[name] > 0 }))
	}
	d.Lines.about(MirrorsNew, missing)
	if !rq.Prepare {
		d.Lines.add(Note{Kind: ReversesLater, N: int64(d.Report.Topics)})
	}
	d.Warnings.say(AccessOfTwo)
	rec := d.successor()
	rec.Return = &meta.Return{AtMs: d.nowMs(), Finish: !rq.Prepare, Leave: rq.Leave}
	d.Change = &Change{Event: TakeBackAsked, Record: rec}
}

// restorable returns the topics that the other cluster has failed over.
func (f *Facts) restorable(leave []string) (topics []string, refused []TopicText) {
	wanted := func(name string) bool {
		return !f.MirroredThere[name] && f.Pairs[name].Last != roleplan.TakenHere && !slices.Contains(leave, name)
	}
	return those(slices.Sorted(maps.Keys(f.Restores)), wanted), those(f.Refused[PlanRestore], func(one TopicText) bool { return wanted(one.Topic) })
}

// restore makes all topics follow the other cluster, and waits until they have caught up.
func (d *stepping) restore() {
	options := d.Record.Return
	if d.needs(Action{Verb: Observe}) || d.Memory.IssuedMs != options.AtMs && d.awaitsRestores(options.Leave) {
		return
	}
	d.Memory.IssuedMs = options.AtMs
	if d.awaits(Action{Verb: ListSource}) {
		return
	}
	missing := without(d.Missing, options.Leave)
	for i, name := range missing {
		missing[i] = strings.TrimPrefix(name, d.Settings.Prefix)
	}
	lags := func(t Topic) bool { return t.mirrors() && (t.State != mirror.Active || d.Seen[t.Name].behind(nearRPO)) }
	switch {
	case d.awaitsFor(MirrorTopics, missing), slices.ContainsFunc(d.Topics, lags):
	case options.Finish:
		d.beginSwitch()
	default:
		d.finish()
	}
}

func (d *stepping) awaitsRestores(leave []string) bool {
	planning := Action{Verb: PlanRestore}
	if d.needs(planning) || d.failed(PlanRestore) && d.awaits(planning) || d.needs(Action{Verb: AskOther}) {
		return true
	}
	topics, refused := d.restorable(leave)
	if len(refused) > 0 {
		d.wait(aboutEach(Quoted, refused))
		d.Memory.Wait.Stuck = d.Problem.Code == ""
		return true
	}
	return d.awaitsFor(RestoreTopics, topics)
}

// reverse takes all topics back in one command, so that exactly-once applications move with all of theirs.
func (d *stepping) reverse() {
	if !d.awaitsFor(ReverseTopics, names(d.Topics, in(mirror.Active))) && !slices.ContainsFunc(d.Topics, Topic.mirrors) {
		d.finish()
	}
}

// awaitsUnfencing lifts the fences of topics that have become mirror topics there. They would deny the producers after the reversal.
func (d *stepping) awaitsUnfencing() bool {
	fenced := those(d.Topics, func(t Topic) bool { return t.Fence != nil && aclplan.FenceState(t.Fence.State) != aclplan.FenceLifting })
	if len(fenced) > 0 && d.needs(Action{Verb: AskOther}) {
		return true
	}
	return d.awaitsFor(LiftFences, names(fenced, func(t Topic) bool { return d.MirroredThere[t.Name] }))
}
