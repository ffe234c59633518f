//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// consistentConfigs are those of a link that can keep transactions whole.
func consistentConfigs(groups string) map[string]string {
	configs := windowConfigs(groups)
	configs["transaction.sync.enable"] = "true"
	configs["source.clock.skew.max.ms"] = "1" // all brokers have one clock
	return configs
}

// transfers is an exactly-once application. For each request, it commits a debit, a credit and its group's offset together.
type transfers struct {
	name      string
	committed atomic.Int64
	stop      func()
}

func (a *transfers) topics() []string {
	return []string{a.name + "-requests", a.name + "-debits", a.name + "-credits"}
}

// transferInstances is how many instances there are, each with its partition of the requests. The first does not use KIP-890.
const transferInstances = 2

func startTransfers(t *testing.T, bootstrap, name string) *transfers {
	a, ctx := &transfers{name: name}, testContext(t)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	a.stop = func() { cancel(); running.Wait() }
	t.Cleanup(a.stop)
	for n := range int32(transferInstances) {
		options := []kgo.Opt{kgo.TransactionalID(fmt.Sprint(name, "-", n)), kgo.ProducerLinger(0), kgo.RetryBackoffFn(func(int) time.Duration {
			return 10 * time.Millisecond
		})}
		if n == 0 {
			options = append(options, kgo.MaxVersions(kversion.V3_6_0()))
		}
		client := producerFor(t, bootstrap, options...)
		context.AfterFunc(ctx, client.Close) // a record that is in flight waits for its broker otherwise
		running.Go(func() {
			for request := int64(0); ctx.Err() == nil; request++ {
				if err := a.transfer(ctx, client, fmt.Sprint(name, "-", n), n, request); err != nil {
					t.Logf("instance %d ends at request %d: %v", n, request, err)
					return
				}
				a.committed.Add(1)
				backoff.Sleep(ctx, 20*time.Millisecond)
			}
		})
	}
	return a
}

func (a *transfers) transfer(ctx context.Context, client *kgo.Client, id string, instance int32, request int64) error {
	key, topics := fmt.Appendf(nil, "%d:%d", instance, request), a.topics()
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	err := client.ProduceSync(ctx, &kgo.Record{Topic: topics[1], Key: key, Partition: int32(request % 2)},
		&kgo.Record{Topic: topics[2], Key: key, Partition: int32(request/2) % 2}).FirstErr()
	if err != nil {
		return err
	}
	producer, epoch, err := client.ProducerID(ctx)
	if err != nil {
		return err
	}
	if instance == 0 {
		added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: a.name}).RequestWith(ctx, client)
		if err != nil || added.ErrorCode != 0 {
			return errors.Join(err, errors.New("the offsets were not added"))
		}
	}
	_, topicID, _, err := leader(ctx, client, topics[0], instance)
	if err != nil {
		return err
	}
	rq := kmsg.NewPtrTxnOffsetCommitRequest()
	rq.TransactionalID, rq.ProducerID, rq.ProducerEpoch, rq.Group = id, producer, epoch, a.name
	rq.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: topics[0], TopicID: topicID,
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: instance, Offset: request + 1, LeaderEpoch: -1}}}}
	for {
		resp, err := rq.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		if err == nil {
			return client.EndTransaction(ctx, kgo.TryCommit)
		}
		if !kerr.IsRetriable(err) {
			return err
		}
		backoff.Sleep(ctx, 10*time.Millisecond)
	}
}

func (a *transfers) waitFor(t *testing.T, more int64) {
	t.Helper()
	want := a.committed.Load() + more
	eventually.Within(t, 3*time.Minute, "transactions commit", func() (bool, int64) { return a.committed.Load() >= want, a.committed.Load() })
}

// check expects that exactly the requests below the group's offsets have their debit and their credit. It returns how many these are.
func (a *transfers) check(t *testing.T, bootstrap string) int {
	t.Helper()
	var want []string
	admin := kadm.NewClient(Client(t, bootstrap))
	for n := range int32(transferInstances) {
		for request := range max(committedAt(t, admin, a.name, a.topics()[0], n).At, 0) {
			want = append(want, fmt.Sprintf("%d:%d", n, request))
		}
	}
	slices.Sort(want)
	for _, topic := range a.topics()[1:] {
		var got []string
		for _, r := range readCommitted(t, bootstrap, topic, 2) {
			got = append(got, string(r.Key))
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("the group has consumed the requests\n%v\nbut %s has\n%v", want, topic, got)
		}
	}
	return len(want)
}

