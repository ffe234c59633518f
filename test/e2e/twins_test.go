//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	twinlives "github.com/hawserio/hawser/test/twins"
)

// twin has its own topics and groups on a stock Kafka. h is nil for the one that stays there.
type twin struct {
	t      *testing.T
	k      *Kafka
	admin  *kadm.Client
	h      *Hawser
	there  string // the address of hawser
	live   string
	prefix string
}

// Even seeds have a hawser on a disk, and odd ones three brokers. Only the simulator has the 8 days and the mishaps.
func TestTwins(t *testing.T) {
	tier.Nightly(t, "the life simulator runs the same scripts")
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Properties: []string{"log.retention.check.interval.ms=1000", "log.initial.task.delay.ms=1000",
		"log.cleaner.backoff.ms=1000", "auto.create.topics.enable=false"}})
	eventually.Within(t, time.Minute, "Kafka has its coordinators", func() (bool, error) {
		_, err := kadm.NewClient(Client(t, k.Bootstrap())).FetchOffsets(testContext(t), "nobody")
		return err == nil || errors.Is(err, kerr.GroupIDNotFound), err
	})
	for seed := range tier.Seeds(t, "HAWSER_TWINS", 1, 10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			script := twinlives.NewScript(seed)
			newTwin := func(name string) *twin {
				return &twin{t: t, k: k, admin: kadm.NewClient(Client(t, k.Bootstrap())), live: k.Bootstrap(), prefix: fmt.Sprintf("%s%d.", name, seed)}
			}
			alone, switching := twinlives.Run(script, newTwin("alone")), newTwin("switching")
			if quick := []string{"--set", "log.retention.check.interval.ms=1000"}; seed%2 == 0 {
				switching.h = StartHawser(t, quick...)
				switching.there = switching.h.Kafka
			} else {
				c := startCluster(t, 3, quick...)
				switching.h, switching.there = c.brokers[0], c.all.Kafka
			}
			if problems, _ := twinlives.Compare(script, alone, twinlives.Run(script, switching)); len(problems) > 0 {
				t.Errorf("%s\nThe script:\n%s", strings.Join(problems, "\n"), script)
			}
		})
	}
}

func (w *twin) Create(topic string) {
	createAgain(w.t, Client(w.t, w.k.Bootstrap()), w.prefix+topic, 1)
	Ends(w.t, Client(w.t, w.k.Bootstrap()), w.prefix+topic, 0)
}

func (w *twin) Delete(topic string) {
	_, err := w.admin.DeleteTopic(testContext(w.t), w.prefix+topic)
	fatal(w.t, err)
}

func (w *twin) Widen(topic string, partitions int32) {
	done, err := w.admin.UpdatePartitions(testContext(w.t), int(partitions), w.prefix+topic)
	fatal(w.t, cmp.Or(err, done.Error()))
	Ends(w.t, Client(w.t, w.k.Bootstrap()), w.prefix+topic, partitions-1)
}

func (w *twin) Set(topic, name, value string) {
	change := kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value}
	if value == "" {
		change = kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name}
	}
	done, err := w.admin.AlterTopicConfigs(testContext(w.t), []kadm.AlterConfig{change}, w.prefix+topic)
	fatal(w.t, err)
	fatal(w.t, done[0].Err)
	eventually.Within(w.t, time.Minute, "Kafka has the config", func() (bool, error) {
		found, err := w.admin.DescribeTopicConfigs(testContext(w.t), w.prefix+topic)
		set := ""
		for i := 0; err == nil && i < len(found[0].Configs); i++ {
			if c := found[0].Configs[i]; c.Key == name && c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
				set = c.MaybeValue()
			}
		}
		return err == nil && set == value, err
	})
	w.Pass(200 * time.Millisecond) // its logs get it a moment after its metadata, and nothing shows that
}

func (w *twin) Purge(tp kafka.TopicPartition, below kafka.Offset) {
	var offsets kadm.Offsets
	offsets.AddOffset(w.prefix+tp.Topic, tp.Partition, int64(below), -1)
	done, err := kadm.NewClient(Client(w.t, w.k.Bootstrap())).DeleteRecords(testContext(w.t), offsets)
	fatal(w.t, cmp.Or(err, done.Error()))
}

