package switching

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/rest/api"
)

// A move has two ways besides the promotion. If its source dies, the status leads through these steps: a failover with a gap, a warning until the
// source can be compared, the fence, the repair, and the offer of a failback. And while topics return to the source, it says what they wait for.

// sumUpMove begins the summary with progress, unless a failover has ended the move, and its loss is still open.
func (j *judging) sumUpMove(f board.Facts, progress Note) {
	failedOver := names(j.topics, j.hasFailedOver)
	isOpen := func(t board.Topic) bool { return t.IsUnsettled() && has(failedOver, t.Name) }
	isAtEnd := j.Target != nil && j.Places.CopiedTo(stored.Target)+j.Places.CopiedTo(stored.Source) == 0
	hasFailedOver := isAtEnd && slices.ContainsFunc(f.Topics, isOpen)
	if hasFailedOver {
		progress.Kind = HasFailedOverToTarget
	}
	j.Says.add(progress)
	if flow := j.rows.Target; flow != nil && flow.Missing != nil {
		j.Says.add(Note{Kind: LacksOffsets, Text: flow.Missing.Text()})
	}
	if hasFailedOver {
		j.Says.say(StartsOnTarget)
	}
}

// disaster must run after the errors are collected.
func (j *judging) disaster() {
	if j.Target == nil {
		return
	}
	j.targetIsLost()
	failedOver := those(j.topics, j.hasFailedOver)
	j.Warnings.about(MayLackRecords, names(failedOver, func(t Topic) bool { return !j.isCountedOrAccepted(t) }))

	if j.Says.has(HasFailedOverToTarget) && j.sourceIsDown() {
		j.Warnings.add(j.silent(DownInOutage))
	}

	outage := j.link.Image.Outages[j.link.Link.ID]
	sourceIsBack := outage != nil && outage.DownMs != 0 && j.sourceAnswers()
	canFence := j.LastAuthorizer != nil && *j.LastAuthorizer
	switch {
	case !sourceIsBack:
	case canFence && j.Errors.has(StrandedAfterMove) && slices.ContainsFunc(failedOver, j.awaitsRepair):
		j.Details.about(FenceBeforeRepair, j.unfencedAfterFailover().Names)
	case !leftAfterMove.holds(j) && !j.awaitsDecision() && !j.Warnings.has(MayLackRecords):
		if len(failedOver) > 0 {
			j.Details.add(Note{Kind: MayReturn, Names: names(failedOver, every), Yes: j.HasAdmin})
		}
	}
}

// targetIsLost says how to go on without a target that has topics.
func (j *judging) targetIsLost() {
	if !j.Target.IsSilent {
		return
	}
	n := Note{Kind: TargetIsSilent}
	for _, row := range j.rows.Topics {
		if row.LiveOn == api.OnTarget {
			n.Names = append(n.Names, row.Topic)
			n.Yes = n.Yes || row.CopyOn == api.OnSource
		}
	}
	for _, t := range wayback.Topics(j.link.Image, j.link.Link.ID) {
		if t.AwaitsOnlyTarget() && !has(n.Names, t.Name) { // its return had closed it there
			n.Names = append(n.Names, t.Name)
		}
	}
	if len(n.Names) > 0 {
		j.Warnings.add(n)
	}
}

// hasFailedOver reports whether a topic is live on the target without a promotion, which would have waited for its last records.
func (j *judging) hasFailedOver(t Topic) bool {
	return stored.OnTarget(j.link.Image, t.Rec) && !t.Rec.Promoted && !stored.ReturnRuns(j.link.Link.Returns[t.Name])
}

// isCountedOrAccepted reports whether it is known how many records only the source has, or the operator does not need to know.
func (j *judging) isCountedOrAccepted(t Topic) bool {
	set := j.link.Settings
	return j.Seen[t.Name].StrandedKnown || j.Target != nil && (set.MayStrand(t.Name) || set.MayBeUncounted(t.Name))
}

