package switching

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// The failover of a link with a target stops the mirror topics as any other does. Their pushes then fill the gaps, and open the topics on the
// target. The step STOPPING waits for that. A move has no outage to see through afterwards, because its topics return one by one, so its
// switchover ends there.

// Opening is what a failover to a target costs.
type Opening struct {
	Gaps   gapplan.Gaps
	Groups ReadingGroups
	// Tried has a sentence for each group that has been used on the target, and would skip records.
	Tried []TopicText
}

// ReadingGroups has the groups with offsets for the topics of a failover, sorted.
type ReadingGroups struct {
	Names        []string
	IsIncomplete bool
}

// PassedInput warns that their offsets can be newer than their output. Hawser does not know which topics a group writes, so the topic that is
// furthest behind gives the time for all. That is zero if it is unknown.
func (g ReadingGroups) PassedInput(since time.Time) Notes {
	if len(g.Names) == 0 && !g.IsIncomplete {
		return nil
	}
	return Notes{{Kind: PassedInput, Names: g.Names, Yes: g.IsIncomplete, Time: since}}
}

// AboutMarkers returns a note about the number and the time of all markers.
func AboutMarkers(k Kind, gaps gapplan.Gaps) Note {
	wait := max(pushplan.MarkerTime(gaps.Markers()), time.Second).Round(time.Second)
	return Note{Kind: k, N: gaps.Markers(), Span: &wait, Cause: &Note{Kind: LargestGap, N: gaps.Largest()}}
}

func (s State) hasTarget() bool { return stored.TargetName(s.Link) != "" }

func (s State) isMove() bool { return s.hasTarget() && s.Settings.Purpose.Moves }

// makesLastCut reports whether a failover removes incomplete transactions before the target gets hawser's last records.
func (f *failover) makesLastCut() bool {
	return f.isPair() || f.Settings.SyncsTransactions && !f.rq.KeepTorn
}

// failOverMove is for a move, which has no planned failover: its promotions do that.
func (f *failover) failOverMove() {
	switch {
	case f.rq.AsOfMs != 0:
		f.Mistake = Note{Kind: ChoosesNoState}
	case len(f.moving) > 0:
		f.begin(false)
	case f.Step == pushplan.StepStopping:
		f.Mode = api.Emergency
		f.Summary.say(OpeningAlready)
	case len(f.rq.Leave) > 0 && len(without(names(f.Topics, every), f.rq.Leave)) == 0:
		f.Mistake = Note{Kind: LeavesAll}
	case f.needs(Action{Verb: PlanOpening}):
	case len(f.Refused[PlanOpening]) > 0:
		f.block(aboutEach(NoneCanOpen, f.Refused[PlanOpening]))
	case len(f.Topics) == 0:
		f.block(Note{Kind: NoTopics})
	case len(f.rq.Leave) > 0:
		f.finished(OthersHaveLeft)
	default:
		f.finished(AllHaveLeft)
	}
}

// refusedByTarget returns why a topic cannot open until the operator has corrected something, or "".
func (a *asking) refusedByTarget(t Topic) string {
	if a.Target == nil || a.Target.IsDown() || stored.MayOpenDiverged(a.pushToTarget(t)) {
		return ""
	}
	c := a.Target.Topics[t.Name]
	passes := slices.Contains([]mirror.Reason{mirror.Timeout, mirror.TargetUnreachable, mirror.BrokerUnavailable}, mirror.Reason(c.Problem.Code))
	if !c.Stopped || passes {
		return ""
	}
	return c.Problem.Text
}

