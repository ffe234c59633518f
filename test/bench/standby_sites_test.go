//go:build bench

package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/hawserio/hawser/internal/backoff"
)

// Hawser and the benchmark itself are super users of both Kafkas, which no lock stops. So the producers whose pauses count log in.
var asApplication = kgo.SASL(plain.Auth{User: "app", Pass: "secret"}.AsMechanism())

// loginListener returns the properties that give a broker a second listener for that login.
func loginListener(plain string, controller int, logins string) string {
	return fmt.Sprintf(`listeners=PLAINTEXT://%[1]s,CONTROLLER://127.0.0.1:%[2]d,SASL_PLAINTEXT://%[3]s
advertised.listeners=PLAINTEXT://%[1]s,SASL_PLAINTEXT://%[3]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_app="secret";
`, plain, controller, logins)
}

// sites are two Kafkas, with a link "prod" that has made B the standby of A.
type sites struct {
	*traffic // its source is A
	a, b     *kafkaBroker
	hawser   *hawser
	owner    *testing.T // whose end ends the processes
}

// startSites returns when the link is protected. Each partition outside of the first topic has a record.
func startSites(t *testing.T, partitions int, settings ...string) *sites {
	s := startUnlinkedSites(t, partitions, settings...)
	s.createLink(t)
	s.awaitStandby(t)
	return s
}

func startUnlinkedSites(t *testing.T, partitions int, settings ...string) *sites {
	s := startEmptySites(t, settings...)
	s.widen(t, partitions)
	return s
}

func startEmptySites(t *testing.T, settings ...string) *sites {
	at := guarded
	at.logins = true
	at.more += "log.index.size.max.bytes=100000\nbroker.session.timeout.ms=120000\n"
	s := &sites{a: startKafkaAt(t, "a", at), b: startKafkaAt(t, "b", at), owner: t}
	s.traffic = &traffic{source: s.a}
	allowed := kadm.NewACLs().Allow("User:app").Topics("*").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)
	if results, err := kadm.NewClient(s.a.client).CreateACLs(t.Context(), allowed); err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
	s.hawser = startIn(t, t.TempDir(), hawserBinary(t), append(settings, profilesOn)...)
	return s
}

func (s *sites) createLink(t *testing.T) {
	s.hawser.mustSay(t, fmt.Sprintf("link create prod --protect --yes --source-bootstrap-server %s --target-bootstrap-server %s "+
		"--config link.backlog.max.bytes.per.second=-1", s.a.bootstrap, s.b.bootstrap), "Created")
}

func (s *sites) restartHawser(t *testing.T) {
	if err := s.hawser.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	<-s.hawser.done
	s.hawser = startIn(s.owner, s.hawser.dir, hawserBinary(t), profilesOn)
	s.awaitProtected(t, s.a)
}

// widen adds topics on A until there are this many partitions, and gives each topic two groups.
func (s *sites) widen(t *testing.T, partitions int) {
	s.grow(t, max(3, shrunk(t, partitions/steadyWidth)))
	producer := s.producer(t)
	defer producer.Close()
	s.touchAll(t, producer)
	commitForAll(t, s.a.client, s.topics, 0)
}

// awaitStandby waits until B has all plain records of A, and the link is protected.
func (s *sites) awaitStandby(t *testing.T) {
	s.await(t, s.b.client, "", s.await(t, s.a.client, "", 0))
	s.awaitProtected(t, s.a)
}

func (s *sites) awaitProtected(t *testing.T, live *kafkaBroker) {
	s.awaitStatus(t, "PROTECTED. "+live.bootstrap+" is live")
}

func (s *sites) awaitStatus(t *testing.T, beginning string) {
	t.Helper()
	eventuallyAsked(t, copyWithin, "the status begins with "+beginning, func(ctx context.Context) (bool, string) {
		status := s.hawser.command(t, "link status prod")
		if strings.HasPrefix(status, beginning) {
			return true, ""
		}
		backoff.Sleep(ctx, 500*time.Millisecond) // a status is work for hawser
		return false, status
	})
}

func (s *sites) application(t *testing.T, k *kafkaBroker) *kgo.Client {
	return client(t, k.logins, asApplication, kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(2*time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// produceUntilFenced writes batches of small records to one partition after the other, until ctx ends or the Kafka denies a write. It returns the
// time of the last acknowledgement.
func (s *sites) produceUntilFenced(ctx context.Context, t *testing.T, k *kafkaBroker, batches, recordsEach int) (last time.Time) {
	c := s.application(t, k)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	answered := func(_ *kgo.Record, err error) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
			last = time.Now()
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			cancel()
		case ctx.Err() == nil:
			t.Error(err)
			cancel()
		}
	}
	value := make([]byte, 100)
	paced(ctx, time.Second/time.Duration(batches), func(n int) {
		p := n % len(s.ends)
		for range recordsEach {
			c.Produce(ctx, &kgo.Record{Topic: s.topics[p/steadyWidth], Partition: int32(p % steadyWidth), Value: value}, answered)
		}
	})
	c.Close()
	mu.Lock()
	defer mu.Unlock()
	return last
}

// awaitOpen returns the time at which each topic of a Kafka has accepted a write of an application.
func (s *sites) awaitOpen(ctx context.Context, t *testing.T, k *kafkaBroker) time.Time {
	c := s.application(t, k)
	defer c.Close()
	var closed []*kgo.Record
	for _, topic := range s.topics {
		closed = append(closed, &kgo.Record{Topic: topic, Value: []byte("probe")})
	}
	for len(closed) > 0 && backoff.Sleep(ctx, 50*time.Millisecond) {
		if c.ProduceSync(ctx, &kgo.Record{Topic: closed[0].Topic, Value: closed[0].Value}).FirstErr() != nil { // one probe costs less than all
			continue
		}
		results := c.ProduceSync(ctx, closed...)
		closed = nil
		for _, r := range results {
			if r.Err != nil {
				closed = append(closed, &kgo.Record{Topic: r.Record.Topic, Value: r.Record.Value})
			}
		}
	}
	if len(closed) > 0 {
		t.Errorf("%d topics have not opened", len(closed))
	}
	return time.Now()
}
