package link

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/partition"
)

func TestFailoverIsStoredThenActedOnInOrder(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 2)
		r.source.topic("u", 1)
		r.link("l")
		r.mirror("l", "t")
		r.mirror("l", "u")
		r.part("t", 0).grow(90)
		r.commits.set("b", "t", 0, 95)
		r.traced()
		r.obeyed("l", Failover, "t")
		r.state("t", mirror.Stopped)
		want := []string{"assign 1", "clamp t", "fence 1 topics"}
		if got := r.traced(); !slices.Equal(got, want) {
			t.Errorf("trace %q, want %q", got, want)
		}
		rec := r.meta.Image().Mirrors[r.meta.Image().TopicIDs["t"]]
		if !slices.Equal(rec.LastSourceFetchOffset, []kafka.Offset{89, -1}) {
			t.Errorf("last source fetch offsets %v, want [89 -1]", rec.LastSourceFetchOffset)
		}
		if off, _ := r.commits.get("b", "t", 0); off != 90 {
			t.Errorf("group b stands at %d, want 90", off)
		}
		if r.pool().fetches("u") != 1 {
			t.Error("another mirror of the link is no longer fetched")
		}
		out := r.order("l", Failover, "t")
		if out[0].Code != 400 || !out[0].Already || !strings.HasPrefix(out[0].Text, "Topic 't' has already stopped its mirror from 'l'. ") {
			t.Errorf("again: %+v", out[0])
		}
	})
}

func TestRestartFinishesAStop(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 2)
		r.link("l")
		r.mirror("l", "t")
		r.part("t", 0).grow(40)
		broken := errors.New("scripted crash")
		r.parts.fail = func(kafka.TopicID) error { return broken }
		r.obeyed("l", Failover, "t")
		r.state("t", mirror.Stopping)
		r.eventually("the stop is tried", func() bool {
			info, _ := r.links.Mirror("l", "t")
			return info.Status == "PENDING_STOPPED" && len(info.TransitionErrors) == 1
		})
		r.links.Close()
		r.parts.fail = nil
		r.start()
		r.state("t", mirror.Stopped)
		r.restart()
		info, err := r.links.Mirror("l", "t")
		if err != nil || info.Status != "STOPPED" || info.Lags[0].LastSourceFetch != 39 || info.Lags[1].LastSourceFetch != -1 {
			t.Errorf("after another restart %+v, %v", info, err)
		}
	})
}

func TestPromoteWaitsForItsChecks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l", settings.KeyOffsetSync, "true", settings.KeyOffsetSyncMs, "60000", settings.KeyGroupFilters, `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
		r.mirror("l", "t")
		r.part("t", 0).grow(1000)
		r.eventually("the first sync is over", func() bool {
			return r.taskState(task.ConsumerOffsetSync) == task.StateActive
		})
		r.source.commit("g", "t", 0, 1000)
		r.pool().script(func(string) (bool, string) { return false, "5 records behind" })
		r.obeyed("l", Promote, "t")
		r.state("t", mirror.PendingStopped)
		r.eventually("it says what it waits for", func() bool {
			info, _ := r.links.Mirror("l", "t")
			return slices.ContainsFunc(info.TransitionErrors, func(c Coded) bool { return c.Code == "MIRROR_LAG_NOT_ZERO" && strings.Contains(c.Text, "5 records") })
		})
		if r.pool().fetches("t") != 1 {
			t.Error("a mirror that is being promoted is not fetched")
		}
		r.pool().script(nil)
		r.state("t", mirror.Stopped)
		if o, _ := r.commits.get("g", "t", 0); o != 1000 {
			t.Errorf("group g stands at %d, want 1000", o)
		}
	})
}

func TestPromoteNeedsASourceThatAnswers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		r.mirror("l", "t")
		r.status("t", "ACTIVE")
		r.source.change(func(s *rigSource) { s.err = &source.Error{Class: source.Refused, Err: errors.New("refused")} })
		r.status("t", "SOURCE_UNAVAILABLE")
		r.obeyed("l", Promote, "t")
		r.eventually("it says why it does not end", func() bool {
			info, _ := r.links.Mirror("l", "t")
			return len(info.TransitionErrors) > 0 && info.TransitionErrors[0].Code == "BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR"
		})
		r.state("t", mirror.PendingStopped)
		r.source.change(func(s *rigSource) { s.err = nil })
		r.state("t", mirror.Stopped)
	})
}

