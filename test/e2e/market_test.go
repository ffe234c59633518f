//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
	"github.com/hawserio/hawser/test/market"
)

// Kafka has no authorizer, as it is installed. In odd seeds, Streams counts after a repartition.
func TestAdvice_HarmsNoApplication(t *testing.T) {
	tier.Nightly(t, "the life simulator runs the same stories")
	t.Parallel()
	var g errgroup.Group
	g.SetLimit(tier.Size("HAWSER_LIVES_AT_ONCE", 3, 3))
	for seed := range tier.Seeds(t, "HAWSER_ADVICE", 1, 2*market.Mishaps) {
		g.Go(func() error {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				streams := startWatched(t, javaProgram(t, "Counts", t.TempDir()))
				var without market.Outcome
				if t.Run("without", func(t *testing.T) { without = market.WithoutRepair(seed, newRealMarket(t, seed, streams)) }) {
					t.Run("with", func(t *testing.T) {
						t.Logf("seed %d ends in a choice: %t", seed, market.WithAdvice(seed, newRealMarket(t, seed, streams), without))
					})
				}
			})
			return nil
		})
	}
	fatal(t, g.Wait())
}

// realMarket is a market.World with a stock Kafka and Kafka Streams.
type realMarket struct {
	t            *testing.T
	k            *Kafka
	h            *Hawser
	rest         *rest.Client
	line         *Proxy
	streams      *watched
	repartitions bool
	live         string           // the address that applications use
	client       *kgo.Client      // of that
	flushed      map[string]int64 // the sizes of Kafka's files
}

func newRealMarket(t *testing.T, seed uint64, streams *watched) *realMarket {
	m := &realMarket{t: t, h: StartHawser(t, "--set", "group.initial.rebalance.delay.ms=0"), streams: streams, repartitions: seed%2 == 1,
		k: NewKafka(t, KafkaOptions{Brokers: 1, Properties: []string{"offsets.topic.num.partitions=2", "auto.create.topics.enable=false"}})}
	var err error
	m.rest, err = rest.New(m.h.HTTP, rest.Options{Token: m.h.Token()})
	fatal(t, err)
	m.use(m.k.Bootstrap())
	return m
}

func (m *realMarket) use(address string) {
	if m.client != nil {
		m.client.Close()
	}
	m.live, m.client = address, producerFor(m.t, address, kgo.DisableIdempotentWrite())
}

func (m *realMarket) Note(format string, args ...any) { m.t.Logf(format, args...) }
func (m *realMarket) Fail(format string, args ...any) { m.t.Errorf(format, args...) }

func (m *realMarket) Create(topic string, compacted bool) {
	CreateTopic(m.t, m.client, topic, 1, 1, map[bool]map[string]string{true: {"cleanup.policy": "compact"}}[compacted])
}

func (m *realMarket) Write(topic string, r market.Record) error {
	record := &kgo.Record{Topic: topic, Value: []byte(r.Value)}
	if r.Key != "" {
		record.Key = []byte(r.Key)
	}
	fatal(m.t, m.client.ProduceSync(testContext(m.t), record).FirstErr())
	return nil
}

func (m *realMarket) Read(topic string) []market.Record { return m.readAt(m.live, topic) }

func (m *realMarket) readAt(address, topic string) (list []market.Record) {
	for _, r := range readCommitted(m.t, address, topic, 1) {
		list = append(list, market.Record{Offset: kafka.Offset(r.Offset), Key: string(r.Key), Value: string(r.Value)})
	}
	return list
}

func (m *realMarket) Committed(group, topic string) kafka.Offset {
	at := kafka.NoOffset
	eventually.Within(m.t, time.Minute, "the coordinator of "+group+" answers", func() (bool, error) {
		found, err := kadm.NewClient(m.client).FetchOffsets(kadm.RequireStable(testContext(m.t)), group)
		if one, has := found.Lookup(topic, 0); has {
			at, err = kafka.Offset(one.At), one.Err
		}
		return err == nil || errors.Is(err, kerr.GroupIDNotFound), err
	})
	return at
}

func (m *realMarket) Commit(group, topic string, next kafka.Offset) error {
	commit(m.t, m.client, group, topic, int64(next))
	return nil
}

func (m *realMarket) Count(group, input string, exactlyOnce bool, _ []market.Record) error {
	closed := len(m.streams.said("closed"))
	_, err := fmt.Fprintln(m.streams.input, m.live, group, input, map[bool]string{false: "at_least_once", true: "exactly_once_v2"}[exactlyOnce], m.repartitions)
	fatal(m.t, err)
	topics := []string{input}
	if m.repartitions {
		topics = append(topics, group+"-by-repartition")
	}
	for _, topic := range topics {
		records := m.Read(topic)
		eventually.Within(m.t, 5*time.Minute, group+" has read "+topic, func() (bool, string) {
			return len(records) == 0 || m.Committed(group, topic) > records[len(records)-1].Offset, m.streams.String()
		})
	}
	_, err = fmt.Fprintln(m.streams.input, "close")
	eventually.Within(m.t, 2*time.Minute, group+" closes", func() (bool, string) { return len(m.streams.said("closed")) > closed, m.streams.String() })
	return err
}

