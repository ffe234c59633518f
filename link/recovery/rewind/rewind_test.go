package rewind

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

func committed(name, topic string, at kafka.Offset) []group.Position {
	return Positions(topic, []window.Commit{{Group: name, Offset: at}})
}

// spoiled returns a world whose source has overwritten and deleted good records, and a time before that.
func spoiled(t *testing.T, topics int) (w *world, before int64) {
	w = newWorld(t, topics)
	w.mirror("t00", "good-1", "good-2", "good-3")
	w.offsets = committed("slow", "t00", 1)
	w.pass(time.Second)
	before = w.nowMs.Load() + 500
	w.mirror("t00", "bad-1", "bad-2", "bad-3", "bad-4", "bad-5")
	must(t, w.part("t00").FollowLogStart(t.Context(), 0, 3))
	w.offsets = slices.Concat(committed("slow", "t00", 5), committed("new", "t00", 2))
	w.pass(10 * time.Second)
	return w, before
}

func (w *world) checkRecovered(when string) {
	w.t.Helper()
	for _, m := range w.mirrors() {
		if m.State != mirror.Stopped || w.part(m.Topic.Name).Offsets().Role != meta.RoleOpen {
			w.t.Fatalf("%s: topic %s is %v", when, m.Topic.Name, m.State)
		}
	}
	if got := w.values("t00"); !slices.Equal(got, []string{"good-1", "good-2", "good-3"}) {
		w.t.Fatalf("%s: the topic has %v", when, got)
	}
	if got := w.values(w.mirrors()[0].Rec.Rewind.Quarantine); !slices.Equal(got, []string{"bad-1", "bad-2", "bad-3", "bad-4", "bad-5"}) {
		w.t.Fatalf("%s: the quarantine topic has %v", when, got)
	}
	if !slices.Equal(w.offsets, committed("slow", "t00", 1)) {
		w.t.Fatalf("%s: the groups have %v", when, w.offsets)
	}
}

func TestAFailoverSurvivesACrashAfterEveryStep(t *testing.T) {
	t.Parallel()
	// The records of the larger link do not fit in one transaction of metadata. Only its first steps differ.
	for topics, most := range map[int]int{2: math.MaxInt, stored.BatchMax + 1: 12} {
		for steps, crashed := 0, true; crashed && steps < most; steps++ {
			w, before := spoiled(t, topics)
			crashed = w.crashAfter(steps, func() { _ = w.failOver(Request{AsOfMs: before}) })
			w.pass(time.Second)
			if !slices.ContainsFunc(w.mirrors(), func(m stored.Mirror) bool { return m.State != mirror.Active }) {
				must(t, w.failOver(Request{AsOfMs: before})) // nothing was stored, so the operator repeats the command
			}
			w.finish()
			w.checkRecovered(fmt.Sprintf("%d topics, crash after %d steps", topics, steps))
		}
	}
}

func TestTheWindowMovesOnlyWhileTheSourceResponds(t *testing.T) {
	t.Parallel()
	w, before := spoiled(t, 1)
	w.rewinder.Reachable = func() bool { return false }
	w.pass(time.Hour)
	if got := w.values("t00"); len(got) != 8 {
		t.Fatalf("while the source is away, the topic has %v", got)
	}
	w.rewinder.Reachable = func() bool { return true }
	w.pass(time.Second)
	if got := w.values("t00"); len(got) > 4 || w.part("t00").Offsets().LogStart != 3 {
		t.Fatalf("after the window, the topic has %v", got)
	}
	for want, rq := range map[string]Request{
		"can go back only to": {AsOfMs: before}, "in the future": {AsOfMs: w.nowMs.Load() + 1}, "transaction.sync.enable": {Consistent: true},
		"deleted or compacted": {Offsets: map[int32]kafka.Offset{0: 4}}, "has no partition 1": {Offsets: map[int32]kafka.Offset{1: 0}},
		"ends at offset 8": {Offsets: map[int32]kafka.Offset{0: 9}},
	} {
		if err := w.failOver(rq); err == nil || !strings.Contains(err.Error(), want) || w.mirrors()[0].State != mirror.Active {
			t.Errorf("%+v gives %v, want %q", rq, err, want)
		}
	}
}

