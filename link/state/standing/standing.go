// Package standing says where a link stands as a whole: which cluster is live, whether that has a usable standby, and what the operator does
// next. Package protect gives it the facts. It has no clock and no I/O.
package standing

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/rest/api"
)

// Unknown stands for a number that is not known.
const Unknown = -1

// RPOMax is the RPO from which a topic counts as behind, as in the alert rules.
const RPOMax = time.Minute

// Topic is a present or former mirror topic of the link.
type Topic struct {
	Name     string
	State    mirror.State
	Side     plan.Side
	Problem  string // why it does not follow its source, or does not reach its next state
	RPO      *time.Duration
	Stranded int64 // records that only the source has; 0 also if that is unknown

	// Of its failback, if one is running or has failed in this outage:
	Stage           plan.Stage
	KeepsUp, Handed bool
	Lag             int64 // or Unknown
	Left            *time.Duration
}

// Finding is an error of the link's check that was not acknowledged.
type Finding struct{ Code, Subject, Text, Fix string }

// Facts is all that decides the status.
type Facts struct {
	Link   string
	Now    time.Time
	Topics []Topic

	Health      mirror.LinkHealth
	Problem     plan.Problem // of the last check of the connection. One failure counts, although the link stays ACTIVE until the third
	LastContact time.Time    // zero if unknown

	// Checked says that Findings has a result. Checking says that a newer one is on its way.
	Checked, Checking bool
	Findings          []Finding
	Missing           []string // topics that only the source has

	Step       plan.Step
	Finish     bool   // the failback switches when all topics are ready
	NoLock     bool   // it does not lock the source
	Waits      string // why the step is not done
	Stuck      bool   // that needs a command
	Undone     string
	FailoverMs int64
	Mode       string
	// Created is the number of topics that were created here since, and have no mirror record. ChangedUsers have other passwords since.
	Created      int
	ChangedUsers []string

	// Fences of topics that accept writes here, and Leftover ones of other topics.
	Fenced, Fencing int
	Leftover        []string
	FenceProblem    string
	Unfenced        string // why the source has none

	// TwoWay says that the other cluster can mirror this one. Own is the number of topics that accept writes here, with or without a mirror
	// record. Unmirrored has those that the other cluster does not mirror. It means nothing unless OtherKnown is set.
	TwoWay, OtherKnown bool
	Own                int
	Unmirrored         []string

	// HeldUntil is when the first compacted topic stops holding its compaction, or zero. HeldBytes is the limit for each partition.
	HeldUntil time.Time
	HeldBytes int64
	// Registries says what a switch has not done yet to the schema registries. RegistryProblem is the error of schema sync.
	Registries, RegistryProblem string

	Protects, HasAdmin, HasReport bool
}

// judging builds a status.
type judging struct {
	Facts
	api.LinkStatus
}

// Judge returns the status of a link.
func Judge(f Facts) api.LinkStatus {
	j := &judging{Facts: f, LinkStatus: api.LinkStatus{Kind: api.KindLinkStatus, LinkName: f.Link, Causes: []api.Cause{}, Protects: f.Protects,
		HasAdmin: f.HasAdmin, HasReport: f.HasReport, RPOMs: Millis(RPO(f.Topics))}}
	j.TopicsHere, j.TopicsOnSource = len(j.on(plan.SideHere)), len(j.on(plan.SideSource))
	returning := slices.ContainsFunc(f.Topics, func(t Topic) bool { return t.Stage != "" && !t.Stage.Ended() })
	switch {
	case f.Step.Fences():
		j.failingOver()
	case f.Step == plan.StepRestoring || f.Step == plan.StepReversing:
		j.takingBack()
	case f.Step.Returns() || returning && !f.Step.Open() || returning && j.TopicsOnSource == 0:
		j.returning()
	case f.TwoWay && j.TopicsOnSource == 0:
		j.liveOfTwo()
	case j.TopicsHere > 0 && j.TopicsOnSource > 0 && (!f.TwoWay || f.Step.Open()):
		j.split()
	case j.TopicsOnSource == 0 && (len(f.Topics) > 0 || f.Step.Open()):
		j.failedOver()
	default:
		j.standingBy()
	}
	j.registries()
	if j.Live != api.LiveSource {
		j.LinkStatus.FailoverMs, j.FailoverMode = f.FailoverMs, f.Mode
	}
	j.HasStandby = j.State == api.Protected || j.State == api.Prepared
	slices.SortStableFunc(j.Causes, func(a, b api.Cause) int { return cmp.Compare(a.Severity, b.Severity) })
	return j.LinkStatus
}

