package switching

import (
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/rest/api"
)

// notesOf has the function that collects the notes of each phase.
var notesOf = map[phase]func(*judging){
	standingBy: (*judging).standingBy, sourceDown: (*judging).sourceDown, failingOver: (*judging).failingOver, failedOver: (*judging).failedOver,
	split: (*judging).split, copying: (*judging).copying, prepared: (*judging).prepared, unlocked: (*judging).unlocked,
	switchingBack: (*judging).switchingBack, opening: (*judging).opening, released: (*judging).released, topicsReleased: (*judging).topicsReleased,
	liveOfTwo: (*judging).liveOfTwo, restoring: (*judging).takingBack, reversing: (*judging).takingBack,
	migrating: (*judging).migrating, sharing: (*judging).sharing, mirroring: (*judging).mirroring,
}

// collect adds all notes, in the order in which they are shown.
func (j *judging) collect() {
	if j.isPair() {
		j.collectOfPair()
		return
	}
	notesOf[j.phase](j)
	if j.phase.isOfPurpose() {
		return
	}
	if j.phase != topicsReleased { // what this cluster has or lacks no longer matters for those topics
		j.takeovers()
		j.damages()
		j.registries()
		j.repairs()
		j.falseAlarm()
		j.movedOn()
	}
	if !j.link.released() {
		j.Errors.about(TopicsReleased, j.link.unfenced())
	}
	j.givenUp()
	if j.Live != api.LiveSource {
		j.checkpoints()
	}
	j.lacksProtection()
}

func (j *judging) standingBy() {
	if j.connects() {
		j.mirrorTopics()
	}
	j.readiness()
}

// readiness adds what any standby needs beside the records of its topics.
func (j *judging) readiness() {
	if len(j.topics) == 0 && !j.damaged() {
		j.Errors.say(NoTopics)
	}
	j.backlog()
	j.leftovers()
	if j.Registry.Problem != "" {
		j.registries()
	}
	j.findings(&j.Errors, j.Findings)
	if j.isPair() {
		j.standbyMayTear()
	} else {
		j.Warnings.about(LogsHidden, j.HiddenLogs)
	}
	switch {
	case j.damaged(): // a client would wait for the check
	case !j.checked() && len(j.Errors) == 0:
		j.Errors.say(NotChecked)
	case j.Checking && j.checked() && len(j.Errors) > 0:
		j.Warnings.say(CheckingAgain)
	}
}

func (j *judging) sourceDown() {
	j.Says.add(j.silent(IsDown))
	j.Errors.add(j.atRisk(j.rpo(j.topics)))
	j.missing()
	j.findings(&j.Warnings, j.Findings, append([]string{"SCHEMAS_NOT_MIRRORED"}, outdatedByOutage...)...)
}

func (j *judging) failingOver() {
	j.says(IsFailingOver, j.TopicsHere)
	j.failoverWaits()
}

func (j *judging) failoverWaits() {
	j.waits()
	j.problems(&j.Warnings, not(Topic.isHere))
	if j.failoverLacksSource() {
		down := j.silent(DownInFailover)
		down.Cause = new(j.atRisk(j.rpo(j.topics)))
		j.Errors.add(down)
	}
}

func (j *judging) failedOver() {
	topics := j.TopicsHere
	if j.link.Step.Open() {
		a := j.link.away(nil)
		topics += len(a.created) + len(a.staying)
	}
	j.says(IsFailedOver, topics)
	j.held()
	j.oldSource()
	j.outlook()
	j.missing()
	j.stillMirrored()
	j.problems(&j.Errors, every)
	if j.wait.Kind == CannotWrite {
		j.Errors.add(j.wait.Note)
	}
	j.undone()
	j.oldSourceAnswers()
}

func (j *judging) stillMirrored() {
	j.Warnings.about(StillMirrored, those(names(j.link.LeftOut, every), func(name string) bool { return has(j.link.terms().Leave, name) }))
}

// oldSourceAnswers says why the next step after a failover is not known yet.
func (j *judging) oldSourceAnswers() {
	switch {
	case j.sourceIsDown():
		j.Warnings.add(j.silent(DownInOutage))
	case j.Health == mirror.LinkFailed:
		j.Errors.add(Note{Kind: LinkFails, Code: j.Problem.Code, Text: j.Problem.Text})
	case j.comparing(): // only that tells a false alarm, a repair and a failback apart
		j.Says.say(ComparesSource)
	}
}

func (j *judging) split() {
	j.says(IsSplit, j.TopicsHere)
	j.Errors.about(SplitTopics, names(j.topics, Topic.isHere))
	j.stranded()
	if j.sourceIsDown() {
		j.Errors.add(j.silent(Down))
	}
	j.rest()
	if j.hasRest() && !j.link.Step.Open() && j.Health != mirror.LinkPaused { // otherwise, the link is not checked
		j.findings(&j.Errors, j.Findings, "RECORDS_STRANDED")
	}
}

// failbacks adds what holds up the failbacks of the topics.
func (j *judging) failbacks() {
	j.waits()
	j.problems(&j.Errors, func(t Topic) bool { return !j.hasRest() || !onSource(t) })
	j.rest()
	j.undone()
}

func (j *judging) copying() {
	j.says(IsCopying, j.count(j.keepsUp))
	j.failbacks()
	if j.waitsForSwitch() {
		j.Warnings.add(j.standbyLag())
	}
	if j.sourceIsDown() {
		j.Warnings.add(j.silent(DownInCopy))
	}
}

func (j *judging) prepared() {
	j.says(IsPrepared, j.count(j.keepsUp))
	j.failbacks()
	if options := j.link.Record.Return; options != nil && options.NoLock {
		j.Warnings.say(NotLocked)
	}
	j.describeStandby()
	j.Warnings.about(UsersChanged, j.ChangedUsers)
}

func (j *judging) switchingBack() {
	j.says(IsSwitching, j.Progress.TopicsDone)
	j.failbacks()
}

func (j *judging) opening() {
	j.says(IsOpening, j.Progress.TopicsDone)
	j.failbacks()
	if j.sourceIsDown() {
		j.Errors.add(j.silent(DownInOpening))
	} else {
		j.Errors.about(LostInOpening, j.lostInOpening())
	}
}

// takingBack is for the old source of two hawser clusters, while it follows the other one and takes the topics back.
func (j *judging) takingBack() {
	j.says(map[phase]Kind{restoring: IsRestoring, reversing: IsReversing}[j.phase], j.Progress.TopicsDone)
	j.waits()
	j.problems(&j.Warnings, every)
}
