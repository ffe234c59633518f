package nearby

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/kafka"
)

// farLeader is broker 1 as broker 2 sees it. It leads all partitions.
type farLeader struct {
	cluster.View
	changes chan []kafka.PartitionID
	locates int
	during  func() // a call of CallLocate
}

func (*farLeader) Self() int32                                   { return 2 }
func (*farLeader) Brokers() []cluster.Broker                     { return []cluster.Broker{{ID: 1, Life: 1, Rack: "a"}} }
func (*farLeader) Leader(kafka.PartitionID) (int32, int32, bool) { return 1, 0, true }

func (l *farLeader) call(ctx context.Context, _ int32, method string, _, out any) error {
	if method == CallLocate {
		l.locates++
		*out.(*[]Located) = []Located{{Offsets: offsets{HighWatermark: 5}}}
		l.during()
		return nil
	}
	select {
	case *out.(*[]kafka.PartitionID) = <-l.changes:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func TestAConsumerAtTheEndWaitsWithoutCallsAndMissesNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := &farLeader{changes: make(chan []kafka.PartitionID), during: func() {}}
		r := NewReader(leader, "b", leader.call, healthyBucket{})
		go r.Run(t.Context())
		synctest.Wait()
		wants := []Want{{From: 5, LastEpoch: kafka.NoEpoch}}
		var calls []int
		read := func() <-chan struct{} {
			_, changed := r.Read(t.Context(), wants, kafka.ReadUncommitted, 1000)
			calls = append(calls, leader.locates)
			return changed
		}
		change := func() { leader.changes <- []kafka.PartitionID{{}}; synctest.Wait() }
		begun := time.Now()
		read()
		changed := read()
		change()
		<-changed
		leader.during = change // the response is old when it arrives
		<-read()
		leader.during = func() {}
		read()
		read()
		if want := []int{1, 1, 2, 3, 3}; !slices.Equal(calls, want) || time.Since(begun) > 0 {
			t.Errorf("calls after each read: %v in %v, want %v at once", calls, time.Since(begun), want)
		}
		time.Sleep(pollTime + callTime + time.Second)
		if results, _ := r.Read(t.Context(), wants, kafka.ReadUncommitted, 1000); kafka.CodeOf(results[0].Err) != kafka.NotLeaderForPartition {
			t.Errorf("while the leader is silent: %+v", results[0])
		}
	})
}

// healthyBucket is for tests that read no records.
type healthyBucket struct{ Bucket }

func (healthyBucket) Troubles() []string { return nil }