func (j *judging) on(side plan.Side) []string {
	return Names(j.Topics, func(t Topic) bool { return t.Side == side })
}

// Names lists the topics that pass a test.
func Names(topics []Topic, test func(Topic) bool) (names []string) {
	for _, t := range topics {
		if test(t) {
			names = append(names, t.Name)
		}
	}
	return names
}

// RPO returns the highest RPO of the topics that follow the source. It is nil if one is unknown, or if there are none.
func RPO(topics []Topic) (most *time.Duration) {
	for _, t := range topics {
		switch {
		case !t.State.Live():
		case t.RPO == nil:
			return nil
		case most == nil || *t.RPO > *most:
			most = t.RPO
		}
	}
	return most
}

func (j *judging) is(state, live, format string, args ...any) {
	j.State, j.Live, j.Summary = state, live, fmt.Sprintf(format, args...)
}

func (j *judging) next(action, verb string, flags ...string) {
	j.NextAction, j.NextCommand = action, shellword.Command("hawser link "+verb, j.Link, flags...)
}

func (j *judging) sourceIsDown() bool {
	return j.Problem.Code != "" && j.Health != mirror.LinkFailed && j.Health != mirror.LinkPaused
}

func (j *judging) sourceAnswers() bool { return j.Health == mirror.LinkActive && j.Problem.Code == "" }

// standingBy judges a link whose source is live.
func (j *judging) standingBy() {
	if j.sourceIsDown() && len(j.Topics) > 0 {
		j.is(api.SourceDown, api.LiveSource, "The source has not answered%s. You can fail over.", j.silence())
		j.fail("AT_RISK", "%s", AtRisk(RPO(j.Topics), j.Now))
		j.missing()
		j.findings(api.SeverityWarning, "TOPIC_NOT_MIRRORED", "SCHEMAS_NOT_MIRRORED", "SOURCE_NOT_READ", "TASK_IN_ERROR", "TRANSACTIONS_NOT_SYNCED",
			"WINDOW_NOT_KEPT")
		j.next(api.ActionFailover, "failover")
		return
	}
	j.connection()
	j.mirrorTopics()
	j.leftovers()
	if j.RegistryProblem != "" {
		j.registries()
	}
	j.findings(api.SeverityError)
	if !j.Checked && len(j.Causes) == 0 {
		j.fail(api.CheckRunning, "The link has not compared both clusters yet.")
		j.next(api.ActionOther, "check")
	}
	if len(j.Causes) == 0 {
		j.is(api.Protected, api.LiveSource, "The source is live. This cluster mirrors %s, with an RPO of %s.", Count(j.TopicsOnSource, "topic"),
			Duration(RPO(j.Topics)))
		return
	}
	j.is(api.NotProtected, api.LiveSource, "The source is live, but applications could not continue here. This cluster mirrors %s.",
		Count(j.TopicsOnSource, "topic"))
	if j.Checking && j.Checked {
		j.warn(api.CheckRunning, "The link is comparing both clusters again.")
	}
	if !j.Facts.Protects && j.sourceAnswers() && (len(j.Topics) == 0 || j.has("TOPIC_NOT_MIRRORED", "GROUP_NOT_SYNCED", "ACLS_NOT_SYNCED")) {
		j.next(api.ActionProtect, "update", "--protect")
	}
}

func (j *judging) silence() string {
	if j.LastContact.IsZero() {
		return ""
	}
	return " for " + Duration(new(j.Now.Sub(j.LastContact)))
}

func (j *judging) failingOver() {
	j.Switching, j.Progress = true, j.progress(func(t Topic) bool { return t.Side == plan.SideHere })
	live := api.LiveSource
	if j.TopicsHere > 0 {
		live = api.LiveBoth
	}
	j.is(api.FailingOver, live, "%d of %s accept writes here.", j.TopicsHere, Count(len(j.Topics), "topic"))
	j.waits()
	j.problems(api.SeverityWarning, func(t Topic) bool { return t.Side != plan.SideHere })
	if j.Step != plan.StepStopping && j.sourceIsDown() {
		j.Switching = false
		j.fail("SOURCE_DOWN", "The source has not answered%s, so a switch without loss cannot finish. %s", j.silence(), AtRisk(RPO(j.Topics), j.Now))
		j.next(api.ActionFailover, "failover", "--accept-loss")
	}
}