func TestPromoteStuckByAuthorizationHeals(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.source.topic("u", 1)
		r.link("l")
		r.mirror("l", "t")
		r.mirror("l", "u")
		r.source.Grant(topicACL("DENY", "DESCRIBE_CONFIGS", "t"), topicACL("DENY", "DESCRIBE_CONFIGS", "u"))
		r.obeyed("l", Promote, "t", "u")
		r.eventually("it says why", func() bool {
			info, _ := r.links.Mirror("l", "t")
			return info.Status == "PENDING_STOPPED" && len(info.TransitionErrors) > 0 && info.TransitionErrors[0].Code == "AUTHORIZATION_ERROR"
		})
		r.obeyed("l", Failover, "u")
		r.state("u", mirror.Stopped)
		r.source.Revoke(topicACL("DENY", "DESCRIBE_CONFIGS", "t"))
		r.state("t", mirror.Stopped)
	})
}

func TestDryRunChangesNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.link("l")
		r.mirror("l", "t")
		before, _ := r.links.Mirror("l", "t")
		for _, verb := range []Verb{Promote, Failover, Pause, Resume, ReverseAndStart, TruncateAndRestore} {
			out, err := r.links.Command(t.Context(), "l", Command{Verb: verb, Topics: []string{"t", "nope"}, ValidateOnly: true})
			if err != nil || len(out) != 2 || out[0].Topic != "nope" || out[0].Code != 404 {
				t.Fatalf("%s: %+v, %v", verb, out, err)
			}
			refused := verb == ReverseAndStart || verb == TruncateAndRestore
			if (out[1].Code == 400) != refused || refused && !strings.Contains(out[1].Text, "BIDIRECTIONAL") {
				t.Errorf("%s: %+v", verb, out[1])
			}
		}
		after, _ := r.links.Mirror("l", "t")
		if after.Status != before.Status || after.StateMs != before.StateMs || r.pool().fetches("t") != 1 {
			t.Errorf("from %+v to %+v", before, after)
		}
	})
}

func TestCommandsByPattern(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.link("l")
		for _, n := range []string{"ab", "abc", "x"} {
			r.source.topic(n, 1)
			r.mirror("l", n)
		}
		out, err := r.links.Command(t.Context(), "l", Command{Verb: Pause, Pattern: "ab.?"})
		if err != nil || len(out) != 2 || out[0].Topic != "ab" || out[1].Topic != "abc" {
			t.Errorf("%+v, %v", out, err)
		}
		out, err = r.links.Command(t.Context(), "l", Command{Verb: Pause, Topics: []string{"x", "ab", "none"}, Pattern: "ab.?|none", ValidateOnly: true})
		if err != nil || len(out) != 1 || out[0].Topic != "ab" {
			t.Errorf("names and a pattern mean what both do: %+v, %v", out, err)
		}
		if names, err := r.links.Matching("l", Command{Verb: Failover, Pattern: "ab.?"}); err != nil || !slices.Equal(names, []string{"ab", "abc"}) {
			t.Errorf("%v, %v", names, err)
		}
		// The last pattern is invalid. Inside added parentheses, it would match all names that begin with x.
		for _, bad := range [][2]any{{[]string(nil), ""}, {[]string(nil), "("}, {[]string(nil), "x)|(?:y"}} {
			if _, err := r.links.Command(t.Context(), "l", Command{Verb: Pause, Topics: bad[0].([]string), Pattern: bad[1].(string)}); kindOf(err) != BadRequest {
				t.Errorf("%v: %v", bad, err)
			}
		}
	})
}

