package switching

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// RPOMax is the RPO from which a topic counts as behind, as in the alert rules.
	RPOMax = time.Minute
	// A failover that was given up is shown for givenUpFor. Its command waits liftMax for the fences to go.
	givenUpFor = time.Hour
	liftMax    = 10 * time.Second
)

// Status is where a link stands.
type Status struct {
	api.LinkStatus         // without its texts
	Says, Errors, Warnings Notes
	Details                Notes
	// Next is what the operator does next. Without it, Fix may have the command of a finding.
	Next obstacle.Remedy
	Fix  string
}

type judging struct {
	Status
	*Facts
	link   State
	topics []Topic
	wait   Wait
}

// StatusNeeds returns the questions whose facts Judge needs.
func StatusNeeds(s State) []Action {
	if s.Settings.TwoWay {
		return []Action{{Verb: Observe}, {Verb: AskOther, Cached: true}}
	}
	if s.mayAdviseUndo() {
		return []Action{{Verb: Observe}, s.askUse(true)}
	}
	return []Action{{Verb: Observe}}
}

// Judge returns the status of a link.
func Judge(s State, w Wait, f *Facts) Status {
	j := &judging{link: s, Facts: f, topics: s.Topics}
	if w.Step == s.Step {
		j.wait = w
	}
	if options := s.Record.Return; options != nil && s.Step.Open() {
		j.topics = those(s.Topics, func(t Topic) bool { return !slices.Contains(options.Leave, t.Name) })
	}
	j.LinkStatus = api.LinkStatus{Kind: api.KindLinkStatus, LinkName: s.Link.Name, Protects: s.Settings.Protects, HasAdmin: s.Settings.HasAdmin,
		Clusters: s.Clusters, HasReport: s.Record.Report != nil, RPOMs: millis(f.rpo(j.topics)), TopicsHere: j.count(Topic.isHere), TopicsOnSource: j.count(onSource)}
	returning := j.count(func(t Topic) bool { return j.copied(t) && !f.Seen[t.Name].Stage.Ended() }) > 0
	switch {
	case s.released() && j.TopicsHere > 0:
		j.judgeReleased()
	case s.Step.Returns() && f.Standby.Unlocked:
		j.judgeUnlocked()
	case s.Step.Fences():
		j.failingOver()
	case s.Step == plan.StepRestoring || s.Step == plan.StepReversing:
		j.takingBack()
	case s.Step.Returns() || returning && (!s.Step.Open() || j.TopicsOnSource == 0):
		j.returning()
	case s.Settings.TwoWay && j.TopicsOnSource == 0:
		j.liveOfTwo()
	case j.TopicsHere > 0 && j.TopicsOnSource > 0 && (!s.Settings.TwoWay || s.Step.Open()):
		j.split()
	case j.TopicsOnSource == 0 && (len(j.topics) > 0 || s.Step.Open()):
		j.failedOver()
	default:
		j.standingBy()
	}
	j.judgeTakeovers()
	j.judgeDamage()
	j.registries()
	j.judgeRepair()
	j.judgeFalseAlarm()
	j.judgeUnfenced()
	j.givenUp()
	if f.Census != nil {
		j.Applications = apps.Locate(*f.Census)
	}
	if j.Live != api.LiveSource {
		j.describeFailover()
		j.judgeCheckpoints()
	}
	j.HasStandby = j.State == api.Protected || j.State == api.Prepared
	j.byPurpose()
	j.Flow = j.flow()
	return j.Status
}

func onSource(t Topic) bool { return t.Side == plan.SideSource }

func (j *judging) copied(t Topic) bool { return j.Seen[t.Name].Stage != "" }

func (j *judging) count(test func(Topic) bool) int { return len(names(j.topics, test)) }

// is sets the state, with a sentence about n of the link's topics.
func (j *judging) is(state, live string, k Kind, n int) {
	j.State = state
	j.Live = live
	j.Says = Notes{{Kind: k, N: int64(n), Names: names(j.topics, every), Span: j.rpo(j.topics)}}
}

func (j *judging) describeFailover() {
	if rec := j.link.Record; j.link.Step.Open() && rec.FailoverMs != 0 {
		j.FailoverMs = rec.FailoverMs
		j.FailoverMode = api.Emergency
		if rec.Planned {
			j.FailoverMode = api.Planned
		}
	} else if o := j.link.Image.Outages[j.link.Link.ID]; o != nil {
		j.FailoverMs = o.SinceMs
	}
}

// silent returns a note about a source that does not answer.
func (j *judging) silent(k Kind) Note {
	if j.LastContact.IsZero() {
		return Note{Kind: k}
	}
	return Note{Kind: k, Span: new(j.link.Now.Sub(j.LastContact))}
}

