package failback

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/link/switchover/replay"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// returnsWhole fails all topics back as their link does, and returns what the command says.
func (w *world) returnsWhole(until plan.Stage) string {
	cmd := push.Command{Verb: push.Failback, Whole: &push.Whole{}, Prepare: true, LiveWins: true, Principal: w.command.Principal}
	for _, l := range w.ledgers {
		cmd.Topics = append(cmd.Topics, l.name)
	}
	outcomes, err := w.process.runner.Command(w.process.ctx, cmd)
	w.must(err)
	w.log("%+v", outcomes)
	w.idle()
	w.idle()
	if until == plan.Complete {
		w.must(w.process.runner.Finish(w.process.ctx))
		w.idle()
		w.put(meta.PutSwitchover(meta.Switchover{Link: linkID, Step: string(plan.StepOpening)}))
		w.idle()
	}
	w.reach(until)
	return fmt.Sprintf("%+v", outcomes)
}

func (w *world) contains(said string, words ...string) {
	for _, word := range words {
		if !strings.Contains(said, word) {
			w.fail("%q is not in %s", word, said)
		}
	}
}

type readable struct {
	source.Client
	to target
}

func (r readable) Partition(ctx context.Context, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (source.Partition, error) {
	return r.to.Partition(ctx, tp, id, refresh)
}

func (readable) Groups(context.Context) ([]string, error) { return nil, nil }

// replays returns the outcomes as text, and the values that Kafka's first partition has got.
func (w *world) replays(cmd replay.Command) (said string, written []string) {
	before, to := len(w.readKafka(0)), target{w, w.process}
	w.img.LinkIDs["link"] = linkID
	r := &replay.Replayer{Broker: w.process.broker,
		Source: func(kafka.TopicID) (source.Client, error) { return readable{to: to}, nil },
		Target: func(kafka.TopicID, map[string]string) (replay.Partitions, error) { return to, nil }}
	outcomes, err := r.Run(w.process.ctx, cmd)
	w.must(err)
	w.log("%+v", outcomes)
	return fmt.Sprintf("%+v", outcomes), values(w.readKafka(0)[before:])
}

// begins opens a transaction on Kafka with one record.
func (w *world) begins(producer kafka.ProducerID, key, value string) {
	b, err := batch.Build(batch.Spec{ProducerID: producer, Transactional: true},
		[]batch.Record{{Key: []byte(key), Value: []byte(value), Timestamp: time.Now().UnixMilli()}})
	w.must(err)
	_, err = w.first().produce(b)
	w.must(err)
}

// counted plays an outage of an exactly-once counter. Its second transaction is open at the failover, and then commits on Kafka with offset 3 of
// the input. Group "reader" has read all results before it, and "slow" none.
func counted(t *testing.T, scenario func(w *world, in func(topic string, do func()))) {
	t.Helper()
	_, _ = batch.Filler(1, 0) // as in run
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.gap, w.clientsStopped = 20, true
		w.setUpMirrors("out", "state")
		defer func() { w.process.stop() }()
		in := func(topic string, do func()) {
			defer w.turnTo(w.ledgerOf(topic))()
			do()
		}
		reads := func(group string, offset kafka.Offset) {
			w.groups[group] = make([]kafka.Offset, w.partitions)
			w.commitThere(group, offset)
		}
		w.there("a=1")
		reads("g", 1)
		w.kafka.topics["state"].configs["cleanup.policy"] = "compact"
		for _, topic := range []string{"out", "state"} {
			in(topic, func() {
				w.begins(6, "count", "1")
				w.endOnKafka(w.first(), 6, batch.Commit)
				w.begins(7, "count", "3")
				w.there("other=mirrored")
			})
		}
		in("out", func() {
			reads("reader", 4)
			reads("slow", 0)
		})
		w.failOver()
		time.Sleep(time.Hour)
		w.there("a=2 a=3")
		w.commitThere("g", 3)
		for _, topic := range []string{"out", "state"} {
			in(topic, func() {
				w.endOnKafka(w.first(), 7, batch.Commit)
				w.begins(8, "count", "4")
				w.endOnKafka(w.first(), 8, batch.Commit)
			})
		}
		scenario(w, in)
		if w.Failure != "" {
			t.Errorf("\n%s", strings.Join(w.Trace, "\n"))
		}
	})
}

func TestStateAndGroupsFollowHawser(t *testing.T) {
	counted(t, func(w *world, in func(string, func())) {
		w.contains(w.returnsWhole(plan.Complete), "Transactional:2", "groups 'slow' are still before")
		w.same("1", w.offsetThere("g"))
		in("out", func() {
			w.same("[1 3 mirrored 4] [1 3 mirrored 4] 7 0", values(w.readKafka(0)), values(w.readHawser("out")), w.offsetThere("reader"), w.offsetThere("slow"))
			w.same("2", w.push().Parts[0].Cut)
			said, written := w.replays(replay.Command{Link: "link"})
			w.contains(said, "written in transactions")
			w.same("[]", written)
			_, written = w.replays(replay.Command{Topics: []string{"out"}})
			w.same("[3 4]", written)
		})
		in("state", func() {
			l := w.first()
			w.same("map[count:1 other:mirrored] true", w.table(), l.batches[len(l.batches)-1].MaxTimestamp() == l.batches[0].MaxTimestamp())
		})
	})
}

