package manifest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
)

// linkIn is a link whose last failover was at the time 7. applied is its AppliedConfig, or empty.
func linkIn(state, live, mode, applied string) manifest.LinkState {
	l := manifest.LinkState{Configs: map[string]manifest.Config{"link.mode": {Value: mode, HasValue: true}},
		Status: &api.LinkStatus{LinkName: "l", State: state, Live: live, TopicsOnSource: 1}}
	l.Status.Switching = manifest.Moves(*l.Status)
	if live != api.LiveSource {
		l.Status.FailoverMs, l.Status.FailoverMode, l.Status.TopicsHere = 7, api.Emergency, 1
	}
	if live == api.LiveHere {
		l.Status.TopicsOnSource = 0
	}
	l.Configs[manifest.AppliedConfig] = manifest.Config{Value: applied, HasValue: true} // REST has an empty value for an unset config
	return l
}

func compare(t *testing.T, text string, have manifest.Cluster) (string, error) {
	t.Helper()
	m, err := manifest.Read([]byte(text))
	if err != nil {
		return "", err
	}
	plan, err := manifest.Compare(m, have)
	if err == nil && len(plan.Held) > 0 {
		err = plan.Held
	}
	return actions(append(plan.Steps, plan.Extra...), nil), err
}

// During the outage, applications have created the topic "new" and deleted "gone".
func TestNoFileUndoesTheFailoverOfALink(t *testing.T) {
	have := manifest.Cluster{
		Topics:  map[string]manifest.TopicState{"orders": {}, "new": {}},
		Links:   map[string]manifest.LinkState{"l": linkIn(api.FailedOver, api.LiveHere, "DESTINATION", "")},
		Mirrors: map[string]manifest.MirrorState{"orders": {Link: "l", Status: "STOPPED"}},
	}
	const rest = "\ntopics: []\nmirrors: [{topic: orders, link: l, start_with: failback}, {topic: gone, link: l}]"
	for link, want := range map[string]string{"": "", "links: [{name: l}]": "", "links: [{name: l, live: here}]": ""} {
		if got, err := compare(t, link+rest, have); got != want || err != nil {
			t.Errorf("%q: planned %q, %v", link, got, err)
		}
	}
	if _, err := compare(t, "links: [{name: l, live: source}]"+rest, have); err == nil || !strings.Contains(err.Error(), "Set live to here") {
		t.Errorf("with a file that still says source: %v", err)
	}
	if got := manifest.Export(have).Links[0].Live; got != manifest.Here {
		t.Errorf("the export has live %q", got)
	}
}

func TestTheLiveSideOfABidirectionalLink(t *testing.T) {
	have := manifest.Cluster{Topics: map[string]manifest.TopicState{"orders": {}}}
	step := func(side, want string) {
		t.Helper()
		for _, l := range have.Links {
			l.Status.LiveFrom = "source-9"
		}
		got, err := compare(t, "topics: [{name: orders}]\nmirrors: []\nlinks: [{name: l, live: "+side+", configs: {link.mode: BIDIRECTIONAL}}]", have)
		if err != nil {
			got = "!"
		}
		if got != want {
			t.Errorf("live %s: planned %q, want %q (%v)", side, got, want, err)
		}
	}
	step("here", "create record")
	have.Links = map[string]manifest.LinkState{"l": linkIn(api.NotProtected, api.LiveHere, "BIDIRECTIONAL", "")}
	have.Links["l"].Status.TopicsHere, have.Links["l"].Status.FailoverMs = 0, 0
	step("source", "") // it has no mirror topics yet
	have.Links = map[string]manifest.LinkState{"l": linkIn(api.Protected, api.LiveHere, "BIDIRECTIONAL", "7")}
	step("here", "")
	step("source, live_from: source-9", "record") // the other cluster moves the topics
	have.Links["l"] = linkIn(api.Protected, api.LiveSource, "BIDIRECTIONAL", "7")
	have.Topics, have.Mirrors = nil, map[string]manifest.MirrorState{"orders": {Link: "l", Status: "ACTIVE"}}
	step("here", "!")
	step("source", "record")
	have.Links["l"] = linkIn(api.Protected, api.LiveSource, "BIDIRECTIONAL", "")
	step("source", "")
	step("here", "!")
	step("here, live_from: source-9", "failover")
}

