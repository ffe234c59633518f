package switching

import (
	"slices"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/rest/api"
)

// Lack is a part of the protection of a standby that a link does not have.
type Lack string

// The lacks, in the words that follow "It lacks".
const (
	LacksLastCopies Lack = "protection against deletions and losses on the source"
	LacksNewTopics  Lack = "auto-mirroring of new topics"
	LacksOffsetSync Lack = "offset sync for groups"
	LacksGap        Lack = "an offset gap for unmirrored records"
)

func (s Settings) lacks() (list []string) {
	for _, one := range s.Lacks {
		list = append(list, string(one))
	}
	return list
}

// lacksProtection says what a standby lacks. That is an error only if its purpose is explicit.
func (j *judging) lacksProtection() {
	set := j.link.Settings
	lacks := Note{Kind: LacksProtection, Names: set.lacks()}
	switch {
	case len(set.Lacks) == 0, set.Purpose.Headline != "", j.phase != standingBy, j.damaged():
	case set.Purpose.Explicit:
		j.Errors.add(lacks)
	default:
		j.Warnings.add(lacks)
	}
}

// hasConfigsOfProtect also covers a pair, for which Protects is false because hawser is not its standby.
func (j *judging) hasConfigsOfProtect() bool {
	return j.Protects || j.isPair() && len(j.link.Settings.Lacks) == 0
}

// steps returns those of the purpose, and marks the present one.
func (j *judging) steps() []api.PurposeStep {
	if j.Says.has(HasFailedOverToTarget) { // they are those of a planned move, whose last one deletes the link
		return nil
	}
	steps, present := slices.Clone(j.link.Settings.Purpose.Steps), j.step()
	for i := range steps {
		steps[i].Current = steps[i].Name == present
		if steps[i].Name == purpose.StepRepair && j.isPair() { // a drill passes this step without doing it
			steps[i].Title += ", if needed"
		}
	}
	return steps
}

func (j *judging) step() string {
	switch row := j.link.Settings.Purpose; {
	case row.Headline == "":
		return j.stepOfStandby()
	case j.phase == migrating:
		return j.stepOfMigration()
	case row.Moves: // in a switch
		return purpose.StepMove
	case j.Details.has(ChooseTopics):
		return purpose.StepChoose
	}
	return purpose.StepMirror
}

func (j *judging) stepOfStandby() string {
	next := j.Next.Remedy
	switch {
	case next == obstacle.Repair && j.Next.Typed == "", j.State == api.SourceDamaged && next != obstacle.FailOver:
		return purpose.StepRepair
	case j.Clusters.Reversed && !j.Warnings.has(HeldBack):
		return purpose.StepFailBack
	case next == obstacle.Choose && j.isPair():
		return purpose.StepRepair
	case j.State == api.Protected:
		return purpose.StepStandBy
	case j.State == api.NotProtected:
		return purpose.StepProtect
	case next == obstacle.FailOver, j.State == api.FailingOver, j.State == api.FailedOver && j.sourceIsDown():
		return purpose.StepFailOver
	case j.Warnings.has(HeldBack): // the repair is not over before the choice
		return purpose.StepRepair
	case j.isPair():
		return purpose.StepFailOver
	}
	return purpose.StepFailBack
}

// awaitsSource reports whether a link that is no standby needs a source that does not answer. One whose topics have all moved may be retired.
func (j *judging) awaitsSource() bool {
	return j.sourceIsDown() && (j.count(Topic.mirrors) > 0 || len(j.topics) == 0)
}

