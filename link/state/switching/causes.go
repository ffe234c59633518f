package switching

import (
	"cmp"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// findingsMax keeps the findings on a screen.
	findingsMax = 6
	// A failover that was given up is shown for givenUpFor. Its command waits liftMax for the fences to go.
	givenUpFor = time.Hour
	liftMax    = 10 * time.Second
)

// connects reports whether the link can fetch. Otherwise, it adds the cause, which is that of each mirror topic too.
func (j *judging) connects() bool {
	switch {
	case j.Health == mirror.LinkPaused:
		j.Errors.say(LinkPaused)
	case j.Problem.Code != "":
		j.Errors.add(Note{Kind: LinkFails, Code: j.Problem.Code, Text: j.Problem.Text})
	default:
		if j.Throttled {
			j.Warnings.say(Throttled)
		}
		return true
	}
	return false
}

// mirrorTopics names those that do not keep up.
func (j *judging) mirrorTopics() {
	undamaged := j.undamaged()
	j.problems(&j.Errors, undamaged)
	j.Errors.about(Behind, names(j.topics, func(t Topic) bool {
		return undamaged(t) && j.Seen[t.Name].Problem == "" && j.figures.Topics[t.Name].IsBehind
	}))
}

// hasRest reports whether some topics have left the source, and others still mirror it.
func (j *judging) hasRest() bool {
	return j.phase.in(split, copying, topicsReleased) && j.TopicsOnSource > 0 && !j.sourceIsDown()
}

// rest says how those others are, so that the state of one topic does not hide theirs.
func (j *judging) rest() {
	if j.hasRest() && j.connects() {
		j.mirrorTopics()
	}
}

// fences sorts the fences of the link. fenced and pending count those of topics that have left the source.
func (j *judging) fences() (fenced, pending int, leftover []string, problem string) {
	img := j.link.Image
	for _, f := range j.link.Fences {
		rec := cmp.Or(img.Mirrors[f.Topic], img.Mirrors[img.TopicIDs[j.link.Settings.Prefix+f.Name]])
		switch {
		case stored.OutlivesCopy(img, f):
		case rec == nil || stored.SideOf(img, rec) == apps.SideSource && rec.State != mirror.PendingStopped.String():
			leftover = append(leftover, f.Name)
		case aclplan.FenceState(f.State) == aclplan.Fenced:
			fenced++
		case aclplan.FenceState(f.State) == aclplan.FencePending:
			pending++
		}
		problem = cmp.Or(problem, j.FenceProblems[f.Name])
	}
	return fenced, pending, leftover, problem
}

func (j *judging) leftovers() {
	if _, _, leftover, problem := j.fences(); len(leftover) > 0 && !j.link.Step.Open() {
		j.Errors.add(Note{Kind: FenceLeft, Names: leftover, Text: problem})
	}
}

// givenUp says why the last planned failover has not happened.
func (j *judging) givenUp() {
	rec := j.link.Record
	age := j.link.since(rec.StepMs)
	if rec.Undone != "" && rec.Return == nil && j.TopicsOnSource > 0 && age < givenUpFor {
		j.Warnings.add(Note{Kind: FailoverGivenUp, Text: rec.Undone})
		j.Switching = j.Switching || j.Errors.has(FenceLeft) && age < liftMax
	}
}

// checked reports whether the findings are about the present state. A failover that was withdrawn has changed nothing.
func (j *judging) checked() bool {
	rec := j.link.Record
	return j.CheckedMs != 0 && (j.link.Step.Open() || j.CheckedMs >= rec.StepMs || rec.Report == nil || j.Problem.Code != "")
}

// findings adds one cause for each code. Those about the state of mirror topics are left out, because newer facts have them.
func (j *judging) findings(to *Notes, list []Finding, except ...string) {
	except = append(except, "MIRROR_NOT_ACTIVE", api.MirrorBehind)
	if j.Problem.Code != "" {
		except = append(except, "SOURCE_NOT_READ", "TASK_IN_ERROR")
	}
	var codes []string
	byCode := map[string]*Note{}
	for _, f := range list {
		_, mirrored := j.Seen[j.link.Settings.Prefix+f.Subject]
		arrived := f.Code == purpose.TopicNotMirrored && mirrored // since the check
		if !j.checked() || arrived || slices.Contains(except, f.Code) {
			continue
		}
		if byCode[f.Code] == nil {
			codes = append(codes, f.Code)
			byCode[f.Code] = &Note{Kind: Found, Code: f.Code, Text: f.Text, Advice: f.Advice}
		}
		switch n := byCode[f.Code]; {
		case f.Subject == "":
		case f.Code == purpose.TopicNotMirrored: // each topic has its own reason
			n.Kind, n.Names, n.Each = NotMirrored, append(n.Names, f.Subject), append(n.Each, TopicText{f.Subject, f.Text})
		case f.Text == n.Text:
			n.Names = append(n.Names, f.Subject)
		default: // the text of the first one is not true of it
			n.Cause = cmp.Or(n.Cause, &Note{Kind: FoundAlike})
			n.Cause.Names = append(n.Cause.Names, f.Subject)
		}
		if f.Advice.Typed != byCode[f.Code].Advice.Typed {
			byCode[f.Code].Advice = Advice{}
		}
	}
	if at := slices.Index(codes, purpose.TopicNotMirrored); at >= findingsMax { // other findings must not hide the names of those topics
		codes[at], codes[findingsMax-1] = codes[findingsMax-1], codes[at]
	}
	shown := min(len(codes), findingsMax)
	for _, code := range codes[:shown] {
		to.add(*byCode[code])
	}
	to.about(FoundMore, codes[shown:])
}