// leaveClosed takes the topics out of the failover that could not open on the target. They stay mirror topics, so they lose nothing if the
// source returns, and a later failover can take them. It reports whether any topic is left.
func (f *failover) leaveClosed() bool {
	var closed []TopicText
	for _, t := range f.moving {
		if has(f.Returning, t.Name) { // an older topic takes its place
			continue
		}
		if why := f.refusedByTarget(t); why != "" {
			closed = append(closed, TopicText{t.Name, why})
		} else if f.isInFirstCopy(t) {
			closed = append(closed, TopicText{t.Name, firstCopyUnfinished})
		}
	}
	if f.makesLastCut() { // the gap must also cover what the cut removes
		f.agreed.Leave = union(f.agreed.Leave, aboutEach(None, closed).Names)
		f.planLastCut(those(f.moving, func(t Topic) bool { return !has(f.agreed.Leave, t.Name) }))
	}
	if f.needs(Action{Verb: PlanOpening, Topics: without(names(f.moving, every), aboutEach(None, closed).Names)}) {
		return false
	}
	closed = append(closed, f.Refused[PlanOpening]...)
	left := aboutEach(None, closed).Names
	f.moving = those(f.moving, func(t Topic) bool { return !has(left, t.Name) })
	if len(f.moving)+len(f.Returning) == 0 {
		f.block(aboutEach(NoneCanOpen, closed))
		return false
	}
	f.agreed.Leave = union(f.agreed.Leave, left)
	f.Report.Moving = len(f.moving)
	f.Warnings.each(StaysClosed, closed)
	return true
}

// emergencyToTarget plans a failover to a target that does not need the source.
func (f *failover) emergencyToTarget() {
	f.Mode = api.Emergency
	f.next.Event = EmergencyAsked
	f.next.Record.Terms = nil
	if f.isPair() && f.needsReturning() || !f.leaveClosed() {
		return
	}
	if len(f.agreed.Leave) > 0 || f.agreed.Principal != "" {
		f.next.Record.Terms = &f.agreed
	}
	if f.Target != nil && f.Target.IsDown() {
		down := Note{Kind: TargetIsDown, Text: f.Target.Problem.Text}
		if f.rq.Mode == api.Emergency {
			f.Warnings.add(down)
		} else {
			f.block(down, obstacle.Wait, obstacle.AcceptLoss)
		}
	}
	f.saySourceFails()
	f.planLackOnTarget()
	f.Lines.about(OpensOnTarget, union(names(f.moving, every), f.Returning))
	f.planGapsOnTarget()
	f.planLaterFence()
	f.Lines.add(Note{Kind: RestartsAll, Names: f.LastGroups})
	f.Warnings.each(Quoted, f.Opening.Tried)
	var differences []TopicText
	for _, t := range f.moving {
		if f.Target != nil {
			for _, text := range f.Target.Topics[t.Name].Differences {
				differences = append(differences, TopicText{t.Name, "The topic becomes writable although " + text + "."})
			}
		}
	}
	f.Warnings.each(Quoted, differences)
}

// lastAnswer is more exact than LastContact, which does not count each fetch. It is zero if it is unknown.
func (f *failover) lastAnswer() time.Time {
	last := f.LastContact
	for _, t := range f.moving {
		if rpo := f.Seen[t.Name].Mirror.RPO; rpo != nil && f.At.Add(-*rpo).After(last) {
			last = f.At.Add(-*rpo)
		}
	}
	return last
}

