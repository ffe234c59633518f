package switching

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/rest/api"
)

// verdict is a row of the table. It matches if all of when hold, and none of unless.
type verdict struct {
	when, unless []sign
	state        string
	next         obstacle.Remedy
	// details returns the names of next. button is offered on a screen in its place.
	details func(*judging) Advice
	button  obstacle.Remedy
}

func all(signs ...sign) []sign { return signs }

// noStep ends the search for a next step. Only a person knows one, or the link goes on by itself.
const noStep = obstacle.Wait

// unsure has what keeps a link that has failed over from advising the way back.
var unsure = all(isSilent, isComparing, lostItsFence, hasMovedOn)

// verdicts is ordered. The first row that matches and has a state gives the state, and the first that has a next step gives that. The first rows
// are the most urgent ones. 'go test ./link/state/explain -run StatusPage -rewrite' writes them into docs/internals/status.md.
var verdicts = []verdict{
	// The source was made live without this cluster. Any other failback would put older records over those of the source.
	{when: all(diesInOpening), next: obstacle.FailOver},
	{when: all(someReleased, isSilent, someOnSource), unless: all(isFailingOver, isReturning), next: obstacle.FailOver},
	{when: all(someReleased, answers), unless: all(goesOn), next: obstacle.MirrorTopicsAgain, details: (*judging).releasedTopics},
	{when: all(someReleased), next: noStep},
	{when: all(isReleased), unless: all(mayHaveMoved, goesOn), next: obstacle.MirrorAgain},
	{when: all(allReleased), state: api.Split},
	{when: all(standbyIsKafka, pairHasEnded), state: api.NotProtected, next: noStep},

	// A switch runs.
	{when: all(isFailingOver, awaitsSource), next: obstacle.AcceptLoss},
	{when: all(isFailingOver, onlySourceIsLeft), next: obstacle.FailBack},
	{when: all(isReversing), state: api.NotProtected, next: noStep},
	{when: all(isFailingOver), state: api.FailingOver},
	{when: all(isReturning, hasMovedOn), next: noStep},
	{when: all(isPrepared), state: api.Prepared, next: obstacle.FailBack},
	{when: all(lostInOpening), next: obstacle.AcceptLoss},
	{when: all(isCopying), unless: all(isSilent, goesOn), next: obstacle.FailBack},
	{when: all(isTakingBack), unless: all(goesOn), next: obstacle.FailBack},
	{when: all(isReturning), state: api.Returning},

	// The standby is a Kafka. No command helps while hawser cannot use it. After a failover, the fence comes before the repair, which
	// would miss the later records of the source.
	{when: all(liveIsSilent, answers), next: obstacle.FailBack},
	{when: all(liveRefusesLogin), next: noStep},
	{when: all(liveIsRebuilt), unless: all(standbyFails), next: obstacle.FailOver},
	{when: all(otherIsRebuilt), unless: all(standbyFails), next: obstacle.AcceptCluster, details: (*judging).rebuiltCluster},
	{when: all(standbyFails), unless: all(owesRepair, hasDeleted, isPaused), next: noStep},
	{when: all(standbyIsKafka, isFailedOver, isSilent), next: noStep},
	{when: all(standbyIsKafka, isFailedOver, isPaused), next: obstacle.ResumeLink},
	{when: all(standbyIsKafka, isFailedOver, linkFails), next: obstacle.Describe},
	{when: all(standbyIsKafka, isFailedOver, awaitsFence), next: obstacle.Fence},
	{when: all(standbyIsKafka, isFailedOver, isComparing), next: noStep},
	{when: all(standbyIsKafka, isFailedOver, fenceIsComing), next: noStep},
	{when: all(standbyIsKafka, isFailedOver, owesRepair), next: obstacle.Repair},
	{when: all(standbyIsKafka, isFailedOver, lacksRecords), next: obstacle.Repair},
	{when: all(standbyIsKafka, isFailedOver, awaitsChoice), next: obstacle.Choose, button: obstacle.Choose},
	{when: all(standbyIsKafka, isFailedOver), state: api.FailedOver, next: noStep},

	// This cluster is live. An undo comes before the repair, which would give the source its own records again.
	{when: all(isSplit, isSilent), next: obstacle.FailOver},
	{when: all(isSplit, isPaused), next: obstacle.ResumeLink},
	{when: all(isSplit, hasMovedOn), next: noStep},
	{when: all(isSplit), state: api.Split, next: obstacle.FailBack},
	{when: all(isFailedOver, isFalseAlarm), next: obstacle.UndoFailover},
	{when: all(isFailedOver, owesRepair), next: obstacle.Repair},
	{when: all(isFailedOver, linkFails), unless: all(hasMovedOn), next: obstacle.PlanFailback},
	{when: all(isFailedOver, lacksRecords), unless: unsure, next: obstacle.Repair},
	{when: all(isFailedOver, awaitsChoice), unless: unsure, next: obstacle.Prepare, button: obstacle.Choose},
	{when: all(isFailedOver), unless: unsure, next: obstacle.Prepare},
	{when: all(isFailedOver), state: api.FailedOver},

	// Two hawsers.
	{when: all(isLiveOfTwo, inOutage, otherMirrors), state: api.Prepared},
	{when: all(isLiveOfTwo, inOutage, owesRepair), unless: all(otherMirrors), next: obstacle.Repair},
	{when: all(isLiveOfTwo, inOutage), state: api.FailedOver},
	{when: all(otherTookOver), unless: all(liveIsUnclear), next: obstacle.PlanFailback},
	{when: all(isLiveOfTwo, owesRepair, answers), unless: all(inOutage), next: obstacle.Repair},
	{when: all(isLiveOfTwo, otherMirrors), state: api.Protected},
	{when: all(isLiveOfTwo), state: api.NotProtected},

	// The source is live, and in trouble. A failover is advised only where it refuses writes, or where only that saves its groups.
	{when: all(standbyIsAlone), state: api.SourceDown, next: obstacle.FailOver},
	{when: all(moveIsAlone), state: api.SourceDown, next: noStep},
	{when: all(mirrorsAreAlone, someFollow), next: obstacle.FailOver},
	{when: all(mirrorsAreAlone), state: api.SourceDown, next: obstacle.Describe},
	{when: all(isDamaged, refusesWrites), next: obstacle.FailOver},
	{when: all(isDamaged, worksInPart), next: noStep},
	{when: all(isDamaged, lostOffsets, isPaused), next: obstacle.ResumeLink},
	{when: all(isDamaged, lostOffsets), unless: all(owesRepair, hasDeleted, leftAfterMove), next: obstacle.FailOver},
	{when: all(isDamaged), unless: all(owesRepair, hasDeleted, leftAfterMove), next: noStep},
	{when: all(isDamaged, isPaused), next: obstacle.ResumeLink},
	{when: all(isDamaged), state: api.SourceDamaged, next: obstacle.Repair},

	// The link has a fault. One that causes others comes before them.
	{when: all(lacksItsParts, answers), next: obstacle.Protect},
	{when: all(isStandingBy, lacksCopies, answers), unless: all(protects), next: obstacle.Protect},
	{when: all(isPaused), next: obstacle.ResumeLink},
	{when: all(linkFails), next: obstacle.Describe},
	{when: all(isMirroring, onlyPaused), next: obstacle.ListMirrors, button: obstacle.ResumeTopics},
	{when: all(needsFence), next: obstacle.FenceTopics, details: (*judging).unfencedAfterFailover},
	{when: all(leftCommits, answers), next: obstacle.Repair},
	{when: all(hasTarget, someCanMove), unless: all(owesRepair, leftAfterMove), next: obstacle.Promote, details: (*judging).nextWave},
	{when: all(isMirroring, topicsFail), next: obstacle.ListMirrors},
	{when: all(fenceIsLeft), next: obstacle.Unfence},
	{when: all(schemasFail), next: obstacle.ListTasks},
	{when: all(oneFix), next: obstacle.FixFinding, details: (*judging).fixOfFindings},
	{when: all(lacksPartitions), next: noStep},
	{when: all(isMirroring, owesRepair, answers), next: obstacle.Repair},
	{when: all(copyAwaitsChoice), next: obstacle.Choose, button: obstacle.Choose},
	{when: all(checkFinds), next: obstacle.Check},

	// The way of a migration.
	{when: all(leftAfterMove), next: obstacle.Repair},
	{when: all(someCanMove), next: obstacle.Promote, details: (*judging).nextWave},
	{when: all(someLeft, needsNames, answers), unless: all(someFollow, hasErrors), next: obstacle.MirrorTopic, details: (*judging).firstUnmirrored},
	{when: all(someLeft, lacksFilters, answers), unless: all(someFollow, hasErrors), next: obstacle.MirrorAll},
	{when: all(onlyFenced), unless: all(mayReturn, targetIsSilent), next: obstacle.Unfence},
	{when: all(isDone), unless: all(mayReturn, targetIsSilent), next: obstacle.DeleteLink},
	{when: all(lossIsOpen), state: api.FailedOver},
	{when: all(isMigration, allMoved), state: api.Migrated},
	{when: all(isMigration), state: api.Migrating},

	// The link does what it is for, or its errors say why not.
	{when: all(isNoStandby, hasNoTopics), next: noStep, button: obstacle.MirrorAll},
	{when: all(isSharing), state: api.Sharing},
	{when: all(isNoStandby), state: api.Mirroring},
	{when: all(hasErrors), state: api.NotProtected},
	{when: all(standbyIsKafka, awaitsChoice), state: api.Protected, next: obstacle.Choose, button: obstacle.Choose},
	{state: api.Protected, next: noStep},
}

