package switching

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// The status of a pair has the states of any standby, but no application uses this cluster. So its notes are about the two Kafkas, and each reason
// why a failover would not work now is an error.

const (
	// cutMayFail is for how long cuts may fail, as in an election. A slow cut is followed by a long rest, so only one older than cutAgeMax is stuck.
	cutMayFail = 15 * time.Second
	cutAgeMax  = 3 * time.Minute
)

func (j *judging) isPair() bool { return j.link.isPair() && j.Target != nil }

// pairHasEnded reports whether the standby was released, or taken by another hawser. Either Kafka may then be live.
func (j *judging) pairHasEnded() bool {
	wasOverruled := j.link.hasLeftStandby() && !j.link.Link.Pair.Released // a release after a failover only opens the last topics
	return j.isPair() && (j.phase != failedOver || wasOverruled) && j.Target.Problem.Code == stored.MayBeLive
}

// phaseOfPair has no phase between the two Kafkas, because all topics open together.
func (j *judging) phaseOfPair() phase {
	switch s := j.link; {
	case s.Step.Fences(), s.opensOnStandby():
		return failingOver
	case s.Step.Open(), j.TopicsHere > 0:
		return failedOver
	case j.sourceIsDown() && (len(j.topics)+len(s.returnable(0))+len(reversal.Inherited(s.Image, s.Link)) > 0 || s.Link.Reversal != nil):
		return sourceDown
	}
	return standingBy
}

// liveOfPair counts the source as live until the standby accepts writes.
func (j *judging) liveOfPair() string {
	switch {
	case j.phase == failedOver:
		return api.LiveHere
	case j.phase == failingOver && j.Progress.TopicsDone > 0, j.pairHasEnded():
		return api.LiveBoth
	}
	return api.LiveSource
}

func (j *judging) collectOfPair() {
	j.LinkStatus.Standby = &api.Standby{Sample: j.standing().Sample}
	if j.pairHasEnded() {
		j.LiveOn = api.OnSeveral
		j.Says.say(PairHasEnded)
		j.Errors.add(Note{Kind: StandbyMayBeLive, Code: j.Target.Problem.Code, Text: j.Target.Problem.Text})
		return
	}
	j.rows = board.Make(j.wholeWay())
	switch j.phase {
	case failingOver:
		j.pairFailsOver()
	case failedOver:
		j.pairFailedOver()
	case sourceDown:
		j.pairIsDown()
	default:
		j.pairContinues()
	}
	j.damages()
	j.registries()
	j.repairs()
	j.keptOnOneKafka()
	j.unselected()
	j.undoneOnStandby()
	j.oldKafkaIsBack()
	j.rebuiltKafka()
	j.movedOn()
	j.givenUp()
	j.lacksProtection()
	j.wayHome()
	j.LinkStatus.Standby.Behind = j.rowsBehind()
}

// undoneOnStandby tells whoever has freed the disk of the standby why it is full again.
func (j *judging) undoneOnStandby() {
	topics := func(kind string) []string {
		return names(j.topics, func(t Topic) bool { return t.mirrors() && stored.HasUndone(t.Rec, kind, j.link.Now) })
	}
	j.Warnings.about(PurgeIsUndone, topics(stored.UndonePurge))
	j.Warnings.about(RetentionIsUndone, topics(stored.UndoneRetention))
}

// unselected names the topics that have no standby while the link is reversed.
func (j *judging) unselected() {
	link := j.link.Link
	if link.Swapped {
		j.Warnings.about(KeepsOwnTopics, j.link.Settings.OwnTopics)
	}
	if left := stored.LeftOnStandby(link); len(left) > 0 {
		j.Warnings.add(Note{Kind: LeftHaveNoStandby, Names: left, Clusters: j.Clusters})
	}
}

// wayHome names the failback once that would work. It is no next step, because the applications can stay where they are.
func (j *judging) wayHome() {
	if j.Clusters.Reversed && j.phase == standingBy && len(j.Errors) == 0 {
		j.Details.say(PairWayHome)
	}
}

func (j *judging) pairStandsBy() {
	connects := j.connects() // also right after a start, while the source has not answered yet
	if undamaged := j.undamaged(); connects {
		// A topic that waits for a new copy fills its buffer. That must not hide the command which begins the copy.
		isOnlyFull := func(t Topic) bool { return j.Seen[t.Name].lacksRoom() && stored.OverlapOf(j.link.Image, t.Rec) != nil }
		j.problems(&j.Errors, func(t Topic) bool { return undamaged(t) && !isOnlyFull(t) })
	}
	if j.standbyAnswers() {
		j.standbyCopies()
		j.standbyLock()
		j.standbySample()
		if connects {
			j.standbyKeepsUp()
		}
	}
	j.readiness()
}

