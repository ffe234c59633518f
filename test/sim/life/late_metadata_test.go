package life

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A write to etcd that has timed out can still be stored afterwards, unless one of its records has changed meanwhile.

var errLateWrite = errors.New("etcd has not answered in time")

// isWriteOfLink reports whether a link has made the present write. The others are never late here: a partition tries again after a pause, while a
// group's mutex is held, and that stops the simulated clock.
func isWriteOfLink() bool {
	stack := debug.Stack()
	return bytes.Contains(stack, []byte("hawser/link")) && !bytes.Contains(stack, []byte("hawser/partition"))
}

func (p *process) storeLate(transaction func() error, delay time.Duration) error {
	w := p.m.w
	w.note("a write of metadata lands %v late", delay)
	time.AfterFunc(delay, func() {
		w.watch(func() {
			if !p.dead() { // the next process would not hear of it
				_ = w.store(transaction)
			}
		})
	})
	return errLateWrite
}

func lateMetadataVerbs(w *world) {
	w.act("metadata late", func(args []string) { // N TIME: one in N writes, by up to TIME. 0 ends that
		oneIn, dice := w.number(args, 0), rand.New(rand.NewPCG(w.seed, 121))
		var choose func() time.Duration
		if oneIn > 0 {
			most := w.duration(args[1])
			choose = func() time.Duration {
				if dice.IntN(oneIn) > 0 {
					return 0
				}
				return 1 + time.Duration(dice.Int64N(int64(most)>>dice.IntN(4)))
			}
		}
		w.watch(func() { w.hawser.landsLate = choose })
	})
	w.onStored = append(w.onStored, func(_, img *meta.Image) { w.judgeHiddenCopies(img) })
}

// judgeHiddenCopies wants at most one hidden copy of a topic, because each gets a push, and none after its return has ended.
func (w *world) judgeHiddenCopies(img *meta.Image) {
	back := stored.ReturnLink(img, img.LinkIDs[linkName])
	if back == nil {
		return
	}
	has := map[string]bool{}
	for _, m := range img.Mirrors {
		if m.Link != back.ID {
			continue
		}
		if has[m.SourceTopic] {
			w.fail("topic %s has two hidden copies", m.SourceTopic)
		}
		if stored.ReturnIn(stored.ReturnOf(img, back.ID, m.SourceTopic), stored.ReturnCanceled, stored.ReturnComplete) {
			w.fail("topic %s has a hidden copy after its return", m.SourceTopic)
		}
		has[m.SourceTopic] = true
	}
}

// moveMany moves the topics t-000 and so on, which then get a record on the target.
func (w *world) moveMany(n int) (topics []string) {
	w.script("target start", fmt.Sprint("kafka create-many t ", n), "kafka commit t-000 billing 1", "move --auto-mirror * --yes"+shortQuiet, "pass 30s",
		"hawser mirror promote --pattern t-.* --link prod --wait")
	for i := range n {
		topics = append(topics, fmt.Sprintf("t-%03d", i))
		w.do("target write %s b=#", topics[i])
	}
	w.do("target commit t-000 billing 2")
	return topics
}

// expectReturned waits for the end of all returns, and wants the topics open only on the source.
func (w *world) expectReturned(topics []string) {
	for waited := 0; len(w.image().Links) > 2; waited++ {
		if waited == 300 {
			w.t.Fatalf("the hidden links still exist:\n%s", w.do("hawser push list --link prod"))
		}
		w.do("pass 1s")
	}
	for _, topic := range topics {
		if !stored.HasReturned(stored.ReturnOf(w.image(), w.image().LinkIDs[linkName], topic)) {
			w.t.Fatalf("%s has not returned:\n%s", topic, w.do("hawser push list --link prod"))
		}
		if w.target.Load().Allows(app, "WRITE", "TOPIC", topic) || !w.kafka.Allows(app, "WRITE", "TOPIC", topic) {
			w.fail("%s is not open only on the source", topic)
		}
		if got := read(there{w.kafka}, w.partition(topic)); len(got) != 2 || got[1].Offset != 1 {
			w.fail("the source has %v in %s", texts(got), topic)
		}
	}
	w.shows("kafka offset t-000 billing", "2")
}

// The step that creates the hidden copies times out, and they are stored while the next step works through its older list of topics. That
// step begins many copies at once, so more than those must still be on their way.
func TestLateCopiesDoNotDoubleAReturn(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		topics := w.moveMany(40)
		w.script("target delay 1 20ms", "target delay 2 20ms", "hawser link failback prod --prepare --yes --no-wait")
		for stored.ReturnLink(w.image(), w.image().LinkIDs[linkName]) == nil {
			w.do("pass 10ms")
		}
		w.script("metadata late 1 16s", "pass 20s", "metadata late 0", "pass 16s")
		w.script("target delay 1 0s", "target delay 2 0s", "hawser link failback prod --yes")
		w.expectReturned(topics)
	})
}

// Each seed lets another write of a return land late, soon or after several further steps.
func TestEachWriteOfAReturnCanLandLate(t *testing.T) {
	t.Parallel()
	const writesMax = 120 // more than this return needs
	every := tier.Size("HAWSER_LATE_WRITE_EVERY", 11, 1)
	for late := 1 + int(tier.Seed(t)%uint64(every)); late <= writesMax; late += every {
		for _, delay := range []time.Duration{100 * time.Millisecond, 3 * time.Second} {
			t.Run(fmt.Sprint(late, "/", delay), func(t *testing.T) {
				t.Parallel()
				simulate(t, 0, func(w *world) { w.returnWithLateWrite(late, delay, writesMax) })
			})
		}
	}
}

func (w *world) returnWithLateWrite(late int, delay time.Duration, writesMax int) {
	topics := w.moveMany(2)
	w.do("hawser link fence prod --wait")
	stopWatching := w.neverOpenOnBoth("t-000 t-001")
	w.t.Cleanup(stopWatching)
	writes := 0
	w.watch(func() {
		w.hawser.landsLate = func() time.Duration {
			writes++
			if writes == late {
				return delay
			}
			return 0
		}
	})
	if _, ok := w.try("hawser link failback prod --yes"); !ok { // its own write was the late one
		w.script("pass 5s", "hawser link failback prod --yes")
	}
	w.expectReturned(topics)
	w.watch(func() {
		if writes > writesMax {
			w.fail("the return has made %d writes. Raise writesMax", writes)
		}
	})
	stopWatching()
	w.script("metadata late 0", "kafka write t-000 c=#", "pass 20s", "hawser mirror promote t-000 t-001 --link prod --wait", "target equals t-000")
}