func TestASingleTopicKeepsACommittedTransactionOnlyIfAsked(t *testing.T) {
	counted(t, func(w *world, in func(string, func())) {
		in("state", func() {
			w.says(push.Command{LiveWins: true}, "Code:400", "--accept-difference")
			w.does(push.Command{LiveWins: true, AcceptDifference: true}, plan.Complete, "gets both")
		})
		w.does(push.Command{}, plan.Complete)
		w.same("1", w.offsetThere("g"))
	})
}

func TestGroupsKeepTheirOffsetsUntilTheLinkWritesSomething(t *testing.T) {
	for later, want := range map[string]string{"": "3", "a=4": "1"} {
		play(t, nil, "a=1", func(w *world) {
			w.there("a=2 a=3")
			w.commitThere("g", 3)
			w.returnsWhole(plan.Copying)
			w.here(later)
			w.returnsWhole(plan.Complete)
			w.same(want, w.offsetThere("g"))
			if said, _ := w.replays(replay.Command{Link: "link"}); later != "" {
				w.contains(said, "get those again: 'g' 2")
			}
		})
	}
}

func TestAnOverwrittenValueCanBeReplayed(t *testing.T) {
	play(t, compacted, "k=old", func(w *world) {
		w.there("k=new")
		w.returnsWhole(plan.Complete)
		w.same("map[k:old]", w.table())
		w.first().batches = w.first().batches[2:] // the cleaner
		for _, want := range []string{"[new]", "[]"} {
			_, written := w.replays(replay.Command{Topics: []string{w.name}, OverwriteKeys: true})
			w.same(want, written)
		}
	})
}

func TestALostTailIsAppended(t *testing.T) {
	for _, second := range []push.Command{{}, translated} {
		play(t, nil, "a=1 a=2 a=3", func(w *world) {
			w.first().lose(1)
			w.commitThere("g", 3)
			w.does(prepared, plan.Copying, "the 2 mirrored offsets")
			w.cancel()
			w.does(second, plan.Complete)
			w.same("[1 2 3] 3 true", values(w.readKafka(0)), w.offsetThere("g"), bytes.Equal(slices.Concat(w.batchesOf(w.name, 0)...), slices.Concat(w.first().batches...)))
		})
	}
	play(t, nil, strings.Repeat("a=1 ", 100), func(w *world) {
		w.first().lose(1)
		w.there("x=9")
		w.says(push.Command{}, "Code:400", "at offset 1, which was mirrored")
	})
}

func TestRescuedRecordsAreNotDroppedInSilence(t *testing.T) {
	play(t, nil, "a=1 a=2", func(w *world) {
		whole := push.Command{Whole: &push.Whole{}, Prepare: true, ValidateOnly: true}
		w.first().start = 2
		w.says(whole, "Code:0") // as after a purge by Kafka Streams
		w.kafka.topics[w.name].configs["retention.ms"] = "1"
		w.img.Mirrors[w.id].Spared = &meta.Spared{Severe: true}
		w.says(whole, "Code:400", "has deleted the records from offset 0 to 1")
		whole.AcceptDifference = true
		w.says(whole, "Code:0", "does not get back", "set retention.ms=604800000")
	})
}

func TestExpiredMembersDoNotBlockALink(t *testing.T) {
	for runs, want := range map[bool]plan.Stage{false: plan.Complete, true: plan.Locking} {
		play(t, nil, "a=1", func(w *world) {
			w.here("a=2")
			w.kafka.members = map[string]bool{"g": runs}
			w.contains(w.returnsWhole(""), "Code:400") // the group may have stayed on Kafka
			w.groups["g"][0] = 22
			w.contains(w.returnsWhole(want), "Remove the old members")
			w.same(fmt.Sprint(runs, true), len(w.readKafka(0)) == 1, w.kafka.lets(application, w.name))
		})
	}
}

func TestAKeyIsRepairedWhoseAbortedRecordWasCleanedAway(t *testing.T) {
	counted(t, func(w *world, in func(string, func())) {
		in("state", func() {
			w.first().lose(5) // only the transaction that was open stays
			compacting := partitionConfig
			compacting.Retain = retain.Policy{Compact: true, MaxLagMs: math.MaxInt64}
			w.process.owner.Configure(w.id, compacting)
			for range 3 { // the last pass removes the marker too
				time.Sleep(2 * time.Hour)
				w.here("other=live")
				_, err := w.part(w.id, 0).Compact(w.process.ctx, time.Now(), partition.Compaction{KeyBytes: 1 << 20})
				w.must(err)
			}
			w.same("map[count:1 other:live]", w.table())
			w.returnsWhole(plan.Complete)
			w.same("[1 3 mirrored 1 live live 1] map[count:1 other:live]", values(w.readKafka(0)), w.table())
		})
	})
}
