//go:build e2e

package e2e

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
)

// join keeps a member in the group on the standby, until the test calls leave.
func (q *queue) join() (leave func()) {
	beat := func(epoch int32) (bool, any) {
		rs, err := (&kmsg.ShareGroupHeartbeatRequest{GroupID: q.name, MemberID: "worker", MemberEpoch: epoch,
			SubscribedTopicNames: []string{q.name}}).RequestWith(q.t.Context(), q.here)
		return err == nil && rs.ErrorCode == 0, []any{rs, err}
	}
	eventually.Within(q.t, pushPatience, "a worker joins", func() (bool, any) { return beat(0) })
	ctx, cancel := context.WithCancel(q.t.Context())
	var beating sync.WaitGroup
	beating.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(5 * time.Second):
				beat(0)
			}
		}
	})
	return func() {
		cancel()
		beating.Wait()
		beat(-1)
	}
}

// The start offset on the source is old, because the workers have read the mirror topic.
func TestShareGroups_WhoseWorkersMovedFirstRepeatNothing(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "first", NewestKafka(t).Bootstrap())
	q.link("")
	q.work(q.from)
	q.synced(q.source, q.here)
	leave := q.join()
	q.add(q.from, 3)
	waitEnd(t, q.here, q.name, 4)
	eventually.Within(t, pushPatience, "the workers finish the mirrored jobs", func() (bool, any) {
		_, err := takeJobs(testContext(t), q.h.Kafka, q.name, q.name, 0, func(*kgo.Record) bool { return true }, func([]*kgo.Record) bool { return true })
		return shareStarts(t, q.here, q.name, q.name)[0].start == 4, err
	})
	q.h.says(0, "mirror failover --wait "+q.name)
	leave()
	q.work(q.h.Kafka)
	q.h.says(0, "mirror failback --no-lock --force --wait "+q.name)
	q.gets(q.from, nil)
}

// The workers are on hawser before the first sync, and start at the end. The earlier jobs still wait on the source.
func TestShareGroups_WhoseWorkersCameBeforeTheSyncKeepTheirWaitingJobs(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "before", NewestKafka(t).Bootstrap())
	q.work(q.from)
	q.add(q.from, 3)
	leave := q.join()
	q.link("")
	waitEnd(t, q.here, q.name, 4)
	eventually.Within(t, pushPatience, "the workers start at the end", func() (bool, any) {
		_, err := takeJobs(testContext(t), q.h.Kafka, q.name, q.name, 0, func(*kgo.Record) bool { return true }, func([]*kgo.Record) bool { return true })
		return shareStarts(t, q.here, q.name, q.name)[0].start == 4, err
	})
	q.h.says(0, "mirror failover --wait "+q.name)
	leave()
	q.gets(q.h.Kafka, nil)
	q.h.says(0, "mirror failback --no-lock --force --wait "+q.name)
	q.gets(q.from, []int{1, 2, 3})
}

// Without offset sync, the group starts at the end on hawser. Its waiting jobs are still on the source.
func TestShareGroups_ThatWereNotSyncedKeepTheirWaitingJobs(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "unsynced", NewestKafka(t).Bootstrap())
	q.h.says(0, "link create east --source-bootstrap-server "+q.from)
	q.h.says(0, "mirror create --link east --wait "+q.name)
	q.work(q.from)
	q.add(q.from, 3)
	waitEnd(t, q.here, q.name, 4)
	q.h.says(0, "mirror failover --wait "+q.name)
	setShareStarts(t, q.here, q.name, q.name, 4)
	q.gets(q.h.Kafka, nil)
	q.h.says(0, "mirror failback --no-lock --force --wait "+q.name)
	q.gets(q.from, []int{1, 2, 3})
}

// A canceled failback has put finished jobs between an unmirrored one and one that the source got later.
func TestShareGroups_RepeatNothingThatACanceledFailbackHasCopied(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "canceled", NewestKafka(t).Bootstrap())
	q.link("")
	q.work(q.from)
	q.synced(q.source, q.here)
	q.pause()
	q.add(q.from, 1)
	q.failOver("--offset-gap 100")
	q.add(q.h.Kafka, 2)
	q.gets(q.h.Kafka, []int{2, 3})
	q.h.says(0, "mirror failback --no-lock --force --prepare --wait "+q.name)
	q.h.says(0, "mirror failback --cancel --wait "+q.name)
	q.add(q.from, 1)
	q.h.says(0, "mirror failback --no-lock --force --translate-offsets --wait "+q.name)
	q.gets(q.from, []int{1, 5})
}

// The source has no position, and the start offset has not moved on hawser. Only the later jobs show that the workers were there.
func TestShareGroups_KeepAFailedFirstJobWhenNothingWasWritten(t *testing.T) {
	t.Parallel()
	q := newQueueAt(t, "unwritten", NewestKafka(t).Bootstrap(), -1, 0)
	q.add(q.from, 3)
	q.link("")
	waitEnd(t, q.here, q.name, 3)
	eventually.Within(t, pushPatience, "the group begins with the mirror topic", func() (bool, any) {
		at := shareStarts(t, q.here, q.name, q.name)
		return len(at) == 2, at
	})
	q.failOver("")
	eventually.Within(t, pushPatience, "the workers finish all jobs but the first", func() (bool, any) {
		got, err := takeJobs(testContext(t), q.h.Kafka, q.name, q.name, 0, func(r *kgo.Record) bool { return r.Offset > 0 },
			func(got []*kgo.Record) bool { return len(got) > 0 })
		return err == nil && len(got) == 3, err
	})
	q.h.says(0, "mirror failback --no-lock --force --wait "+q.name)
	if at := shareStarts(t, q.source, q.name, q.name); len(at) != 2 {
		t.Fatalf("the group has the positions %v on the source, and would skip its first job", at)
	}
	q.gets(q.from, []int{0})
}
