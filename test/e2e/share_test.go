//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

const shareGroupsTool = "org.apache.kafka.tools.consumer.group.ShareGroupCommand"

var fewShareStates = []string{"--set", "share.coordinator.state.topic.num.partitions=3"}

// jobBook follows the jobs of the topic "jobs" through the share group "workers".
type jobBook struct {
	t        *testing.T
	producer *kgo.Client
	mu       sync.Mutex
	written  int
	got      map[string]bool
	done     map[string]bool // a broker has confirmed their acceptance
	sealed   map[string]bool // before the last kill
	by       map[string]int  // confirmed jobs, by client
}

func newJobBook(t *testing.T, h *Hawser, bootstrap string, partitions int32) *jobBook {
	t.Helper()
	b := &jobBook{t: t, producer: Client(t, bootstrap, kgo.DefaultProduceTopic("jobs"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner())),
		got: map[string]bool{}, done: map[string]bool{}, by: map[string]int{}}
	CreateTopic(t, b.producer, "jobs", partitions, 1, nil)
	h.says(0, "config alter --group workers --config share.auto.offset.reset=earliest,share.delivery.count.limit=10")
	return b
}

func (b *jobBook) write(n int) {
	b.t.Helper()
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = kgo.StringRecord(strconv.Itoa(b.written + i))
	}
	fatal(b.t, b.producer.ProduceSync(testContext(b.t), records...).FirstErr())
	b.written += n
}

// kill ends a broker while the clients have work. What it has confirmed must not come again. Jobs that were under way can reach two clients.
func (b *jobBook) kill(h *Hawser) {
	b.t.Helper()
	b.busy("java", "franz-go")
	b.write(3000)
	b.mu.Lock()
	b.sealed = maps.Clone(b.done)
	b.mu.Unlock()
	h.Kill()
}

func (b *jobBook) note(client, what, job string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch what {
	case "got":
		if b.sealed[job] {
			b.t.Errorf("%s got job %s again after its acceptance was confirmed", client, job)
		}
		b.got[job] = true
	case "done":
		b.done[job] = true
		b.by[client]++
	}
}

// java starts a share consumer of Kafka 4.4.
func (b *jobBook) java(bootstrap string) {
	b.t.Helper()
	cmd := javaProgramWith(b.t, tool(b.t, "HAWSER_KAFKA44_LIBS"), "Workers", bootstrap, "workers", "jobs")
	var said strings.Builder
	cmd.Stderr = &said
	in, err := cmd.StdinPipe()
	fatal(b.t, err)
	out, err := cmd.StdoutPipe()
	fatal(b.t, err)
	fatal(b.t, cmd.Start())
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			what, job, _ := strings.Cut(lines.Text(), " ")
			b.note("java", what, job)
		}
		if err := cmd.Wait(); err != nil && b.t.Context().Err() == nil {
			b.t.Errorf("the Java consumer has ended: %v\n%s", err, said.String()[max(0, said.Len()-4000):])
		}
	})
	b.t.Cleanup(func() { in.Close(); reading.Wait() })
}

// franz starts a share consumer that works like Workers.java.
func (b *jobBook) franz(bootstrap string) (stop func()) {
	var mu sync.Mutex
	failed := map[int32]bool{}
	client := Client(b.t, bootstrap, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(50), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			mu.Lock()
			defer mu.Unlock()
			for _, r := range results {
				failed[r.Partition] = failed[r.Partition] || r.Err != nil
			}
		}))
	ctx, cancel := context.WithCancel(b.t.Context())
	var working sync.WaitGroup
	working.Go(func() {
		for ctx.Err() == nil {
			var accepted []*kgo.Record
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				b.note("franz-go", "got", string(r.Value))
				if strings.HasSuffix(string(r.Value), "0") && r.DeliveryCount() == 1 {
					r.Ack(kgo.AckRelease)
				} else {
					r.Ack(kgo.AckAccept)
					accepted = append(accepted, r)
				}
			})
			err := client.FlushAcks(ctx)
			mu.Lock()
			for _, r := range accepted {
				if err == nil && !failed[r.Partition] {
					b.note("franz-go", "done", string(r.Value))
				}
			}
			clear(failed)
			mu.Unlock()
		}
	})
	stop = sync.OnceFunc(func() { cancel(); working.Wait(); client.Close() })
	b.t.Cleanup(stop)
	return stop
}

// busy writes jobs until each of the clients has finished some more.
func (b *jobBook) busy(clients ...string) {
	b.t.Helper()
	b.mu.Lock()
	clear(b.by)
	b.mu.Unlock()
	eventually.Within(b.t, 3*time.Minute, "all clients finish jobs", func() (bool, any) {
		b.write(200)
		backoff.Sleep(b.t.Context(), 100*time.Millisecond)
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, client := range clients {
			if b.by[client] < 100 {
				return false, fmt.Sprint(b.by)
			}
		}
		return true, nil
	})
}

