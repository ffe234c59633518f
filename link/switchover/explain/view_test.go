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

// A status can offer only these as its next step. Each must be a button, whatever the link is called.
func TestEachNextStepHasAButton(t *testing.T) {
	for _, r := range []obstacle.Remedy{obstacle.Protect, obstacle.FailOver, obstacle.AcceptLoss, obstacle.Prepare, obstacle.FailBack, obstacle.PlanFailback,
		obstacle.Repair, obstacle.UndoFailover, obstacle.MirrorAgain, obstacle.Unfence, obstacle.ResumeLink, obstacle.Check, obstacle.Describe,
		obstacle.ListMirrors, obstacle.ListTasks, obstacle.MirrorAll, obstacle.DeleteLink} {
		for _, link := range []string{"prod", "-odd", "--odd"} {
			got := Status(sw.Status{LinkStatus: api.LinkStatus{LinkName: link, State: api.FailedOver, Clusters: eastAndWest}, Next: r})
			if next := got.View.Next; next == nil || len(next.Names) > 0 {
				t.Errorf("%s has the button %+v", got.NextCommand, next)
			}
		}
	}
}

func TestButtonsOfCommands(t *testing.T) {
	for command, want := range map[string]string{
		"hawser link failover prod":                          "FAILOVER Fail over to west []",
		"hawser mirror promote a b --link=prod --wait":       "PROMOTE Promote 2 topics [a b]",
		"hawser mirror promote --link=prod --wait -- -a":     "PROMOTE Promote -a [-a]",
		"hawser link repair prod --advised --topics a,b":     "REPAIR Repair [a b]",
		"hawser link check prod --acknowledge SPLIT:a":       "ACKNOWLEDGE Accept [SPLIT:a]",
		"hawser link update prod --config a=1":               "CONFIGURE Change the config []",
		"hawser link repair prod --advised --topics TOPIC":   "", // a person must choose
		"hawser link update prod --config a=1,2":             "",
		"hawser link update prod --config a=1 --sync-acls":   "",
		"hawser link failover prod --as-of 2026-01-01T00:00": "", // the button would do something else
		"hawser link failover other":                         "",
		"hawser link release prod":                           "",
	} {
		got := ""
		if a := Action("prod", eastAndWest, command); a != nil {
			got = fmt.Sprint(a.Name, " ", a.Title, " ", a.Names)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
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
	problems := func(each ...sw.TopicText) sw.Notes { return sw.Notes{{Kind: sw.TopicProblem, Each: each}} }
	sharing := api.LinkStatus{State: api.Sharing, NotAStandby: true, TopicsOnSource: 2}
	healthy := sharing
	healthy.Healthy = true
	for want, s := range map[string]sw.Status{
		"GOOD Sharing: ":                              {LinkStatus: healthy, Warnings: sw.Notes{{Kind: sw.NotChecked}}},
		"WARN Sharing, with warnings: ":               {LinkStatus: healthy, Warnings: sw.Notes{{Kind: sw.NoTopics}}},
		"WARN Sharing, with 1 paused topic: Resume a": {LinkStatus: sharing, Errors: problems(paused), Next: obstacle.ListMirrors},
		"BAD Sharing, with a problem: Show the topics": {LinkStatus: sharing, Errors: problems(paused, sw.TopicText{Topic: "b", Text: "It fails."}),
			Next: obstacle.ListMirrors},
		"BAD Not protected: Resume a": {LinkStatus: api.LinkStatus{State: api.NotProtected}, Errors: problems(paused), Next: obstacle.ListMirrors},
		"BAD Failed over, with no standby: Choose": {LinkStatus: api.LinkStatus{State: api.FailedOver}, Next: obstacle.Prepare,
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