func (m *realMarket) Protect() {
	mapping, bootstrap, proxies := ProxyAll(m.t, m.k)
	m.line = proxies[0]
	m.h.says(0, "link create prod --protect --source-bootstrap-server "+bootstrap+quickLink+",consumer.offset.sync.ms=500,bootstrap.address.map="+mapping)
	m.until("the link protects", func(s api.LinkStatus) bool { return s.State == api.Protected })
}

func (m *realMarket) Status() api.LinkStatus {
	status, err := m.rest.LinkStatus(testContext(m.t), "prod", false)
	fatal(m.t, err)
	return status
}

// Type also moves the applications to the cluster that is live afterwards.
func (m *realMarket) Type(command string) string {
	command = strings.TrimPrefix(command, "hawser ")
	if strings.HasPrefix(command, "link status") {
		shown, _ := m.h.CLI(strings.Fields(command)...)
		return shown
	}
	shown := m.h.says(0, command+" --yes")
	m.use(map[bool]string{true: m.h.Kafka, false: m.k.Bootstrap()}[m.Status().Live == api.LiveHere])
	return shown
}

func (m *realMarket) Choices() []api.RepairChoice {
	var plan api.Repair
	shown, _ := m.h.CLI(strings.Fields("link repair prod --dry-run -o json")...)
	fatal(m.t, json.NewDecoder(strings.NewReader(shown[max(strings.Index(shown, "{\n"), 0):])).Decode(&plan))
	return plan.Choices
}

func (m *realMarket) Held() map[string][]market.Record {
	held := map[string][]market.Record{}
	for _, c := range m.Choices() {
		for _, topic := range c.QuarantineTopicNames {
			held[c.TopicName] = append(held[c.TopicName], m.readAt(m.h.Kafka, topic)...)
		}
	}
	return held
}

func (m *realMarket) Line(up bool) {
	if up {
		m.line.Allow()
	} else {
		m.line.Refuse()
	}
}

func (m *realMarket) Power(on bool) {
	if on {
		m.k.Start(m.t, 1)
	} else {
		m.k.Kill(m.t, 1)
	}
}

// logs returns the files of a topic, or of all but Kafka's metadata, which it syncs.
func (m *realMarket) logs(topic string) []string {
	files, err := filepath.Glob(filepath.Join(m.k.dir, "data-1", topic+"*-[0-9]*", "*.log"))
	fatal(m.t, err)
	return slices.DeleteFunc(files, func(file string) bool { return strings.Contains(file, "__cluster_metadata") })
}

func (m *realMarket) Flush() {
	m.flushed = map[string]int64{}
	for _, file := range m.logs("") {
		info, err := os.Stat(file)
		fatal(m.t, err)
		m.flushed[file] = info.Size()
	}
}

func (m *realMarket) PowerCut(topic string) {
	m.Power(false)
	for _, file := range m.logs(topic) {
		fatal(m.t, os.Truncate(file, m.flushed[file]))
	}
	m.Power(true)
	m.use(m.live)
}

func (m *realMarket) until(what string, is func(api.LinkStatus) bool) {
	eventually.Within(m.t, 3*time.Minute, what, func() (bool, api.LinkStatus) {
		status := m.Status()
		return is(status), status
	})
}

func (m *realMarket) Await(moment market.Moment) {
	switch moment {
	case market.Missed:
		m.until("hawser misses Kafka", func(s api.LinkStatus) bool { return s.State == api.SourceDown })
		return
	case market.Heard:
		m.until("hawser advises a way back", func(s api.LinkStatus) bool { return s.NextCommand != "" })
		return
	case market.Mirrored, market.Compared:
		m.awaitMirrors()
	case market.Pause:
	}
	backoff.Sleep(testContext(m.t), 4*time.Second) // for the commits, and for the next look of the link
}

// awaitMirrors waits until each mirror topic ends where its source does.
func (m *realMarket) awaitMirrors() {
	mirror := Client(m.t, m.h.Kafka)
	defer mirror.Close()
	eventually.Within(m.t, 3*time.Minute, "hawser has the records of Kafka", func() (same bool, _ error) {
		ctx, cancel := context.WithTimeout(testContext(m.t), 10*time.Second)
		defer cancel()
		theirs, err := kadm.NewClient(m.client).ListEndOffsets(ctx)
		ours, failed := kadm.NewClient(mirror).ListEndOffsets(ctx)
		err = errors.Join(err, failed, theirs.Error())
		theirs.Each(func(o kadm.ListedOffset) {
			if here, has := ours.Lookup(o.Topic, o.Partition); !has || here.Offset != o.Offset {
				err = errors.Join(err, fmt.Errorf("%s ends at %d, and at %d on Kafka", o.Topic, here.Offset, o.Offset))
			}
		})
		return err == nil, err
	})
}