func (w *twin) DeleteGroup(group string) {
	if _, err := w.admin.DeleteGroup(testContext(w.t), w.prefix+group); !errors.Is(err, kerr.GroupIDNotFound) {
		fatal(w.t, err)
	}
}

func (w *twin) Write(tp kafka.TopicPartition, r twinlives.Record) kafka.Offset {
	record := &kgo.Record{Topic: w.prefix + tp.Topic, Partition: tp.Partition, Key: []byte(r.Key), Timestamp: time.Now().Add(-r.Age)}
	if !r.Tombstone {
		record.Value = fmt.Appendf(nil, "%-*d", r.Bytes, r.Number)
	}
	client := producerFor(w.t, w.live, kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	err := client.ProduceSync(testContext(w.t), record).FirstErr()
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.InvalidTimestamp) {
		return kafka.NoOffset
	}
	fatal(w.t, err)
	return kafka.Offset(record.Offset)
}

// Read begins again if retention removes the records that it waits for.
func (w *twin) Read(tp kafka.TopicPartition) (offsets []kafka.Offset) {
	topic := w.prefix + tp.Topic
	eventually.Within(w.t, pushPatience, topic+" is read to its end", func() (bool, []kafka.Offset) {
		client := Client(w.t, w.live, kgo.FetchMaxWait(100*time.Millisecond), kgo.KeepControlRecords(),
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {tp.Partition: kgo.NewOffset().AtStart()}}))
		defer client.Close()
		next, end := Ends(w.t, client, topic, tp.Partition)
		ctx, cancel := context.WithTimeout(testContext(w.t), 5*time.Second)
		defer cancel()
		for offsets = nil; next < end && ctx.Err() == nil; {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				next = r.Offset + 1
				if !r.Attrs.IsControl() {
					offsets = append(offsets, kafka.Offset(r.Offset))
				}
			})
		}
		return next >= end, offsets
	})
	return offsets
}

func (w *twin) Committed(group string, tp kafka.TopicPartition) kafka.Offset {
	client := Client(w.t, w.live)
	defer client.Close()
	found, err := kadm.NewClient(client).FetchOffsets(testContext(w.t), w.prefix+group)
	if !errors.Is(err, kerr.GroupIDNotFound) {
		fatal(w.t, err)
	}
	if one, has := found.Lookup(w.prefix+tp.Topic, tp.Partition); has {
		return kafka.Offset(one.At)
	}
	return kafka.NoOffset
}

func (w *twin) Commit(group string, tp kafka.TopicPartition, offset kafka.Offset) {
	client := Client(w.t, w.live)
	defer client.Close()
	var offsets kadm.Offsets
	offsets.AddOffset(w.prefix+tp.Topic, tp.Partition, int64(offset), -1)
	fatal(w.t, kadm.NewClient(client).CommitAllOffsets(testContext(w.t), w.prefix+group, offsets))
}

func (w *twin) Protect() {
	if w.h != nil {
		w.h.says(0, "link create prod --protect --auto-mirror "+w.prefix+"* --sync-groups "+w.prefix+"* --source-bootstrap-server "+w.k.Bootstrap()+quickLink)
		w.h.waitSays("link status prod", "This cluster mirrors")
	}
}

func (w *twin) Leave(how twinlives.Switch) {
	switch {
	case w.h == nil:
		return
	case how == twinlives.Promotion:
		w.Pass(12 * time.Second) // a promotion is for the mirror topics that exist, and the link looks for changes every 5 s
		w.h.says(0, "mirror promote --pattern .* --link prod --wait")
	default:
		w.h.says(0, "link failover prod --yes")
	}
	w.live = w.there
}

func (w *twin) ComeBack() {
	if w.h != nil {
		w.h.says(0, "link failback prod --yes")
	}
	w.live = w.k.Bootstrap()
}

func (w *twin) Pass(d time.Duration) { backoff.Sleep(testContext(w.t), d) }

func (w *twin) SkipDays() { w.Pass(3 * time.Second) }
