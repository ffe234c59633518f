//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
)

// The roles of an application, as testdata/clients/Keep.java describes them.
const (
	roleProducer     = "producer"
	roleTransactions = "transactions"
	roleGroup        = "group"
	roleAssigned     = "assigned"
	roleStreams      = "streams"
	roleCounts       = "counts"
	roleShare        = "share"
)

var clientRoles = []string{roleProducer, roleTransactions, roleGroup, roleAssigned}

// appKind is a client library with the configs that docs/switch-clients.md asks for.
type appKind struct {
	name, title, needs string
	roles              []string
	start              func(t *testing.T, a *runningApp, bootstrap string)
}

// runningApp is an application that never creates a client twice.
type runningApp struct {
	appKind
	diary  *log.Logger                  // has all lines with their times. go test -artifacts keeps it
	mu     sync.Mutex                   // guards the fields below
	done   map[string]map[int]time.Time // by role: when each number was first written or read
	again  map[string][]int             // by role: the numbers that were read again
	failed map[string]string            // by role
	said   []string                     // the last other lines
}

func startApp(t *testing.T, kind appKind, bootstrap string) *runningApp {
	a := &runningApp{appKind: kind, done: map[string]map[int]time.Time{}, again: map[string][]int{}, failed: map[string]string{}}
	for _, role := range kind.roles {
		a.done[role] = map[int]time.Time{}
	}
	diary, err := os.Create(filepath.Join(t.ArtifactDir(), kind.name+".log"))
	fatal(t, err)
	t.Cleanup(func() { diary.Close() })
	a.diary = log.New(diary, "", log.Lmicroseconds)
	kind.start(t, a, bootstrap)
	return a
}

func (a *runningApp) line(text string) {
	a.diary.Print(text)
	a.mu.Lock()
	defer a.mu.Unlock()
	word, rest, _ := strings.Cut(text, " ")
	n, err := strconv.Atoi(rest)
	switch role, fatal := strings.CutSuffix(word, "!"); {
	case a.done[role] == nil, !fatal && err != nil:
		a.said = append(a.said[max(0, len(a.said)-8):], text)
	case fatal && a.failed[role] == "":
		a.failed[role] = rest
	case !fatal && a.done[role][n].IsZero():
		a.done[role][n] = time.Now()
	case !fatal:
		a.again[role] = append(a.again[role], n)
	}
}

func (a *runningApp) doneBy(role string) map[int]time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.done[role])
}

// run runs a role in this process until the test ends.
func (a *runningApp) run(t *testing.T, role string, work func(ctx context.Context, done func(value string)) error) {
	if !slices.Contains(a.roles, role) {
		return
	}
	ctx := t.Context()
	go func() {
		if err := work(ctx, func(value string) { a.line(role + " " + value) }); err != nil && ctx.Err() == nil {
			a.line(fmt.Sprintf("%s! %v", role, err))
		}
	}()
}

func programApp(t *testing.T, a *runningApp, libs, bootstrap string, configs ...string) {
	args := slices.Concat([]string{bootstrap, a.name, strings.Join(a.roles, ",")}, configs)
	cmd := pythonProgram(t, "keep.py", args...)
	if libs != "" {
		cmd = javaProgramWith(t, tool(t, libs), "Keep", args...)
		// Only the newest Kafka comes with a logger.
		loggers, err := filepath.Glob(filepath.Join(tool(t, "HAWSER_KAFKA44_LIBS"), "slf4j-simple-*.jar"))
		fatal(t, err)
		cmd.Args[slices.Index(cmd.Args, "-cp")+1] += ":" + strings.Join(loggers, ":")
		const logger = "-Dorg.slf4j.simpleLogger."
		cmd.Args = slices.Insert(cmd.Args, 1, logger+"logFile="+filepath.Join(t.ArtifactDir(), a.name+"-library.log"),
			logger+"showDateTime=true", logger+"dateTimeFormat=HH:mm:ss.SSS")
	}
	joinBy(t, func(_ *groupMember, text string) { a.line(text) }, cmd)
}

// rebootstrapSoon makes a client leave brokers that have stopped responding, before its records expire.
const rebootstrapSoon = "metadata.recovery.rebootstrap.trigger.ms=20000"

// quickApps are those of make e2e.
func quickApps(t *testing.T) []appKind {
	versions := clientVersions(t)
	return []appKind{
		{"librdkafka", "librdkafka " + versions["confluent-kafka"], "`" + rebootstrapSoon + "`", clientRoles,
			func(t *testing.T, a *runningApp, bootstrap string) { programApp(t, a, "", bootstrap, rebootstrapSoon) }},
		{"franz", "franz-go " + versions["github.com/twmb/franz-go"], "nothing", clientRoles, franzApp},
		{"sarama", "Sarama " + versions["github.com/IBM/sarama"], "`Retry.Max` for the whole outage, but about 20 in a transactional producer", clientRoles, saramaApp},
	}
}

