package switching

import (
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The scenario files of test/sim/life have the plans, and the usual statuses. These are the ones that pass too quickly there.

// judged returns the status of a link in a step, with a topic for each of the facts.
func judged(step pushplan.Step, state mirror.State, down bool, seen ...Seen) Status {
	s := Read(Records{Image: &meta.Image{}, Link: &meta.Link{Name: "prod"}}, time.Unix(1000, 0))
	s.Step = step
	f := NewFacts()
	f.Observed = Observed{Health: mirror.LinkActive, CheckedMs: 1, Seen: map[string]Seen{}}
	if down {
		f.Problem = mirror.Problem{Code: "TIMEOUT"}
	}
	for i, one := range seen {
		name := string(rune('a' + i))
		f.Seen[name] = one
		s.Topics = append(s.Topics, Topic{Name: name, Side: apps.SideOfTopic(state, one.Stage),
			Mirror: stored.Mirror{Rec: &meta.Mirror{}, Topic: &meta.Topic{Name: name}, State: state}})
	}
	return Judge(s, Wait{}, f)
}

func TestAFindingIsNotSaidOfAnotherSubject(t *testing.T) {
	j := &judging{Facts: NewFacts()}
	j.CheckedMs = 1
	j.Findings = []Finding{{Code: "C", Subject: "billing", Text: "It reads orders."}, {Code: "C", Subject: "g1", Text: "It reads clicks."},
		{Code: "C", Subject: "shipping", Text: "It reads orders."}}
	j.findings(&j.Errors, j.Findings)
	if n := j.Errors[0]; len(j.Errors) != 1 || !slices.Equal(n.Names, []string{"billing", "shipping"}) || !slices.Equal(n.Cause.Names, []string{"g1"}) {
		t.Errorf("got %+v", j.Errors)
	}
}

func TestJudge(t *testing.T) {
	ready := Seen{Stage: pushplan.Copying, KeepsUp: true}
	copying := func(down bool, other Seen) Status {
		return judged(pushplan.StepCopying, mirror.Stopped, down, ready, other)
	}
	for name, c := range map[string]struct {
		got       Status
		state     string
		next      obstacle.Remedy
		switching bool
	}{
		"one RPO is unknown":             {judged("", mirror.Active, false, Seen{Mirror: board.Mirror{RPO: new(time.Second)}}, Seen{}), api.NotProtected, obstacle.ListMirrors, false},
		"single topics have all stopped": {judged("", mirror.Stopped, false, Seen{}), api.FailedOver, obstacle.Prepare, false},
		"one topic does not keep up":     {copying(false, Seen{Stage: pushplan.Copying}), api.Returning, "", true},
		"a new topic has no copy":        {copying(false, Seen{}), api.Returning, "", true},
		"the standby is lost":            {copying(true, ready), api.Returning, "", false},
		"one copy has failed":            {copying(false, Seen{Stage: pushplan.PushFailed}), api.Returning, obstacle.FailBack, false},
		"the source loses its copy":      {judged(pushplan.StepOpening, mirror.Stopped, false, Seen{Stage: pushplan.Fetching, Lost: true}), api.Returning, obstacle.AcceptLoss, false},
		"the source dies as it opens":    {judged(pushplan.StepOpening, mirror.Stopped, true, Seen{Stage: pushplan.Opening}), api.Returning, obstacle.FailOver, false},
	} {
		if s := c.got; s.State != c.state || s.Next.Remedy != c.next || s.Switching != c.switching || s.HasStandby {
			t.Errorf("%s: got %+v", name, s)
		}
	}
}

func TestUnknownIsNotZero(t *testing.T) {
	if s := judged("", mirror.Active, true, Seen{Mirror: board.Mirror{RPO: new(time.Second)}}, Seen{}); s.RPOMs != nil || !s.Errors.has(RiskUnknown) {
		t.Errorf("with one unknown RPO, got %+v", s)
	}
	behind := Seen{Stage: pushplan.Copying, Lag: 5}
	if p := judged(pushplan.StepCopying, mirror.Stopped, false, behind).Progress; *p.Lag != 5 || p.LeftMs != nil {
		t.Errorf("without a rate, got %+v", p)
	}
	if p := judged(pushplan.StepCopying, mirror.Stopped, false, behind, Seen{Stage: pushplan.Copying, Lag: Unknown}).Progress; p.Lag != nil {
		t.Errorf("with one unknown lag, got %+v", p)
	}
}

func TestWentOnAlone(t *testing.T) {
	quiet := pushplan.Found{Assessed: true, Known: true}
	grown := pushplan.Found{Assessed: true, Known: true, Unmirrored: 3}
	rekeyed := pushplan.Found{Assessed: true, Known: true, Unmirrored: 3, Keys: 1}
	for name, c := range map[string]struct {
		a, b pushplan.Found
		want []string
	}{
		"keys would be reset":        {quiet, rekeyed, []string{"b"}},
		"a topic would be deleted":   {grown, pushplan.Found{Assessed: true, NeedsMethod: true}, []string{"a"}},
		"a transaction is open":      {grown, pushplan.Found{Assessed: true, Passing: true}, []string{"a"}},
		"the failback is harmless":   {grown, quiet, nil},
		"an application has moved":   {pushplan.Found{Assessed: true, Written: true}, rekeyed, nil},
		"a failback has begun":       {pushplan.Found{}, rekeyed, nil},
		"the source was built again": {pushplan.Found{Assessed: true, Unmirrored: 3, NeedsMethod: true}, quiet, nil},
	} {
		if got := wentOnAlone([]Assessment{{Topic: "a", Found: c.a}, {Topic: "b", Found: c.b}}); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// A check can end after the link has created the mirror topics that it missed.
func TestATopicIsNotMissedOnceItIsMirrored(t *testing.T) {
	j := &judging{Facts: NewFacts()}
	j.CheckedMs = 1
	j.Seen = map[string]Seen{"orders": {}}
	j.Findings = []Finding{{Code: purpose.TopicNotMirrored, Subject: "orders"}, {Code: purpose.TopicNotMirrored, Subject: "clicks"}}
	j.findings(&j.Errors, j.Findings)
	if len(j.Errors) != 1 || !slices.Equal(j.Errors[0].Names, []string{"clicks"}) {
		t.Errorf("got %+v", j.Errors)
	}
}
