package switching

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The switch of a pair has the steps of any protecting link, and this file has what differs. The topics open on the target, which cannot take
// a record back:
//
//   - A planned switch ends the step FENCING only when the standby has every record. Until then, giving up costs nothing.
//   - An emergency asks the standby what it has, and its last cut keeps that (rule B1).
//   - Each topic waits on the standby after its hand-over. The record that ends the failover lets all of them open (rule F11).

func (s State) isPair() bool { return stored.IsPair(s.Link) }

// followsDeletions reports whether a planned switch first lets the link set aside the topics that the source has just deleted or recreated.
func (s State) followsDeletions() bool { return s.Settings.Protects || s.isPair() }

func (f *failover) failOverPair(inOutage bool) {
	switch {
	case f.rq.AsOfMs != 0:
		f.Mistake = Note{Kind: ChoosesNoState}
	case f.rq.KeepTorn:
		f.Mistake = Note{Kind: PairKeepsWhole}
	case len(f.Topics) == 0 && len(f.returnable(0)) == 0:
		f.block(Note{Kind: NoTopics})
	case len(f.Topics) > 0 && len(without(names(f.Topics, every), f.agreed.Leave)) == 0:
		f.Mistake = Note{Kind: LeavesAll}
	case len(f.moving) == 0 && inOutage:
		f.Done = true
		f.Summary.add(Note{Kind: IsLiveAlready, Clusters: turned(f.Clusters)})
	case len(f.moving) == 0 && f.Step == pushplan.StepStopping && len(f.returnable(0)) == 0: // the last cut is made
		f.Mode = api.Emergency
		f.Summary.say(OpeningAlready)
	default:
		f.begin(inOutage)
		f.planUnfinishedReversal()
		f.planClientsOfPair()
		if f.Mode == api.Emergency {
			f.warnOfRivals()
			f.Warnings.about(OpensForeignCopy, names(f.moving, Topic.hasForeignCopy))
			f.Warnings.about(MayKeepDeletedKeys, names(f.moving, f.mayKeepDeletedKeys))
		}
		if f.failed(PlanOpening) {
			f.Warnings.add(Note{Kind: GapUnknown, Text: f.Results[PlanOpening].Text})
		}
	}
}

// mayKeepDeletedKeys reports whether a table has missed tombstones, and the standby has not got its new copy yet.
func (s State) mayKeepDeletedKeys(t Topic) bool {
	return stored.MayLackDeletions(t.Rec) || t.Rec.Overlap != nil && t.Rec.Overlap.Why == stored.KeepsDeletedKeys
}

// isInFirstCopy reports whether the standby has never had all records of a topic. It would open with half of its history, or after hours.
func (s State) isInFirstCopy(t Topic) bool {
	p := s.pushToTarget(t)
	return s.isPair() && t.mirrors() && t.Topic.CreatedMs < s.nowMs()-newTopicFor.Milliseconds() && (!stored.Running(p) || stored.InFirstCopy(p))
}

// newTopicFor is how long a topic counts as new. Its first copy takes only a moment then, so a failover waits for it.
const newTopicFor = time.Minute

// planStandby blocks a planned switch that the standby could not finish.
func (f *failover) planStandby() {
	if !f.isPair() || f.Target == nil {
		return
	}
	if f.Target.Problem.Code != "" {
		f.block(Note{Kind: TargetIsDown, Text: f.Target.Problem.Text}, obstacle.Wait)
		return
	}
	if closed := f.notReady(those(f.moving, func(t Topic) bool { return !has(f.Returning, t.Name) })); len(closed) > 0 {
		f.block(aboutEach(StandbyRefuses, closed), obstacle.Wait, obstacle.Leave)
	}
	if list := without(those(f.diverged(f.moving), not(f.agreed.MayLoseAny)), f.agreed.Replace); len(list) > 0 {
		f.block(Note{Kind: StandbyDiverged, Names: list}, obstacle.AcceptLoss, obstacle.Leave)
	}
	if why := f.awaitedRepair(f.moving); why.Kind != None {
		f.block(why)
	}
	f.planFreed()
	f.planOwnTopics()
	f.planRivals()
}

// planFreed refuses a planned switch while only the standby has records that must leave it, and that do not fit on hawser (rule U7).
func (f *failover) planFreed() {
	if purged := names(f.moving, func(t Topic) bool { return f.Here[t.Name].PurgeTooLarge }); len(purged) > 0 {
		f.block(Note{Kind: PurgeTooLarge, Names: purged})
	}
	var recreated []string
	for _, a := range f.returnable(0) {
		if a.KeepsNameOnStandby(f.Image) && !a.Owed(f.Image) && !has(f.agreed.Leave, a.Name) {
			recreated = append(recreated, a.Name)
		}
	}
	if len(recreated) > 0 {
		f.block(Note{Kind: OldTopicTooLarge, Names: recreated})
	}
}

