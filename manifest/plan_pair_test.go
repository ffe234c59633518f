package manifest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/rest/api"
)

// pairIn is a pair whose mark has the time 7.
func pairIn(state, live string, switching bool) manifest.LinkState {
	set := func(value string) manifest.Config { return manifest.Config{Value: value, HasValue: true, Set: true} }
	return manifest.LinkState{
		Configs: map[string]manifest.Config{"link.purpose": set("standby"), "target.link": set("b")},
		Status: &api.LinkStatus{LinkName: "l", State: state, Live: live, Switching: switching, Protects: true, Standby: &api.Standby{},
			LiveFrom: strings.ToLower(live) + "-7"}}
}

// pairPlan is the action of a plan, "wait" during a switch, or "!" for a refusal.
func pairPlan(want manifest.Link, have manifest.LinkState) string {
	steps, err := manifest.PlanLink(want, &have)
	if errors.As(err, new(manifest.Switching)) {
		return "wait"
	}
	return actions(steps, err)
}

func TestOnlyAPresentFileSwitchesAPair(t *testing.T) {
	// The plans are those with the present mark, with an old one, and without one.
	for _, row := range []struct {
		state, live    string
		switching      bool
		source, target string
	}{
		{api.Protected, api.LiveSource, false, ",,", "failover,!,!"},
		{api.SourceDown, api.LiveSource, false, ",,", "failover,!,!"},
		{api.Protected, api.LiveTarget, false, "failback,!,!", ",,"},
		{api.FailedOver, api.LiveTarget, false, "failback,!,!", ",,"},
		{api.FailedOver, api.LiveSource, false, ",,", "failover,!,!"},
		{api.FailingOver, api.LiveSource, true, "wait,wait,wait", "wait,wait,wait"},
		{api.FailingOver, api.LiveTarget, false, "!,!,!", "!,!,!"},
		{api.NotProtected, api.LiveTarget, true, "wait,wait,wait", ",,"},
		{api.NotProtected, api.LiveSource, true, ",,", "wait,wait,wait"},
	} {
		for side, want := range map[manifest.Side]string{"": ",,", manifest.Source: row.source, manifest.Target: row.target} {
			var plans []string
			have := pairIn(row.state, row.live, row.switching)
			for _, mark := range []string{have.Status.LiveFrom, strings.ToLower(row.live) + "-3", ""} {
				plans = append(plans, pairPlan(manifest.Link{Name: "l", Live: side, LiveFrom: mark}, have))
			}
			if got := strings.Join(plans, ","); got != want {
				t.Errorf("%s on %s, switching %v, live %q: planned %q, want %q", row.state, row.live, row.switching, side, got, want)
			}
		}
	}
}

func TestMistakesAboutAPair(t *testing.T) {
	have := manifest.Cluster{Links: map[string]manifest.LinkState{"pair": pairIn(api.Protected, api.LiveSource, false),
		"plain": linkIn(api.Protected, api.LiveSource, "DESTINATION", "")}}
	for text, says := range map[string]string{
		"links: [{name: pair, live: here}]":                                                 "Set live to source or target",
		"links: [{name: plain, live: target}]":                                              "needs the purpose standby",
		"links: [{name: new, live: target, purpose: migration, configs: {target.link: b}}]": "needs the purpose standby",
		"links: [{name: plain, live: target, purpose: standby, configs: {target.link: b}}]": "has no target yet",
	} {
		if _, err := compare(t, text, have); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// During a reversal, hawser deletes its copies and mirrors them again. A file that created one meanwhile would be in the way.
func TestAFileLeavesTheCopiesOfAPairAlone(t *testing.T) {
	failedOver := pairIn(api.FailedOver, api.LiveTarget, false)
	have := manifest.Cluster{Links: map[string]manifest.LinkState{"l": failedOver}, Topics: map[string]manifest.TopicState{"orders": {}},
		Mirrors: map[string]manifest.MirrorState{"orders": {Link: "l", SourceTopic: "orders", Status: "STOPPED"}}}
	exported := manifest.Export(have)
	if len(exported.Topics) > 0 || exported.Links[0].Live != manifest.Target || exported.Links[0].LiveFrom != "target-7" {
		t.Errorf("the export is %+v", exported)
	}
	if plan, err := manifest.Compare(exported, have); err != nil || len(plan.Steps)+len(plan.Extra)+len(plan.Held) > 0 {
		t.Errorf("the export plans %+v, %v", plan, err)
	}
	if err := manifest.CheckLinkDeletion("l", failedOver); err == nil {
		t.Error("a file can delete the link before the repair")
	}
	for switching, want := range map[bool]int{true: 0, false: 1} {
		have := manifest.Cluster{Links: map[string]manifest.LinkState{"l": pairIn(api.NotProtected, api.LiveTarget, switching)}}
		plan, err := manifest.Compare(manifest.Manifest{Mirrors: []manifest.Mirror{{Topic: "orders", Link: "l"}}}, have)
		if err != nil || len(plan.Steps) != want {
			t.Errorf("with switching %v, a missing mirror topic plans %v, %v", switching, plan.Steps, err)
		}
	}
}