// problems adds the problems of the topics that pass a test.
func (j *judging) problems(to *Notes, test func(Topic) bool) {
	var list []TopicText
	for _, t := range those(j.topics, test) {
		if problem := j.Seen[t.Name].Problem; problem != "" {
			list = append(list, TopicText{t.Name, problem})
		}
	}
	if len(list) > 0 {
		n := aboutEach(TopicProblem, list)
		n.Paused = those(n.Names, func(name string) bool { return j.Seen[name].Paused })
		to.add(n)
	}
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
	alarmWasReal := j.link.Step == pushplan.StepHere && j.TopicsOnSource == 0 && j.link.since(rec.StepMs) < givenUpFor
	if rec.Undone != "" && (rec.Return != nil || alarmWasReal) {
		j.Warnings.add(Note{Kind: SwitchUndone, Text: rec.Undone})
	}
}

// registries names what is left to do there. While the source is live, the check reports the errors of schema sync.
func (j *judging) registries() {
	switch r := j.Registry; {
	case j.Errors.has(SchemasPending), j.Warnings.has(SchemaSyncFails):
	case r.Unfinished != "" && r.Problem != "":
		j.Errors.add(Note{Kind: SchemasPending, Text: r.Unfinished, Cause: &Note{Kind: Quoted, Text: r.Problem}})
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
	held := those(j.topics, func(t Topic) bool { return !t.mirrors() && configplan.Compacts(t.Topic.Configs["cleanup.policy"]) })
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

// oldSource says whether producers can still write there, unless that would be a note of one of these kinds.
func (j *judging) oldSource(unsaid ...Kind) {
	n := j.fence()
	switch {
	case slices.Contains(unsaid, n.Kind):
	case n.Kind == WasUnfenced:
		j.Errors.add(n)
	case n.Kind == IsFenced:
		j.Says.add(n)
	default:
		j.Warnings.add(n)
	}
	if n.Kind == IsFenced || n.Kind == FencePassed || n.Kind == FenceIneffective {
		j.undo()
	}
	j.stranded()
}

// fence returns the note about the fence of the old source.
func (j *judging) fence() Note {
	rec := j.link.Record
	written := names(j.topics, func(t Topic) bool { return j.Seen[t.Name].PassesFence })
	switch fenced, pending, _, problem := j.fences(); {
	case j.Observed.Standby.Unfenced:
		return Note{Kind: WasUnfenced}
	case pending > 0 || fenced > 0 && j.link.restoreWaits() || rec.Fence && j.link.Step == pushplan.StepHere:
		n := Note{Kind: NotFencedYet, Text: problem, Yes: j.sourceIsDown()}
		if j.LastAuthorizer != nil && *j.LastAuthorizer {
			n.N = 1
		}
		return n
	case fenced > 0 && len(written) > 0:
		return Note{Kind: FencePassed, Names: written}
	case fenced > 0 && j.Observed.Standby.Ineffective:
		return Note{Kind: FenceIneffective}
	case fenced > 0:
		return Note{Kind: IsFenced, N: int64(fenced), Yes: fenced < j.TopicsHere}
	case !j.link.Step.Open() && j.Protects:
		return Note{Kind: NotFencedSingly}
	case !j.link.Step.Open():
		return Note{Kind: NotFenced}
	case j.HasAdmin: // they may have been stored since
		return Note{Kind: NotFenced, Text: rec.Unfenced, Remedies: []obstacle.Remedy{obstacle.Fence}}
	}
	return Note{Kind: NotFenced, Text: rec.Unfenced}
}

// stranded names the records that only the source has. They are an error of a migration, unless the user has accepted that.
func (j *judging) stranded() {
	n := Note{Kind: Stranded}
	var quarantines []string
	for _, t := range j.topics {
		count := j.Seen[t.Name].Stranded - j.beyondRepair(t).Records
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
	switch {
	case n.N == 0:
	case j.phase == migrating && slices.ContainsFunc(n.Names, not(j.link.Settings.MayStrand)):
		n.Kind = StrandedAfterMove
		// After a promotion, only a forgotten producer explains them. A failover also leaves behind what was not yet copied.
		wasPromoted := func(t Topic) bool { return slices.Contains(n.Names, t.Name) && !j.hasFailedOver(t) }
		n.Yes = !slices.ContainsFunc(j.topics, wasPromoted)
		j.Errors.add(n)
	default:
		j.Warnings.add(n)
	}
}
