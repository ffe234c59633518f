package life

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/test/aged"
	"github.com/hawserio/hawser/test/stubtest"
)

func historyVerbs(w *world) {
	// A shape such as 20x5@3h is 20 batches of one record, at each 5th offset, a second apart from 3 hours ago on.
	w.act("kafka history", func(args []string) {
		p := w.kafka.Partition(w.partition(args[0]))
		at := p.Bounds().End - 1
		for _, shape := range args[1:] {
			parts := strings.FieldsFunc(shape, func(r rune) bool { return r == 'x' || r == '@' })
			for i := range w.number(parts, 0) {
				at += kafka.Offset(w.number(parts, 1))
				ms := time.Now().Add(time.Duration(i)*time.Second - w.duration(parts[2])).UnixMilli()
				b, err := batch.Build(batch.Spec{BaseOffset: at, ProducerID: kafka.NoProducerID},
					[]batch.Record{{Offset: at, Key: fmt.Append(nil, at), Value: []byte("v"), Timestamp: ms}})
				w.must(err)
				p.Append(b)
			}
		}
	})
	w.act("target equals", func(args []string) {
		tp := w.partition(args[0])
		want, got := w.kafka.Partition(tp).FollowerRecords(), w.target.Load().Partition(tp).FollowerRecords()
		if !slices.EqualFunc(want, got, func(a, b batch.Record) bool { return fmt.Sprint(a) == fmt.Sprint(b) }) {
			w.fail("the target has %d records of %s, which are not the %d of the source", len(got), tp, len(want))
		}
	})
}

// oldTopic gives each partition of a new topic on Kafka a log, and returns the batches of all.
func (w *world) oldTopic(name string, partitions int, log aged.Log) (batches int64) {
	w.do("kafka create %s %d", name, partitions)
	for p := range int32(partitions) {
		for b := range log {
			w.kafka.Partition(kafka.TopicPartition{Topic: name, Partition: p}).Append(slices.Clone(b))
			batches++
		}
	}
	return batches
}

func TestCompressedBatchesAreJoinedOnlyIfWaitingCostsMore(t *testing.T) {
	for roundTrip, joins := range map[string]bool{"0s": false, "50ms": true} {
		simulate(t, 0, func(w *world) {
			w.script("target start", "network distance 10us", "network far "+roundTrip)
			batches := w.oldTopic("old", 4, aged.Events{Bytes: 300_000, Codec: batch.CodecGzip, Each: 100}.Log())
			var sent atomic.Int64
			w.target.Load().Observe(produced(func(topic string, _ batch.Batch) {
				if topic == "old" {
					sent.Add(1)
				}
			}))
			w.script("move --auto-mirror * --yes", "pass 20s", "target equals old")
			if n := sent.Load(); joins && n > batches/4 || !joins && n != batches {
				w.fail("at %s, %d batches were sent as %d", roundTrip, batches, n)
			}
		})
	}
}

func TestCommitsDoNotShareTheirWavesWithFillers(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("target start", "network distance 5ms", "kafka create high 8")
		for p := range 8 {
			w.script(fmt.Sprintf("kafka history high/%d 1x1000000@72h", p), fmt.Sprintf("kafka trim high/%d 999999", p))
		}
		w.oldTopic("commits", 1, aged.Commits(1500))
		target := w.target.Load()
		target.Intercept(slowFor("high", 3*time.Second, w.fateOf))
		offsetsIn := func(span string) kafka.Offset {
			from := target.Partition(w.partition("commits")).Bounds().End
			w.do("pass %s", span)
			return target.Partition(w.partition("commits")).Bounds().End - from
		}
		w.script("move --auto-mirror commits --yes", "until commits:COPYING")
		alone := offsetsIn("4s")
		w.script("hawser link update prod --auto-mirror commits,high", "until high:COPYING")
		if beside := offsetsIn("4s"); alone == 0 || beside < alone/2 {
			w.fail("%d offsets alone, and %d beside high starts", alone, beside)
		}
	})
}

// slowFor delays the appends to a topic.
func slowFor(topic string, delay time.Duration, others func(stubtest.Request) stubtest.Fate) func(stubtest.Request) stubtest.Fate {
	return func(r stubtest.Request) stubtest.Fate {
		fate := others(r)
		produced(func(name string, _ batch.Batch) {
			if name == topic {
				fate.Delay = delay
			}
		})(r, nil)
		return fate
	}
}

func TestTheStatusOfAMoveCorrectsItsPlan(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.do("target start")
		w.oldTopic("old", 1, aged.Events{Bytes: 12e6, Each: 1000}.Log())
		w.target.Load().Intercept(slowFor("old", 3*time.Second, w.fateOf))
		w.script("kafka create taken 1", "target create taken 2", "move --auto-mirror * --yes", "until old:COPYING", "pass 25s")
		flow := w.status().Flow.Target
		if flow.TopicsFailing != 1 || flow.Lag == nil || flow.LeftMs == nil {
			w.fail("the status has %+v", flow)
		}
		predicted, began := time.Duration(*flow.LeftMs)*time.Millisecond, time.Now()
		if *flow.Bytes/1e6 != 12 || *flow.BytesCopied == 0 || *flow.BytesPerSecond == 0 {
			w.fail("%d of %d bytes, at %d a second", *flow.BytesCopied, *flow.Bytes, *flow.BytesPerSecond)
		}
		for time.Since(began) < 2*predicted && *w.status().Flow.Target.Lag > 0 {
			w.do("pass 1s")
		}
		if took := time.Since(began); took < predicted*2/3 || took > predicted*3/2 {
			w.fail("%v were predicted, and it took %v", predicted, took)
		}
	})
}
