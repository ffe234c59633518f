//go:build bench

package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
)

// TestStandbyVerify compares the rate of 'mirror verify' with that of a consumer which reads the same topic from both Kafkas.
func TestStandbyVerify(t *testing.T) {
	const verification, consumer, rate, valueBytes = "mirror verify", "plain consumer", "MB a second from each Kafka", 1 << 10
	s := startSites(t, 3*steadyWidth)
	topic, records := s.topics[0], int64(envInt(t, "HAWSER_BENCH_MB", 512))<<20/valueBytes
	values := make([]byte, 1<<20)
	rand.Read(values)
	producer := client(t, s.a.bootstrap, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(64<<10))
	produceAll(t, producer, records, func(n int64) *kgo.Record {
		return &kgo.Record{Topic: topic, Partition: int32(n / 64 % steadyWidth), Value: values[n%1000*valueBytes:][:valueBytes]}
	})
	s.awaitStandby(t)
	syncDisk(t)
	m := sideBySide(t, []string{verification, consumer}, []string{rate}, func(t *testing.T, program string) (f figures) {
		began := time.Now()
		if program == verification {
			s.hawser.mustSay(t, "mirror verify "+topic, "EQUIVALENT")
		} else {
			var both sync.WaitGroup
			both.Go(func() { consumeRecords(t, s.a, topic, records) })
			both.Go(func() { consumeRecords(t, s.b, topic, records) })
			both.Wait()
		}
		f.add(rate, float64(records*valueBytes)/1e6/time.Since(began).Seconds())
		return f
	})
	atMost(t, "time of a verification, against a consumer", m.of(consumer, rate)/m.of(verification, rate), 1/0.8)
}

func consumeRecords(t *testing.T, k *kafkaBroker, topic string, records int64) {
	c := client(t, k.bootstrap, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer c.Close()
	for records > 0 {
		fetches := c.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Error(err)
			return
		}
		records -= int64(fetches.NumRecords())
	}
}

// TestStandbyLocks lets 500 users write to 100 topics, so that the standby gets 50,000 locks. Both times run from a command until its effect. Each
// run has new Kafkas.
func TestStandbyLocks(t *testing.T) {
	const creating, failover = "seconds to create the locks", "seconds of the failover"
	m := sideBySide(t, []string{thisVersion}, []string{creating, failover}, func(t *testing.T, _ string) (f figures) {
		s := startUnlinkedSites(t, 100*steadyWidth)
		users := []string{"User:app"}
		for len(users) < shrunk(t, 500) {
			users = append(users, fmt.Sprint("User:writer-", len(users)))
		}
		allowed := kadm.NewACLs().Allow(users...).Topics("*").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)
		if _, err := kadm.NewClient(s.a.client).CreateACLs(t.Context(), allowed); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		s.createLink(t)
		s.awaitLocks(t, len(users)*len(s.topics))
		f.add(creating, time.Since(began).Seconds())
		s.awaitStandby(t)
		s.a.kill()
		s.awaitStatus(t, "SOURCE DOWN")
		began = time.Now()
		s.hawser.mustSay(t, "link failover prod --yes", "FAILED OVER")
		f.add(failover, s.awaitOpen(t.Context(), t, s.b).Sub(began).Seconds())
		return f
	})
	atMost(t, failover+", against "+creating, m.of(thisVersion, failover)/m.of(thisVersion, creating), 2)
}

func (s *sites) awaitLocks(t *testing.T, want int) {
	locks := kadm.NewACLs().Deny().DenyHosts().Topics().Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)
	eventuallyAsked(t, copyWithin, "the standby has its locks", func(ctx context.Context) (bool, string) {
		found, err := kadm.NewClient(s.b.client).DescribeACLs(ctx, locks)
		if err != nil {
			return false, err.Error()
		}
		if n := len(found[0].Described); n < want {
			backoff.Sleep(ctx, 500*time.Millisecond)
			return false, fmt.Sprintf("%d of %d", n, want)
		}
		return true, ""
	})
}
