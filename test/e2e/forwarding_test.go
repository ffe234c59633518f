//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/test/e2e/history"
)

const migrationPartitions = 3

// migration is load on one topic, whose applications move from a Kafka to hawser one at a time.
type migration struct {
	t       *testing.T
	topic   string
	history *history.History
	acked   atomic.Int64
	clients int
}

func newMigration(t *testing.T, topic string) *migration {
	return &migration{t: t, topic: topic, history: history.New()}
}

// run runs a client until stop is called.
func (m *migration) run(work func(ctx context.Context, client int)) (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	client := m.clients
	m.clients++
	running.Go(func() { work(ctx, client) })
	stop = sync.OnceFunc(func() { cancel(); running.Wait() })
	m.t.Cleanup(stop)
	return stop
}

// produce starts a producer that does not wait for one record before it sends the next.
func (m *migration) produce(bootstrap string) (stop func()) {
	c := producerFor(m.t, bootstrap, kgo.DefaultProduceTopic(m.topic), kgo.ProducerLinger(0), kgo.RetryBackoffFn(func(int) time.Duration { return appPause }))
	stop = m.run(func(ctx context.Context, client int) {
		var sending sync.WaitGroup
		defer sending.Wait()
		for n := 0; ctx.Err() == nil; n++ {
			to, value := history.Place{Topic: m.topic, Partition: int32(n % migrationPartitions)}, fmt.Sprintf("%d %09d", client, n)
			queued := make(chan struct{})
			sending.Go(func() {
				err := m.history.Send(client, to, value, func() (int64, error) {
					r, answered := &kgo.Record{Partition: to.Partition, Value: []byte(value)}, make(chan error, 1)
					c.Produce(context.Background(), r, func(_ *kgo.Record, err error) { answered <- err })
					close(queued)
					err := <-answered
					return r.Offset, err
				})
				m.acked.Add(1)
				if err != nil {
					m.t.Errorf("producer %d: %v", client, err)
				}
			})
			<-queued
			backoff.Sleep(ctx, 10*time.Millisecond)
		}
	})
	m.flows()
	return stop
}

func (m *migration) flows() {
	m.t.Helper()
	before := m.acked.Load()
	eventually.Within(m.t, 2*time.Minute, "records are acknowledged", func() (bool, int64) { return m.acked.Load() > before+60, m.acked.Load() })
}

// consume starts a member of a group.
func (m *migration) consume(bootstrap string) (stop func()) {
	c := Client(m.t, bootstrap, kgo.ConsumerGroup(m.topic), kgo.ConsumeTopics(m.topic), kgo.AutoCommitInterval(100*time.Millisecond))
	return m.run(func(ctx context.Context, client int) {
		defer c.Close()
		for ctx.Err() == nil {
			c.PollFetches(ctx).EachPartition(func(p kgo.FetchTopicPartition) {
				var records []history.Record
				for _, r := range p.Records {
					records = append(records, history.Record{Offset: r.Offset, Value: string(r.Value)})
				}
				if len(records) > 0 {
					m.history.Fetch(client, history.Place{Topic: m.topic, Partition: p.Partition}, records[0].Offset,
						func() ([]history.Record, error) { return records, nil })
				}
			})
		}
	})
}

// check compares the history with a cluster, and the order of each producer's records with the order in which it has sent them.
func (m *migration) check(bootstrap string) {
	m.t.Helper()
	final, last := map[history.Place][]history.Record{}, map[string]string{}
	for _, r := range readCommitted(m.t, bootstrap, m.topic, migrationPartitions) {
		p := history.Place{Topic: m.topic, Partition: r.Partition}
		final[p] = append(final[p], history.Record{Offset: r.Offset, Value: string(r.Value)})
		producer, n, _ := strings.Cut(string(r.Value), " ")
		key := fmt.Sprint(producer, p)
		if n <= last[key] {
			m.t.Errorf("%v: record %s of producer %s follows %s", p, n, producer, last[key])
		}
		last[key] = n
	}
	for _, fault := range m.history.Faults(final) {
		m.t.Error(fault)
	}
}

var forwarding = withConfigs(syncedGroups, "produce.forward.enable", "true", "produce.forward.without.acls", "true", "promote.quiet.ms", "0",
	"produce.forward.hold.ms", "25000")