// standingBy judges a link whose source is live.
func (j *judging) standingBy() {
	if j.sourceIsDown() && len(j.topics)+len(j.link.returnable(0)) > 0 {
		j.State = api.SourceDown
		j.Live = api.LiveSource
		j.Says.add(j.silent(IsDown))
		j.Errors.add(j.atRisk(j.rpo(j.topics)))
		j.missing()
		j.findings(&j.Warnings, append([]string{"SCHEMAS_NOT_MIRRORED"}, outdatedByOutage...)...)
		j.Next = obstacle.FailOver
		return
	}
	j.connection()
	j.mirrorTopics()
	j.backlog()
	j.leftovers()
	if j.Registry.Problem != "" {
		j.registries()
	}
	j.findings(&j.Errors)
	j.Warnings.about(LogsHidden, j.HiddenLogs)
	if !j.checked() && len(j.Errors) == 0 {
		j.Errors.say(NotChecked)
		j.Next = obstacle.Check
	}
	if len(j.Errors) == 0 {
		j.is(api.Protected, api.LiveSource, IsProtected, j.TopicsOnSource)
		if j.Unselected > 0 {
			j.Says.add(Note{Kind: LeavesUnselected, N: int64(j.Unselected)})
		}
		return
	}
	j.is(api.NotProtected, api.LiveSource, IsNotProtected, j.TopicsOnSource)
	if j.Checking && j.checked() {
		j.Warnings.say(CheckingAgain)
	}
	unsynced := slices.ContainsFunc(j.Errors, func(n Note) bool {
		return slices.Contains([]string{"TOPIC_NOT_MIRRORED", "GROUP_NOT_SYNCED", "ACLS_NOT_SYNCED"}, n.Code)
	})
	if !j.Protects && j.sourceAnswers() && (len(j.topics) == 0 || unsynced) {
		j.Next = obstacle.Protect
	}
}

func (j *judging) failingOver() {
	j.Switching = !j.wait.Stuck
	j.progress(Topic.isHere)
	live := api.LiveSource
	if j.TopicsHere > 0 {
		live = api.LiveBoth
	}
	j.is(api.FailingOver, live, IsFailingOver, j.TopicsHere)
	j.waits()
	j.problems(&j.Warnings, not(Topic.isHere))
	needsSource := j.link.Step == plan.StepFencing || j.count(func(t Topic) bool { return follows(t) && t.State != mirror.Active }) > 0
	if j.link.Step != plan.StepStopping && needsSource && j.sourceIsDown() {
		down := j.silent(DownInFailover)
		down.Cause = new(j.atRisk(j.rpo(j.topics)))
		j.Errors.add(down)
		j.Switching = down.Span != nil && *down.Span < silenceMax
		j.Next = obstacle.AcceptLoss
	}
}

func (j *judging) failedOver() {
	topics := j.TopicsHere
	if j.link.Step.Open() {
		a := j.link.away(nil)
		topics += len(a.created) + len(a.staying)
	}
	j.is(api.FailedOver, api.LiveHere, IsFailedOver, topics)
	j.held()
	j.oldSource()
	j.outlook()
	j.missing()
	j.Warnings.about(StillMirrored, those(names(j.link.LeftOut, every), func(name string) bool { return has(j.link.terms().Leave, name) }))
	j.problems(&j.Errors, every)
	if j.wait.Kind == CannotWrite {
		j.Errors.add(j.wait.Note)
	}
	j.undone()
	switch {
	case j.sourceIsDown():
		j.Warnings.add(j.silent(DownInOutage))
	case j.Health == mirror.LinkFailed:
		j.Errors.add(Note{Kind: LinkFails, Code: j.Problem.Code, Text: j.Problem.Text})
		j.Next = obstacle.PlanFailback
	case j.comparing(): // only that tells a false alarm, a repair and a failback apart
		j.Says.say(ComparesSource)
	case !j.Standby.Unfenced: // then only the operator knows which cluster is live
		j.Next = obstacle.Prepare
	}
}

func (j *judging) split() {
	j.is(api.Split, api.LiveBoth, IsSplit, j.TopicsHere)
	j.Errors.about(SplitTopics, names(j.topics, Topic.isHere))
	j.stranded()
	j.Next = obstacle.FailBack
	if j.sourceIsDown() {
		j.Errors.add(j.silent(Down))
		j.Next = obstacle.FailOver
	}
}

func (j *judging) returning() {
	j.waits()
	j.problems(&j.Errors, every)
	j.undone()
	failed := j.count(func(t Topic) bool {
		return j.Seen[t.Name].Stage == plan.PushFailed || j.Seen[t.Name].Stage == plan.Canceled
	})
	j.Switching = !j.wait.Stuck && failed == 0
	switch j.link.Step {
	case plan.StepOpening:
		j.is(api.Returning, api.LiveSource, IsOpening, j.progress(Topic.mirrors))
		if j.sourceIsDown() {
			j.Switching = false
			j.Errors.add(j.silent(DownInOpening))
			j.Next = obstacle.FailOver
		} else if lost := names(j.topics, func(t Topic) bool { return j.Seen[t.Name].Lost }); len(lost) > 0 {
			j.Switching = false
			j.Errors.about(LostInOpening, lost)
			j.Next = obstacle.AcceptLoss
		}
	case plan.StepSwitching:
		j.is(api.Returning, api.LiveHere, IsSwitching, j.progress(func(t Topic) bool { return j.copied(t) && stored.Handed(t.Failback) }))
	default:
		j.copying()
	}
}

