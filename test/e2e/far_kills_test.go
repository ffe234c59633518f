//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// farFaults is a failback of transactions and some pushes of compacted topics, each link with an agent.
type farFaults struct {
	*farPair
	rng    *rand.Rand
	agents map[string]agent // by link
	topics []string         // that are being copied
	counts map[string]int
}

const returningPartitions = 4

// Hawser, agents and the three brokers of Kafka fail during copies. Each replica then has each record once, at its offset, and nothing else.
func TestFar_CopiesSurviveKills(t *testing.T) {
	tier.Nightly(t, "it needs three Kafka brokers of its own. The simulator has the same faults")
	t.Parallel()
	w := &farFaults{farPair: newFarPair(t, NewKafka(t, KafkaOptions{Brokers: 3, Guarded: []plainUser{}}), eagerCleaner...),
		rng: tier.Rand(t), counts: map[string]int{}}
	w.link("out", "PUSH")
	w.h.alter("out", map[string]string{"promote.quiet.ms": "0"})
	w.agents = map[string]agent{"east": w.startAgent("east").logs(serving), "out": w.startAgent("out").logs(serving)}
	returning := w.failedOver("returning", returningPartitions, 3)
	w.setRoundTrip(20 * time.Millisecond)
	const faultsOfARound = 25
	for range tier.Rounds(t, "HAWSER_FAR_ROUNDS", 1, 3) {
		w.round(returning, faultsOfARound)
	}
	log, _ := os.ReadFile(w.h.logPath())
	t.Log("faults:", w.counts, "Errors through an agent:", strings.Count(string(log), "through the agent"))
}

// round begins a push before each third fault. The application stops, and the failback may end, before the last three.
func (w *farFaults) round(returning string, faults int) {
	t, want := w.t, map[string][]string{}
	contents := func(topic string, partitions int32) {
		for p := range partitions {
			want[topic] = append(want[topic], seen(visible(t, w.h.Kafka, topic, p)))
		}
	}
	w.topics = []string{returning}
	alterTopic(t, w.mirror, returning, "max.message.bytes", largeBatches) // the link may have synced a fault
	commitMany(t, w.h.Kafka, returning, returningPartitions, 100)
	stop := w.keepCommitting(returning)
	defer stop()
	w.command("mirror failback --prepare " + returning)
	w.h.waitPush(returning, "it copies", func(p api.Push) bool { return p.State == api.PushCopying })
	for i := range faults {
		if i%3 == 0 {
			topic := again("changelog")
			changelog(t, w.h, topic, 1500, 2+w.rng.IntN(40))
			contents(topic, 2)
			wantText(t, w.command("push create --link out --replication-factor 3 "+topic), "without a key")
			w.command("push complete " + topic)
			w.h.waitPush(topic, "it copies", func(p api.Push) bool { return !slices.Contains([]string{"LOCKING", "CHECKING", "PREPARING"}, p.State) })
			w.topics = append(w.topics, topic)
		}
		if i == max(faults-3, 0) {
			stop()
			contents(returning, returningPartitions)
			w.command("mirror failback " + returning)
		}
		w.sleep(100 * time.Millisecond)
		newest := w.h.waitPush(w.topics[len(w.topics)-1], "it is shown", func(api.Push) bool { return true })
		w.counts["the newest push is "+newest.State]++
		w.fault()
		w.sleep(3 * time.Second)
	}
	for _, topic := range slices.Sorted(maps.Keys(want)) {
		p := w.h.waitPush(topic, "it ends", func(p api.Push) bool {
			if p.State == api.PushCopying && !p.Finishing { // errors have kept it read-only for too long
				w.command("mirror failback " + topic)
			}
			return hasEnded(p)
		})
		if p.State != api.PushComplete {
			t.Fatalf("the copy of topic %s is %s: %+v", topic, p.State, p.Error)
		}
		for partition, records := range want[topic] {
			for _, node := range w.k.nodes {
				sameText(t, records, seen(w.replica(node.id, topic, int32(partition))))
			}
		}
	}
	w.level(returning, returningPartitions)
	w.command(fmt.Sprintf("mirror failover --wait --offset-gap %d %s", 3000*w.rng.IntN(2), returning))
}

// command repeats a command until a Kafka that has just failed accepts it.
func (w *farFaults) command(line string) (out string) {
	w.t.Helper()
	eventually.Within(w.t, pushPatience, "hawser accepts "+line, func() (bool, string) {
		var code int
		out, code = w.h.CLI(strings.Fields(line)...)
		return code == 0, out
	})
	return out
}

func (w *farFaults) sleep(most time.Duration) {
	backoff.Sleep(testContext(w.t), time.Duration(w.rng.Int64N(int64(most))))
}

