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

// byPurpose corrects the status that the link has as a standby. The sides, the counts and the progress of a switch are true under any purpose.
func (j *judging) byPurpose() {
	row := j.link.Settings.Purpose
	j.Purpose = row.Name
	j.Healthy = j.HasStandby
	var step string
	switch {
	case row.Headline == "":
		j.lacksProtection()
		step = j.stepOfStandby()
	case j.isSwitch():
		j.Healthy = j.HasStandby || row.Explicit && len(j.Errors) == 0
		step = map[bool]string{true: purpose.StepMove, false: purpose.StepMirror}[row.Moves]
	default:
		step = j.lead()
	}
	if j.Headline == "" {
		j.Headline = j.State
	}
	j.Steps = slices.Clone(row.Steps)
	for i := range j.Steps {
		j.Steps[i].Current = j.Steps[i].Name == step
	}
}

// lacksProtection says what a standby lacks. Without an explicit purpose, its state stays as it is.
func (j *judging) lacksProtection() {
	set := j.link.Settings
	if len(set.Lacks) == 0 || j.Live != api.LiveSource || j.State != api.Protected && j.State != api.NotProtected {
		return
	}
	lacks := Note{Kind: LacksProtection, Names: set.lacks()}
	if !set.Purpose.Explicit {
		j.Warnings.add(lacks)
		return
	}
	if j.State == api.Protected {
		j.is(api.NotProtected, api.LiveSource, IsPartlyProtected, j.TopicsOnSource)
	}
	j.Errors.add(lacks)
	j.HasStandby = false
	j.Healthy = false
	if j.sourceAnswers() && j.Next != obstacle.Repair {
		j.Next = obstacle.Protect
	}
}

func (j *judging) stepOfStandby() string {
	switch {
	case j.Next == obstacle.Repair, j.State == api.SourceDamaged && j.Next != obstacle.FailOver:
		return purpose.StepRepair
	case j.State == api.Protected:
		return purpose.StepStandBy
	case j.State == api.NotProtected:
		return purpose.StepProtect
	case j.Next == obstacle.FailOver, j.State == api.FailingOver, j.State == api.FailedOver && j.sourceIsDown():
		return purpose.StepFailOver
	}
	return purpose.StepFailBack
}

// isSwitch reports whether the user's commands have begun something that the status must see through, whatever the link is for.
func (j *judging) isSwitch() bool {
	s := j.link
	switch {
	case s.released() && j.TopicsHere > 0, len(s.unfenced()) > 0, j.State == api.FailingOver, j.State == api.Returning, j.State == api.Prepared:
		return true
	case slices.ContainsFunc(slices.Concat(j.Errors, j.Warnings), j.isContest):
		return true
	case s.Settings.Purpose.Explicit:
		return s.Settings.TwoWay && s.Step.Open()
	case s.Settings.TwoWay:
		return j.TopicsHere > 0 || j.Live != api.LiveSource || j.State == api.SourceDown
	}
	// Without a purpose, only a promotion shows that a topic is meant to stay here.
	failedOver := j.count(func(t Topic) bool { return !t.mirrors() && !t.Rec.Promoted }) > 0
	return s.Step.Open() || failedOver || j.State == api.SourceDown
}

// isContest reports whether a note is about topics that accept writes on both of two hawsers. A promotion leaves them so on purpose.
func (j *judging) isContest(n Note) bool {
	return slices.Contains([]Kind{Overtaken, Overtakes, BothForced, TakeoverUnknown}, n.Kind) && len(without(n.Names, j.link.promoted())) > 0
}

// lead judges a link that is no standby, and returns its step.
func (j *judging) lead() (step string) {
	s := j.link
	row := s.Settings.Purpose
	asStandby := j.LinkStatus
	j.Status = Status{LinkStatus: asStandby}
	j.topics = slices.Concat(s.Topics, s.LeftOut, s.SplitOff)
	j.judgeMirroring()
	trouble := j.State
	j.Says = nil
	switch {
	case row.Moves:
		step = j.migrating()
	case row.Explicit:
		step = j.sharing()
	default:
		j.mirroring()
	}
	if !row.Advises(j.Next) {
		j.Next = ""
	}
	if trouble != api.NotProtected {
		j.State = trouble
	}
	j.Headline = j.State
	if !row.Explicit {
		j.State = asStandby.State
	}
	j.Live = asStandby.Live
	j.NotAStandby = true
	j.Healthy = len(j.Errors) == 0
	return step
}

