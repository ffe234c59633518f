package standing

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/rest/api"
)

// healthy is a link whose mirror topics all keep up.
func healthy(topics int) Facts {
	f := Facts{Link: "prod", Now: time.Unix(1000, 0), Health: mirror.LinkActive, Checked: true, Protects: true}
	for n := range topics {
		f.Topics = append(f.Topics, Topic{Name: fmt.Sprint("t", n), State: mirror.Active, Side: plan.SideSource, RPO: new(time.Second)})
	}
	return f
}

func down(f *Facts) { f.Problem = plan.Problem{Code: "TIMEOUT", Text: "No answer."} }

// in puts the link into a step, with topics that accept writes here.
func in(step plan.Step, stage plan.Stage) func(*Facts) {
	return func(f *Facts) {
		f.Step = step
		for i := range f.Topics {
			f.Topics[i] = Topic{Name: f.Topics[i].Name, State: mirror.Stopped, Side: plan.SideHere, Stage: stage, KeepsUp: stage == plan.Copying}
		}
	}
}

func TestJudge(t *testing.T) {
	type change = func(*Facts)
	copying := in(plan.StepCopying, plan.Copying)
	for _, c := range []struct {
		name      string
		changes   []change
		state     string
		next      string
		switching bool
	}{
		{"all is well", nil, api.Protected, "", false},
		{"it was never checked", []change{func(f *Facts) { f.Checked = false }}, api.NotProtected, "hawser link check prod", false},
		{"one RPO is unknown", []change{func(f *Facts) { f.Topics[1].RPO = nil }}, api.NotProtected, "hawser mirror list --link prod", false},
		{"one topic is behind", []change{func(f *Facts) { f.Topics[1].RPO = new(time.Hour) }}, api.NotProtected, "hawser mirror list --link prod", false},
		{"a user is missing", []change{func(f *Facts) { f.Findings = []Finding{{Code: "NO_CREDENTIALS", Fix: "Import it."}} }}, api.NotProtected,
			"hawser link check prod", false},
		{"a plain link has no topics", []change{func(f *Facts) { f.Topics, f.Protects = nil, false }}, api.NotProtected, "hawser link update prod --protect", false},
		{"a fence is left", []change{func(f *Facts) { f.Leftover = []string{"t0"} }}, api.NotProtected, "hawser link unfence prod", false},
		{"the registry does not follow again", []change{func(f *Facts) { f.Registries, f.RegistryProblem = "Not yet.", "No answer." }}, api.NotProtected,
			"hawser link task list prod", false},
		{"the source is down", []change{down}, api.SourceDown, "hawser link failover prod", false},
		{"a planned switch", []change{func(f *Facts) { f.Step = plan.StepFencing }}, api.FailingOver, "", true},
		{"it has lost its source", []change{func(f *Facts) { f.Step = plan.StepFencing }, down}, api.FailingOver, "hawser link failover prod --accept-loss", false},
		{"the outage", []change{in(plan.StepHere, ""), down}, api.FailedOver, "", false},
		{"the source is back", []change{in(plan.StepHere, "")}, api.FailedOver, "hawser link failback prod --prepare", false},
		{"single topics have all stopped", []change{in("", "")}, api.FailedOver, "hawser link failback prod --prepare", false},
		{"only one has", []change{func(f *Facts) { f.Topics[0].State, f.Topics[0].Side = mirror.Stopped, plan.SideHere }}, api.Split, "hawser link failback prod", false},
		{"the source keeps up", []change{copying}, api.Prepared, "hawser link failback prod", false},
		{"except with one topic", []change{copying, func(f *Facts) { f.Topics[1].KeepsUp = false }}, api.Returning, "", true},
		{"a new topic has no copy", []change{copying, func(f *Facts) { f.Topics[1].Stage = "" }}, api.Returning, "", true},
		{"the standby is lost", []change{copying, down}, api.Returning, "", false},
		{"one copy has failed", []change{copying, func(f *Facts) { f.Topics[1].Stage, f.Topics[1].KeepsUp = plan.PushFailed, false }}, api.Returning,
			"hawser link failback prod", false},
		{"the source dies as it opens", []change{in(plan.StepOpening, plan.Opening), down}, api.Returning, "hawser link failover prod", false},
	} {
		f := healthy(2)
		for _, apply := range c.changes {
			apply(&f)
		}
		s := Judge(f)
		if s.State != c.state || s.NextCommand != c.next || s.Switching != c.switching || s.HasStandby != (c.state == api.Protected || c.state == api.Prepared) {
			t.Errorf("%s: got %+v", c.name, s)
		}
	}
}

func TestOneCauseIsOneLine(t *testing.T) {
	f := healthy(1000)
	for i := range f.Topics {
		t := &f.Topics[i]
		t.Problem = fmt.Sprintf("Partition %d of '%s' cannot be read.", i, t.Name)
		f.Findings = append(f.Findings, Finding{Code: "GROUP_NOT_SYNCED", Subject: t.Name, Text: "It is not synced."})
	}
	s := Judge(f)
	if len(s.Causes) != 2 || !strings.HasPrefix(s.Causes[0].Message, "1000 topics") || slices.ContainsFunc(s.Causes, func(c api.Cause) bool { return len(c.Message) > 160 }) {
		t.Fatalf("got %+v", s.Causes)
	}
}

func TestUnknownIsNotZero(t *testing.T) {
	f := healthy(2)
	f.Topics[1].RPO = nil
	down(&f)
	if s := Judge(f); s.RPOMs != nil || !strings.Contains(s.Causes[0].Message, "unknown") {
		t.Errorf("with one unknown RPO, got %+v", s)
	}
	f = healthy(2)
	in(plan.StepCopying, plan.Copying)(&f)
	f.Topics[0].KeepsUp, f.Topics[0].Lag = false, 5
	if p := Judge(f).Progress; *p.Lag != 5 || p.LeftMs != nil {
		t.Errorf("without a rate, got %+v", p)
	}
	f.Topics[1].Lag = Unknown
	if p := Judge(f).Progress; p.Lag != nil {
		t.Errorf("with one unknown lag, got %+v", p)
	}
}
