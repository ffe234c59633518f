package failback

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/link/switchover/undo"
	"github.com/hawserio/hawser/meta"
)

// asksToPrepare stores the command of the link, which syncs all groups.
func (w *world) asksToPrepare() {
	var err error
	w.settings, err = settings.Read("link", map[string]string{"bootstrap.servers": "kafka.invalid:9092", "consumer.offset.sync.enable": "true",
		"consumer.offset.group.filters": `{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`})
	w.must(err)
	w.put(meta.PutSwitchover(meta.Switchover{Link: linkID, Step: string(plan.StepCopying), Return: &meta.Return{AtMs: time.Now().UnixMilli()}}))
}

func (w *world) standsBy() string {
	w.asksToPrepare()
	return w.returnsWhole(plan.Copying)
}

// releases is 'hawser link release' while hawser is down.
func (w *world) releases() {
	w.process.stop()
	ctx := context.Background()
	operator := target{w, &process{ctx: ctx}}
	u, err := undo.Read(ctx, operator, w.push().Standby.Undo)
	w.must(err)
	final, err := u.Begin(ctx, operator)
	w.must(err)
	w.must(final.Finish(ctx, operator))
	w.start()
}

func TestTheGroupsOfAStandbyWaitForTheirOutput(t *testing.T) {
	playFar(t, 1, func(w *world) {
		w.groups["g"] = []kafka.Offset{0}
		w.standsBy()
		w.here("in=1 in=2")
		w.groups["g"][0] = 7
		back := w.turnTo(w.ledgerOf("u"))
		w.writeToHawser(0, 9) // an open transaction delays the copy of the output
		w.here("out=1 out=2")
		back()
		w.idle()
		w.same("0 2 true", w.offsetThere("g"), len(w.readKafka(0)), time.Since(w.process.runner.Standby().At) > 10*time.Second)
		_, _ = w.process.AbortOn(w.process.ctx, "u")
		w.idle()
		w.same("7", w.offsetThere("g"))
	})
}

func TestAStandbyHasTheRightValuesAndCompacts(t *testing.T) {
	for _, wait := range []time.Duration{0, 24 * time.Hour} {
		play(t, map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "0"}, "k=old gone=old", func(w *world) {
			w.there("k=wrong gone extra=wrong")
			w.here("a=1 a=2 a=3")
			w.beforeRequest = func() {
				if l := w.first(); stored.StageOf(w.push()) == plan.Copying && l.end > 22 {
					for i, b := range l.batches { // the cleaner is faster than the comparison
						if b.BaseOffset() == 22 && b.Count() == 3 {
							l.batches[i], _ = b.Rebuild([]batch.Record{{Offset: 24, Timestamp: b.MaxTimestamp(), Key: []byte("a"), Value: []byte("3")}}, batch.NoHorizon)
						}
					}
				}
			}
			for range 2 {
				w.standsBy()
				w.same("[old old wrong  wrong  old old 3] 0 true", values(w.readKafka(0)), w.kafka.topics[w.name].configs["min.compaction.lag.ms"],
					w.push().Standby.Repaired)
				w.cancel()
				w.checkRestored()
			}
			w.standsBy()
			time.Sleep(wait)
			w.returnsWhole(plan.Complete)
			w.same("map[a:3 extra: gone:old k:old]", w.table())
			w.checkRestored()
		})
	}
}

func TestPurgedRecordsCostNoMarkers(t *testing.T) {
	for _, interrupted := range []bool{false, true} {
		play(t, nil, "a=1", func(w *world) {
			w.first().start = 1
			b, err := batch.Filler(100_000, time.Now().UnixMilli())
			w.must(err)
			appended, err := w.part(w.id, 0).Append(w.process.ctx, batch.Batches(b), nil)
			w.must(err)
			w.here("a=2")
			_, err = w.part(w.id, 0).DeleteRecords(appended.Next)
			w.must(err)
			w.beforeRequest = func() {
				if interrupted && w.first().end > 1 {
					w.beforeRequest = nil
					w.process.crash()
				}
			}
			w.contains(w.standsBy(), "Purges:true")
			if interrupted {
				w.releases()
				w.same("0 true", len(w.readKafka(0)), w.first().end > 1)
				return
			}
			w.returnsWhole(plan.Complete)
			w.same("[2] [2] true", values(w.readKafka(0)), values(w.readHawser(w.name)), len(w.first().batches) < 10)
		})
	}
}