// awaitedRepair returns a note if the standby gets some topics only after a repair. No repair runs during a switch, so the switch must not wait.
func (s State) awaitedRepair(topics []Topic) Note {
	asides := stored.SetAside(s.Image, s.Link.ID)
	waiting := names(topics, func(t Topic) bool {
		step := stored.OverlapStepOf(s.Image, t.Rec, asides)
		return step == stored.OverlapRepairing || step == stored.OverlapChoosing
	})
	if len(waiting) == 0 {
		return Note{}
	}
	return Note{Kind: StandbyAwaitsRepair, Names: waiting}
}

// notReady lists the topics for which a planned switch would stop the producers, and then wait, with the reasons.
func (a *asking) notReady(topics []Topic) (list []TopicText) {
	differences := []mirror.Reason{mirror.DiffersFromSource, mirror.DeletionsMissed, mirror.UnreadNotMirrored}
	for _, t := range topics {
		problem := a.Target.Topics[t.Name].Problem
		lasts := problem.IsRefusal() || slices.Contains(differences, mirror.Reason(problem.Code))
		if a.refusedByTarget(t) != "" || lasts && !stored.MayOpenDiverged(a.pushToTarget(t)) {
			list = append(list, TopicText{t.Name, problem.Text})
		}
	}
	return list
}

// planOwnTopics names the second Kafka's own topics, which the link leaves out while that Kafka is live.
func (f *failover) planOwnTopics() {
	if f.Step.Open() || f.needs(Action{Verb: ListStandby}) {
		return
	}
	if f.failed(ListStandby) {
		f.block(Note{Kind: CannotCompare, Text: f.Results[ListStandby].Text}, obstacle.Wait)
	}
	f.Warnings.about(KeepsOwnTopics, f.StandbyOwn)
}

// diverged lists the topics of which the standby has records that the live Kafka has lost. Their copies never catch up.
func (s State) diverged(topics []Topic) []string {
	return names(topics, func(t Topic) bool { return stored.MayOpenDiverged(s.pushToTarget(t)) })
}

// awaitsNearStandby reports whether the standby is too far behind for a planned switch to take the live Kafka from its producers.
func (d *stepping) awaitsNearStandby(topics []Topic) bool {
	if !d.isPair() || d.Target == nil {
		return false
	}
	if list := d.diverged(topics); len(list) > 0 {
		d.giveUp(Note{Kind: StandbyDiverged, Names: list, Remedies: []obstacle.Remedy{obstacle.AcceptLoss}}, d.terms())
		return true
	}
	if why := d.awaitedRepair(topics); why.Kind != None {
		d.giveUp(why, d.terms())
		return true
	}
	if d.Target.Problem.Code != "" {
		d.wait(Note{Kind: TargetIsDown, Text: d.Target.Problem.Text})
		return true
	}
	if list := d.notReady(those(topics, func(t Topic) bool { return !d.yieldsToOlder(t) })); len(list) > 0 { // since the plan was made
		d.wait(Note{Kind: StandbyNotReady, Names: aboutEach(None, list).Names, Text: list[0].Text})
		return true
	}
	behind := names(topics, func(t Topic) bool {
		c := d.Target.Topics[t.Name]
		return !c.IsOpen && !d.yieldsToOlder(t) && (!c.KeepsUp || c.Late == nil || *c.Late > nearRPO)
	})
	if len(behind) > 0 {
		d.wait(Note{Kind: StandbyCatchingUp, Names: behind})
	}
	return len(behind) > 0 || d.awaitsMembers()
}

// awaitsMembers reports whether groups have members on the standby, which would keep them from getting their offsets.
func (d *stepping) awaitsMembers() bool {
	s := d.Target.Standing
	switch {
	case s == nil || len(s.GroupsInUse) == 0:
		return false
	case s.MembersStay:
		d.giveUp(Note{Kind: StandbyKeepsMembers, Names: s.GroupsInUse}, d.terms())
	default:
		d.wait(Note{Kind: StandbyLosesMembers, Names: s.GroupsInUse})
	}
	return true
}

// awaitsStandbyRecords reports whether the standby lacks records of topics that are drained.
func (d *stepping) awaitsStandbyRecords(topics []string) bool {
	if !d.isPair() || len(topics) == 0 {
		return false
	}
	if d.awaits(Action{Verb: AskStandby, Topics: topics}) {
		d.Idle = false // producers are waiting
		return true
	}
	if len(d.Lacking) > 0 {
		d.wait(Note{Kind: StandbyLacksRecords, Names: d.Lacking})
	}
	return len(d.Lacking) > 0
}

// planCutAndGaps is for a planned switch from a damaged source. It ends as an emergency does.
func (f *failover) planCutAndGaps() {
	f.planLastCut(f.moving)
	if !f.needs(Action{Verb: PlanOpening, Topics: names(f.moving, every)}) {
		f.planGapsOnTarget()
	}
}

