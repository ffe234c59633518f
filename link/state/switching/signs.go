package switching

import (
	"reflect"
	"slices"

	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/purpose"
)

// sign is a condition in the table of verdicts. docs/internals/status.md shows its text.
type sign struct {
	text  string
	holds func(*judging) bool
}

func inPhase(text string, phases ...phase) sign {
	return sign{text, func(j *judging) bool { return j.phase.in(phases...) }}
}

// noted holds if the status has a note of one of these kinds.
func noted(text string, kinds ...Kind) sign {
	return sign{text, func(j *judging) bool {
		return j.Says.hasAny(kinds) || j.Errors.hasAny(kinds) || j.Warnings.hasAny(kinds) || j.Details.hasAny(kinds)
	}}
}

// blamed holds only if that note is an error.
func blamed(text string, kinds ...Kind) sign {
	return sign{text, func(j *judging) bool { return j.Errors.hasAny(kinds) }}
}

func severe(text string, kinds ...loss.Kind) sign {
	return sign{text, func(j *judging) bool {
		return slices.ContainsFunc(j.Damage, func(f loss.Finding) bool { return f.Severe && slices.Contains(kinds, f.Kind) })
	}}
}

// The phases.
var (
	isStandingBy  = inPhase("the link stands by", standingBy)
	isMirroring   = inPhase("the link stands by, migrates, shares or only mirrors", standingBy, migrating, sharing, mirroring)
	isNoStandby   = inPhase("the link migrates, shares or only mirrors", migrating, sharing, mirroring)
	isMigration   = inPhase("the link migrates", migrating)
	isSharing     = inPhase("the link shares", sharing)
	isFailingOver = inPhase("a failover runs", failingOver)
	isFailedOver  = inPhase("the link has failed over", failedOver)
	isSplit       = inPhase("some topics accept writes on this cluster, and others on the source", split)
	isCopying     = inPhase("a failback copies", copying)
	isPrepared    = inPhase("the copy of a failback keeps up, and waits for the switch", prepared)
	isTakingBack  = inPhase("this cluster takes its topics back from another hawser", restoring, reversing)
	isReturning   = sign{"a failback has begun", func(j *judging) bool { return j.phase.returns() }}
	isReleased    = inPhase("the link was released", released)
	allReleased   = inPhase("the link, or each topic that was live on this cluster, was released", released, topicsReleased)
	isLiveOfTwo   = inPhase("this cluster is the live one of two hawsers", liveOfTwo)
)

// The source and the connection.
var (
	answers   = sign{"the link can read the source", func(j *judging) bool { return j.sourceAnswers() }}
	isSilent  = noted("the source does not answer", silences...)
	isPaused  = blamed("the link is paused", LinkPaused)
	linkFails = blamed("the link cannot use its source, as with a wrong password", LinkFails)
	isDamaged = sign{"the source is damaged", (*judging).damaged}

	standbyIsAlone  = inPhase("the link would stand by and has topics, but the source does not answer", sourceDown)
	mirrorsAreAlone = blamed("the link is no standby, not all of its topics have moved, and the source does not answer", DownWhileMirroring)
	moveIsAlone     = blamed("the link has a target, not all of its topics have moved, and the source does not answer", DownInMove)

	refusesWrites = severe("partitions there lack a leader or replicas", loss.NoLeader, loss.UnderMinISR)
	worksInPart   = severe("it lacks leaders, replicas or a controller", loss.NoLeader, loss.UnderMinISR, loss.NoController)
	lostOffsets   = severe("it has lost offsets of groups", loss.OffsetsLost)
	hasDeleted    = severe("its damage is removed ACLs, purged records or a mass deletion", loss.ACLsRemoved, loss.MassDeletion, loss.RecordsDeleted)
)

// silences are the notes about a source that does not answer.
var silences = []Kind{IsDown, PairIsDown, Down, DownInFailover, DownInOutage, DownInCopy, DownInOpening, DownWhileMirroring, DownInMove, DownAfterMove, OtherUnknown}

// Switches.
var (
	goesOn        = sign{"a switch goes on by itself", func(j *judging) bool { return j.Switching }}
	inOutage      = sign{"a failover of the link has made it so", func(j *judging) bool { return j.link.Step.Open() }}
	awaitsSource  = blamed("it waits for a source that does not answer", DownInFailover)
	diesInOpening = blamed("the source stops answering after the switch of a failback", DownInOpening)
	lostInOpening = blamed("the source has lost records after the switch of a failback", LostInOpening)
	isComparing   = noted("hawser still compares both clusters", ComparesSource)
	lostItsFence  = blamed("the fence of the source is gone", WasUnfenced)
	isFalseAlarm  = noted("no client has used this cluster since an emergency failover, and the source is in use", LooksLikeFalseAlarm)
	someReleased  = blamed("single topics were released", TopicsReleased)
	mayHaveMoved  = blamed("topics were promoted before the outage", MayHaveMoved)
	hasMovedOn    = noted("the push of a topic to a third cluster is complete", LiveOnTarget)
	someOnSource  = sign{"other topics still mirror the source", func(j *judging) bool { return j.TopicsOnSource > 0 }}

	otherMirrors  = noted("the other one mirrors all topics", IsLiveOfTwo)
	otherTookOver = blamed("the other hawser has taken topics over, or mirrors none", Overtaken, OtherMayBeLive)
	liveIsUnclear = blamed("it is unclear for a topic which cluster is live", BothForced, TakeoverUnknown)
)