// The copy falls behind the purges of a repartition topic, while the output of the records that the source has is still on its way.
func TestAStandbyKeepsPurgedInputUntilItHasTheOutput(t *testing.T) {
	for _, c := range []struct {
		missed   int
		restarts bool
	}{{100_000, false}, {10, true}, {0, true}} {
		playFar(t, 1, func(w *world) {
			w.kafka.deleteTopic(w.name) // the failback creates it, so it follows the log start
			w.here("in=1")
			w.standsBy()
			back := w.turnTo(w.ledgerOf("u"))
			w.writeToHawser(0, 9) // an open transaction delays the copy of the output
			w.here("out=1")
			back()
			if c.restarts {
				w.process.stop()
				w.start()
			}
			part := w.part(w.id, 0)
			if c.missed > 0 {
				b, err := batch.Filler(c.missed, time.Now().UnixMilli())
				w.must(err)
				_, err = part.Append(w.process.ctx, batch.Batches(b), nil)
				w.must(err)
			}
			w.here("in=2")
			_, err := part.DeleteRecords(part.Offsets().LogEnd - 1)
			w.must(err)
			w.idle()
			w.same("[1]", values(w.readKafka(0)))
			_, _ = w.process.AbortOn(w.process.ctx, "u")
			w.idle()
			w.same("[2] true true", values(w.readKafka(0)), len(w.first().batches) < 20, time.Since(w.process.runner.Standby().At) < 10*time.Second)
			w.returnsWhole(plan.Complete)
		})
	}
}

func TestAFailbackReadsBackAtTheRateOfItsLink(t *testing.T) {
	const rate, seconds = 100_000, 40
	playFar(t, 1, func(w *world) {
		w.standsBy()
		w.settings.Fetch.RateMax = rate
		w.here(strings.Repeat("a="+strings.Repeat("v", rate/5)+" ", 5*seconds))
		began := time.Now()
		for i := 0; i < 1000 && !w.process.runner.Standby().At.After(began); i++ {
			time.Sleep(w.process.runner.Step(w.process.ctx))
		}
		if took := time.Since(began).Seconds(); took < seconds-2 || took > 2*seconds {
			w.fail("the copy took %.1f s, want about %d s", took, seconds)
		}
		w.returnsWhole(plan.Complete)
	})
}

func TestOldBatchesShareTheirRoundTripsAndCrossTwice(t *testing.T) {
	const batches, size = 1000, 8000
	playFar(t, 1, func(w *world) {
		w.standsBy()
		w.here("a=1")
		w.idle()
		w.here(strings.Repeat("a="+strings.Repeat("v", size)+" ", batches))
		time.Sleep(24 * time.Hour)
		w.trips, w.crossed = 0, 0
		for i := 0; i < 100 && w.first().end < 6+batches; i++ {
			w.process.runner.Step(w.process.ctx)
		}
		trips := w.trips
		w.returnsWhole(plan.Complete)
		t.Logf("%d round trips, and %d bytes", trips, w.crossed)
		w.same("true true true", trips < batches/20, w.crossed < batches*size*21/10,
			bytes.Equal(slices.Concat(w.batchesOf(w.name, 0)...), slices.Concat(w.first().batches...)))
	})
}

func TestJoinedBatchesFitIntoSmallSegments(t *testing.T) {
	play(t, map[string]string{"segment.bytes": "200"}, "a=1", func(w *world) {
		w.here(strings.Repeat("a=2 ", 50))
		w.does(push.Command{}, plan.Complete)
	})
}

// A standby is prepared under all faults. Then it is released, or the link returns.
func TestStandbys(t *testing.T) {
	_, _ = batch.Filler(1, 0) // as in run
	for seed := 0; seed < tier.Size("HAWSER_STANDBY_RUNS", 60, 4000) && !t.Failed(); seed++ {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(uint64(seed))
			w.gap = 30
			w.setUpMirrors("u")
			defer func() { w.process.stop() }()
			w.transact()
			w.failOver()
			for range w.eachTopic {
				w.writeToKafka(0, kafka.NoProducerID, nil)
				w.noteOriginal()
			}
			w.asksToPrepare()
			w.order(push.Command{Verb: push.Failback, Whole: &push.Whole{}, Prepare: true, Topics: []string{"t", "u"}})
			w.faulty = true
			for range 20 + w.random.IntN(60) {
				w.step(w.useHawser)
			}
			w.faulty = false
			w.process.planCrash(0)
			w.idle()
			w.idle()
			if seed%3 == 0 {
				w.releases()
				w.idle()
				delete(w.kafka.topics, undo.Marker(w.push().Standby.Undo))
				w.kafka.acls = plan.WithoutACLs(w.kafka.acls, []plan.ACL{undo.Mark(w.push().Standby.Undo)})
				w.checkRestored()
			} else {
				w.returnsWhole(plan.Complete)
				for range w.eachTopic {
					w.checkEnd(w.push())
				}
			}
			if w.Failure != "" {
				t.Errorf("seed %d:\n%s", seed, strings.Join(w.Trace, "\n"))
			}
		})
	}
}

func TestAStandbyThatHasDeletedRecordsSurvivesAPowerCut(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		for _, record := range []string{"a=2", "a=3", "a=4"} {
			w.here(record)
			w.standsBy()
		}
		w.first().start = 22
		w.first().lose(len(w.first().batches) - 1)
		w.reach(plan.PushFailed)
		w.idle()
		w.standsBy()
		w.returnsWhole(plan.Complete)
		w.same("[3 4] [1 2 3 4]", values(w.readKafka(0)), values(w.readHawser(w.name)))
	})
}