func forwardingPair(t *testing.T, topic string) (*pair, *migration) {
	w := newPairTo(t, SharedKafka(t), forwarding)
	CreateTopic(t, w.source, topic, migrationPartitions, 3, nil)
	w.h.CreateMirror("east", topic)
	return w, newMigration(t, topic)
}

// The promotion waits for the producer that has not moved, and the others write without an error all the time.
func TestForwarding_MigrationUnderLoad(t *testing.T) {
	t.Parallel()
	w, m := forwardingPair(t, "forwarded")
	w.h.alter("east", map[string]string{"promote.quiet.ms": "3600000"})
	stays, leaves := m.produce(w.k.Bootstrap()), m.consume(w.k.Bootstrap())
	moved := m.produce(w.h.Kafka)
	eventually.Within(t, 5*time.Minute, "the group has committed", func() (bool, error) {
		offsets, err := kadm.NewClient(w.source).FetchOffsets(testContext(t), m.topic)
		return len(offsets) > 0, err
	})
	leaves()
	reads := m.consume(w.h.Kafka)
	w.h.says(0, "mirror promote --dry-run forwarded", "Stop its producers")
	w.h.Command("east", "promote", m.topic)
	eventually.Within(t, time.Minute, "the promotion waits for the other producer", func() (bool, any) {
		raw := w.h.Mirror("east", m.topic).Raw
		return strings.Contains(fmt.Sprint(raw), "Stop its producers"), raw
	})
	m.flows()
	stays()
	w.h.alter("east", map[string]string{"promote.quiet.ms": "2000"})
	last := m.produce(w.h.Kafka)
	w.h.WaitStatus("east", m.topic, "STOPPED", 2*time.Minute)
	m.flows()
	do(moved, last, reads)()
	m.check(w.h.Kafka)
	if stored, _ := w.h.Metric("hawser_link_forwarded_batches_total", `result="stored"`); stored == 0 {
		t.Error("no batch was counted")
	}
	w.h.says(0, "mirror verify forwarded") // no record has stayed on the source
}

func TestRunbook_MigrateWithoutDowntime(t *testing.T) {
	// Not parallel: the guide fixes the names of its topic and its group on the shared Kafka.
	k, s := runbookKafka(t), openShop(t)
	h, _ := startSecured(t)
	s.produce(k.Bootstrap())
	s.consume(k.Bootstrap())
	s.reads()
	walkPage(t, "migrate.md", "Migrate without downtime", runbookVariables(k.Bootstrap(), h, "TOPIC=orders"), map[string]func(){
		"Move the producers to hawser": do(func() { s.stop["producers"]() }, func() { s.produce(h.Kafka) }),
		"Move the consumers to hawser": do(func() { s.stop["consumers"]() }, func() {
			waitCommitted(t, Client(t, h.Kafka), "billing", "orders", committed(t, Client(t, k.Bootstrap()), "billing", "orders"))
			s.consume(h.Kafka)
		}),
	})
	s.reads()
	s.stop["producers"]()
	s.settle(1)
}

// Hawser is killed while it holds writes, and then at other moments of a promotion.
func TestForwarding_KilledDuringThePromotion(t *testing.T) {
	t.Parallel()
	random := tier.Rand(t)
	for round := range tier.Rounds(t, "HAWSER_KILLS", 1, 12) {
		w, m := forwardingPair(t, fmt.Sprint("forwarded-killed-", round))
		first, second := m.produce(w.h.Kafka), m.produce(w.h.Kafka)
		if round == 0 {
			for _, p := range w.proxies {
				p.delay.Store(int64(100 * time.Millisecond)) // so the suspension lasts long enough to be seen
			}
		}
		w.h.Command("east", "promote", m.topic)
		if round == 0 {
			eventually.Within(t, time.Minute, "writes are held", func() (bool, any) {
				held, _ := w.h.Metric("hawser_events_total", `event="writes_held"`)
				return held > 0, held
			})
		} else {
			backoff.Sleep(t.Context(), time.Duration(random.IntN(150))*time.Millisecond)
		}
		w.h.Kill()
		for _, p := range w.proxies {
			p.delay.Store(0)
		}
		w.h.Start()
		w.h.WaitStatus("east", m.topic, "STOPPED", 2*time.Minute)
		m.flows()
		do(first, second)()
		m.check(w.h.Kafka)
		w.h.Stop()
	}
}

