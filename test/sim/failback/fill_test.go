package failback

import (
	"fmt"
	"maps"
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
	"github.com/hawserio/hawser/partition"
)

var applicationReads = plan.ACL{ResourceType: "TOPIC", Resource: firstTopic, PatternType: "LITERAL", Principal: application, Host: "*",
	Operation: "READ", Permission: "ALLOW"}

// playSparse gives hawser a compacted mirror topic with many holes, and a link to push it. Each record has its own key.
func playSparse(t *testing.T, seed int, scenario func(*world)) {
	t.Helper()
	playCompacted(t, seed, (*world).mirrorSparse, scenario)
}

func playCompacted(t *testing.T, seed int, mirror func(w *world, partition int), scenario func(*world)) {
	t.Helper()
	_, _ = batch.Filler(1, 0) // as in run
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(uint64(seed))
		w.intrudes, w.clientsStopped = false, true
		w.command = push.Command{Verb: push.Create, Topics: []string{w.name}, Principal: "User:hawser"}
		w.startHawser(meta.RoleMirror, map[string]string{"link.mode": "PUSH"})
		defer func() { w.process.stop() }()
		w.img.Topics[w.id].Configs = maps.Clone(compacted)
		w.kafka.acls = append(w.kafka.acls, applicationReads)
		for n := range w.partitions {
			mirror(w, n)
		}
		scenario(w)
		if w.Failure != "" {
			t.Errorf("seed %d\n%s", seed, strings.Join(w.Trace[max(len(w.Trace)-60, 0):], "\n"))
		}
	})
}

func (w *world) mirrorSparse(n int) {
	part, ms := w.part(w.id, n), time.Now().Add(-time.Duration(w.random.IntN(24))*time.Hour-time.Minute).UnixMilli()
	var at kafka.Offset
	for range 20 {
		var records []batch.Record
		size := []int{1, 1, 1, 1000}[w.random.IntN(4)]
		for range 40 {
			if size == 1 || len(w.acked[n]) < 600 {
				at += kafka.Offset(1 + w.random.IntN(9) + 20_000*(w.random.IntN(1500)/1499))
			}
			value := fmt.Sprintf("%0*d", size, at)
			records = append(records, batch.Record{Offset: at, Key: []byte(fmt.Sprint(at)), Value: []byte(value), Timestamp: ms})
			w.acked[n], at, ms = append(w.acked[n], record{at, value}), at+1, ms+int64(w.random.IntN(3))
		}
		b, err := batch.Build(batch.Spec{BaseOffset: records[0].Offset, ProducerID: kafka.NoProducerID}, records)
		w.must(err)
		now := part.Offsets()
		w.must(part.AppendMirrored(w.process.ctx, partition.Mirrored{Generation: now.Generation, FetchedAt: now.LogEnd, Batches: batch.Batches(b)}))
	}
	w.must(part.WaitSynced(w.process.ctx, at))
}

// watchFillers lets the cleaners work now and then, and fails if the application could read a filler from any replica.
func (w *world) watchFillers() {
	topic := w.kafka.topics[w.name]
	if topic == nil {
		return
	}
	locked := slices.ContainsFunc(w.kafka.acls, func(a plan.ACL) bool { return a.IsReadLock() && a.Principal == application })
	for n, l := range topic.logs {
		if topic.configs["cleanup.policy"] == "compact" && w.chance(25) {
			w.clean(l)
		}
		if !locked && slices.ContainsFunc(l.follower().batches, func(b batch.Batch) bool { return b.NextOffset() > l.start && lacksKey(b) }) {
			w.fail("the application can read a filler in partition %d", n)
		}
	}
}

func (w *world) fillStep() plan.FillStep {
	if rec := w.push(); rec != nil && rec.Merged().Fill != nil {
		return plan.FillStep(rec.Merge.Fill.Step)
	}
	return ""
}

