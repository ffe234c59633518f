package standing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/cause"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/rest/api"
)

// causesMax keeps the causes of one kind on a screen.
const causesMax = 6

func (j *judging) add(severity, code, format string, args ...any) {
	j.Causes = append(j.Causes, api.Cause{Code: code, Severity: severity, Message: strings.TrimSpace(fmt.Sprintf(format, args...))})
}

func (j *judging) fail(code, format string, args ...any) {
	j.add(api.SeverityError, code, format, args...)
}

func (j *judging) warn(code, format string, args ...any) {
	j.add(api.SeverityWarning, code, format, args...)
}

func (j *judging) has(codes ...string) bool {
	return slices.ContainsFunc(j.Causes, func(c api.Cause) bool { return slices.Contains(codes, c.Code) })
}

// suggest sets the next command, unless an earlier cause has.
func (j *judging) suggest(command string) {
	if j.NextCommand == "" {
		j.NextAction, j.NextCommand = api.ActionOther, command
	}
}

func (j *judging) connection() {
	switch {
	case j.Health == mirror.LinkPaused:
		j.fail("LINK_PAUSED", "The link is paused.")
		j.suggest(shellword.Command("hawser link update", j.Link, "--config", "cluster.link.paused=false"))
	case j.Problem.Code != "":
		j.fail(j.Problem.Code, "The link cannot use its source: %s", j.Problem.Text)
		j.suggest(shellword.Command("hawser link describe", j.Link))
	}
}

// mirrorTopics names those that do not keep up. If the connection fails, none does.
func (j *judging) mirrorTopics() {
	if len(j.Topics) == 0 {
		j.fail("NO_TOPICS", "The link has no mirror topics.")
	}
	if len(j.Causes) > 0 {
		return
	}
	troubled := func(t Topic) bool { return t.Side == plan.SideSource && t.Problem != "" }
	j.problems(api.SeverityError, troubled)
	behind := Names(j.Topics, func(t Topic) bool {
		return t.Side == plan.SideSource && !troubled(t) && (t.RPO == nil || *t.RPO > RPOMax)
	})
	if len(behind) > 0 {
		j.fail(api.MirrorBehind, "%s not caught up within the last minute: %s.", Counted(len(behind), "topic has", "topics have"), List(behind))
	}
	if len(j.Causes) > 0 {
		j.suggest("hawser mirror list --link " + shellword.Quote(j.Link))
	}
}

func (j *judging) leftovers() {
	if len(j.Leftover) > 0 {
		j.fail("FENCE_LEFT", "A fence still denies writes to %s on the source. %s", List(j.Leftover), j.FenceProblem)
		j.suggest(shellword.Command("hawser link unfence", j.Link))
	}
}

// findings adds one cause for each code. Those about the state of mirror topics are left out, because newer facts have them.
func (j *judging) findings(severity string, except ...string) {
	except = append(except, "MIRROR_NOT_ACTIVE", api.MirrorBehind)
	if j.Problem.Code != "" {
		except = append(except, "SOURCE_NOT_READ", "TASK_IN_ERROR")
	}
	var codes, fixes []string
	byCode := map[string][]Finding{}
	for _, f := range j.Findings {
		if slices.Contains(except, f.Code) {
			continue
		}
		if byCode[f.Code] == nil {
			codes = append(codes, f.Code)
		}
		byCode[f.Code], fixes = append(byCode[f.Code], f), append(fixes, f.Fix)
	}
	for _, code := range codes[:min(len(codes), causesMax)] {
		var subjects []string
		for _, f := range byCode[code] {
			if f.Subject != "" {
				subjects = append(subjects, f.Subject)
			}
		}
		if len(subjects) == 0 {
			j.add(severity, code, "%s", byCode[code][0].Text)
		} else {
			j.add(severity, code, "%s: %s", List(subjects), byCode[code][0].Text)
		}
	}
	if len(codes) > causesMax {
		j.add(severity, "MORE", "The check has more errors: %s.", List(codes[causesMax:]))
	}
	fixes = slices.Compact(fixes)
	if len(fixes) == 1 && strings.HasPrefix(fixes[0], "hawser ") {
		j.suggest(fixes[0])
	} else if len(fixes) > 0 {
		j.suggest(shellword.Command("hawser link check", j.Link))
	}
}

