//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/internal/backoff"
)

// The topics that the applications of a move know by name. Each topic begins with the name of the user that writes it.
const (
	moveOrders   = "shop-orders"      // its log starts high. The service billing reads it
	moveNumbers  = "shop-numbers"     // Streams reads it
	movePrices   = "shop-prices"      // compacted
	moveInvoices = "billing-invoices" // one for each order
	moveTotals   = "sums-totals"      // one for each number
	movePayments = "web-payments"     // transactional
	moveClicks   = "web-clicks"       // transactional and translated. The group dashboard reads it
	moveLate     = "web-late"         // created after the first wave
	moveOwn      = "tenant-own"       // only on the target, and transactional

	movePartitions, moveKeys = 2, 5
)

// moveArchived is what the reader that stores its own offsets reads.
var moveArchived = []string{moveOrders, moveInvoices, moveTotals, movePayments}

// moveApp is an application that can run on either Kafka.
type moveApp struct {
	group string // empty if it has none
	start func(address string) (stop func())
	stop  func()
}

func startOn(k moveKafka, apps []*moveApp) {
	for _, app := range apps {
		app.stop = app.start(k.logins)
	}
}

func stopAll(apps []*moveApp) {
	for _, app := range apps {
		app.stop()
	}
}

// moveLedger is what the applications have done.
type moveLedger struct {
	mu      sync.Mutex
	topics  []string                 // that get a record in each round of their user's producer
	written map[string][]*kgo.Record // acknowledged and committed, by topic
	read    map[string][]*kgo.Record // by application
}

func (l *moveLedger) add(to map[string][]*kgo.Record, name string, records ...*kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	to[name] = append(to[name], records...)
}

func (l *moveLedger) get(from map[string][]*kgo.Record, name string) []*kgo.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(from[name])
}

func (l *moveLedger) feed(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.topics = append(l.topics, topic)
}

// round returns the next record of each topic of a producer. Its value is the number of the round.
func (l *moveLedger) round(user string, transactional bool, n int) (records []*kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, topic := range l.topics {
		if userOf(topic) == user && transactional == slices.Contains([]string{movePayments, moveClicks, moveOwn}, topic) {
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(n % moveKeys % movePartitions), Key: fmt.Append(nil, "k", n%moveKeys),
				Value: fmt.Append(nil, n), Headers: []kgo.RecordHeader{{Key: "by", Value: []byte(user)}}})
		}
	}
	return records
}

func userOf(topic string) string {
	user, _, _ := strings.Cut(topic, "-")
	return user
}

func (m *realMove) client(address, user string, options ...kgo.Opt) *kgo.Client {
	return producerFor(m.t, address, append(options, kgo.SASL(scram.Auth{User: user, Pass: "secret"}.AsSha512Mechanism()), kgo.MetadataMaxAge(time.Minute),
		kgo.MetadataMinAge(time.Second/2), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
}

// repeat runs step until it is stopped or fails, and then closes the client.
func (m *realMove) repeat(name string, client *kgo.Client, step func(stopping context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		defer client.Close()
		var err error
		for err == nil && backoff.Sleep(ctx, m.size.pause) {
			err = step(ctx)
		}
		if err != nil && m.t.Context().Err() == nil {
			m.t.Errorf("%s has failed: %v", name, err)
		}
	})
	m.t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// producer writes the plain topics of a user, or the transactional ones. It aborts every fourth transaction.
func (m *realMove) producer(user string, transactional bool) *moveApp {
	n := 0
	return &moveApp{start: func(address string) func() {
		var options []kgo.Opt
		if transactional {
			options = append(options, kgo.TransactionalID(user), kgo.TransactionTimeout(pushPatience)) // a broker can restart on a busy machine
		}
		client, ctx := m.client(address, user, options...), m.t.Context()
		return m.repeat("the producer of "+user, client, func(context.Context) (err error) {
			n++
			records, commits := m.round(user, transactional, n), !transactional || n%4 > 0
			if transactional {
				err = client.BeginTransaction()
			}
			err = errors.Join(err, client.ProduceSync(ctx, records...).FirstErr())
			if transactional && err == nil {
				err = client.EndTransaction(ctx, kgo.TransactionEndTry(commits))
			}
			for _, r := range records {
				if commits && err == nil {
					m.add(m.written, r.Topic, r)
				}
			}
			return err
		})
	}}
}

// polled returns the records of a poll, and its error unless the application is stopping.
func polled(stopping context.Context, client *kgo.Client) ([]*kgo.Record, error) {
	fetches := client.PollFetches(stopping)
	if stopping.Err() != nil {
		return fetches.Records(), nil
	}
	return fetches.Records(), fetches.Err()
}

// service reads a topic in the group of its name, writes a result for each record if it has an output, and then commits.
func (m *realMove) service(name, input, output string) *moveApp {
	return &moveApp{group: name, start: func(address string) func() {
		client, ctx := m.client(address, name, kgo.ConsumerGroup(name), kgo.ConsumeTopics(input), kgo.DisableAutoCommit()), m.t.Context()
		return m.repeat(name, client, func(stopping context.Context) error {
			records, err := polled(stopping, client)
			for _, r := range records {
				if output != "" {
					result := &kgo.Record{Topic: output, Partition: r.Partition, Value: r.Value}
					err = errors.Join(err, client.ProduceSync(ctx, result).FirstErr())
					m.add(m.written, output, result)
				}
			}
			m.add(m.read, name, records...)
			return errors.Join(err, client.CommitUncommittedOffsets(ctx))
		})
	}}
}

func (m *realMove) archive() *moveApp { return m.ownOffsets("archive", moveArchived...) }

// ownOffsets has no group. It stores its offsets with its results, and fails if a Kafka does not have them.
func (m *realMove) ownOffsets(name string, topics ...string) *moveApp {
	return &moveApp{start: func(address string) func() {
		from := map[string]map[int32]kgo.Offset{}
		for _, topic := range topics {
			from[topic] = map[int32]kgo.Offset{}
			for p := range int32(movePartitions) {
				from[topic][p] = kgo.NewOffset().AtStart()
			}
		}
		for _, r := range m.get(m.read, name) {
			from[r.Topic][r.Partition] = kgo.NewOffset().At(r.Offset + 1)
		}
		client := m.client(address, "archive", kgo.ConsumePartitions(from), kgo.ConsumeResetOffset(kgo.NoResetOffset()))
		return m.repeat(name, client, func(stopping context.Context) error {
			records, err := polled(stopping, client)
			m.add(m.read, name, records...)
			return err
		})
	}}
}

// streams adds up the numbers exactly once. It starts without local state.
func (m *realMove) streams() *moveApp {
	properties := m.loginFile("sums", fmt.Sprintf("commit.interval.ms=%d\nconsumer.session.timeout.ms=10000\nconsumer.heartbeat.interval.ms=1000\n"+
		"producer.transaction.timeout.ms=60000\nrepartition.purge.interval.ms=10000\n", 2*m.size.pause.Milliseconds()))
	return &moveApp{group: "sums", start: func(address string) func() {
		m.sums = startWatched(m.t, javaProgram(m.t, "Sums", address, moveNumbers, moveTotals, m.t.TempDir(), "sums", properties))
		return m.sums.stop
	}}
}

// loginFile writes the client properties of a user.
func (m *realMove) loginFile(user, more string) string {
	for name, value := range loginConfigs("SCRAM-SHA-512", user, "secret") {
		more += name + "=" + value + "\n"
	}
	path := filepath.Join(m.shell.dir, user+".properties")
	fatal(m.t, os.WriteFile(path, []byte(more), 0o600))
	return path
}