func TestFillersAreNeverSeen(t *testing.T) {
	canceled := 0
	for seed := range tier.Size("HAWSER_FILL_SEEDS", 25, 500) {
		playSparse(t, seed, func(w *world) {
			w.beforeRequest = w.watchFillers
			for step := 0; step < 2*stepsMax && w.Failure == "" && stored.StageOf(w.push()) != plan.Complete; step++ {
				w.faulty = step < faultySteps
				w.step(func() {
					switch rec := w.push(); {
					case rec == nil, stored.StageOf(rec) == plan.Canceled:
						w.order(w.command)
					case stored.StageOf(rec) == plan.PushFailed:
						w.fail("the push has failed: %s", rec.ErrorText)
					case w.fillStep().MayShow() && w.fillStep() != plan.Cleaning && w.fault(40):
						w.order(push.Command{Verb: push.Delete, Topics: w.command.Topics})
						canceled++
					case stored.StageOf(rec) == plan.Canceling:
						w.stalls = nil // a late batch names its topic by name, and would end the next push
					case !rec.Finish:
						w.finish()
					}
				})
			}
			w.same("COMPLETE CLEANED", stored.StageOf(w.push()), w.fillStep())
			if w.Failure != "" {
				return
			}
			w.watchFillers()
			for n := range w.partitions {
				w.checkPushed(n, plan.SameOffsets, w.readKafka(n))
			}
			w.same("map[cleanup.policy:compact] 2", w.kafka.topics[w.name].configs, len(w.kafka.acls))
		})
	}
	if canceled == 0 {
		t.Error("no push was canceled while it had fillers")
	}
}

func TestATopicWithFillersAndAForeignRecordStaysLocked(t *testing.T) {
	playSparse(t, 1, func(w *world) {
		w.says(push.Command{Verb: push.Create}, "Code:0", "without a key", "READ")
		w.idle()
		w.same("CLEANING", w.fillStep())
		w.there("foreign=1")
		w.does(push.Command{Verb: push.Delete}, plan.Canceling, "Delete the incomplete copy")
		w.watchFillers()
		if text := w.info().Problem.Text; !strings.Contains(text, "delete the topic yourself") {
			w.fail("the push says %q", text)
		}
		w.kafka.deleteTopic(w.name)
		w.idle()
		w.same("true 2", w.push() == nil, len(w.kafka.acls))
	})
}

func TestMarkersReplaceFillersThatCouldBeSeenOrWouldStay(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"lets everybody read":   func(w *world) { w.kafka.acls[1].Principal = "User:*" },
		"the topic has no lock": func(w *world) { w.kafka.acls[0].Principal = "User:*" },
		"refuses segment.ms":    func(w *world) { w.kafka.refused = []string{"segment.ms=1"} },
		"could not delete":      func(w *world) { w.beforeRequest = func() { w.kafka.noDeletions = w.kafka.topics[w.name] != nil } },
		"min.compaction.lag":    func(w *world) { w.img.Topics[w.id].Configs["min.compaction.lag.ms"] = "1000" },
		"":                      func(w *world) { w.addTopic(w.name, int32(w.partitions), compacted) }, // of the user
	} {
		playSparse(t, 1, func(w *world) {
			prepare(w)
			w.does(push.Command{Verb: push.Create}, plan.Copying)
			if warnings := strings.Join(w.push().Warnings, " "); w.fillStep() != "" || !strings.Contains(warnings, name) {
				w.fail("the push is at %q, and warns: %s", w.fillStep(), warnings)
			}
			if name == "" {
				w.same("compact", w.kafka.topics[w.name].configs["cleanup.policy"])
			}
			w.checkPushed(0, plan.SameOffsets, w.readKafka(0))
		})
	}
}

// mirrorCommits gives a partition a transaction for each timestamp. Their markers have the present time.
func (w *world) mirrorCommits(n int, stamps []int64) {
	part, spec := w.part(w.id, n), batch.Spec{ProducerID: 7, Transactional: true}
	var all batch.Batches
	for i, ms := range stamps {
		spec.BaseOffset, spec.BaseSequence = kafka.Offset(2*i), int32(i)
		b, err := batch.Build(spec, []batch.Record{{Offset: spec.BaseOffset, Key: fmt.Append(nil, i), Value: []byte("v"), Timestamp: ms}})
		w.must(err)
		w.acked[n] = append(w.acked[n], record{spec.BaseOffset, "v"})
		spec.BaseOffset++
		all = append(append(all, b...), batch.BuildMarker(spec, batch.Commit, 0, time.Now().UnixMilli())...)
	}
	now := part.Offsets()
	w.must(part.AppendMirrored(w.process.ctx, partition.Mirrored{Generation: now.Generation, FetchedAt: now.LogEnd, Batches: all}))
	w.must(part.WaitSynced(w.process.ctx, spec.BaseOffset+1))
}

