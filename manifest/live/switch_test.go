package live_test

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/manifest"
	"github.com/hawserio/hawser/manifest/live"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/rest/client"
)

// reaches waits until a side of a link is live.
func (s side) reaches(link, side string) (now api.LinkStatus) {
	s.t.Helper()
	eventually.Within(s.t, 2*time.Minute, "the live side is "+side, func() (bool, any) {
		var err error
		now, err = s.LinkStatus(s.t.Context(), link, true)
		return err == nil && now.Live == side && !now.Switching && !manifest.Moves(now), []any{now, err}
	})
	return now
}

// move applies a manifest as soon as nothing blocks it, and expects its steps.
func (s side) move(text, steps string) {
	s.t.Helper()
	eventually.Within(s.t, time.Minute, "nothing blocks "+steps, func() (bool, error) {
		_, err := s.plan(text)
		return !errors.As(err, new(*live.Blocked)), err
	})
	if got := strings.Join(s.apply(text), "; "); got != steps {
		s.t.Fatalf("the steps were %q, want %q", got, steps)
	}
}

// now returns the fields that move a link to a side, with its present mark.
func (s side) now(link, side string) string {
	s.t.Helper()
	status, err := s.LinkStatus(s.t.Context(), link, false)
	if err != nil {
		s.t.Fatal(err)
	}
	return side + ", allow_unfenced: true, live_from: " + status.LiveFrom
}

func (s side) refuses(text, says string) {
	s.t.Helper()
	if _, err := s.plan(text); err == nil || !strings.Contains(err.Error(), says) {
		s.t.Fatalf("the plan has the error %v, want %q", err, says)
	}
}

func TestTheLiveSideFollowsChangesOfAFile(t *testing.T) {
	east, west := start(t), start(t)
	east.apply("topics: [{name: orders, partitions: 2}]")
	file := func(side string) string {
		return "links: [{name: l, live: " + side + ", configs: {bootstrap.servers: '" + east.kafka + "', promote.quiet.ms: 0}}]\nmirrors: [{topic: orders, link: l}]"
	}
	west.apply(file("source"))
	west.refuses(file("here"), "live_from is missing")
	west.move(file(west.now("l", "here")), `failover link "l"`)
	if s := west.reaches("l", api.LiveHere); s.FailoverMode != api.Planned {
		t.Errorf("the failover was %s", s.FailoverMode)
	}
	west.prune(file("here"))

	// After a failback by command, the file is behind.
	eventually.Within(t, time.Minute, "the failback begins", func() (bool, any) {
		plan, err := west.FailBackLink(t.Context(), "l", api.FailbackRequest{}, client.Do)
		return err == nil && len(plan.Obstacles) == 0, []any{plan, err}
	})
	west.reaches("l", api.LiveSource)
	west.refuses(file("here"), "Set live to source")
	if plan, err := west.FailOverLink(t.Context(), "l", api.FailoverRequest{Mode: api.Emergency}, client.Do); err != nil || len(plan.Obstacles) > 0 {
		t.Fatal(plan, err)
	}
	west.reaches("l", api.LiveHere)
	west.refuses(file("source"), "Set live to here")
	if steps, err := live.PlanMirror(t.Context(), west.Client, manifest.Mirror{Topic: "orders", Link: "l", StartWith: manifest.Failback}); len(steps) > 0 || err != nil {
		t.Errorf("the mirror topic has the steps %v, %v", steps, err)
	}

	west.move(file(west.now("l", "source")), `failback link "l"`)
	if m, err := live.Mirror(t.Context(), west.Client, "l", "orders"); err != nil || m.Status != "ACTIVE" {
		t.Errorf("after the failback, the mirror topic is %+v, %v", m, err)
	}
}

func TestTwoFilesSwapTwoClusters(t *testing.T) {
	east, west := start(t), start(t)
	file := func(other side, side, rest string) string {
		return strings.Replace(both(other), "name: both,", "name: both, live: "+side+",", 1) + rest
	}
	const topics, mirrors = "topics: [{name: orders}]", "mirrors: [{topic: orders, link: both}]"
	east.apply(file(west, "here", topics))
	west.apply(file(east, "source", mirrors))

	east.move(file(west, east.now("both", "source"), topics), `record link "both"`)
	west.move(file(east, west.now("both", "here"), mirrors), `failover link "both"`)
	eventually.Within(t, time.Minute, "east follows west", func() (bool, error) {
		_, err := east.plan(file(west, "source", topics))
		return err == nil && east.mirror("orders") == "ACTIVE", err
	})

	east.move(file(west, east.now("both", "here"), topics), `failover link "both"`)
	eventually.Within(t, time.Minute, "west follows east", func() (bool, string) { return west.mirror("orders") == "ACTIVE", west.mirror("orders") })
	west.refuses(file(east, "here", mirrors), "Set live to source")
	west.move(file(east, "source", mirrors), `record link "both"`)
}

// TestAFileKeepsWhatProtectHasSet also checks the file of the docs, which must have the same effect as --protect.
func TestAFileKeepsWhatProtectHasSet(t *testing.T) {
	east, west := start(t), start(t)
	west.apply(linkTo(east, ""))
	admin := manifest.Configs{"ssl.truststore.password": "of the admin"}.Data()
	if _, err := west.Protect(t.Context(), "l", api.ProtectRequest{AdminConfigs: admin}, client.Do); err != nil {
		t.Fatal(err)
	}
	have, err := live.ReadAll(t.Context(), west.Client)
	if err != nil {
		t.Fatal(err)
	}
	exported, err := manifest.Export(have).Write(have)
	if err != nil || !strings.Contains(string(exported), "live: source") {
		t.Fatalf("exported %s, %v", exported, err)
	}
	page, err := os.ReadFile("../../docs/gitops.md")
	if err != nil {
		t.Fatal(err)
	}
	documented := regexp.MustCompile("(?s)```yaml\n(links:.*?)```").FindSubmatch(page)[1]
	west.prune(linkTo(east, ""))
	for _, text := range []string{string(exported), strings.NewReplacer("prod", "l", "broker-1.example:9092", east.kafka).Replace(string(documented))} {
		west.prune(text)
		if s, err := west.LinkStatus(t.Context(), "l", false); err != nil || !s.Protects || !s.HasAdmin {
			t.Errorf("the status is %+v, %v after\n%s", s, err, text)
		}
		if plan, err := west.plan(string(exported)); err != nil || len(plan.Steps)+len(plan.Extra) > 0 {
			t.Errorf("--protect differs by %+v and %+v, %v from\n%s", plan.Steps, plan.Extra, err, text)
		}
	}
}
