//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// tripJobs knows what the workers of a share group have done with each job.
type tripJobs struct {
	t           *testing.T
	name        string
	added       int
	mu          sync.Mutex   // guards the fields below
	tries       map[int]int  // deliveries
	done        map[int]bool // a worker has accepted it
	settled     map[int]bool // its acknowledgement was confirmed before the last switch
	unconfirmed map[int]bool // done, but its acknowledgement has failed
	repeated    []int        // settled, and delivered again
}

const jobPartitions = 4

func (b *tripJobs) add(address string, n int) {
	client := producerFor(b.t, address, kgo.ProducerBatchMaxBytes(1000), kgo.RetryTimeout(pushPatience))
	defer client.Close()
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Topic: b.name, Partition: int32(b.added % jobPartitions), Value: fmt.Append(nil, b.added)}
		b.added++
	}
	produce(b.t, client, records...)
}

func (b *tripJobs) finished() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.done)
}

// take decides about the jobs of one poll. Every 7th job fails once. With crash, the worker acknowledges nothing.
func (b *tripJobs) take(records []*kgo.Record, crash bool) (accepted []int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range records {
		n, _ := strconv.Atoi(string(r.Value))
		b.tries[n]++
		if b.settled[n] {
			b.repeated = append(b.repeated, n)
		}
		if crash || n%7 == 0 && b.tries[n] == 1 {
			r.Ack(kgo.AckRelease)
			continue
		}
		r.Ack(kgo.AckAccept)
		b.done[n], b.unconfirmed[n], accepted = true, true, append(accepted, n)
	}
	return accepted
}

// worker takes jobs until so many are done, and leaves earlier after some polls.
func (b *tripJobs) worker(ctx context.Context, address string, until int) {
	var failed sync.Map
	client, err := kgo.NewClient(kgo.SeedBrokers(splitComma(address)...), kgo.ShareGroup(b.name), kgo.ConsumeTopics(b.name), kgo.ShareMaxRecords(200),
		kgo.FetchMaxWait(100*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if results.Error() != nil {
				failed.Store(0, true)
			}
		}))
	if err != nil {
		b.t.Error(err)
		return
	}
	defer client.Close()
	for polls := 0; ctx.Err() == nil && b.finished() < until; {
		polling, cancel := context.WithTimeout(ctx, time.Second)
		records := client.PollFetches(polling).Records()
		cancel()
		if len(records) == 0 {
			continue
		}
		polls++
		accepted := b.take(records, polls == 40)
		if polls == 40 {
			return
		}
		err := client.FlushAcks(ctx)
		if _, lost := failed.LoadAndDelete(0); err == nil && !lost {
			b.mu.Lock()
			for _, n := range accepted {
				delete(b.unconfirmed, n)
			}
			b.mu.Unlock()
		}
	}
}

// work runs three workers until so many jobs are done. meanwhile begins when half of those that were missing are.
func (b *tripJobs) work(address string, until int, meanwhile func()) {
	b.t.Helper()
	ctx, cancel := context.WithCancel(b.t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	half := (b.finished() + until) / 2
	for range 3 {
		running.Go(func() {
			for ctx.Err() == nil && b.finished() < until {
				b.worker(ctx, address, until)
			}
		})
	}
	await := func(n int) {
		eventually.Within(b.t, 10*time.Minute, fmt.Sprint(n, " jobs are done"), func() (bool, int) { return b.finished() >= n, b.finished() })
	}
	await(half)
	meanwhile()
	await(until)
	running.Wait()
}

// settle notes which jobs must never be delivered again.
func (b *tripJobs) settle() {
	for n := range b.done {
		b.settled[n] = b.settled[n] || !b.unconfirmed[n]
	}
}

func killOneBroker(h *Hawser) {
	b := h.brokers()[len(h.brokers())-1]
	fatal(h.t, b.process.end(syscall.SIGKILL, time.Minute))
	logged, err := os.Stat(b.logPath())
	fatal(h.t, err)
	b.launch()
	b.waitReady(int(logged.Size()))
	h.waitForOthers()
}

// Failing workers take jobs on Kafka, on hawser, and on Kafka again, while brokers are killed. Each switch leaves a backlog, and unfinished jobs
// between finished ones.
func TestShareGroups_JobsSurviveTheRoundTrip(t *testing.T) {
	t.Parallel()
	total := tier.Size("HAWSER_JOBS", 4000, 100_000)
	k, killKafka, reviveKafka := NewestKafka(t), func() {}, func() {}
	if total > 10_000 {
		k = NewKafka(t, newestOptions())
		killKafka, reviveKafka = k.KillAll, func() { k.Start(t, 1) }
	}
	h, source := StartHawser(t, "--set", "share.coordinator.state.topic.num.partitions=3"), Client(t, k.Bootstrap())
	b := &tripJobs{t: t, name: again("jobs"), tries: map[int]int{}, done: map[int]bool{}, settled: map[int]bool{}, unconfirmed: map[int]bool{}}
	CreateTopic(t, source, b.name, jobPartitions, 1, nil)
	configureGroup(t, source, b.name, "share.delivery.count.limit", "10")
	setShareStarts(t, source, b.name, b.name, make([]int64, jobPartitions)...)
	h.says(0, "link create east --source-bootstrap-server "+k.Bootstrap()+" --sync-groups "+b.name+" --config consumer.offset.sync.ms=1000")
	h.says(0, "mirror create --link east --wait "+b.name)
	here := Client(t, h.Kafka)

	b.add(k.Bootstrap(), total/2)
	b.work(k.Bootstrap(), total*3/10, func() { killOneBroker(h) })
	eventually.Within(t, pushPatience, "the jobs and their state are on the standby", func() (bool, string) {
		got, want := fmt.Sprint(shareStarts(t, here, b.name, b.name)), shareStarts(t, source, b.name, b.name)
		return len(want) == jobPartitions && got == fmt.Sprint(want) && len(groupConfigsOf(t, here, b.name)) == 1, fmt.Sprint(got, want)
	})
	WaitCaughtUp(t, source, here, b.name, jobPartitions, pushPatience)
	b.settle()
	killKafka()
	h.says(0, "mirror failover --wait "+b.name)

	b.add(h.Kafka, total*3/10)
	b.work(h.Kafka, total*7/10, func() { killOneBroker(h) })
	b.settle()
	reviveKafka()
	h.waitSays("mirror failback --no-lock --dry-run "+b.name, "start offsets of the share groups")
	eventually.Within(t, pushPatience, "the failback begins", func() (bool, string) { // a member can be left until its session ends
		out, code := h.CLI("mirror", "failback", "--no-lock", b.name)
		return code == 0, out
	})
	killOneBroker(h)
	h.WaitStatus("east", b.name, "ACTIVE", pushPatience)

	b.add(k.Bootstrap(), total-b.added)
	b.work(k.Bootstrap(), total, func() {})
	deliveries := 0
	for _, n := range b.tries {
		deliveries += n
	}
	t.Logf("%d jobs took %d deliveries", total, deliveries)
	if len(b.repeated) > 0 {
		t.Errorf("%d jobs were delivered again after their acknowledgement, such as %v", len(b.repeated), b.repeated[:min(len(b.repeated), 20)])
	}
}