// Kafka Streams gives its records the time of their event. While segment.ms is 1, each commit would get a segment of its own.
func TestFewRecordsAreWrittenWhileEachBeginsASegment(t *testing.T) {
	const commits = 600
	for want, stamp := range map[string]func(i int64) int64{
		"1194 1195": func(i int64) int64 { return 10 * i },
		"20 21":     func(i int64) int64 { return i + map[int64]int64{10: 2 * commits}[i] }, // one from the future
		"none":      func(i int64) int64 { return map[int64]int64{10: 100, commits - 1: 101}[i] },
	} {
		playCompacted(t, 1, func(w *world, n int) {
			var stamps []int64
			for i := range int64(commits) {
				stamps = append(stamps, time.Now().Add(-time.Hour).UnixMilli()+stamp(i))
			}
			w.mirrorCommits(n, stamps)
		}, func(w *world) {
			w.does(push.Command{Verb: push.Create}, plan.Copying)
			got := "none"
			if fill := w.push().Merged().Fill; fill != nil {
				got = fmt.Sprint(fill.Parts[0].To, fill.Parts[0].Rolled)
			}
			w.same(want, got)
		})
	}
}

// On a slow Kafka, each marker that is written while segment.ms is 1 gets a segment of its own.
func TestFewMarkersAreWrittenWhileEachBeginsASegment(t *testing.T) {
	playCompacted(t, 1, func(w *world, n int) {
		part := w.part(w.id, n)
		var at kafka.Offset
		for i, count := range []int{600, 20, 20, 1} {
			var records []batch.Record
			for range count {
				at += 100
				records = append(records, batch.Record{Offset: at, Key: fmt.Append(nil, at), Value: []byte("v"),
					Timestamp: time.Now().Add(time.Duration(i-5) * time.Minute).UnixMilli()})
			}
			b, err := batch.Build(batch.Spec{BaseOffset: records[0].Offset, ProducerID: kafka.NoProducerID}, records)
			w.must(err)
			now := part.Offsets()
			w.must(part.AppendMirrored(w.process.ctx, partition.Mirrored{Generation: now.Generation, FetchedAt: now.LogEnd, Batches: batch.Batches(b)}))
		}
		w.must(part.WaitSynced(w.process.ctx, at+1))
	}, func(w *world) {
		w.does(push.Command{Verb: push.Create}, plan.Copying)
		part := stored.FillPart(w.push(), 0)
		w.same("64100 64101", part.To, part.Rolled)
	})
}

// A tool such as Strimzi removes the configs that it does not know. Without segment.ms, the last fillers stay in the newest segment.
func TestFillersAreCleanedAfterAToolHasResetSegmentMs(t *testing.T) {
	for resets := 1; resets <= 2; resets++ {
		for _, restarts := range []bool{false, true} {
			playSparse(t, 1, func(w *world) { // each try needs a last batch with few holes, which this seed has
				left, armed := resets, true
				w.beforeRequest = func() {
					w.watchFillers()
					if w.fillStep() != plan.Rolling {
						armed = true
					} else if armed && left > 0 {
						delete(w.kafka.topics[w.name].configs, "segment.ms")
						left, armed = left-1, false
					}
				}
				w.says(push.Command{Verb: push.Create}, "Code:0")
				for last, steps := w.fillStep(), 0; steps < 400 && w.fillStep() != plan.Cleaned; steps++ {
					w.process.runner.Step(w.process.ctx)
					time.Sleep(250 * time.Millisecond)
					if restarts && w.fillStep() != last {
						w.process.stop()
						w.start()
					}
					last = w.fillStep()
				}
				w.same("CLEANED 0", w.fillStep(), left)
				w.warns(w.push().Warnings, "changed segment.ms", "Strimzi")
				w.idle()
				for n := range w.partitions {
					w.checkPushed(n, plan.SameOffsets, w.readKafka(n))
				}
				w.watchFillers()
			})
		}
	}
}
