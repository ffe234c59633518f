package failback

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
)

// eachOutage runs a scenario after random outages whose failback has just been accepted.
func eachOutage(t *testing.T, method plan.Method, scenario func(*world)) {
	t.Helper()
	_, _ = batch.Filler(1, 0) // as in run
	accepted := 0
	for seed := 0; seed < tier.Size("HAWSER_REPLACE_RUNS", 40, 2000) && !t.Failed(); seed++ {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(uint64(seed))
			w.setUpFailover()
			defer func() { w.process.stop() }()
			for range 20 {
				w.useHawser()
			}
			_, _ = w.process.AbortOn(w.process.ctx, w.name)
			w.writeToHawser(0, kafka.NoProducerID)
			w.clientsStopped, w.intrudes, w.command.Method, w.command.Prepare = true, false, method, false
			w.order(w.command)
			if w.push() == nil {
				return
			}
			accepted++
			scenario(w)
			if w.Failure != "" {
				t.Errorf("seed %d:\n%s", seed, strings.Join(w.Trace, "\n"))
			}
		})
	}
	if accepted == 0 {
		t.Error("no failback was accepted")
	}
}

// work lets hawser work until its failback is in a stage, and reports whether it gets there. Faults begin when the source is open.
func (w *world) work(until plan.Stage) bool {
	for step := 0; step < 100 && stored.StageOf(w.push()) != until; step++ {
		stage := stored.StageOf(w.push())
		w.faulty = step < 30 && (stage == plan.Fetching || stage == plan.Replacing)
		if w.fault(2) {
			w.process.planCrash(1 + w.random.IntN(8))
		}
		time.Sleep(min(w.process.runner.Step(w.process.ctx), time.Second) + 300*time.Millisecond)
		w.process.planCrash(0)
		if w.process.dead() {
			w.process.stop()
			w.start()
		}
	}
	w.faulty = false
	return stored.StageOf(w.push()) == until
}

func (w *world) reach(stage plan.Stage) {
	if !w.work(stage) {
		w.fail("not %s: %+v", stage, w.process.runner.Infos(w.process.Image(), w.process.Image().Links[linkID]))
	}
}

// reachFetching stops before anything is staged.
func (w *world) reachFetching() {
	w.beforeRequest = func() {
		if stored.StageOf(w.push()) == plan.Fetching {
			w.process.crash()
		}
	}
	w.reach(plan.Fetching)
	w.beforeRequest = nil
}

func (w *world) readHawser(topic string) []record { return w.visible(w.batchesOf(topic, 0), 0) }

func TestRecordsStayThatTheSourceDeletesWhileTheyAreStaged(t *testing.T) {
	for _, method := range []plan.Method{"", plan.Recreate, plan.TranslateOffsets} {
		eachOutage(t, method, func(w *world) {
			w.settings.Fetch.KeepHoles = true
			before, at := w.readHawser(w.name), w.part(w.id, 0).Offsets()
			w.reachFetching()
			l := w.kafka.topics[w.name].logs[0]
			w.beforeRequest = func() {
				if w.fault(3) {
					l.start = min(l.end, l.start+kafka.Offset(w.random.IntN(20)))
				}
			}
			w.reach(plan.Complete)
			after := w.readHawser(w.name)
			if method == plan.TranslateOffsets {
				w.checkHas("hawser, with the quarantine topic,", values(append(after, w.readHawser(w.push().Quarantine)...)), before)
				return
			}
			if slices.ContainsFunc(before, func(r record) bool { return !slices.Contains(after, r) }) {
				w.fail("hawser had %v, and has %v", before, after)
			}
			if _, end, err := w.part(w.id, 0).ConsumerEpochEnd(kafka.NoEpoch, at.Epoch); end != at.LogEnd {
				w.fail("a consumer at offset %d is sent to offset %d: %v", at.LogEnd, end, err)
			}
			for _, b := range w.batchesOf(w.name, 0) {
				if b.NextOffset() > l.start && !slices.ContainsFunc(l.batches, func(other batch.Batch) bool { return bytes.Equal(b, other) }) {
					w.fail("the batch at offset %d differs from Kafka's", b.BaseOffset())
				}
			}
		})
	}
}

func TestTheMirrorTopicGetsBackWhatOnlyHawserHasDeleted(t *testing.T) {
	eachOutage(t, "", func(w *world) {
		_, err := w.part(w.id, 0).DeleteRecords(min(w.stops[0], w.first().end))
		w.must(err)
		w.reachFetching()
		want := w.readKafka(0)
		w.reach(plan.Complete)
		w.checkHas("hawser", values(w.readHawser(w.name)), want)
	})
}

func TestNothingIsReplacedIfTheSourceLosesPushedRecords(t *testing.T) {
	eachOutage(t, "", func(w *world) {
		w.reachFetching()
		l := w.kafka.topics[w.name].logs[0]
		last := len(l.batches) - 1
		l.end, l.batches = l.batches[last].BaseOffset(), l.batches[:last]
		for range 3 * w.random.IntN(2) {
			w.writeToKafka(0, kafka.NoProducerID, nil)
		}
		if w.work(plan.Complete) || !strings.Contains(w.process.runner.Problem(w.push()).Text, "has lost the pushed records") {
			w.fail("the stage is %s: %v", w.push().Stage, w.process.runner.Problem(w.push()))
		}
		w.checkHas("hawser", values(w.readHawser(w.name)), w.acked[0])
	})
}

func TestAFailoverLeavesAGapAfterTheSourceWasOpened(t *testing.T) {
	eachOutage(t, "", func(w *world) {
		w.reachFetching()
		w.writeToKafka(0, kafka.NoProducerID, nil)
		w.order(push.Command{Verb: push.Abandon, Topics: w.command.Topics, Gap: 10})
		w.reach(plan.Canceled)
		w.writeToHawser(0, kafka.NoProducerID)
		w.original[0] = w.readKafka(0)
		w.order(w.command)
		w.reach(plan.Complete)
		w.checkEnd(w.push())
	})
}

func TestStagingOfAnEarlierVersionBeginsAgain(t *testing.T) {
	eachOutage(t, "", func(w *world) {
		before := w.readHawser(w.name)
		w.reachFetching()
		rec := w.push()
		rec.Staging = "hawser.cut.old"
		for n, l := range w.kafka.topics[w.name].logs {
			l.start, rec.Parts[n].Cut = w.stops[n], kafka.NoOffset
			rec.Ranges = append(rec.Ranges, meta.OffsetRange{From: l.start, To: l.end})
		}
		w.reach(plan.Complete)
		w.checkHas("hawser", values(w.readHawser(w.name)), before)
	})
}

func TestALateFailbackLacksDeletionsOnlyIfTheSourceHasCompactedItsOwnRecords(t *testing.T) {
	eachOutage(t, "", func(w *world) {
		w.reachFetching()
		w.img.Topics[w.id].Configs, w.img.Mirrors[w.id].CaughtUpMs = map[string]string{"cleanup.policy": "compact"}, 1
		l, compacts := w.kafka.topics[w.name].logs[0], w.stops[0] > 0 && w.push().Parts[0].Base > w.stops[0] && w.chance(2)
		if compacts {
			l.batches = slices.DeleteFunc(l.batches, func(b batch.Batch) bool { return b.BaseOffset() == w.stops[0] })
		}
		w.reach(plan.Complete)
		if at := w.process.Image().Mirrors[w.id].CaughtUpMs; compacts != (at == 1) {
			w.fail("compacted: %v, caught up at %d", compacts, at)
		}
	})
}