// mirrorTransfers creates the topics of an application on a source, mirrors them, and starts it.
func mirrorTransfers(t *testing.T, bootstrap string, h *Hawser, name string) *transfers {
	t.Helper()
	source := producerFor(t, bootstrap)
	for _, topic := range (&transfers{name: name}).topics() {
		CreateTopic(t, source, topic, 2, 1, nil)
		h.CreateMirror("east", topic)
	}
	var requests []*kgo.Record
	for n := range int32(20_000) {
		requests = append(requests, &kgo.Record{Topic: name + "-requests", Partition: n % transferInstances})
	}
	produce(t, source, requests...)
	a := startTransfers(t, bootstrap, name)
	a.waitFor(t, 20)
	mirror := Client(t, h.Kafka)
	eventually.Within(t, 2*time.Minute, "all is mirrored", func() (bool, string) {
		out, code := h.CLI("mirror", "failover", "--pattern", ".*", "--link", "east", "--dry-run")
		return code == 0 && !doubtsTransactions(out) && stable(t, mirror, name+"-credits") >= 20, out
	})
	return a
}

// tearAndRecover lets one topic lag, takes the source away, and fails over.
func tearAndRecover(t *testing.T, a *transfers, h *Hawser, takeAway func()) {
	t.Helper()
	h.says(0, "mirror pause "+a.name+"-credits")
	a.waitFor(t, 20)
	mirror := Client(t, h.Kafka)
	eventually.Within(t, time.Minute, "the debits are ahead", func() (bool, int64) {
		ahead := stable(t, mirror, a.name+"-debits") - stable(t, mirror, a.name+"-credits")
		return ahead >= 10, ahead
	})
	takeAway()
	a.stop()
	h.says(0, "mirror failover --pattern .* --link east --keep-torn --dry-run", "The topic has transactions")
	d := h.rehearse("--consistent")
	rehearsed := a.check(t, d.kafka)
	if planned := d.finish(h).Planned; planned.TransactionsRemoved == 0 {
		t.Errorf("the report says %+v", planned)
	}
	h.says(0, "mirror failover --pattern .* --link east --wait", "to a quarantine topic")
	if kept := a.check(t, h.Kafka); kept < 10 || kept != rehearsed {
		t.Errorf("%d transactions are kept, and %d were in the rehearsal", kept, rehearsed)
	}
}

func TestConsistent_KeepsTheTransactionsOfKafkaWhole(t *testing.T) {
	t.Parallel()
	name := again("whole")
	w := newPairTo(t, SharedKafka(t), consistentConfigs(name))
	a := mirrorTransfers(t, w.k.Bootstrap(), w.h, name)
	if out := w.h.says(0, "mirror list"); strings.Contains(out, "__") {
		t.Error("the list has hidden topics")
	}
	tearAndRecover(t, a, w.h, w.refuse)

	w.h.says(0, "link delete east --force")
	listed, err := kadm.NewClient(Client(t, w.h.Kafka)).ListTopicsWithInternal(testContext(t))
	fatal(t, err)
	if strings.Contains(strings.Join(listed.Names(), " "), "__hawser") {
		t.Errorf("the deleted link has left topics behind: %v", listed.Names())
	}
}

func TestConsistent_KeepsTheTransactionsOfAHawserWhole(t *testing.T) {
	t.Parallel()
	source, h := StartHawser(t), StartHawser(t)
	h.CreateLink("east", source.Kafka, consistentConfigs("whole"))
	tearAndRecover(t, mirrorTransfers(t, source.Kafka, h, "whole"), h, source.Kill)
}

// Here the link is old enough that only the ends of the logs are read.
func TestConsistent_AsOfAnEarlierTime(t *testing.T) {
	tier.Nightly(t, "the application runs for more than a minute")
	t.Parallel()
	name := again("whole-earlier")
	w := newPairTo(t, SharedKafka(t), consistentConfigs(name))
	a := mirrorTransfers(t, w.k.Bootstrap(), w.h, name)
	backoff.Sleep(testContext(t), 45*time.Second)
	w.h.says(0, "mirror pause "+name+"-credits")
	least := a.committed.Load() / 2
	a.waitFor(t, 50)
	asOf, most := time.Now().UTC().Format(time.RFC3339Nano), a.committed.Load()
	w.h.says(0, "mirror resume "+name+"-credits")
	a.waitFor(t, 50)
	w.h.says(0, "mirror failover --pattern .* --link east --wait --as-of "+asOf)
	if kept := int64(a.check(t, w.h.Kafka)); kept < least || kept > most {
		t.Errorf("%d transactions are kept, want %d to %d", kept, least, most)
	}
}

// doubtsTransactions reports whether a failover has warned that it cannot prove its transactions to be whole.
func doubtsTransactions(out string) bool {
	return strings.Contains(out, "cannot prove") || strings.Contains(out, "The topic has transactions")
}
