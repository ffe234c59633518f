package switching

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// findingsMax keeps the findings on a screen.
const findingsMax = 6

// suggest sets what to do next, unless an earlier cause has.
func (j *judging) suggest(r obstacle.Remedy) {
	if j.Fix == "" {
		j.Next = cmp.Or(j.Next, r)
	}
}

func (j *judging) connection() {
	switch {
	case j.Health == mirror.LinkPaused:
		j.Errors.say(LinkPaused)
		j.suggest(obstacle.ResumeLink)
	case j.Problem.Code != "":
		j.Errors.add(Note{Kind: LinkFails, Code: j.Problem.Code, Text: j.Problem.Text})
		j.suggest(obstacle.Describe)
	}
}

// mirrorTopics names those that do not keep up. If the connection fails, none does.
func (j *judging) mirrorTopics() {
	if len(j.topics) == 0 {
		j.Errors.say(NoTopics)
	}
	if len(j.Errors) > 0 {
		return
	}
	undamaged := j.undamaged()
	j.problems(&j.Errors, undamaged)
	j.Errors.about(Behind, names(j.topics, func(t Topic) bool {
		return undamaged(t) && j.Seen[t.Name].Problem == "" && j.Seen[t.Name].behind(RPOMax)
	}))
	if len(j.Errors) > 0 {
		j.suggest(obstacle.ListMirrors)
	}
}

// fences sorts the fences of the link. fenced and pending count those of topics that have left the source.
func (j *judging) fences() (fenced, pending int, leftover []string, problem string) {
	img := j.link.Image
	for _, f := range j.link.Fences {
		rec := cmp.Or(img.Mirrors[f.Topic], img.Mirrors[img.TopicIDs[j.link.Settings.Prefix+f.Name]])
		switch {
		case rec == nil || stored.SideOf(img, rec) == plan.SideSource:
			leftover = append(leftover, f.Name)
		case plan.FenceState(f.State) == plan.Fenced:
			fenced++
		case plan.FenceState(f.State) == plan.FencePending:
			pending++
		}
		problem = cmp.Or(problem, j.FenceProblems[f.Name])
	}
	return fenced, pending, leftover, problem
}

func (j *judging) leftovers() {
	if _, _, leftover, problem := j.fences(); len(leftover) > 0 && !j.link.Step.Open() {
		j.Errors.add(Note{Kind: FenceLeft, Names: leftover, Text: problem})
		j.suggest(obstacle.Unfence)
	}
}

// givenUp says why the last planned failover has not happened.
func (j *judging) givenUp() {
	rec := j.link.Record
	age := j.link.since(rec.StepMs)
	if rec.Undone != "" && rec.Return == nil && j.TopicsOnSource > 0 && age < givenUpFor {
		j.Warnings.add(Note{Kind: FailoverGivenUp, Text: rec.Undone})
		j.Switching = j.Errors.has(FenceLeft) && age < liftMax
	}
}

// checked reports whether the findings are about the present state. A failover that was withdrawn has changed nothing.
func (j *judging) checked() bool {
	rec := j.link.Record
	return j.CheckedMs != 0 && (j.link.Step.Open() || j.CheckedMs >= rec.StepMs || rec.Report == nil || j.Problem.Code != "")
}

// findings adds one cause for each code. Those about the state of mirror topics are left out, because newer facts have them.
func (j *judging) findings(to *Notes, except ...string) {
	except = append(except, "MIRROR_NOT_ACTIVE", api.MirrorBehind)
	if j.Problem.Code != "" {
		except = append(except, "SOURCE_NOT_READ", "TASK_IN_ERROR")
	}
	var codes, fixes []string
	byCode := map[string]*Note{}
	for _, f := range j.Findings {
		if !j.checked() || slices.Contains(except, f.Code) {
			continue
		}
		if byCode[f.Code] == nil {
			codes = append(codes, f.Code)
			byCode[f.Code] = &Note{Kind: Found, Code: f.Code, Text: f.Text}
		}
		switch n := byCode[f.Code]; {
		case f.Subject == "":
		case f.Text == n.Text:
			n.Names = append(n.Names, f.Subject)
		default: // the text of the first one is not true of it
			n.Cause = cmp.Or(n.Cause, &Note{Kind: FoundAlike})
			n.Cause.Names = append(n.Cause.Names, f.Subject)
		}
		fixes = append(fixes, f.Fix)
	}
	shown := min(len(codes), findingsMax)
	for _, code := range codes[:shown] {
		to.add(*byCode[code])
	}
	to.about(FoundMore, codes[shown:])
	fixes = slices.Compact(fixes)
	if len(fixes) == 1 && strings.HasPrefix(fixes[0], "hawser ") {
		j.Fix = fixes[0]
	} else if len(fixes) > 0 {
		j.suggest(obstacle.Check)
	}
}

// problems adds the problems of the topics that pass a test.
func (j *judging) problems(to *Notes, test func(Topic) bool) {
	var list []TopicText
	for _, t := range those(j.topics, test) {
		if problem := j.Seen[t.Name].Problem; problem != "" {
			list = append(list, TopicText{t.Name, problem})
		}
	}
	to.each(TopicProblem, list)
}