func (j *judging) unfencedAfterFailover() Advice {
	open := names(j.topics, func(t Topic) bool {
		return j.hasFailedOver(t) && (t.Fence == nil || j.FenceProblems[t.Fence.Name] != "")
	})
	return Advice{Names: open[:min(len(open), promotedMax)], NeedsLogin: !j.HasAdmin}
}

// NoteOfReturned is about the topics of Returned. It offers no promotion that an error or a silent source would hold up.
func NoteOfReturned(m *api.Migration) Note {
	cannotMove := func(row api.TopicRow) bool {
		return row.Returned && (row.State == api.TopicBlocked || slices.Contains(row.WaitsFor, api.WaitsForSource))
	}
	return Note{Kind: HaveReturned, Names: Returned(m), Yes: slices.ContainsFunc(m.TopicRows, cannotMove)}
}

// returning lists the topics that are on their way back. Hawser may have no copy of them.
func (j *judging) returning() []string {
	return those(slices.Sorted(maps.Keys(j.link.Link.Returns)), func(name string) bool { return j.returnWaitsFor(name) != "" })
}

// returnWaitsFor returns "" unless a topic is returning. With its new mirror topic, it is an ordinary topic of the move again.
func (j *judging) returnWaitsFor(name string) string {
	ret := j.link.Link.Returns[name]
	switch {
	case j.Target == nil, !stored.ReturnRuns(ret), ret.Stage == stored.ReturnRejoining:
		return ""
	case stored.ReturnIn(ret, stored.ReturnCanceling, stored.ReturnAbandoning):
		return api.WaitsForCancellation
	case stored.ReturnIn(ret, stored.ReturnLocking, stored.ReturnOpening, stored.ReturnReleasing):
		return api.WaitsForFailback
	case !j.Target.Returns[name].KeepsUp:
		return api.WaitsForCopyBack
	case !ret.Finish:
		return api.WaitsForCommand
	}
	return api.WaitsForFailback
}

// returns says what holds up the returns, and why hawser has canceled some.
func (j *judging) returns() {
	if j.Target == nil {
		return
	}
	var prepared, abandoned []string
	var waits, problems, failures []TopicText
	for _, name := range slices.Sorted(maps.Keys(j.link.Link.Returns)) {
		problem := j.Target.Returns[name].Problem
		switch ret := j.link.Link.Returns[name]; {
		case ret.Stage == stored.ReturnAbandoning:
			abandoned = append(abandoned, name)
		case ret.Error != "" && ret.Stage == stored.ReturnCanceled:
			failures = append(failures, TopicText{name, ret.Error})
		case problem.Code == string(mirror.LagNotZero):
			waits = append(waits, TopicText{name, problem.Text})
		case problem.Code != "":
			problems = append(problems, TopicText{name, problem.Text})
		case j.returnWaitsFor(name) == api.WaitsForCommand && !j.Target.IsSilent:
			prepared = append(prepared, name)
		}
	}
	j.Errors.about(ReturnIsStranded, j.strandedReturns())
	j.Warnings.about(ReturnIsAbandoned, abandoned)
	j.Details.about(ReturnIsPrepared, prepared)
	j.Details.each(ReturnWaits, waits)
	j.Warnings.each(ReturnIsHeldUp, problems)
	j.Warnings.each(ReturnHasFailed, failures)
}

// strandedReturns lists the topics that no Kafka may accept writes to until the operator abandons their returns. A topic that has an RPO was
// mirrored again, and can fail over instead.
func (j *judging) strandedReturns() (list []string) {
	for _, t := range wayback.Topics(j.link.Image, j.link.Link.ID) {
		t.Overdue = j.Target.Returns[t.Name].Overdue
		canFailOver := t.CanFailOver() || t.Again != nil && (t.Again.Move != nil || j.Seen[t.Name].Mirror.RPO != nil)
		awaitsAbandoning := t.MayAbandon() && t.Stage != stored.ReturnAbandoning
		if awaitsAbandoning && !canFailOver && t.SeemsLost(!j.sourceIsDown()) {
			list = append(list, t.Name)
		}
	}
	return list
}