func TestMistakesAboutTheLiveSide(t *testing.T) {
	have := manifest.Cluster{Links: map[string]manifest.LinkState{"old": {}}}
	for text, says := range map[string]string{
		"links: [{name: l, live_from: today}]":              "Use the value that",
		"links: [{name: l, live: kafka}]":                   "Use source, here",
		"links: [{name: l, live: [here]}]":                  "should be a text",
		"links: [{name: l, live: here}]":                    "Create it with live set to source",
		"links: [{name: old, live: source}]":                "has no live side",
		"links: [{name: l, configs: {live.applied.ms: 7}}]": "Remove the config",
	} {
		if _, err := compare(t, text, have); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestOnlyThePresentMarkMovesALink(t *testing.T) {
	for _, row := range []struct {
		state, live, step string
		source, here      [2]string // with the present mark, and with an old one or none
	}{
		{api.Protected, api.LiveSource, "", [2]string{"", ""}, [2]string{"failover", "!"}},
		{api.FailingOver, api.LiveSource, "FENCING", [2]string{"!", "!"}, [2]string{"!", "!"}},
		{api.FailedOver, api.LiveHere, "", [2]string{"failback", "!"}, [2]string{"", ""}},
		{api.Returning, api.LiveHere, "COPYING", [2]string{"failback", "!"}, [2]string{"", ""}},
		{api.Prepared, api.LiveHere, "COPYING", [2]string{"failback", "!"}, [2]string{"", ""}},
		{api.Returning, api.LiveHere, "SWITCHING", [2]string{"!", "!"}, [2]string{"!", "!"}},
		{api.Split, api.LiveBoth, "", [2]string{"failback", "!"}, [2]string{"failover", "!"}},
	} {
		for i, mark := range []string{"here-9", "here-8", ""} {
			have := linkIn(row.state, row.live, "DESTINATION", "")
			have.Status.LiveFrom = "here-9"
			have.Status.Progress = &api.SwitchProgress{Step: row.step}
			for side, want := range map[manifest.Side]string{manifest.Source: row.source[min(i, 1)], manifest.Here: row.here[min(i, 1)]} {
				steps, err := manifest.PlanLink(manifest.Link{Name: "l", Live: side, LiveFrom: mark, Configs: manifest.Configs{"a": "b"}}, &have)
				if len(steps) == 0 || actions(steps[1:], err) != want || err != nil && !errors.As(err, new(manifest.Held)) {
					t.Errorf("%s %s, live %s from %q: planned %v and %v, want the config and %q", row.state, row.step, side, mark, steps, err, want)
				}
			}
		}
	}
}

func TestTheEntryOfAnEarlierFailbackDoesNotUndoAFailover(t *testing.T) {
	have := manifest.Cluster{Topics: map[string]manifest.TopicState{"orders": {}}, Links: map[string]manifest.LinkState{"l": {}},
		Mirrors: map[string]manifest.MirrorState{"orders": {Link: "l", Status: "STOPPED", StateMs: 9}}}
	for _, old := range []string{"", ", live_from: here-3"} {
		_, err := compare(t, "mirrors: [{topic: orders, link: l, start_with: failback"+old+"}]", have)
		if err == nil || !strings.Contains(err.Error(), "set its live_from to here-9") {
			t.Errorf("with %q: %v", old, err)
		}
	}
	if got, err := compare(t, "mirrors: [{topic: orders, link: l, start_with: failback, live_from: here-9}]", have); got != "failback" || err != nil {
		t.Errorf("with the present mark: planned %q, %v", got, err)
	}
}