// problems adds one cause for each problem of the topics that pass a test.
func (j *judging) problems(severity string, test func(Topic) bool) {
	var same Same
	for _, t := range j.Topics {
		if t.Problem != "" && test(t) {
			same.Add(t.Name, t.Problem)
		}
	}
	for _, text := range same.Texts(causesMax) {
		j.add(severity, "TOPIC_PROBLEM", "%s", text)
	}
}

func (j *judging) waits() {
	switch {
	case j.Waits == "":
	case j.Stuck:
		j.fail("BLOCKED", "%s", j.Waits)
	default:
		j.warn("WAITING", "%s", j.Waits)
	}
}

func (j *judging) undone() {
	if j.Undone != "" {
		j.warn(api.SwitchUndone, "The last switch was given up, and the topics accept writes here again: %s", j.Undone)
	}
}

// registries names what is left to do there. While the source is live, the check reports the errors of schema sync.
func (j *judging) registries() {
	switch {
	case j.has("SCHEMAS_PENDING"):
	case j.Registries != "" && j.RegistryProblem != "":
		j.fail("SCHEMAS_PENDING", "%s %s", j.Registries, j.RegistryProblem)
		j.suggest(shellword.Command("hawser link task list", j.Link))
	case j.Registries != "":
		j.warn("SCHEMAS_PENDING", "%s", j.Registries)
	case j.RegistryProblem != "" && j.TopicsHere > 0:
		j.warn("TASK_IN_ERROR", "SchemaSync: %s", j.RegistryProblem)
	}
}

func (j *judging) missing() {
	if len(j.Missing) > 0 {
		j.warn("TOPIC_NOT_MIRRORED", "Only the source has %s: %s.", Count(len(j.Missing), "topic"), List(j.Missing))
	}
}

// oldSource says whether producers can still write there.
func (j *judging) oldSource() {
	switch {
	case j.Fencing > 0:
		j.warn("NOT_FENCED", "The source is not fenced yet, so keep producers away from it. %s", j.fenceWaits())
	case j.Fenced > 0 && j.Fenced >= j.TopicsHere:
		j.Summary += " The source is fenced."
	case j.Fenced > 0:
		j.Summary += fmt.Sprintf(" The source is fenced for %d of them.", j.Fenced)
	default:
		j.warn("NOT_FENCED", "The source is not fenced, so keep producers away from it. %s", j.Unfenced)
	}
	j.stranded()
}

func (j *judging) fenceWaits() string {
	if j.sourceIsDown() {
		return "Hawser fences it when it answers, if it has an authorizer."
	}
	return j.FenceProblem
}

func (j *judging) stranded() {
	var sum int64
	names := Names(j.Topics, func(t Topic) bool {
		sum += t.Stranded
		return t.Stranded > 0
	})
	if sum > 0 {
		j.warn("RECORDS_STRANDED", "Only the source has up to %s of %s. To see them, run 'hawser mirror replay --link %s --dry-run'.",
			Count(int(sum), "record"), List(names), shellword.Quote(j.Link))
	}
}

// Same groups the texts of topics that differ only in the topic's name and in numbers.
type Same struct{ groups cause.Groups[string] }

// Group is the topics that share a text. Text is that of the first.
type Group struct {
	Text   string
	Topics []string
}

// Add adds the text of a topic.
func (s *Same) Add(topic, text string) { s.groups.Add(cause.QuotedKey(text, topic), topic, text) }

// Groups returns the groups, the largest first.
func (s *Same) Groups() []Group {
	list := make([]Group, len(s.groups.List))
	for i, g := range s.groups.List {
		list[i] = Group{Text: g.Messages[0], Topics: g.Topics}
	}
	slices.SortStableFunc(list, func(a, b Group) int { return cmp.Compare(len(b.Topics), len(a.Topics)) })
	return list
}

// String names the topics, and gives the text of the first.
func (g Group) String() string {
	switch {
	case len(g.Topics) > 1:
		return fmt.Sprintf("%d topics (%s): %s", len(g.Topics), List(g.Topics), g.Text)
	case strings.Contains(g.Text, "'"+g.Topics[0]+"'"):
		return g.Text
	}
	return g.Topics[0] + ": " + g.Text
}

// Texts returns at most n groups, and one more text for the topics of the others.
func (s *Same) Texts(n int) (texts []string) {
	var rest []string
	for i, g := range s.Groups() {
		if i < n {
			texts = append(texts, g.String())
		} else {
			rest = append(rest, g.Topics...)
		}
	}
	if len(rest) > 0 {
		texts = append(texts, "Other messages are about "+List(slices.Compact(slices.Sorted(slices.Values(rest))))+".")
	}
	return texts
}