// judgeMirroring finds what is wrong with the link and its mirror topics. It leaves the state NotProtected, unless the source is in trouble.
func (j *judging) judgeMirroring() {
	j.State = api.NotProtected
	j.Live = api.LiveSource
	following := j.count(Topic.mirrors) > 0
	switch {
	case j.sourceIsDown() && !following && len(j.topics) > 0: // it may be retired
	case j.sourceIsDown():
		j.State = api.SourceDown
		j.Errors.add(j.silent(DownWhileMirroring))
		j.suggest(map[bool]obstacle.Remedy{true: obstacle.FailOver, false: obstacle.Describe}[following && j.link.Settings.Purpose.Advises(obstacle.FailOver)])
	default:
		j.connection()
		j.followers()
		j.leftovers()
		j.registries()
		j.weighFindings()
	}
	if j.link.Step.Open() {
		j.oldSource()
	} else {
		j.stranded()
	}
	j.judgeDamage()
	j.judgeRepair()
	j.givenUp()
	j.judgeCheckpoints()
}

// followers names the mirror topics that do not keep up. A first copy and a promotion that waits are no errors.
func (j *judging) followers() {
	if len(j.Errors) > 0 { // the connection fails
		return
	}
	undamaged := j.undamaged()
	promoting := in(mirror.PendingStopped)
	j.problems(&j.Errors, func(t Topic) bool { return undamaged(t) && !promoting(t) })
	j.problems(&j.Warnings, promoting)
	behind := func(copying bool) []string {
		return names(j.topics, func(t Topic) bool {
			seen := j.Seen[t.Name]
			return undamaged(t) && t.mirrors() && seen.Problem == "" && seen.behind(RPOMax) && (seen.RPO == nil) == copying
		})
	}
	j.Errors.about(Behind, behind(false))
	j.Details.about(FirstCopy, behind(true))
	if len(j.Errors) > 0 {
		j.suggest(obstacle.ListMirrors)
	}
	j.backlog()
}

// weighFindings adds the findings that matter to the purpose. The last check may have been made under another one.
func (j *judging) weighFindings() {
	set := j.link.Settings
	all := j.Facts
	defer func() { j.Facts = all }()
	only := func(blamed bool) *Facts {
		some := *all
		some.Findings = those(all.Findings, func(f Finding) bool {
			asked := purpose.Finding{Code: f.Code, Subject: f.Subject, Manual: set.Manual}
			_, mirrored := all.Seen[set.Prefix+f.Subject]
			arrived := f.Code == "TOPIC_NOT_MIRRORED" && mirrored // since the check
			return !f.Coming && !arrived && f.Code != "RECORDS_STRANDED" && set.Purpose.Finds(asked) && set.Purpose.Blames(asked) == blamed
		})
		return &some
	}
	j.Facts = only(true)
	j.findings(&j.Errors)
	next, fix := j.Next, j.Fix
	j.Facts = only(false)
	j.findings(&j.Warnings)
	j.Next, j.Fix = next, fix // a warning has no command, because that would guess the purpose
	switch {
	case !j.sourceAnswers():
	case !j.checked():
		j.Warnings.say(NotChecked)
	case j.Checking && (set.Purpose.Moves || len(j.Errors)+len(j.Warnings) > 0):
		j.Warnings.say(CheckingAgain)
	}
}

// sharing judges a link whose chosen topics stay mirror topics.
func (j *judging) sharing() (step string) {
	following := those(j.topics, Topic.mirrors)
	flow := j.flow()
	j.State = api.Sharing
	j.Says.add(Note{Kind: IsSharing, Names: names(following, every)})
	j.Details.about(HaveStopped, names(j.topics, not(Topic.mirrors)))
	if len(following) == 0 {
		j.Details.add(Note{Kind: ChooseTopics, Yes: j.link.Settings.Manual || j.autoMirroringWaits(), Text: j.link.Settings.Prefix})
		return purpose.StepChoose
	}
	if flow.BytesPerSecond != nil {
		j.Says.add(Note{Kind: GetsBytes, N: *flow.BytesPerSecond})
	}
	if flow.Lag != nil {
		j.Says.add(Note{Kind: LagsBy, N: *flow.Lag})
	}
	return purpose.StepMirror
}

// mirroring describes a link without a purpose.
func (j *judging) mirroring() {
	following := names(j.topics, Topic.mirrors)
	j.State = api.Mirroring
	j.Says.add(Note{Kind: IsMirroring, Names: following, Span: j.rpo(j.topics)})
	j.Details.about(HaveStopped, names(j.topics, not(Topic.mirrors)))
	if len(j.topics) == 0 {
		j.Warnings.say(NoTopics)
	}
	j.Warnings.add(Note{Kind: HasNoPurpose, Names: j.link.Settings.lacks()})
}