func (j *judging) failedOver() {
	j.is(api.FailedOver, api.LiveHere, "This cluster is live, with %s and no standby.", Count(j.TopicsHere+j.Created, "topic"))
	j.held()
	j.oldSource()
	j.missing()
	j.problems(api.SeverityError, func(Topic) bool { return true })
	j.undone()
	switch {
	case j.sourceIsDown():
		j.warn("SOURCE_DOWN", "The source has not answered%s. When it is back, run '%s'.", j.silence(),
			shellword.Command("hawser link failback", j.Link, "--prepare"))
	case j.Health == mirror.LinkFailed:
		j.fail(j.Problem.Code, "The link cannot use its source: %s", j.Problem.Text)
		j.next(api.ActionFailback, "failback", "--dry-run")
	default:
		j.next(api.ActionPrepare, "failback", "--prepare")
	}
}

func (j *judging) held() {
	switch until := j.HeldUntil.UTC().Format(timeFormat); {
	case j.HeldUntil.IsZero():
	case j.Now.Before(j.HeldUntil):
		j.Summary += fmt.Sprintf(" Compaction waits until %s, or until a partition has grown by %s.", until, Size(j.HeldBytes))
	default:
		j.warn("COMPACTION_RESUMED", "Compaction runs again since %s. A failback of compacted topics can take longer, or need --recreate.", until)
	}
}

func (j *judging) split() {
	j.is(api.Split, api.LiveBoth, "%d of %s accept writes here, and the others on the source.", j.TopicsHere, Count(len(j.Topics), "topic"))
	j.fail("SPLIT", "These accept writes here, and have no standby: %s. If they have moved for good, run '%s'.", List(j.on(plan.SideHere)),
		shellword.Command("hawser link check", j.Link, "--acknowledge", "SPLIT:"+j.on(plan.SideHere)[0]))
	j.stranded()
	if j.sourceIsDown() {
		j.fail("SOURCE_DOWN", "The source has not answered%s.", j.silence())
		j.next(api.ActionFailover, "failover")
		return
	}
	j.next(api.ActionFailback, "failback")
}

func (j *judging) returning() {
	topics := slices.DeleteFunc(slices.Clone(j.Topics), func(t Topic) bool { return t.Stage == "" })
	ready := Names(topics, func(t Topic) bool { return t.KeepsUp && t.Problem == "" })
	j.waits()
	j.problems(api.SeverityError, func(Topic) bool { return true })
	j.undone()
	failed := slices.ContainsFunc(topics, func(t Topic) bool { return t.Stage == plan.PushFailed || t.Stage == plan.Canceled })
	j.Switching = !j.Stuck && !failed
	switch j.Step {
	case plan.StepOpening:
		j.Progress = j.progress(func(t Topic) bool { return !t.State.Writable() })
		j.is(api.Returning, api.LiveSource, "The source is live again. Topics that mirror it: %d of %d.", j.Progress.TopicsDone, len(j.Topics))
		if j.sourceIsDown() {
			j.Switching = false
			j.fail("SOURCE_DOWN", "The source has not answered%s, so no cluster accepts writes. The failback continues when it answers.", j.silence())
			j.next(api.ActionFailover, "failover")
		}
		return
	case plan.StepSwitching:
		j.Progress = j.progress(func(t Topic) bool { return t.Handed })
		j.is(api.Returning, api.LiveHere, "The topics are read-only. Complete on the source: %d of %d.", j.Progress.TopicsDone, len(j.Topics))
		return
	}
	j.Progress = j.progress(func(t Topic) bool { return t.KeepsUp })
	if len(ready) == len(topics) && len(ready) >= j.TopicsHere && len(ready) > 0 && !j.Finish && j.Waits == "" && !j.sourceIsDown() {
		j.Switching = false
		j.is(api.Prepared, api.LiveHere, "This cluster is live. The source keeps up with its %s.", Count(len(ready), "topic"))
		if j.NoLock {
			j.warn("NOT_FENCED", "The source is not locked, so keep producers away from it. One foreign record ends the copy of its topic.")
		}
		j.warn("ACCESS_NOT_RETURNED", "The source gets the ACLs and quotas of the outage only at the switch.")
		if len(j.ChangedUsers) > 0 {
			j.warn(api.NeedsPasswords, "Make the changes of these users on the source too, and then add --passwords-set: %s.", List(j.ChangedUsers))
		}
	} else {
		j.is(api.Returning, api.LiveHere, "This cluster is live. The source has caught up with %d of %s.", len(ready), Count(len(j.Topics), "topic"))
	}
	switch {
	case j.sourceIsDown():
		j.Switching = j.Switching && j.Finish
		j.warn("SOURCE_DOWN", "The source has not answered%s. The copy continues when it answers.", j.silence())
	case !j.Switching:
		j.next(api.ActionFailback, "failback")
	}
}