// planLackOnTarget says what only the source has. The target gets all that hawser has before it opens, so that is the lag of the mirror topics.
func (f *failover) planLackOnTarget() {
	lag := func(t Topic) int64 { return min(f.Seen[t.Name].Mirror.Lag, backlogMost) }
	lagging := those(f.moving, func(t Topic) bool { return lag(t) > 0 })
	slices.SortStableFunc(lagging, func(a, b Topic) int { return cmp.Compare(lag(b), lag(a)) })
	lacks := Note{Kind: TargetLacks}
	for _, t := range lagging {
		lacks.N = min(lacks.N+lag(t), backlogMost)
		lacks.Names = append(lacks.Names, fmt.Sprint(t.Name, " ", lag(t)))
	}
	if lacks.N > 0 {
		f.Summary.add(lacks)
	}
	rpo := f.rpo(f.moving)
	atRisk := f.atRisk(rpo)
	f.Summary.add(atRisk)
	f.riskAll(api.RiskLoss)
	f.checkRPO(rpo)
	f.Report.RPOMs = millis(rpo)
	f.Summary.about(TargetLacksTopics, those(f.LastMissing, not(f.Settings.Unneeded)))
	f.Warnings.about(OpensAsOnTarget, f.diverged(f.moving))
	if f.makesLastCut() || f.needs(Action{Verb: AskHere}) { // the last cut keeps transactions and groups whole
		return
	}
	f.Report.Transactions = api.TransactionsNone
	if torn := names(f.moving, func(t Topic) bool { return f.Here[t.Name].Transactional || !f.Here[t.Name].Known }); len(torn) > 0 {
		f.Report.Transactions = api.TransactionsMayTear
		f.Warnings.about(MayTearOnTarget, torn)
		f.riskAll(api.RiskTorn)
	}
	f.Warnings = append(f.Warnings, f.Opening.Groups.PassedInput(atRisk.Time)...)
}

func (f *failover) planGapsOnTarget() {
	gaps := f.Opening.Gaps
	f.Gap = gaps.Largest()
	if gaps.Markers() > 0 {
		f.Lines.add(AboutMarkers(LeavesGapOnTarget, gaps))
		f.Lines.about(LeavesNoGap, gaps.Topics(func(g gapplan.Gap) bool { return g.Exemption != "" }))
		f.Warnings.say(GapMayHarm)
	} else if f.Settings.HasGap && f.Settings.Gap == 0 {
		f.Warnings.say(GapDeclined)
	}
	if declined := f.Settings.HasGap && f.Settings.Gap == 0; !declined {
		f.Warnings.about(HistoryNoGap, gaps.Topics(func(g gapplan.Gap) bool { return g.Exemption == gapplan.History }))
	}
	f.Warnings.about(GapBelowLag, gaps.Topics(func(g gapplan.Gap) bool { return g.IsBelowLag }))
	f.Warnings.about(GapShortened, gaps.Topics(func(g gapplan.Gap) bool { return g.IsShortened }))
}

// hasReturnedSince reports whether a topic that had opened on the target mirrors the source again, after a failback. The failover was not about it.
func (s State) hasReturnedSince(t Topic) bool {
	return s.Link.Returns[t.Name] != nil && t.Topic.CreatedMs > s.Record.FailoverMs
}

// stopsForTarget is also true if the operator has removed the target while topics were on their way to it.
func (s State) stopsForTarget() bool {
	return s.hasTarget() || slices.ContainsFunc(s.Topics, func(t Topic) bool { return t.Rec.Move != nil && t.Rec.StateMs >= s.Record.StepMs })
}

// arriveOnTarget ends a failover once all topics accept writes on the target. It does not wait for one that needs a command: the status names that.
func (d *stepping) arriveOnTarget() {
	if slices.ContainsFunc(d.Topics, func(t Topic) bool { return t.mirrors() && !d.hasReturnedSince(t) }) {
		return
	}
	underway := those(d.Topics, func(t Topic) bool { return stored.Underway(d.Image, t.Rec) && !stored.MayOpenHere(d.Image, t.Rec) })
	if len(underway) > 0 && d.needs(Action{Verb: Observe}) {
		return
	}
	switch {
	case slices.ContainsFunc(underway, func(t Topic) bool { return d.refusedByTarget(t) == "" }):
		d.Idle = d.since(d.Record.StepMs) > lateFence // a large gap takes minutes
	case d.Settings.Purpose.Moves && d.Record.Fence && !d.fenceWritable():
	case d.Settings.Purpose.Moves:
		d.Record.Fence = false
		d.Record.Terms = nil // the topics that were left out are ordinary topics of the move again
		d.store(Moved)
	default:
		d.store(Opened)
	}
}