// A Kafka as the standby.
var (
	standbyIsKafka   = sign{"the standby is a Kafka", (*judging).isPair}
	pairHasEnded     = sign{"that Kafka was released, or another hawser has taken it over", (*judging).pairHasEnded}
	liveIsRebuilt    = blamed("another cluster answers at the address of the live Kafka", LiveWasRebuilt)
	otherIsRebuilt   = blamed("another cluster answers at the address of the other Kafka", RebuiltAnswers)
	fenceIsComing    = noted("hawser has yet to fence the source", NotFencedYet)
	standbyFails     = blamed("hawser cannot use the Kafka that is the standby, or has become live", StandbyFails, LiveKafkaIsSilent)
	onlySourceIsLeft = noted("the standby has died in that failover, and the old Kafka answers", OnlyOldKafkaAnswers)
	liveIsSilent     = blamed("that Kafka has become live, and does not answer", LiveKafkaIsSilent)
	liveRefusesLogin = blamed("that Kafka has become live, and refuses hawser's login", LiveKafkaRefusesLogin)
	isReversing      = sign{"hawser is making the old Kafka the standby", (*judging).isReversing}
	awaitsFence      = sign{"the source has an authorizer and no fence, and hawser sets none by itself", (*judging).awaitsFence}

	lacksPartitions  = blamed("a repair needs partitions that only the standby has", OverlapNeedsPartitions)
	copyAwaitsChoice = blamed("the new copy of a topic on the standby waits for a choice about held-back records", OverlapNeedsChoice)
)

// Repairs.
var (
	owesRepair    = sign{"this cluster keeps something that the live cluster lacks", (*judging).owesRepair}
	lacksRecords  = sign{"only the source has some records, and no repair has run since", (*judging).lacksRecords}
	leftAfterMove = sign{"a moved topic has got records on the source, which the link can read", func(j *judging) bool {
		return j.Errors.has(StrandedAfterMove) && j.sourceAnswers() || j.Errors.has(StrandedHere)
	}}
	leftCommits  = sign{"a stopped group has read on in a moved topic on the source", (*judging).hasRepairableCommits}
	awaitsChoice = noted("held-back records wait for a choice", HeldBack)
)

// Topics, and the check.
var (
	hasErrors     = sign{"the status has an error", func(j *judging) bool { return len(j.Errors) > 0 }}
	hasNoTopics   = sign{"it has no topics", func(j *judging) bool { return j.TopicsHere+j.TopicsOnSource == 0 }}
	someFollow    = sign{"it has mirror topics", func(j *judging) bool { return j.count(Topic.mirrors) > 0 }}
	topicsFail    = blamed("a mirror topic is paused, fails or is behind", TopicProblem, Behind)
	onlyPaused    = sign{"paused topics are the only error", func(j *judging) bool { return len(j.OnlyPaused()) > 0 }}
	fenceIsLeft   = blamed("a fence is left on the source", FenceLeft)
	schemasFail   = blamed("the schemas of a switch cannot be synced", SchemasPending)
	checkFinds    = blamed("the check has errors, or a standby was not checked yet", Found, NotMirrored, NotChecked)
	oneFix        = sign{"one command fixes all errors of the check", func(j *judging) bool { return j.fixOfFindings().Typed != "" }}
	protects      = sign{"it has the configs of `--protect`", (*judging).hasConfigsOfProtect}
	lacksItsParts = blamed("a link with the purpose standby lacks a part of the protection", LacksProtection)
	lacksCopies   = sign{"it has no topics, or the check misses topics, groups or ACLs", func(j *judging) bool {
		return len(j.topics) == 0 || slices.ContainsFunc(j.Errors, func(n Note) bool {
			return slices.Contains([]string{purpose.TopicNotMirrored, "GROUP_NOT_SYNCED", "ACLS_NOT_SYNCED"}, n.Code)
		})
	}}
)

// A migration.
var (
	allMoved    = sign{"all topics have moved", (*judging).allMoved}
	someCanMove = noted("topics can move now", CanMove)
	hasTarget   = sign{"the migration has a target", func(j *judging) bool { return j.Target != nil }}
	someLeft    = sign{"a migration has topics that only the source has", func(j *judging) bool {
		return j.phase == migrating && len(j.unmirrored()) > 0
	}}
	needsNames     = sign{"a filter would not work, or would take topics that are to stay", (*judging).needsNames}
	lacksFilters   = sign{"the link has no filters", func(j *judging) bool { return j.link.Settings.Manual }}
	needsFence     = noted("the source of a move is back after a failover, with records that need a repair, and without a fence", FenceBeforeRepair)
	lossIsOpen     = noted("a move has failed over, and the target lacks records, or they were not counted yet", HasFailedOverToTarget)
	mayReturn      = noted("the topics of a move have failed over, and can stay or return", MayReturn)
	targetIsSilent = noted("topics are live on a target that does not answer", TargetIsSilent)
	onlyFenced     = noted("only a fence is left of a migration", FenceBeforeDeletion)
	isDone         = noted("nobody needs the link of a migration any more", LinkIsDone)
)

// fixOfFindings returns the advice that all errors of the check share, if they do.
func (j *judging) fixOfFindings() Advice {
	found := those(j.Errors, func(n Note) bool { return n.Kind == Found || n.Kind == FoundMore || n.Kind == NotMirrored })
	if len(found) == 0 || slices.ContainsFunc(found, func(n Note) bool { return !reflect.DeepEqual(n.Advice, found[0].Advice) }) {
		return Advice{}
	}
	return found[0].Advice
}