func (j *judging) pairIsDown() {
	down := j.silent(PairIsDown)
	down.Yes = j.Target.IsDown()
	j.Says.add(down)
	j.sayMissing()
	j.Errors.add(j.atRisk(j.rpo(j.topics))) // a failover gives the standby all that hawser has
	if j.standbyAnswers() {
		j.standbyCopies()
		j.standbyLock()
	}
	j.standbyMayTear()
	j.missing()
	j.findings(&j.Warnings, j.Findings, append([]string{"SCHEMAS_NOT_MIRRORED"}, outdatedByOutage...)...)
}

func (j *judging) pairFailsOver() {
	j.says(PairFailsOver, j.Progress.TopicsDone)
	j.failoverWaits()
	endsAtMaxPause := j.link.Step == pushplan.StepFencing || j.link.Step == pushplan.StepPromoting
	switch {
	case j.standbyAnswers():
		j.standbyCopies()
	case j.sourceAnswers() && !endsAtMaxPause:
		j.Warnings.say(OnlyOldKafkaAnswers)
	}
}

func (j *judging) pairFailedOver() {
	j.Says.say(PairFailedOver)
	j.sayMissing()
	j.oldSource(IsFenced)
	switch fence := j.fence(); {
	case fence.Kind == IsFenced:
		fence.Kind = PairIsFenced
		j.Says.add(fence)
	case fence.Kind == NotFencedYet && fence.Yes:
		fence.Kind = PairWillFence
		j.Says.add(fence)
	}
	switch {
	case j.Target.RefusedLogin != "":
		j.Errors.add(Note{Kind: LiveKafkaRefusesLogin, Text: j.Target.RefusedLogin})
	case j.Target.IsSilent:
		j.Errors.say(LiveKafkaIsSilent)
	default:
		j.standbyCopies() // of the topics that have not opened
	}
	j.missing()
	j.stillMirrored()
	if !stored.HasRepairedOutage(j.link.Image, j.link.Link.ID) { // the next link compares both Kafkas, and this count can be older than the repair
		j.outside()
	}
	j.undone()
	j.checkpoints()
	if !j.link.Record.Planned && !j.comparing() {
		j.Warnings.about(StandbyMayLackRecords, names(j.topics, func(t Topic) bool {
			return j.hasFailedOver(t) && !j.isCountedOrAccepted(t) && !stored.RepairedSinceStop(j.link.Image, t.Rec)
		}))
	}
	if j.Health == mirror.LinkPaused {
		j.Errors.say(LinkPaused)
	}
	j.oldSourceAnswers()
	j.awaitedReversal()
}

// standbyMayTear warns if the cuts lack the transaction log of the live Kafka.
func (j *judging) standbyMayTear() {
	j.Warnings.about(StandbyMayTear, j.HiddenLogs)
	j.Warnings.about(TransactionSyncIsOff, j.MayTear)
}

func (j *judging) sayMissing() {
	if flow := j.figures.Target; flow != nil && flow.Missing != nil {
		j.Says.add(Note{Kind: PairLacks, Text: flow.Missing.Text()})
	}
}

// standbyAnswers reports whether hawser can use the standby. Otherwise, it adds the cause, which is that of each copy too.
func (j *judging) standbyAnswers() bool {
	switch problem := j.Target.Problem; {
	case j.Target.IsDown():
		j.Errors.add(Note{Kind: StandbyFails, Text: problem.Text})
		return false
	case problem.Code != "":
		j.Errors.add(Note{Kind: StandbyLacksACLs, Text: problem.Text})
	}
	return true
}

// standing is empty while the link to the standby does not answer.
func (j *judging) standing() *moveplan.Standing {
	return cmp.Or(j.Target.Standing, &moveplan.Standing{})
}

// standbyCopies names the topics that the standby has refused, or whose copies have stopped or are too slow.
func (j *judging) standbyCopies() {
	waits := j.standing().Waits
	tooBusy := Note{Kind: TooManyCommits, Names: names(j.topics, func(t Topic) bool { return waits[t.Name].TooManyCommits })}
	tooBusy.Yes = slices.ContainsFunc(tooBusy.Names, func(name string) bool { return waits[name].AgentHelps })
	if len(tooBusy.Names) > 0 {
		j.Errors.add(tooBusy)
	}
	j.overlaps()
	j.copiesOnTarget(func(t Topic) bool {
		return j.hasOverlap(t) || waits[t.Name].TooManyCommits || j.standing().Unlocked[t.Name] != "" || j.Target.Topics[t.Name].Problem == j.Target.Problem
	})
}