func (v verdict) matches(j *judging) bool {
	holds := func(s sign) bool { return s.holds(j) }
	return !slices.ContainsFunc(v.when, not(holds)) && !slices.ContainsFunc(v.unless, holds)
}

// verdict sets the state, the health and the next step.
func (j *judging) verdict() {
	row := j.link.Settings.Purpose
	var state string
	var step verdict
	for _, v := range those(verdicts, func(v verdict) bool { return v.matches(j) }) {
		state = cmp.Or(state, v.state)
		if step.next == "" && (!j.NotAStandby || row.Advises(v.next)) {
			step = v
		}
	}
	j.State, j.Headline = state, state
	j.HasStandby = state == api.Protected || state == api.Prepared
	j.Chores = j.chores()
	judgedByErrors := j.NotAStandby || row.Explicit && row.Headline != ""
	j.Healthy = j.HasStandby || judgedByErrors && len(j.Errors) == 0
	j.Next, j.Button = step.advice(j)
	j.Next.Remedy = TowardTyped(j.Clusters, j.Next.Remedy)
}

func (v verdict) advice(j *judging) (next, button Advice) {
	if v.details != nil {
		next = v.details(j)
	}
	if v.next != noStep && v.next != obstacle.FixFinding {
		next.Remedy = v.next
	}
	button.Remedy = v.button
	if v.button == obstacle.ResumeTopics {
		button.Names = j.OnlyPaused()
	}
	return next, button
}

// Verdict is a row of the table, for the manual.
type Verdict struct {
	When, Unless []string
	State        string
	Next, Button obstacle.Remedy
}

// Verdicts returns the table.
func Verdicts() (rows []Verdict) {
	texts := func(signs []sign) (list []string) {
		for _, s := range signs {
			list = append(list, s.text)
		}
		return list
	}
	for _, v := range verdicts {
		rows = append(rows, Verdict{When: texts(v.when), Unless: texts(v.unless), State: v.state, Next: v.next, Button: v.button})
	}
	return rows
}
