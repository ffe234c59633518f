package explain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/obstacle"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

var eastAndWest = api.LinkClusters{Here: api.LinkCluster{Name: "west"}, Source: api.LinkCluster{Name: "east"}}

// Each next step of the table must be a command and a button, whatever the link is called.
func TestEachNextStepHasAButton(t *testing.T) {
	for _, row := range sw.Verdicts() {
		if row.Next == "" || row.Next == obstacle.Wait || row.Next == obstacle.FixFinding {
			continue
		}
		for _, link := range []string{"prod", "-odd", "--odd"} {
			got := Status(sw.Status{LinkStatus: api.LinkStatus{LinkName: link, State: api.FailedOver, Clusters: eastAndWest},
				Next: sw.Advice{Remedy: row.Next, Names: []string{"a"}}})
			if got.View.Next == nil || !strings.HasPrefix(got.NextCommand, "hawser ") {
				t.Errorf("%s has the command %q, and the button %+v", row.Next, got.NextCommand, got.View.Next)
			}
		}
	}
}

func TestACommandAndItsButtonDoTheSame(t *testing.T) {
	about := func(r obstacle.Remedy, names ...string) sw.Advice { return sw.Advice{Remedy: r, Names: names} }
	for want, advice := range map[string]sw.Advice{
		"hawser link failover prod: FAILOVER Fail over to west []":                                 about(obstacle.FailOver),
		"hawser mirror promote a b --link=prod --wait: PROMOTE Promote 2 topics [a b]":             about(obstacle.Promote, "a", "b"),
		"hawser mirror promote --link=prod --wait -- -a: PROMOTE Promote -a [-a]":                  about(obstacle.Promote, "-a"),
		"hawser link repair prod --topics TOPIC: REPAIR Repair [TOPIC]":                            about(obstacle.RepairTopics, "TOPIC"),
		"hawser link repair prod --topics TOPIC":                                                   about(obstacle.RepairTopics), // a person must choose
		"hawser link check prod --acknowledge 'SPLIT:a b': ACKNOWLEDGE Accept [SPLIT:a b]":         about(obstacle.Acknowledge, "SPLIT:a b"),
		"hawser link update prod --config cluster.link.paused=false: CONFIGURE Resume the link []": about(obstacle.ResumeLink),
		"hawser user create a": {Typed: "hawser user create a"},
	} {
		got := Command("prod", advice)
		if a := Action(eastAndWest, advice); a != nil {
			got += fmt.Sprint(": ", a.Name, " ", a.Title, " ", a.Names)
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAViewNamesButtonsAndTheLiveCluster(t *testing.T) {
	status := func(state string, says sw.Kind, here, there int, live *api.LiveTopics, notes ...sw.Note) sw.Status {
		return sw.Status{LinkStatus: api.LinkStatus{LinkName: "prod", State: state, Clusters: eastAndWest, TopicsHere: here, TopicsOnSource: there, LiveTopics: live},
			Says: sw.Notes{{Kind: says}}, Warnings: notes}
	}
	a := []string{"a"}
	for want, s := range map[string]sw.Status{
		"Takes writes, Does not answer: ":                       status(api.FailedOver, sw.IsFailedOver, 1, 0, nil, sw.Note{Kind: sw.DownInOutage}),
		"Takes writes, May still accept writes: REPAIR FOLLOW ": status(api.FailedOver, sw.IsFailedOver, 1, 0, nil, sw.Note{Kind: sw.Unrepaired, Names: a}),
		"Takes writes, Takes writes: ACKNOWLEDGE ":              status(api.Split, sw.IsSplit, 1, 1, nil, sw.Note{Kind: sw.SplitTopics, Names: a}),
		"Still accepts writes, Takes writes: FAILBACK ":         status(api.NotProtected, sw.IsOvertaken, 1, 0, &api.LiveTopics{There: a}, sw.Note{Kind: sw.Overtaken, Names: a}),
		"Takes writes, Still accepts writes: ":                  status(api.FailedOver, sw.IsAloneOfTwo, 1, 0, &api.LiveTopics{Here: a}, sw.Note{Kind: sw.Overtakes, Names: a}),
		"Takes writes, Gets a copy: ":                           status(api.Returning, sw.IsCopying, 1, 0, nil),
		"Takes writes, Takes writes: SHOW_TOPICS ":              status(api.FailedOver, sw.IsFailedOver, 1, 0, nil, sw.Note{Kind: sw.StillMirrored, Names: a}),
		"Handing over, Taking over: ":                           status(api.Returning, sw.IsSwitching, 1, 0, nil),
		"Read-only copy, Does not answer: SHOW_SETTINGS ":       status(api.SourceDown, sw.IsDown, 0, 1, nil, sw.Note{Kind: sw.LinkFails}),
	} {
		v := Status(s).View
		got := v.Here.Role + ", " + v.Source.Role + ": "
		for _, line := range v.Lines {
			for _, action := range line.Actions {
				got += action.Name + " "
			}
			if strings.Contains(line.Text, "hawser ") || strings.Contains(line.Text, "BUG") {
				t.Errorf("the view says %q", line.Text)
			}
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAViewHighlightsWhatComesFirst(t *testing.T) {
	paused := sw.TopicText{Topic: "a", Text: sw.PausedProblem}
	problems := func(each ...sw.TopicText) sw.Notes {
		return sw.Notes{{Kind: sw.TopicProblem, Each: each, Paused: []string{"a"}}}
	}
	list, resume := sw.Advice{Remedy: obstacle.ListMirrors}, sw.Advice{Remedy: obstacle.ResumeTopics, Names: []string{"a"}}
	sharing := api.LinkStatus{State: api.Sharing, NotAStandby: true, TopicsOnSource: 2}
	healthy := sharing
	healthy.Healthy = true
	for want, s := range map[string]sw.Status{
		"WARN Some topics accept writes on both clusters: ": {LinkStatus: api.LinkStatus{State: api.Protected, Healthy: true},
			Warnings: sw.Notes{{Kind: sw.Overtakes, Names: []string{"a"}}}},
		"BUSY Checking both clusters: ":               {LinkStatus: api.LinkStatus{State: api.NotProtected}, Errors: sw.Notes{{Kind: sw.NoTopics}, {Kind: sw.NotChecked}}},
		"GOOD Sharing: ":                              {LinkStatus: healthy, Warnings: sw.Notes{{Kind: sw.NotChecked}}},
		"WARN Sharing, with warnings: ":               {LinkStatus: healthy, Warnings: sw.Notes{{Kind: sw.NoTopics}}},
		"WARN Sharing, with 1 paused topic: Resume a": {LinkStatus: sharing, Errors: problems(paused), Next: list, Button: resume},
		"BAD Sharing, with a problem: Show the topics": {LinkStatus: sharing, Errors: problems(paused, sw.TopicText{Topic: "b", Text: "It fails."}),
			Next: list},
		"BAD Not protected: Resume a": {LinkStatus: api.LinkStatus{State: api.NotProtected}, Errors: problems(paused), Next: list, Button: resume},
		"BAD Failed over, with no standby: Choose": {LinkStatus: api.LinkStatus{State: api.FailedOver}, Next: sw.Advice{Remedy: obstacle.Prepare},
			Button:   sw.Advice{Remedy: obstacle.Choose},
			Warnings: sw.Notes{{Kind: sw.HeldBack, N: 2, Names: []string{"a"}}}},
	} {
		s.LinkName = "prod"
		v := Status(s).View
		got := v.Mood + " " + v.Title + ": "
		if v.Next != nil {
			got += v.Next.Title
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnObstacleHasTheButtonOfItsRemedy(t *testing.T) {
	blocked := sw.Plan{Obstacles: sw.Notes{{Kind: sw.WasReleased, Remedies: []obstacle.Remedy{obstacle.UndoFailover}}}}
	o := Plan("prod", sw.Command{Failback: &api.FailbackRequest{}}, blocked).Obstacles[0]
	if !strings.Contains(o.ViewText, "“Undo the failover”") || len(o.Actions) == 0 || o.Actions[len(o.Actions)-1].Name != api.ActionUndoFailover {
		t.Errorf("the obstacle is %+v", o)
	}
}

func TestNoApplicationStopsForTheFirstCopy(t *testing.T) {
	s := sw.Status{LinkStatus: api.LinkStatus{State: api.Migrating, Healthy: true, Migration: &api.Migration{WrittenOnSource: []string{"a"}}},
		Details: sw.Notes{{Kind: sw.CopiesToTarget, Names: []string{"a"}}}}
	if got := (viewing{Status: s}).advice(s.Roles()); !strings.Contains(got, "only when the target has caught up") {
		t.Error(got)
	}
}