// standbyLock says who else uses the standby, or could.
func (j *judging) standbyLock() {
	s := j.standing()
	var unlocked []TopicText
	for _, t := range j.topics {
		if why := s.Unlocked[t.Name]; why != "" {
			unlocked = append(unlocked, TopicText{t.Name, why})
		}
	}
	j.Errors.each(StandbyIsUnlocked, unlocked)
	j.Errors.about(StandbyInUse, s.GroupsInUse)
}

// standbySample names a difference between old records of both Kafkas.
func (j *judging) standbySample() {
	if s := j.standing().Sample; s.Topic != "" {
		j.Errors.add(Note{Kind: SampleDiffers, Names: []string{s.Topic}, Text: s.Difference})
	}
}

// standbyKeepsUp names what the standby lacks although no other error explains it.
func (j *judging) standbyKeepsUp() {
	works := func(t Topic) bool {
		c := j.Target.Topics[t.Name]
		return t.mirrors() && j.Seen[t.Name].Problem == "" && c.Problem.Code == "" && !c.IsOpen && !j.hasOverlap(t)
	}
	isFirstCopy := func(t Topic) bool {
		p := j.link.pushToTarget(t)
		return !stored.Running(p) || stored.InFirstCopy(p) || j.standing().Waits[t.Name].LacksGroups
	}
	first := Note{Kind: FirstCopyToStandby, Names: names(those(j.topics, works), isFirstCopy)}
	if len(first.Names) > 0 {
		if left := j.leftToTarget(); left != nil && *left >= time.Second {
			first.Span = left
		}
		j.Errors.add(first)
	}
	j.Errors.about(TopicsBehindOnStandby, names(those(j.topics, works), func(t Topic) bool { return !isFirstCopy(t) && j.figures.Topics[t.Name].IsBehind }))
	if len(first.Names) == 0 && j.count(works) > 0 { // the cuts leave out a long first copy, and the groups wait for it
		j.standbyCuts(j.standing())
	}
}

// standbyCuts says if the standby gets no transactions or group offsets, or gets them without some partitions.
func (j *judging) standbyCuts(s *moveplan.Standing) {
	switch age := s.CutAge; {
	case age == nil, *age > cutMayFail && s.CutProblem != "":
		j.Errors.add(Note{Kind: CutsFail, Text: s.CutProblem})
	case *age > cutAgeMax:
		j.Errors.add(Note{Kind: CutsFail, Text: cmp.Or(s.CutProblem, "its last look at them does not end")})
	case len(s.LeftOut) > 0:
		j.Errors.about(LeftOutOfCuts, s.LeftOut)
	case s.GroupsAge > RPOMax:
		j.Warnings.add(Note{Kind: GroupOffsetsWait, Span: &s.GroupsAge})
	}
}

// rowsBehind must run after the errors are collected. During a failover, the notes say what it waits for.
func (j *judging) rowsBehind() []api.TopicRow {
	if j.phase == failingOver || j.isReversing() {
		return nil
	}
	f := j.boardFacts()
	leaderless := j.damage(loss.NoLeader).Topics
	for i, t := range f.Topics {
		f.Topics[i].LacksLeader = has(leaderless, t.Name)
		if j.getsNewCopy(t.Name) {
			f.Topics[i].Error, f.Topics[i].WasCopied = "", false
		}
	}
	return board.Behind(f, j.figures)
}

// summaryOfPair is for a pair whose source is live.
func (j *judging) summaryOfPair() Notes {
	switch {
	case j.Errors.has(FenceStays):
		return Notes{{Kind: PairReopens}}
	case j.isReversing():
		return Notes{{Kind: PairReverses}}
	case j.State == api.SourceDamaged:
		notes := j.damageSummary()
		notes[0].Kind = PairIsDamaged
		return notes
	case j.State == api.Protected:
		n := j.aboutTopics(PairStandsBy, j.TopicsOnSource)
		n.Yes = slices.ContainsFunc(j.LinkStatus.Standby.Behind, func(row api.TopicRow) bool { return row.OpenMs > 0 })
		return Notes{n}
	case j.Target.IsDown():
		return Notes{{Kind: PairLacksStandby}}
	}
	return Notes{j.aboutTopics(PairIsNotReady, j.TopicsOnSource)}
}

// awaitsFence reports whether a command could fence the old Kafka, and hawser will not do it by itself.
func (j *judging) awaitsFence() bool {
	canFence := j.Health == mirror.LinkActive && j.LastAuthorizer != nil && *j.LastAuthorizer
	return canFence && (j.Warnings.has(NotFenced) || j.Warnings.has(AwaitsFence) || j.Errors.has(WasUnfenced))
}