// takingBack judges the old source of two hawser clusters, while it follows the other one and takes the topics back.
func (j *judging) takingBack() {
	j.Switching = !j.Stuck
	j.waits()
	j.problems(api.SeverityWarning, func(Topic) bool { return true })
	if j.Step == plan.StepRestoring {
		j.Progress = j.progress(func(t Topic) bool { return t.State == mirror.Active })
		j.is(api.Returning, api.LiveSource, "The other cluster is live. %d of %s follow it.", j.Progress.TopicsDone, Count(len(j.Topics), "topic"))
	} else {
		j.Progress = j.progress(func(t Topic) bool { return t.Side == plan.SideHere })
		j.is(api.Returning, api.LiveBoth, "%d of %s accept writes here again.", j.Progress.TopicsDone, Count(len(j.Topics), "topic"))
	}
	if j.Stuck {
		j.next(api.ActionFailback, "failback")
	}
}

// liveOfTwo judges the live one of two hawser clusters. Only the other one knows its lag and its logins.
func (j *judging) liveOfTwo() {
	state := api.NotProtected
	if j.Step.Open() {
		state = api.FailedOver
	}
	j.is(state, api.LiveHere, "This cluster is live, with %s and no complete standby.", Count(j.Own, "topic"))
	there := "on the other cluster, run '" + shellword.Command("hawser link failback", j.Link) + "'."
	switch {
	case !j.OtherKnown || !j.sourceAnswers():
		j.fail("SOURCE_DOWN", "The other cluster has not said which topics it mirrors. %s", j.Problem.Text)
	case len(j.Unmirrored) == j.Own && !j.Step.Open():
		j.is(state, api.LiveHere, "The other cluster mirrors no topic of this one.")
		j.fail("TOPIC_NOT_MIRRORED", "If it has failed over, stop the applications here, and take the topics back with the next command.")
		j.next(api.ActionFailback, "failback", "--dry-run")
	case len(j.Unmirrored) > 0 && j.Step.Open():
		j.fail("TOPIC_NOT_MIRRORED", "The other cluster does not mirror %s. To return, %s", List(j.Unmirrored), there)
		if j.Mode != api.Planned { // a reversal has made the other topics read-only
			j.oldSource()
		}
	case len(j.Unmirrored) > 0:
		j.fail("TOPIC_NOT_MIRRORED", "The other cluster does not mirror %s.", List(j.Unmirrored))
	default:
		j.is(api.Protected, api.LiveHere, "This cluster is live. The other cluster mirrors its %s.", Count(j.Own, "topic"))
		j.warn("NOT_CHECKED", "Only the other cluster knows its lag and its logins. Run this command there too.")
		if j.Step.Open() {
			j.State = api.Prepared
			j.warn("FAILED_OVER", "To return, %s", there)
		}
	}
}

func (j *judging) progress(done func(Topic) bool) *api.SwitchProgress {
	p := &api.SwitchProgress{Step: string(cmp.Or(j.Step, plan.StepCopying)), Topics: len(j.Topics), TopicsDone: len(Names(j.Topics, done))}
	if j.Step != plan.StepCopying && j.Step != plan.StepSwitching {
		return p
	}
	p.Lag, p.LeftMs = new(int64), new(int64)
	for _, t := range j.Topics {
		switch {
		case t.Stage == "":
		case t.Lag == Unknown:
			p.Lag, p.LeftMs = nil, nil
			return p
		default:
			*p.Lag += t.Lag
			if t.Left == nil && !t.KeepsUp && t.Lag > 0 {
				p.LeftMs = nil
			} else if t.Left != nil && p.LeftMs != nil {
				*p.LeftMs = max(*p.LeftMs, t.Left.Milliseconds())
			}
		}
	}
	return p
}
