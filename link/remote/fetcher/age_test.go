package fetcher_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/test/stubtest"
)

// TestResponsesForOtherPartitionsDoNotMakeAMirrorYounger checks rule X3 for a partition that fails while its connection works.
func TestResponsesForOtherPartitionsDoNotMakeAMirrorYounger(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 2)
		p := b.stub.Partition(zero)
		p.Produce(1, "v")
		target := stubtest.NewTarget(0)
		target.Manual = true
		b.list = []fetcher.Assignment{{Source: zero, SourceID: topicID, Mirror: zero, Target: target}}
		other := b.mirror(topicID, one)[0]
		b.reach(target, 1)
		target.Sync()
		synced := time.Now()
		eventually.True(t, "an idle partition stays caught up", func() bool { return b.pool.Status(zero).CaughtUp.After(synced) })

		p.Deny(kafka.TopicAuthorizationFailed)
		b.await(fetcher.Failed, 0)
		p.Produce(1, "missing")
		missing := time.Now()
		for i := range kafka.Offset(2) {
			b.stub.Partition(one).Produce(1, "v")
			b.reach(other, i+1)
		}
		p.Deny(0)
		b.reach(target, 2)
		if s := b.pool.Status(zero); s.CaughtUp.After(missing) {
			t.Errorf("the mirror counts as caught up %v after the source got a record that is not synced", s.CaughtUp.Sub(missing))
		}
	})
}

// late is a source whose responses take long to arrive, or are emptied by a quota.
type late struct {
	fetcher.Source
	delay     *atomic.Int64
	throttled *atomic.Bool
}

type lateSession struct {
	fetcher.Session
	source late
}

func (l late) Session(ctx context.Context, broker int32) (fetcher.Session, error) {
	s, err := l.Source.Session(ctx, broker)
	return lateSession{s, l}, err
}

func (s lateSession) Fetch(ctx context.Context, wanted []fetcher.Want, ask fetcher.Ask) ([]fetcher.Fetched, error) {
	if s.source.throttled.Load() && ask.Withheld != nil {
		time.Sleep(time.Second)
		*ask.Withheld = true
		return nil, nil
	}
	answers, err := s.Session.Fetch(ctx, wanted, ask)
	time.Sleep(time.Duration(s.source.delay.Load()))
	return answers, err
}

// TestTheRPOCoversEveryMissingRecord checks rule X3 for responses that say nothing about the time of their arrival.
func TestTheRPOCoversEveryMissingRecord(t *testing.T) {
	for name, begin := range map[string]func(late){
		"slow network": func(l late) { l.delay.Store(int64(3 * time.Second)) },
		"quota":        func(l late) { l.throttled.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b := newBench(t, 1, nil)
				source := late{b.cluster, new(atomic.Int64), new(atomic.Bool)}
				b.pool = fetcher.New(source, fetcher.Config{MaxWait: 200 * time.Millisecond, MinBytes: 1, Backoff: time.Second,
					MetadataAge: time.Hour, ResponseMax: 1 << 20, PartitionMax: 1 << 20}, b.note)
				b.Cleanup(b.pool.Close)
				b.stub.Create("t", topicID, 1)
				target := b.mirror(topicID, zero)[0]
				eventually.True(t, "it is caught up", func() bool { return !b.pool.Status(zero).CaughtUp.IsZero() })
				begin(source)
				var written []time.Time
				for range 20 {
					time.Sleep(700 * time.Millisecond)
					if has := int(target.Offsets().HighWatermark); has < len(written) && b.pool.Status(zero).CaughtUp.After(written[has]) {
						t.Fatalf("the mirror counts as caught up %v after record %d, which it lacks", b.pool.Status(zero).CaughtUp.Sub(written[has]), has)
					}
					b.stub.Partition(zero).Produce(1, "v")
					written = append(written, time.Now())
				}
				source.delay.Store(0)
				source.throttled.Store(false)
				eventually.True(t, "it catches up again", func() bool { return b.pool.Status(zero).CaughtUp.After(written[19]) })
			})
		})
	}
}

func TestAnEmptyResponseUnderAQuotaProvesNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.mirror(topicID, zero)
		eventually.True(t, "it is caught up", func() bool { return !b.pool.Status(zero).CaughtUp.IsZero() })
		b.stub.Broker(1).Throttle(time.Second)
		time.Sleep(time.Second)
		throttled := time.Now()
		time.Sleep(5 * time.Second)
		if s := b.pool.Status(zero); s.CaughtUp.After(throttled) || !s.LastContact.After(throttled) {
			t.Errorf("throttled since %v: caught up at %v, last contact at %v", throttled, s.CaughtUp, s.LastContact)
		}
	})
}