func javaApp(name, title, libs string, roles []string, configs ...string) appKind {
	return appKind{name, title, "`" + configs[0] + "`", roles, func(t *testing.T, a *runningApp, bootstrap string) {
		programApp(t, a, libs, bootstrap, append(configs, "state.dir="+t.TempDir())...)
	}}
}

// newestApps use the groups of Kafka 4, and so need the newest Kafka.
func newestApps(t *testing.T) []appKind {
	return []appKind{
		javaApp("share", "Java "+newestVersion+", share consumer", "HAWSER_KAFKA44_LIBS", []string{roleShare}, rebootstrapSoon),
		javaApp("streams1071", "Kafka Streams "+newestVersion+", exactly once, `group.protocol=streams`", "HAWSER_KAFKA44_LIBS", []string{roleStreams},
			rebootstrapSoon, "group.protocol=streams"),
		{"franzshare", "franz-go " + clientVersions(t)["github.com/twmb/franz-go"] + ", share consumer", "nothing", []string{roleShare}, franzShareApp},
	}
}

func franzShareApp(t *testing.T, a *runningApp, bootstrap string) {
	c, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.WithContext(t.Context()), kgo.ShareGroup(a.name), kgo.ConsumeTopics("in"))
	fatal(t, err)
	t.Cleanup(c.Close)
	a.run(t, roleShare, func(ctx context.Context, done func(string)) error {
		for ctx.Err() == nil {
			fetches := c.PollFetches(ctx)
			fetches.EachError(func(_ string, _ int32, err error) { a.line(fmt.Sprint("polling: ", err)) })
			fetches.EachRecord(func(r *kgo.Record) { done(string(r.Value)) })
		}
		return nil
	})
}

func javaApps(t *testing.T) []appKind {
	java, version := javaApp, kafkaVersion(t)
	return []appKind{
		java("java", "Java "+version, "HAWSER_KAFKA_LIBS", clientRoles, rebootstrapSoon),
		java("java848", "Java "+version+", `group.protocol=consumer`", "HAWSER_KAFKA_LIBS", []string{roleGroup}, rebootstrapSoon, "group.protocol=consumer"),
		java("java39", "Java 3.9", "HAWSER_KAFKA39_LIBS", clientRoles, "metadata.recovery.strategy=rebootstrap"),
		java("streams", "Kafka Streams "+version+", exactly once", "HAWSER_KAFKA_LIBS", []string{roleStreams}, rebootstrapSoon),
	}
}

const appPause = 50 * time.Millisecond

func franzApp(t *testing.T, a *runningApp, bootstrap string) {
	client := func(options ...kgo.Opt) *kgo.Client {
		// The context ends requests, so that closing does not wait for a cluster that is gone.
		c, err := kgo.NewClient(append(options, kgo.SeedBrokers(bootstrap), kgo.WithContext(t.Context()), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		fatal(t, err)
		t.Cleanup(c.Close)
		return c
	}
	plain, transactional := client(kgo.DefaultProduceTopic(a.name+"-out")), client(kgo.DefaultProduceTopic(a.name+"-txn"), kgo.TransactionalID(a.name))
	a.run(t, roleProducer, func(ctx context.Context, done func(string)) error {
		for n := 0; ctx.Err() == nil; n++ {
			plain.Produce(ctx, &kgo.Record{Partition: int32(n % 2), Value: fmt.Append(nil, n)}, func(r *kgo.Record, err error) {
				if err == nil {
					done(string(r.Value))
				} else if ctx.Err() == nil {
					a.line(fmt.Sprintf("%s! %v", roleProducer, err))
				}
			})
			backoff.Sleep(ctx, appPause)
		}
		return nil
	})
	a.run(t, roleTransactions, func(ctx context.Context, done func(string)) error {
		return franzTransactions(ctx, a, transactional, done)
	})
	atEnd := kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())
	for role, c := range map[string]*kgo.Client{
		roleGroup:    client(atEnd, kgo.ConsumerGroup(a.name), kgo.ConsumeTopics("in"), kgo.AutoCommitInterval(500*time.Millisecond)),
		roleAssigned: client(atEnd, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"in": {0: kgo.NewOffset().At(0), 1: kgo.NewOffset().At(0)}})),
	} {
		a.run(t, role, func(ctx context.Context, done func(string)) error {
			for ctx.Err() == nil {
				fetches := c.PollFetches(ctx)
				fetches.EachError(func(_ string, _ int32, err error) { a.line(fmt.Sprint("polling ", role, ": ", err)) })
				fetches.EachRecord(func(r *kgo.Record) { done(string(r.Value)) })
			}
			return nil
		})
	}
}