// TestADryRunOfPromoteSaysWhatItWouldWaitFor: of a link that cannot ask its source nothing ends.
func TestADryRunOfPromoteSaysWhatItWouldWaitFor(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.source.end("t", 0, 0)
		r.link("l")
		r.mirror("l", "t")
		dry := func(verb Verb) Outcome {
			t.Helper()
			out, err := r.links.Command(t.Context(), "l", Command{Verb: verb, Topics: []string{"t"}, ValidateOnly: true})
			if err != nil || len(out) != 1 || out[0].Code != 0 {
				t.Fatalf("%+v, %v", out, err)
			}
			return out[0]
		}
		r.eventually("nothing is in the way", func() bool { return dry(Promote).Waits == nil })
		on := "true"
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyPaused, Value: &on}}, false); err != nil {
			t.Fatal(err)
		}
		r.status("t", "LINK_PAUSED")
		r.eventually("the pause is", func() bool {
			waits := dry(Promote).Waits
			return len(waits) == 1 && strings.Contains(waits[0].Text, settings.KeyPaused)
		})
		if waits := dry(Failover).Waits; waits != nil {
			t.Errorf("failover would wait for %+v", waits)
		}
	})
}

func TestPauseStaysOverRestart(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.source.topic("u", 1)
		r.link("l")
		r.mirror("l", "t")
		r.mirror("l", "u")
		r.obeyed("l", Pause, "t")
		r.eventually("t is not fetched", func() bool { return r.pool().fetches("t") == 0 && r.pool().fetches("u") == 1 })
		r.restart()
		r.eventually("u is fetched again", func() bool { return r.pool().fetches("u") == 1 })
		if info, _ := r.links.Mirror("l", "t"); info.Status != "PAUSED" || r.pool().fetches("t") != 0 {
			t.Errorf("t is %s after a restart", info.Status)
		}
		on, off := "true", "false"
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyPaused, Value: &on}}, false); err != nil {
			t.Fatal(err)
		}
		r.status("u", "LINK_PAUSED")
		r.eventually("u is not fetched", func() bool { return r.pool().fetches("u") == 0 })
		if info, _ := r.links.Describe("l"); info.State != "PAUSED" || info.Tasks[0].State != task.StateLinkPaused {
			t.Errorf("link is %s, task %s", info.State, info.Tasks[0].State)
		}
		if err := r.links.AlterConfigs(t.Context(), "l", []AlterConfig{{Name: settings.KeyPaused, Value: &off}}, false); err != nil {
			t.Fatal(err)
		}
		r.status("u", "ACTIVE")
		r.status("t", "PAUSED")
		r.obeyed("l", Resume, "t")
		r.eventually("t is fetched again", func() bool { return r.pool().fetches("t") == 1 })
	})
}

// TestFailoverListsOpenTransactions checks rule P5.
func TestFailoverListsOpenTransactions(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 2)
		r.source.topic("u", 1)
		r.link("l")
		r.mirror("l", "t")
		r.mirror("l", "u")
		hold := func(topic string, n int32, list ...partition.Producer) {
			p := r.part(topic, n)
			p.mu.Lock()
			defer p.mu.Unlock()
			p.producers = list
		}
		hold("t", 1, partition.Producer{ID: 7, TxnStart: 40}, partition.Producer{ID: 8, TxnStart: 50}, partition.Producer{ID: 9, TxnStart: kafka.NoOffset})
		hold("u", 0, partition.Producer{ID: 8, TxnStart: 3})
		out, err := r.links.Command(t.Context(), "l", Command{Verb: Failover, Topics: []string{"t"}, ValidateOnly: true})
		want := []OpenTransaction{{Partition: 1, Producer: 7, From: 40}, {Partition: 1, Producer: 8, From: 50, Split: true}}
		if err != nil || !slices.Equal(out[0].Open, want) {
			t.Errorf("%+v, %v; want %+v", out, err, want)
		}
		both, err := r.links.Command(t.Context(), "l", Command{Verb: Failover, Topics: []string{"u", "t"}, ValidateOnly: true})
		if err != nil || both[0].Open[1].Split || both[1].Open[0].Split {
			t.Errorf("stopped together nothing is split: %+v, %v", both, err)
		}
	})
}
