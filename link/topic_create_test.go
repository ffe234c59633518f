package link

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/test/stubtest"
)

const allTopics = `{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`

// Kafka handles the requests of a connection one by one, so a request for each partition would take 20 s here.
func TestAWideTopicOfABusySourceIsMirrored(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 100)
		r.source.end("t", 99, 7)
		r.link("l", settings.KeyStartSpec, "latest")
		r.source.Intercept(func(rq stubtest.Request) (fate stubtest.Fate) {
			if rq.Key() == kmsg.ListOffsets.Int16() {
				fate.Delay = 200 * time.Millisecond
			}
			return fate
		})
		r.mirror("l", "t")
		if first, last := r.part("t", 0).Offsets().LogStart, r.part("t", 99).Offsets().LogStart; first != 0 || last != 7 {
			t.Errorf("the partitions begin at %d and %d, want 0 and 7", first, last)
		}
	})
}

func TestAMirrorBeginsAtTheEndWhereAllRecordsAreOlder(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 3)
		r.source.end("t", 0, 5)
		r.source.end("t", 1, 3)
		start := time.Now().Add(-time.Minute)
		for range 2 {
			_, err := r.source.Write(stubtest.Admin, kafka.TopicPartition{Topic: "t", Partition: 1}, batch.Record{Timestamp: time.Now().UnixMilli()})
			r.source.must(err)
		}
		r.link("l", settings.KeyStartSpec, start.UTC().Format(time.RFC3339))
		r.mirror("l", "t")
		for p, want := range []kafka.Offset{5, 3, 0} {
			if got := r.part("t", int32(p)).Offsets().LogStart; got != want {
				t.Errorf("partition %d begins at %d, want %d", p, got, want)
			}
		}
	})
}

func TestAStartByTimeSkipsNoRecordThatArrivesDuringTheCreation(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 1)
		r.source.end("t", 0, 5)
		r.link("l", settings.KeyStartSpec, time.Now().Add(-time.Minute).UTC().Format(time.RFC3339))
		var requests atomic.Int32
		r.source.before(kmsg.ListOffsets, func() {
			if requests.Add(1) == 2 {
				_, err := r.source.Write(stubtest.Admin, kafka.TopicPartition{Topic: "t"}, batch.Record{Timestamp: time.Now().UnixMilli()})
				r.source.must(err)
			}
		})
		r.mirror("l", "t")
		if start := r.part("t", 0).Offsets().LogStart; start != 5 || requests.Load() < 2 {
			t.Errorf("begins at %d after %d requests, want 5, where the new record is", start, requests.Load())
		}
	})
}

func TestAutoMirroringTriesAFailedTopicAgainBeforeItsNextPeriod(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("t", 2)
		var isSlow atomic.Bool
		isSlow.Store(true)
		r.source.Intercept(func(rq stubtest.Request) (fate stubtest.Fate) {
			if rq.Key() == kmsg.ListOffsets.Int16() && isSlow.Load() {
				fate.Delay = create.AutoMax + time.Second
			}
			return fate
		})
		r.link("l", settings.KeyAutoCreate, "true", settings.KeyTopicFilters, allTopics, settings.KeyAutoCreateMs, "3600000")
		time.Sleep(create.AutoMax / 2)
		r.eventually("the first try fails", func() bool { return r.taskState(task.AutoCreateMirror) == task.StateInError })
		isSlow.Store(false)
		r.eventually("the second one works", func() bool { return r.taskState(task.AutoCreateMirror) == task.StateActive })
		r.eventually("both partitions are fetched", func() bool { return r.pool().fetches("t") == 2 })
	})
}