func franzTransactions(ctx context.Context, a *runningApp, c *kgo.Client, done func(string)) error {
	for n := 0; ctx.Err() == nil; n++ {
		if err := c.BeginTransaction(); err != nil {
			return err
		}
		var err error
		for p := int32(0); p < 2 && err == nil; p++ {
			err = c.ProduceSync(ctx, &kgo.Record{Partition: p, Value: fmt.Append(nil, n)}).FirstErr()
			backoff.Sleep(ctx, appPause)
		}
		if err == nil {
			err = c.EndTransaction(ctx, kgo.TryCommit)
		}
		if err == nil {
			done(fmt.Sprint(n))
			continue
		}
		a.line(fmt.Sprint("aborting after ", err))
		if err := c.EndTransaction(ctx, kgo.TryAbort); err != nil {
			a.line(fmt.Sprint("cannot abort: ", err)) // BeginTransaction says whether that is fatal
		}
	}
	return nil
}

func saramaApp(t *testing.T, a *runningApp, bootstrap string) {
	config := func() *sarama.Config {
		c := saramaConfig(sarama.V4_1_0_0)
		c.Producer.Partitioner, c.Producer.Retry.Max, c.Producer.Transaction.Retry.Max = sarama.NewManualPartitioner, 1000, 1000
		c.Metadata.Retry.Max, c.Consumer.Offsets.Initial = 3, sarama.OffsetNewest
		c.Consumer.Offsets.AutoCommit.Enable, c.Consumer.Offsets.AutoCommit.Interval = true, 500*time.Millisecond
		return c
	}
	send := func(p sarama.SyncProducer, topic string, partition, n int) error {
		_, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: a.name + topic, Partition: int32(partition), Value: sarama.StringEncoder(fmt.Sprint(n))})
		time.Sleep(appPause)
		return err
	}
	producing := func(role string, c *sarama.Config, one func(p sarama.SyncProducer, n int) (written bool, err error)) {
		a.run(t, role, func(ctx context.Context, done func(string)) error {
			p, err := sarama.NewSyncProducer([]string{bootstrap}, c)
			if err != nil {
				return err
			}
			defer p.Close()
			for n := 0; ctx.Err() == nil && err == nil; n++ {
				var written bool
				written, err = one(p, n)
				if written {
					done(fmt.Sprint(n))
				}
			}
			return err
		})
	}
	producing(roleProducer, config(), func(p sarama.SyncProducer, n int) (bool, error) {
		err := send(p, "-out", n%2, n)
		if err != nil {
			a.line(fmt.Sprint("not sent: ", err)) // Sarama returns records that it cannot route, and the application continues
		}
		return err == nil, nil
	})
	transactional := config()
	transactional.Producer.Transaction.ID, transactional.Producer.Retry.Max = a.name, 20 // it uses them all before it reports an abortable error
	producing(roleTransactions, transactional, func(p sarama.SyncProducer, n int) (bool, error) {
		if err := p.BeginTxn(); err != nil {
			return false, err
		}
		err := errors.Join(send(p, "-txn", 0, n), send(p, "-txn", 1, n))
		if err == nil {
			err = p.CommitTxn()
		}
		if err == nil {
			return true, nil
		}
		a.line(fmt.Sprint("aborting after ", err))
		return false, p.AbortTxn()
	})
	saramaConsumers(t, a, bootstrap, config())
}

func saramaConsumers(t *testing.T, a *runningApp, bootstrap string, c *sarama.Config) {
	a.run(t, roleGroup, func(ctx context.Context, done func(string)) error {
		g, err := sarama.NewConsumerGroup([]string{bootstrap}, a.name, c)
		if err != nil {
			return err
		}
		defer g.Close()
		for ctx.Err() == nil {
			if err := g.Consume(ctx, []string{"in"}, saramaHandler(done)); err != nil {
				backoff.Sleep(ctx, 200*time.Millisecond)
			}
		}
		return nil
	})
	for p := range int32(2) {
		a.run(t, roleAssigned, func(ctx context.Context, done func(string)) error {
			consumer, err := sarama.NewConsumer([]string{bootstrap}, c)
			if err != nil {
				return err
			}
			defer consumer.Close()
			part, err := consumer.ConsumePartition("in", p, 0)
			if err != nil {
				return err
			}
			defer context.AfterFunc(ctx, part.AsyncClose)()
			for m := range part.Messages() {
				done(string(m.Value))
			}
			return errors.New("the partition consumer has ended")
		})
	}
}

type saramaHandler func(string)

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (done saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		done(string(m.Value))
		session.MarkMessage(m, "")
	}
	return nil
}