// troubles adds what is wrong with a link that is no standby, and with its mirror topics.
func (j *judging) troubles() {
	if j.awaitsSource() && j.Target != nil && len(j.topics) > 0 {
		j.Errors.add(j.silent(DownInMove))
	} else if j.awaitsSource() {
		j.Errors.add(j.silent(DownWhileMirroring))
	} else if !j.sourceIsDown() {
		if j.connects() {
			j.followers()
		}
		j.leftovers()
		j.registries()
		j.weighFindings()
	}
	if j.link.Step.Open() && !j.link.isMove() {
		j.oldSource(IsFenced)
	} else {
		if _, pending, _, problem := j.fences(); pending > 0 && problem != "" && j.sourceAnswers() {
			j.Warnings.add(j.fence())
		}
		j.stranded()
	}
	j.damages()
	j.repairs()
	j.givenUp()
	j.checkpoints()
	j.movedOn()
	returning := those(j.topics, j.failsBack)
	isPrepared := func(t Topic) bool { return j.keepsUp(t) && t.Failback != nil && !t.Failback.Finish }
	j.Details.about(TopicsReturn, names(returning, not(isPrepared)))
	j.Details.about(TopicsPrepared, names(returning, isPrepared))
}

// followers names the mirror topics that do not keep up. A first copy and a promotion that waits are no errors.
func (j *judging) followers() {
	undamaged := j.undamaged()
	promoting := in(mirror.PendingStopped)
	j.problems(&j.Errors, func(t Topic) bool { return undamaged(t) && !promoting(t) })
	j.problems(&j.Warnings, promoting)
	behind := func(copying bool) []string {
		return names(j.topics, func(t Topic) bool {
			seen := j.Seen[t.Name]
			return undamaged(t) && t.mirrors() && seen.Problem == "" && seen.behind(RPOMax) && (seen.Mirror.RPO == nil) == copying
		})
	}
	j.Errors.about(Behind, behind(false))
	if j.phase != migrating { // that has a row for each topic
		j.Details.about(FirstCopy, behind(true))
	}
	j.backlog()
}

// weighFindings adds the findings that matter to the purpose. The last check may have been made under another one.
func (j *judging) weighFindings() {
	set := j.link.Settings
	only := func(blamed bool) []Finding {
		return those(j.Findings, func(f Finding) bool {
			asked := purpose.Finding{Code: f.Code, Subject: f.Subject, Manual: set.Manual}
			saidElsewhere := f.Code == "RECORDS_STRANDED" || f.Coming && set.Purpose.Moves
			return !saidElsewhere && set.Purpose.Finds(asked) && (set.Purpose.Blames(asked) && !f.Coming) == blamed
		})
	}
	j.findings(&j.Errors, only(true))
	j.findings(&j.Warnings, only(false))
	switch {
	case !j.sourceAnswers(), j.damaged():
	case !j.checked():
		j.Warnings.say(NotChecked)
	case j.Checking && (set.Purpose.Moves || len(j.Errors)+len(j.Warnings) > 0):
		j.Warnings.say(CheckingAgain)
	}
}

// sharing is for a link whose chosen topics stay mirror topics.
func (j *judging) sharing() {
	j.troubles()
	following := names(j.topics, Topic.mirrors)
	j.Says.add(Note{Kind: IsSharing, Names: following})
	j.Details.about(HaveStopped, names(j.topics, not(Topic.mirrors)))
	if len(following) == 0 {
		j.Details.add(Note{Kind: ChooseTopics, Yes: j.link.Settings.Manual || j.autoMirroringWaits(), Text: j.link.Settings.Prefix})
		return
	}
	flow := j.flow()
	if flow.BytesPerSecond != nil {
		j.Says.add(Note{Kind: GetsBytes, N: *flow.BytesPerSecond})
	}
	if flow.Lag != nil {
		j.Says.add(Note{Kind: LagsBy, N: *flow.Lag})
	}
}

// mirroring is for a link without a purpose.
func (j *judging) mirroring() {
	j.troubles()
	j.Says.add(Note{Kind: IsMirroring, Names: names(j.topics, Topic.mirrors), Span: j.figures.RPO})
	j.Details.about(HaveStopped, names(j.topics, not(Topic.mirrors)))
	if len(j.topics) == 0 {
		j.Warnings.say(NoTopics)
	}
	j.Warnings.add(Note{Kind: HasNoPurpose, Names: j.link.Settings.lacks()})
}