// planLastCut decides which records an emergency removes from hawser's copy before the standby gets the rest. If the standby does not
// say what it has, the cut names each transaction that it may have in part.
func (f *failover) planLastCut(topics []Topic) {
	cutting := names(topics, func(t Topic) bool { return cuttable(t, 0) })
	f.next.Record.Consistent = true
	diverged := f.diverged(topics)
	f.Warnings.about(TearsWithDiverged, diverged)
	if len(cutting) == 0 || f.needs(Action{Verb: AskHere}) || f.needs(Action{Verb: AskStandby, Topics: cutting}) {
		return
	}
	if f.needs(Action{Verb: PlanCut, Topics: cutting, Consistent: true}) {
		return
	}
	hasTransactions := func(t Topic) bool { return f.Here[t.Name].Transactional || !f.Here[t.Name].Known }
	with := names(topics, hasTransactions)
	closed := names(f.Topics, func(t Topic) bool { return has(f.agreed.Leave, t.Name) && hasTransactions(t) })
	if f.Cut.GroupsInDoubt != "" {
		f.Warnings.add(Note{Kind: Quoted, Text: f.Cut.GroupsInDoubt})
	}
	f.Warnings.about(OutputStaysClosed, f.agreed.Leave)
	f.Report.Transactions = api.TransactionsMayTear
	switch why := f.Results[PlanCut].Text; {
	case len(with) == 0 && len(f.Cut.Unproven) == 0: // a topic that has not caught up may have transactions which hawser has not seen
		f.Report.Transactions = api.TransactionsNone
		return
	case why != "":
		f.Warnings.add(Note{Kind: MayTear, Names: with, Cause: &Note{Kind: Quoted, Text: why}})
	case f.Cut.NoLog:
		f.Warnings.add(Note{Kind: MayTear, Names: with, Cause: &Note{Kind: NoTransactionLog}})
	case len(closed)+len(diverged) > 0:
		f.Warnings.about(TearsWithClosed, closed)
		f.keepWhole(union(closed, diverged)...)
		f.Report.Transactions = api.TransactionsMayTear
	default:
		f.keepWhole()
		if len(f.Cut.Unproven) == 0 {
			return
		}
	}
	f.riskAll(api.RiskTorn)
}

// awaitsLastWrites reports whether the last cut cannot be made yet, because it is unknown what the standby has.
func (d *stepping) awaitsLastWrites(cut Action) bool {
	return d.hasTarget() && d.awaits(Action{Verb: AskStandby, Topics: cut.Topics, Last: true})
}

// opensOnStandby reports whether the standby is decided to be live, and some of its topics have not opened yet.
func (s State) opensOnStandby() bool {
	opens := func(t Topic) bool {
		p := s.pushToTarget(t)
		return t.Place.Switches(stored.Target) && stored.Running(p) && p.Error == ""
	}
	if !s.isPair() || s.Step != pushplan.StepHere {
		return false
	}
	return slices.ContainsFunc(s.Topics, opens) || reversal.Opens(s.Image, s.Link, s.Clusters.Target.ID)
}

// refusalPatience is how long an emergency waits for a topic whose requests the standby refuses. Most refusals, such as that of a config, do not
// stop a topic, so it gets this time to open together with the others.
const refusalPatience = 15 * time.Second

// arriveOnStandby decides that the standby is live, once each topic has all that it needs there. It does not wait for a topic that needs a
// command: the status names that.
func (d *stepping) arriveOnStandby() {
	if slices.ContainsFunc(d.Topics, Topic.mirrors) {
		return
	}
	isReady := func(p *meta.Push) bool {
		return p != nil && (stored.Handed(p) || stored.StageOf(p) == pushplan.Opening)
	}
	underway := those(d.Topics, func(t Topic) bool { return stored.Underway(d.Image, t.Rec) && !isReady(d.pushToTarget(t)) })
	if len(underway) > 0 && d.needs(Action{Verb: Observe}) {
		return
	}
	mayOvertake := !d.Record.Planned && d.Target != nil && d.since(d.Record.StepMs) > refusalPatience
	isAwaited := func(t Topic) bool {
		isOvertaken := mayOvertake && d.Target.Topics[t.Name].Problem.IsRefusal()
		return d.refusedByTarget(t) == "" && !isOvertaken
	}
	if waiting := names(underway, isAwaited); len(waiting) > 0 {
		d.wait(Note{Kind: StandbyLacksRecords, Names: waiting})
		d.Idle = d.since(d.Record.StepMs) > lateFence // a large gap takes minutes
		return
	}
	d.store(Opened).Warnings = d.undonePurges()
}

func (s State) hasLeftStandby() bool { return stored.PairEnd(s.Link) != "" }

// endWithPair is the step FENCING of a pair whose standby was released or taken over, and so cannot be switched to any more. A release has made the
// standby live, so a fence that is there must stay.
func (d *stepping) endWithPair() {
	why := stored.PairEnd(d.Link)
	if d.Link.Pair.Released && len(d.Fences) > 0 {
		d.stuck(Note{Kind: Quoted, Text: why})
		return
	}
	d.Change = withdrawal(d.State)
	d.Change.Undone = &Note{Kind: Quoted, Text: why}
}