// keepCommitting commits up to 20 transactions per second. After stop, none is open.
func (w *farFaults) keepCommitting(topic string) (stop func()) {
	ctx, cancel := context.WithCancel(testContext(w.t))
	bootstrap := w.h.Kafka
	var wg sync.WaitGroup
	wg.Go(func() {
		for n := 0; ctx.Err() == nil; {
			app := producerFor(w.t, bootstrap, kgo.TransactionalID(topic))
			for ; backoff.Sleep(ctx, 50*time.Millisecond); n++ {
				if app.BeginTransaction() != nil || app.ProduceSync(ctx, toEach(topic, returningPartitions, fmt.Appendf(nil, "%060d", n))...).FirstErr() != nil ||
					app.EndTransaction(ctx, n%10 != 9) != nil {
					break
				}
			}
			app.Close()
		}
	})
	return sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		if !w.t.Failed() {
			commitMany(w.t, bootstrap, topic, returningPartitions, 50) // its start aborts what the application has left open
		}
	})
}

// largeBatches is the max.message.bytes of the test's Kafka.
const largeBatches = "16777216"

// fault causes one, and ends it.
func (w *farFaults) fault() {
	link, node := []string{"east", "out"}[w.rng.IntN(2)], w.k.nodes[w.rng.IntN(3)]
	pause := func(p *process, most time.Duration) {
		fatal(w.t, p.cmd.Process.Signal(syscall.SIGSTOP))
		w.sleep(most)
		fatal(w.t, p.cmd.Process.Signal(syscall.SIGCONT))
	}
	faults := []struct {
		name  string
		cause func()
	}{
		{"hawser is killed", func() {
			w.h.Kill()
			w.h.Start()
		}},
		{"hawser pauses", func() { pause(w.h.process, 3*time.Second) }},
		{"an agent is killed", func() {
			_ = w.agents[link].end(syscall.SIGKILL, time.Minute)
			w.sleep(time.Second)
			w.agents[link] = w.startAgent(link)
		}},
		// After 10 s, hawser writes alone. The agent then continues with what it had got before.
		{"an agent pauses", func() { pause(w.agents[link].process, 16*time.Second) }},
		{"a broker is killed", func() {
			w.k.Kill(w.t, node.id)
			w.k.Start(w.t, node.id)
		}},
		// After 6 s, it loses its partitions. It then continues with the requests that it had got before.
		{"a broker pauses", func() { pause(node.process, 9*time.Second) }},
		{"leaders change", w.moveLeaders},
		{"batches are refused, but not markers", func() {
			w.configure("max.message.bytes", "100")
			w.sleep(2 * time.Second)
			w.configure("max.message.bytes", largeBatches)
		}},
	}
	f := faults[w.rng.IntN(len(faults))]
	w.t.Log(time.Now().Format(time.TimeOnly), f.name)
	w.counts[f.name]++
	f.cause()
}

// patiently repeats a request to a Kafka that may still be recovering.
func (w *farFaults) patiently(what string, do func(context.Context, *kadm.Client) error) {
	w.t.Helper()
	eventually.Within(w.t, pushPatience, what, func() (bool, error) {
		err := do(testContext(w.t), kadm.NewClient(w.source))
		return err == nil, err
	})
}

func (w *farFaults) configure(name, value string) {
	w.patiently("the topics get "+name, func(ctx context.Context, admin *kadm.Client) error {
		results, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, w.topics...)
		for _, r := range results {
			err = cmp.Or(err, r.Err)
		}
		return err
	})
}

func (w *farFaults) moveLeaders() {
	var order kadm.AlterPartitionAssignmentsReq
	var moved kadm.TopicsSet
	for i, topic := range w.topics {
		partitions := int32(2)
		if i == 0 {
			partitions = returningPartitions
		}
		for p := range partitions {
			first := w.rng.Int32N(3)
			order.Assign(topic, p, []int32{first + 1, (first+1)%3 + 1, (first+2)%3 + 1})
			moved.Add(topic, p)
		}
	}
	w.patiently("other replicas are preferred", func(ctx context.Context, admin *kadm.Client) error {
		results, err := admin.AlterPartitionAssignments(ctx, order)
		if err = cmp.Or(err, results.Error()); err == nil {
			_, err = admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, moved) // one that is not in sync stays a follower
		}
		return err
	})
}

// replica returns what a read_uncommitted consumer gets from one broker. It is what all would get if that became the leader.
func (w *farFaults) replica(broker int, topic string, partition int32) (records []*kgo.Record) {
	w.t.Helper()
	client := Client(w.t, w.k.Bootstrap(), kgo.MaxVersions(kversion.V2_8_0())) // it names topics in fetches
	defer client.Close()
	next, end := Ends(w.t, client, topic, partition)
	eventually.Within(w.t, pushPatience, fmt.Sprintf("broker %d has %s-%d", broker, topic, partition), func() (bool, any) {
		for next < end {
			rq, asked := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
			asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = partition, next, 8<<20
			rq.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
			resp, err := rq.RequestWith(testContext(w.t), client.Broker(broker))
			if err != nil || len(resp.Topics) == 0 {
				return false, err
			}
			read, after := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: next, Topic: topic, Partition: partition},
				&resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
			if read.Err != nil || after <= next {
				return false, fmt.Sprint("offset ", next, " of ", end, ": ", read.Err)
			}
			records, next = append(records, read.Records...), after
		}
		return true, nil
	})
	return records
}