// drained waits until the group has no lag, and expects that every job was delivered.
func (b *jobBook) drained(h *Hawser) {
	b.t.Helper()
	eventually.Within(b.t, 3*time.Minute, "all jobs are finished", func() (bool, any) {
		code, sum := h.Call("GET", h.path("/consumer-groups/workers/lag-summary"), nil)
		b.mu.Lock()
		defer b.mu.Unlock()
		return code == 200 && sum["total_lag"] == 0.0 && len(b.got) == b.written, fmt.Sprint(sum, len(b.got), " of ", b.written)
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.t.Logf("%d jobs, %d confirmed", b.written, len(b.done))
}

func TestShareGroup_WorkersSurviveKillsOfTheBroker(t *testing.T) {
	t.Parallel()
	h := StartHawser(t, fewShareStates...)
	book := newJobBook(t, h, h.Kafka, 3)
	book.java(h.Kafka)
	book.franz(h.Kafka)
	for range tier.Rounds(t, "HAWSER_KILLS", 2, 20) {
		book.kill(h)
		h.Start()
	}
	book.busy("java", "franz-go")
	book.drained(h)
}

func TestShareGroup_WorkersSurviveKillsInACluster(t *testing.T) {
	tier.Nightly(t, "it waits for the leases of three brokers")
	t.Parallel()
	c := startCluster(t, 3, append([]string{"--set", "hawser.store.fast.acks.enable=true"}, fewShareStates...)...)
	book := newJobBook(t, c.brokers[0], c.all.Kafka, 6)
	book.java(c.all.Kafka)
	book.franz(c.all.Kafka)
	for _, h := range c.brokers {
		book.kill(h)
		book.busy("java", "franz-go")
		book.write(3000)
		h.Start() // partitions move back to it
		c.leads(1, 2, 3)
	}
	book.busy("java", "franz-go")
	book.drained(c.brokers[0])
}

// finishSome leaves offset 1 and the offsets from 6 on unfinished, in a group without members.
func finishSome(t *testing.T, h *Hawser) {
	t.Helper()
	book := newJobBook(t, h, h.Kafka, 1)
	book.write(6)
	client := Client(t, h.Kafka, kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	for n := 0; n < 6; {
		fetches := client.PollFetches(testContext(t))
		fatal(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			n++
			if r.Offset == 1 {
				r.Ack(kgo.AckRenew) // so that the next poll would not accept it
			} else {
				r.Ack(kgo.AckAccept)
			}
		})
	}
	client.Close()
	book.write(4)
}

func wantShareLag(t *testing.T, h *Hawser, start, lag int) {
	t.Helper()
	wantText(t, h.says(0, "group describe workers"), `SHARE`, `Start Offset`, fmt.Sprintf(`jobs\W+0\W+%d\W+10\W+%d\b`, start, lag))
}

func TestShareGroup_KafkasToolManagesIt(t *testing.T) {
	tier.Nightly(t, "it starts a JVM for each command")
	t.Parallel()
	h := StartHawser(t, fewShareStates...)
	finishSome(t, h)
	run := func(args string) string {
		out, err := runJava(testContext(t), tool(t, "HAWSER_KAFKA44_LIBS"), nil,
			append([]string{shareGroupsTool, "--bootstrap-server", h.Kafka, "--timeout", "60000"}, strings.Fields(args)...)...)
		return fmt.Sprint(out, err)
	}
	wantText(t, run("--list --state"), `workers\s+Empty`)
	wantText(t, run("--describe --group workers"), `workers\s+jobs\s+0\s+1\s+5\b`)
	wantText(t, run("--reset-offsets --group workers --topic jobs --to-latest --dry-run"), `workers\s+jobs\s+0\s+10`)
	wantShareLag(t, h, 1, 5)
	run("--reset-offsets --group workers --topic jobs --to-earliest --execute")
	wantShareLag(t, h, 0, 10)
	if t.Failed() {
		return
	}
	book := &jobBook{t: t, got: map[string]bool{}, done: map[string]bool{}, by: map[string]int{}, written: 10}
	stop := book.franz(h.Kafka)
	book.drained(h)
	wantText(t, run("--describe --group workers --members"), `kgo.*jobs:0`)
	wantText(t, run("--delete-offsets --group workers --topic jobs"), "(?i)not empty|has members")
	stop()
	wantText(t, run("--delete-offsets --group workers --topic jobs"), `jobs\s+Successful`)
	wantNoText(t, h.says(0, "group describe workers"), "jobs")
	wantText(t, run("--delete --group workers"), "successful")
	wantNoText(t, run("--list"), "workers")
}

func TestShareGroup_StateMigratesIntoABucketAndBack(t *testing.T) {
	t.Parallel()
	from := StartHawser(t, append(fewShareStates, onDisk...)...)
	finishSome(t, from)
	from.Stop()
	to, bucket := newHawser(t, nil, onDisk...), bucketArgs(startEtcd(t), startS3(t))
	migrated(t, "to-bucket", from.data(), bucket)
	migrated(t, "to-disk", to.data(), bucket)
	to.Start()
	wantShareLag(t, to, 1, 5)
}

func TestConsole_ShareGroup(t *testing.T) {
	t.Parallel()
	h := StartHawser(t, fewShareStates...)
	finishSome(t, h)
	wantText(t, h.says(0, "group list"), `workers\W+EMPTY\W+SHARE`)
	wantText(t, h.says(0, "config describe --group workers"), `share.delivery.count.limit\W+10`)
	h.says(0, "group reset-offsets workers --all-topics --to-latest --dry-run", "DRY RUN")
	wantShareLag(t, h, 1, 5)
	person := atPage(t, h.HTTP)
	person.sees("No cluster links yet")
	person.clicks("Consumer groups")
	person.sees("share")
	person.photographs("groups")
	person.clicks("workers")
	person.sees("Share group workers")
	person.sees("total lag 5")
	person.photographs("share-group")
	person.clicks("Preview the reset")
	person.clicks("Reset the offsets of 1 partition")
	person.sees("total lag 10")
	person.clicks("Delete the group")
	person.clicks("Delete")
	person.sees("No consumer groups yet.")
	if left, err := kadm.NewClient(Client(t, h.Kafka)).DescribeShareGroupOffsets(testContext(t), "workers"); err != nil || len(left["workers"].Offsets) > 0 {
		t.Errorf("the state is left: %+v, %v", left, err)
	}
}