func TestACheckpointBeforeATruncationIsRefused(t *testing.T) {
	t.Parallel()
	w, before := spoiled(t, 1)
	_, err := w.part("t00").TruncateMirror(t.Context(), 0, 2, "unclean leader election")
	must(t, err)
	w.mirror("t00", "other-1", "other-2")
	if err := w.failOver(Request{AsOfMs: before}); err == nil || !strings.Contains(err.Error(), "was truncated") {
		t.Errorf("the failover gives %v", err)
	}
}

// Most checkpoints have only the topics that have changed.
func TestEveryCheckpointCanBeRead(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	var times []int64
	for n := range 150 {
		w.mirror([]string{"t00", "t00", "t01"}[n%3], "value")
		w.pass(100 * time.Millisecond)
		times = append(times, w.nowMs.Load())
	}
	for n, ms := range times {
		c, err := w.rewinder.At(t.Context(), ms+50)
		must(t, err)
		var sum kafka.Offset
		for _, topic := range c.Topics {
			sum += topic.Parts[0].End
		}
		if c.AtMs != ms || sum != kafka.Offset(n+1) {
			t.Fatalf("checkpoint %d is of %d and has %d records, want %d", n, c.AtMs, sum, ms)
		}
	}
}

func TestOnlyTheSameStateCanBeRequestedAgain(t *testing.T) {
	t.Parallel()
	w, before := spoiled(t, 1)
	late := w.nowMs.Add(10)
	must(t, w.failOver(Request{AsOfMs: late}))
	must(t, w.rewinder.CheckRepeated(t.Context(), w.mirrors(), Request{AsOfMs: late - 1}))
	for _, rq := range []Request{{AsOfMs: before}, {AsOfMs: 1}, {AsOfMs: late, Consistent: true}, {Offsets: map[int32]kafka.Offset{0: 3}}} {
		if err := w.rewinder.CheckRepeated(t.Context(), w.mirrors(), rq); err == nil || !strings.Contains(err.Error(), "another state") {
			t.Errorf("%+v gives %v", rq, err)
		}
	}
}

func TestAFailoverToAnOffsetCanGiveUpItsTailLater(t *testing.T) {
	t.Parallel()
	w, _ := spoiled(t, 1)
	rq := Request{Offsets: map[int32]kafka.Offset{0: 3}}
	p, err := w.rewinder.Plan(t.Context(), w.mirrors(), rq)
	must(t, err)
	must(t, w.rewinder.Store(t.Context(), p))
	must(t, w.rewinder.Discard(t.Context(), w.mirrors()))
	w.finish()
	if got, saved := w.values("t00"), w.mirrors()[0].Rec.Rewind.Quarantine; len(got) != 3 || saved != "" || w.offsets[0].Offset != 3 {
		t.Errorf("the topic has %v, the quarantine topic is %q, and the groups have %v", got, saved, w.offsets)
	}
	must(t, w.rewinder.CheckRepeated(t.Context(), w.mirrors(), rq))
	if w.rewinder.CheckRepeated(t.Context(), w.mirrors(), Request{Offsets: map[int32]kafka.Offset{0: 2}}) == nil {
		t.Error("another offset counts as the same state")
	}
	if w.rewinder.Store(t.Context(), p) == nil {
		t.Error("a plan was stored for a topic that has stopped since")
	}
}

func TestImpossibleRequestsChangeNothing(t *testing.T) {
	t.Parallel()
	w, before := spoiled(t, 2)
	w.offsets[0].Members = true
	one := map[int32]kafka.Offset{0: 1}
	for want, rq := range map[string]Request{
		"cannot be used together": {Offsets: one, AsOfMs: before}, "is for one topic": {Offsets: one},
		"have members on this cluster": {AsOfMs: before},
	} {
		if err := w.failOver(rq); err == nil || !strings.Contains(err.Error(), want) || w.mirrors()[0].State != mirror.Active {
			t.Errorf("%+v gives %v, want %q", rq, err, want)
		}
	}
}