func (j *judging) waits() {
	switch {
	case j.wait.Kind == None:
	case j.wait.Stuck:
		j.Errors.add(Note{Kind: Blocked, Cause: &j.wait.Note})
	default:
		j.Warnings.add(Note{Kind: Waiting, Cause: &j.wait.Note})
	}
}

func (j *judging) undone() {
	rec := j.link.Record
	alarmWasReal := j.link.Step == plan.StepHere && j.TopicsOnSource == 0 && j.link.since(rec.StepMs) < givenUpFor
	if rec.Undone != "" && (rec.Return != nil || alarmWasReal) {
		j.Warnings.add(Note{Kind: SwitchUndone, Text: rec.Undone})
	}
}

// registries names what is left to do there. While the source is live, the check reports the errors of schema sync.
func (j *judging) registries() {
	switch r := j.Registry; {
	case j.Errors.has(SchemasPending):
	case r.Unfinished != "" && r.Problem != "":
		j.Errors.add(Note{Kind: SchemasPending, Text: r.Unfinished, Cause: &Note{Kind: Quoted, Text: r.Problem}})
		j.suggest(obstacle.ListTasks)
	case r.Unfinished != "":
		j.Warnings.add(Note{Kind: SchemasPending, Text: r.Unfinished})
	case r.Problem != "" && j.TopicsHere > 0:
		j.Warnings.add(Note{Kind: SchemaSyncFails, Text: r.Problem})
	}
}

func (j *judging) missing() {
	missing := j.LastMissing
	if j.link.Step.Open() {
		missing = those(j.link.Record.Missing, func(name string) bool { return j.link.Image.TopicByName(name) == nil })
	}
	j.Warnings.about(OnlyOnSource, those(missing, not(j.link.Settings.Unneeded)))
}

// held says when the first compacted topic stops holding its compaction.
func (j *judging) held() {
	set := j.link.Settings
	held := those(j.topics, func(t Topic) bool { return !t.mirrors() && plan.Compacts(t.Topic.Configs["cleanup.policy"]) })
	if set.Hold == 0 || len(held) == 0 {
		return
	}
	first := slices.MinFunc(held, func(a, b Topic) int { return cmp.Compare(a.Rec.StateMs, b.Rec.StateMs) })
	if until := time.UnixMilli(first.Rec.StateMs).Add(set.Hold); j.link.Now.Before(until) {
		j.Says.add(Note{Kind: CompactionHeld, Time: until, N: set.HoldBytes})
	} else {
		j.Warnings.add(Note{Kind: CompactionResumed, Time: until})
	}
}

// oldSource says whether producers can still write there.
func (j *judging) oldSource() {
	rec := j.link.Record
	written := names(j.topics, func(t Topic) bool { return j.Seen[t.Name].PassesFence })
	switch fenced, pending, _, problem := j.fences(); {
	case j.Standby.Unfenced:
		j.Errors.say(WasUnfenced)
	case pending > 0 || rec.Fence && j.link.Step == plan.StepHere:
		n := Note{Kind: NotFencedYet, Text: problem, Yes: j.sourceIsDown()}
		if j.LastAuthorizer != nil && *j.LastAuthorizer {
			n.N = 1
		}
		j.Warnings.add(n)
	case fenced > 0 && len(written) > 0:
		j.Warnings.about(FencePassed, written)
		j.undo()
	case fenced > 0 && j.Standby.Ineffective:
		j.Warnings.say(FenceIneffective)
		j.undo()
	case fenced > 0:
		j.undo()
		j.Says.add(Note{Kind: IsFenced, N: int64(fenced), Yes: fenced < j.TopicsHere})
	case !j.link.Step.Open() && j.Protects:
		j.Warnings.say(NotFencedSingly)
	case !j.link.Step.Open():
		j.Warnings.say(NotFenced)
	case j.HasAdmin: // they may have been stored since
		j.Warnings.add(Note{Kind: NotFenced, Text: rec.Unfenced, Remedies: []obstacle.Remedy{obstacle.Fence}})
	default:
		j.Warnings.add(Note{Kind: NotFenced, Text: rec.Unfenced})
	}
	j.stranded()
}

func (j *judging) stranded() {
	n := Note{Kind: Stranded}
	var quarantines []string
	for _, t := range j.topics {
		count := j.Seen[t.Name].Stranded
		if w := t.Rec.Rewind; w != nil && w.AsOfMs != 0 && t.isHere() && j.link.Image.TopicByName(w.Quarantine) != nil {
			quarantines = append(quarantines, w.Quarantine)
			for _, part := range w.Parts {
				count -= int64(max(part.End-part.To, 0))
			}
		}
		if count > 0 {
			n.Names = append(n.Names, t.Name)
			n.N += count
		}
	}
	j.Warnings.about(Rewound, quarantines)
	if n.N > 0 {
		j.Warnings.add(n)
	}
}