// An open transaction on the source blocks the promotion. The suspension ends, and writes go to the source again.
func TestForwarding_AHoldIsBounded(t *testing.T) {
	t.Parallel()
	w, m := forwardingPair(t, "forwarded-blocked")
	w.h.alter("east", map[string]string{"produce.forward.hold.ms": "300"})
	open := producerFor(t, w.k.Bootstrap(), kgo.TransactionalID(m.topic))
	transact(t, open, nil, &kgo.Record{Topic: m.topic, Value: []byte("open 0")})
	stop := m.produce(w.h.Kafka)
	w.h.Command("east", "promote", m.topic)
	eventually.Within(t, time.Minute, "writes were held", func() (bool, any) {
		held, _ := w.h.Metric("hawser_events_total", `event="writes_held"`)
		return held > 0, held
	})
	m.flows()
	w.h.WaitStatus("east", m.topic, "PENDING_STOPPED", time.Minute)
	w.h.alter("east", map[string]string{"produce.forward.hold.ms": "25000"})
	fatal(t, open.EndTransaction(testContext(t), kgo.TryAbort))
	w.h.WaitStatus("east", m.topic, "STOPPED", 4*time.Minute)
	stop()
	m.check(w.h.Kafka)
}

func TestForwarding_WhoMayWrite(t *testing.T) {
	t.Parallel()
	const topic, user = "forwarded-guarded", "forwarding-link"
	k := GuardedKafka(t)
	source := Client(t, k.Bootstrap())
	CreateTopic(t, source, topic, 1, 1, nil)
	scramUser(t, kadm.NewClient(source), user, "secret")
	acl(t, kadm.NewClient(source), "add", may(user, topic, kadm.OpRead, kadm.OpDescribeConfigs))
	h, secured := startSecured(t)
	eventually.Within(t, time.Minute, "the source knows the user", func() (bool, any) {
		status, body := h.tryCreateLink("east", "", withConfigs(loginConfigs("SCRAM-SHA-256", user, "secret"), "bootstrap.servers", k.Logins(),
			"produce.forward.enable", "true"))
		return status == 201, body
	})
	h.CreateMirror("east", topic)
	allowOn(t, Client(t, h.Kafka), kadm.NewACLs().Topics(topic), "bob", kadm.OpWrite)
	allowOn(t, Client(t, h.Kafka), kadm.NewACLs().Topics("other"), "eve", kadm.OpWrite)
	allowOn(t, Client(t, h.Kafka), kadm.NewACLs().Topics(topic), "eve", kadm.OpRead)
	send := func(name string) error {
		c := Client(t, secured, kgo.SASL(plain.Auth{User: name, Pass: name + "-secret"}.AsMechanism()))
		defer c.Close()
		return c.ProduceSync(testContext(t), &kgo.Record{Topic: topic, Value: []byte(name)}).FirstErr()
	}
	denied := func(name string) {
		t.Helper()
		if err := send(name); err == nil || !strings.Contains(err.Error(), kerr.TopicAuthorizationFailed.Message) {
			t.Errorf("%s got %v", name, err)
		}
	}
	denied("bob") // the link's user may not write
	acl(t, kadm.NewClient(source), "add", may(user, topic, kadm.OpWrite))
	eventually.Within(t, time.Minute, "bob writes", func() (bool, error) { err := send("bob"); return err == nil, err })
	denied("eve")
	if _, end := Ends(t, source, topic, 0); end != 1 {
		t.Errorf("the source ends at %d", end)
	}

	transactional := Client(t, h.Kafka, kgo.TransactionalID(topic))
	fatal(t, transactional.BeginTransaction())
	err := transactional.ProduceSync(testContext(t), &kgo.Record{Topic: topic}).FirstErr()
	if err == nil || !strings.Contains(err.Error(), kerr.InvalidRequest.Message) {
		t.Errorf("a transaction got %v", err)
	}

	open := StartHawser(t)
	open.linkIsRejected("east", "", map[string]string{"bootstrap.servers": k.Bootstrap(), "produce.forward.enable": "true"}, 400,
		"no authorizer", "produce.forward.without.acls")
}