func (j *judging) copying() {
	options := j.link.Record.Return
	finish := options != nil && options.Finish
	j.progress(func(t Topic) bool { return j.Seen[t.Name].KeepsUp })
	ready := j.count(func(t Topic) bool { return j.Seen[t.Name].KeepsUp && j.Seen[t.Name].Problem == "" })
	allReady := ready > 0 && ready == j.count(j.copied) && ready >= j.TopicsHere
	j.is(api.Returning, api.LiveHere, IsCopying, ready)
	if allReady && j.link.Step != plan.StepCopying { // failbacks of single topics make no standby, and can wait for a command
		j.Switching = j.count(func(t Topic) bool { return stored.Running(t.Failback) && t.Failback.Finish }) > 0
	} else if allReady && !finish && j.wait.Kind == None && !j.sourceIsDown() && j.standsBy() {
		j.Switching = false
		j.is(api.Prepared, api.LiveHere, IsPrepared, ready)
		if options != nil && options.NoLock {
			j.Warnings.say(NotLocked)
		}
		j.describeStandby()
		j.Warnings.about(UsersChanged, j.ChangedUsers)
	}
	switch {
	case j.sourceIsDown():
		j.Switching = j.Switching && finish
		j.Warnings.add(j.silent(DownInCopy))
	case !j.Switching:
		j.Next = obstacle.FailBack
	}
}

// takingBack judges the old source of two hawser clusters, while it follows the other one and takes the topics back.
func (j *judging) takingBack() {
	j.Switching = !j.wait.Stuck
	j.waits()
	j.problems(&j.Warnings, every)
	if j.link.Step == plan.StepRestoring {
		j.is(api.Returning, api.LiveSource, IsRestoring, j.progress(in(mirror.Active)))
	} else {
		j.is(api.Returning, api.LiveBoth, IsReversing, j.progress(Topic.isHere))
	}
	if j.wait.Stuck {
		j.Next = obstacle.FailBack
	}
}

// liveOfTwo judges the live one of two hawser clusters. Only the other one knows its lag and its logins.
func (j *judging) liveOfTwo() {
	inOutage := j.link.Step.Open()
	own := j.link.writable()
	unmirrored := those(own, func(name string) bool { return !j.MirroredThere[name] })
	j.is(api.NotProtected, api.LiveHere, IsAloneOfTwo, len(own))
	if inOutage {
		j.State = api.FailedOver
	}
	switch {
	case j.MirroredThere == nil || !j.sourceAnswers():
		j.Errors.add(Note{Kind: OtherUnknown, Text: j.Problem.Text})
	case len(unmirrored) == len(own) && !inOutage:
		j.is(j.State, api.LiveHere, IsDeserted, 0)
		j.Errors.say(OtherMayBeLive)
		j.Next = obstacle.PlanFailback
	case len(unmirrored) > 0:
		j.Errors.add(Note{Kind: OtherLacks, Names: unmirrored, Yes: inOutage})
		if inOutage && !j.link.Record.Planned { // a reversal has made the other topics read-only
			j.oldSource()
		}
	default:
		j.is(api.Protected, api.LiveHere, IsLiveOfTwo, len(own))
		j.Warnings.say(OtherNotChecked)
		if inOutage {
			j.State = api.Prepared
			j.Warnings.say(ReturnOnOther)
		}
	}
}

// progress sets how far the step is, and returns the number of topics that are done.
func (j *judging) progress(done func(Topic) bool) int {
	step := j.link.Step
	p := &api.SwitchProgress{Step: string(cmp.Or(step, plan.StepCopying)), Topics: len(j.topics), TopicsDone: j.count(done)}
	j.Progress = p
	if step != plan.StepCopying && step != plan.StepSwitching {
		return p.TopicsDone
	}
	var lag int64
	left := new(time.Duration)
	for _, t := range those(j.topics, j.copied) {
		seen := j.Seen[t.Name]
		lag += seen.Lag
		switch {
		case seen.Lag == Unknown:
			return p.TopicsDone
		case seen.Left == nil && !seen.KeepsUp && seen.Lag > 0:
			left = nil
		case seen.Left != nil && left != nil:
			*left = max(*left, *seen.Left)
		}
	}
	p.Lag = &lag
	p.LeftMs = millis(left)
	return p.TopicsDone
}
