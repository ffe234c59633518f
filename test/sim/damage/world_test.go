package damage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/remote/fetcher/stubtest"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/store/storetest"
)

const (
	// hold is protection.hold.ms.
	hold = 3 * time.Minute
	// moment is enough for the link to notice anything.
	moment = 25 * time.Second
)

var (
	topics = []string{"orders", "drafts", "app-x-repartition"}
	orders = at("orders", 0)
)

// world is a Kafka with 10 records in the first partition of each topic, and a hawser that protects it.
type world struct {
	*process
	t       *testing.T
	seed    uint64
	network bubble.Network
	kafka   *cluster
	memory  *meta.Memory
	store   storetest.Crashable

	full, unreachable atomic.Bool
}

// newWorld must be called in a bubble. more has further configs of the link, as NAME=VALUE.
func newWorld(t *testing.T, seed uint64, more ...string) *world {
	kinds := slices.Sorted(maps.Keys(storetest.Crashables))
	w := &world{t: t, seed: seed, store: storetest.Crashables[kinds[seed%uint64(len(kinds))]]()}
	k := &cluster{Cluster: stubtest.NewClusterOn(t, w.network.Listen, 1), logs: map[kafka.TopicPartition]*kafkaLog{}, written: map[string]time.Time{},
		configs: map[string]map[string]string{}, commits: map[kafka.TopicPartition]kafka.Offset{}}
	k.Configs(func(topic string) (set map[string]string, _ kafka.ErrorCode) {
		k.change(func() { set = maps.Clone(k.configs[topic]) })
		return set, kafka.None
	})
	for _, topic := range topics {
		k.create(topic)
		k.write(at(topic, 0), 10)
	}
	w.kafka = k
	var err error
	w.memory, err = meta.NewMemory()
	w.must(err)
	id := kafka.NewTopicID()
	w.must(w.memory.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.PutTopic(&meta.Topic{ID: id, Name: kafka.ConsumerOffsetsTopic, Partitions: 1}),
			meta.PutPartitions(&meta.Partitions{Topic: id, List: []meta.Partition{{Role: meta.RoleOpen}}})}, nil
	}))
	w.start()
	t.Cleanup(func() { w.stop() })
	configs := config.Protection(nil, nil, config.Protectable{ACLs: true})
	for _, pair := range append([]string{"bootstrap.servers=" + k.Bootstrap()[0], fmt.Sprint("protection.hold.ms=", hold.Milliseconds())}, more...) {
		name, value, _ := strings.Cut(pair, "=")
		configs[name] = value
	}
	_, err = w.links.Create(t.Context(), link.CreateSpec{Name: "prod", Configs: configs})
	w.must(err)
	w.pass(6 * time.Second)
	w.has("orders", 10)
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if w.unreachable.Load() {
		return nil, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	}
	return w.network.Dial(ctx, network, address)
}

func (w *world) cutOff(is bool) {
	w.unreachable.Store(is)
	w.kafka.Broker(1).HangUp()
}

// pass lets time go by. Retention runs at its end.
func (w *world) pass(d time.Duration) {
	<-time.After(d)
	w.owner.ApplyRetention(time.Now(), nil)
	synctest.Wait()
}

// restart reports whether the broker had crashed already.
func (w *world) restart() (early bool) {
	w.store, early = w.stop()
	w.start()
	return early
}

func (w *world) valuesOf(b batch.Batch) (values []string) {
	for r, err := range b.Records(1 << 20) {
		w.must(err)
		if !b.IsControl() {
			values = append(values, string(r.Value))
		}
	}
	return values
}

// read returns the values in the topics of hawser whose names begin with a prefix.
func (w *world) read(prefix string) (values []string) {
	for _, topic := range w.Image().Topics {
		for p := range topic.Partitions {
			if part := w.part(at(topic.Name, p)); part != nil && strings.HasPrefix(topic.Name, prefix) && !kafka.IsInternal(topic.Name) {
				values = append(values, w.readPartition(part)...)
			}
		}
	}
	return values
}

func (w *world) readPartition(part *partition.Partition) (values []string) {
	for next := part.Offsets().LogStart; next < part.Offsets().HighWatermark; {
		read, err := part.Batches(next)
		w.must(err)
		if len(read) == 0 {
			break // the log ends with offsets that Kafka had deleted before they were mirrored
		}
		for b, err := range read.All() {
			w.must(err)
			values = append(values, w.valuesOf(b)...)
			next = b.NextOffset()
		}
	}
	return values
}

func (w *world) has(prefix string, records int) {
	w.t.Helper()
	if got := w.read(prefix); len(got) != records {
		w.t.Fatalf("%s has %d records, want %d: %v", prefix, len(got), records, got)
	}
}

func (w *world) findings() []loss.Finding { return w.links.OwnDamage()["prod"].Findings }

// finds expects the findings as KIND TOPIC RECORDS, with an exclamation mark if they are severe.
func (w *world) finds(want ...string) {
	w.t.Helper()
	var got []string
	for _, f := range w.findings() {
		text := string(f.Kind)
		if f.Topic != "" {
			text += fmt.Sprint(" ", f.Topic, " ", f.Records)
		}
		got = append(got, text+map[bool]string{true: "!"}[f.Severe])
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("the link finds %q, want %q", got, want)
	}
}

func (w *world) follow(topics ...string) {
	w.t.Helper()
	_, err := w.links.FollowSource(w.t.Context(), "prod", api.FollowRequest{Topics: topics}, false)
	w.must(err)
}

func (w *world) command(verb link.Verb, topic string) {
	w.t.Helper()
	_, err := w.links.Command(w.t.Context(), "prod", link.Command{Verb: verb, Topics: []string{topic}})
	w.must(err)
}

func (w *world) hasConfig(topic, name string, want any) {
	w.t.Helper()
	if got := w.Image().TopicByName(topic).Configs[name]; got != fmt.Sprint(want) {
		w.t.Fatalf("%s has %s=%s, want %v", topic, name, got, want)
	}
}

func (w *world) hasACLs(want ...plan.ACL) {
	w.t.Helper()
	var got []plan.ACL
	for _, a := range w.Image().ACLs {
		got = append(got, stored.PlanACL(a))
	}
	if len(got) != len(want) || slices.ContainsFunc(got, func(a plan.ACL) bool { return !slices.Contains(want, a) }) {
		w.t.Fatalf("hawser has the ACLs %v, want %v", got, want)
	}
}
