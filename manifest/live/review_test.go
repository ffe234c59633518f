package live_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

func (s side) export() manifest.Manifest {
	s.t.Helper()
	have, err := live.ReadAll(s.t.Context(), s.Client)
	if err != nil {
		s.t.Fatal(err)
	}
	return manifest.Export(have)
}

// review does what `hawser apply --prune` does, and expects why the link is held, or "".
func (s side) review(m manifest.Manifest, held string) (plan live.Reviewed) {
	s.t.Helper()
	eventually.Within(s.t, time.Minute, "the link is held for: "+held, func() (bool, any) {
		var err error
		plan, err = live.Review(s.t.Context(), s.Client, m, true)
		return err == nil && strings.Contains(plan.Held.Error(), held) && plan.Prunes == (held == ""), []any{plan.Held, err}
	})
	for _, step := range plan.All() {
		if err := live.Complete(s.t.Context(), s.Client, step); err != nil {
			s.t.Fatalf("%s: %v", step, err)
		}
	}
	return plan
}

func edited(m manifest.Manifest, side manifest.Side) manifest.Manifest {
	m.Links = slices.Clone(m.Links)
	m.Links[0].Live = side
	return m
}

func protecting(t *testing.T, east side) side {
	west := start(t)
	east.apply("topics: [{name: orders}, {name: drafts}]")
	west.apply(linkTo(east, "promote.quiet.ms: 0, cluster.link.retry.timeout.ms: 1000") + "mirrors: [{topic: orders, link: l}, {topic: drafts, link: l}]")
	if _, err := west.Protect(t.Context(), "l", api.ProtectRequest{}, client.Do); err != nil {
		t.Fatal(err)
	}
	return west
}

func TestAnOldFileMovesNothingAndBlocksNothing(t *testing.T) {
	east := start(t)
	west := protecting(t, east)
	before := west.export()
	if _, err := live.Review(t.Context(), west.Client, manifest.Manifest{Links: []manifest.Link{}}, true); !strings.Contains(fmt.Sprint(err), "protects its source") {
		t.Fatalf("pruning the link gives %v", err)
	}
	order := edited(before, manifest.Here)
	if plan := west.review(order, ""); !strings.Contains(fmt.Sprint(live.PlanLines(plan.Steps[0].Shown)), "Fence") {
		t.Errorf("the plan shows %+v", plan.Steps[0].Shown)
	}

	before.Topics = []manifest.Topic{{Name: "refunds"}}
	west.review(before, "has switched since")
	before.Links[0].LiveFrom = ""
	west.review(before, "live_from is missing")
	if err := live.CheckTopicDeletion(t.Context(), west.Client, "refunds"); !errors.As(err, new(manifest.Impossible)) {
		t.Fatalf("deleting the topic of the old file gives %v", err)
	}

	during := west.export()
	back := edited(during, manifest.Source)
	west.review(back, "")
	west.reaches("l", api.LiveSource)
	west.review(order, "has switched since")
	west.review(during, "has switched since")
	if plan := west.review(back, ""); len(plan.All()) > 0 { // it lists the mirror topics as regular ones
		t.Errorf("after the failback, its file has the steps %v", plan.All())
	}

	after := west.export()
	for _, cluster := range []side{east, west} {
		if err := live.DeleteTopic(t.Context(), cluster.Client, "drafts"); err != nil {
			t.Fatal(err)
		}
		eventually.Within(t, time.Minute, "the deleted topic is left out", func() (bool, any) {
			plan, err := live.Review(t.Context(), west.Client, after, false)
			return err == nil && len(plan.Steps) == 0 && strings.Contains(fmt.Sprint(plan.Notes), "Left out"), []any{plan.Plan, err}
		})
	}
}

func TestAFileMustAllowAFailoverWithoutAFence(t *testing.T) {
	west := protecting(t, startWith(t, map[string]string{}))
	order := edited(west.export(), manifest.Here)
	west.review(order, "allow_unfenced")
	order.Links[0].AllowUnfenced = true
	if plan := west.review(order, ""); !strings.Contains(fmt.Sprint(plan.Steps[0].Shown.Warnings), "fence") {
		t.Errorf("the plan shows %+v", plan.Steps[0].Shown)
	}
}
