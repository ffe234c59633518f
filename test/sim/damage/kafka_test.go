package damage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher/stubtest"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
)

// retention is that of all topics, unless somebody makes a mistake.
const retention = 10 * time.Minute

// cluster is Kafka: a stub broker, and the parts that it lacks.
type cluster struct {
	*stubtest.Cluster
	logs    map[kafka.TopicPartition]*kafkaLog
	epoch   kafka.LeaderEpoch
	written map[string]time.Time // by the value of each record

	mu           sync.Mutex // guards the fields below
	configs      map[string]map[string]string
	commits      map[kafka.TopicPartition]kafka.Offset // of the group billing
	acls         []plan.ACL
	noController bool
}

type kafkaLog struct {
	*stubtest.Partition
	start, end kafka.Offset
	epoch      kafka.LeaderEpoch
}

func at(topic string, p int32) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: topic, Partition: p}
}

func (k *cluster) change(do func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	do()
}

func (k *cluster) create(topic string) {
	k.change(func() { k.configs[topic] = map[string]string{"retention.ms": fmt.Sprint(retention.Milliseconds())} })
	k.Create(topic, kafka.NewTopicID(), 2)
	for p := range int32(2) {
		k.logs[at(topic, p)] = &kafkaLog{Partition: k.Partition(at(topic, p))}
	}
}

func (k *cluster) drop(topic string) {
	k.Delete(topic)
	maps.DeleteFunc(k.logs, func(tp kafka.TopicPartition, _ *kafkaLog) bool { return tp.Topic == topic })
}

func (k *cluster) set(topic, name string, value any) {
	k.change(func() { k.configs[topic][name] = fmt.Sprint(value) })
}

func (k *cluster) commit(tp kafka.TopicPartition, offset kafka.Offset) {
	k.change(func() { k.commits[tp] = offset })
}

func (k *cluster) write(tp kafka.TopicPartition, n int) {
	for range n {
		k.writeAs(tp, batch.Spec{ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1})
	}
}

func (k *cluster) writeAs(tp kafka.TopicPartition, spec batch.Spec) {
	l, value := k.logs[tp], fmt.Sprintf("%s %04d", tp.Topic, len(k.written))
	spec.BaseOffset = l.end
	spec.LeaderEpoch = l.epoch
	b, err := batch.Build(spec, []batch.Record{{Offset: l.end, Timestamp: time.Now().UnixMilli(), Value: []byte(value)}})
	if err != nil {
		panic(err)
	}
	k.written[value] = time.Now()
	l.Append(b)
	l.end++
}

// restart lets a partition return with the records below an offset. With 0, its disk is empty.
func (k *cluster) restart(tp kafka.TopicPartition, end kafka.Offset) {
	l := k.logs[tp]
	k.epoch++
	l.Lead(-1, l.epoch)
	l.Cut(end)
	l.end = end
	l.epoch = k.epoch
	k.trim(tp, min(l.start, end))
	l.Lead(1, l.epoch)
}

func (k *cluster) trim(tp kafka.TopicPartition, start kafka.Offset) {
	k.logs[tp].start = start
	k.logs[tp].Trim(start)
}

// expire is ordinary retention.
func (k *cluster) expire() {
	for tp, l := range k.logs {
		for b := range batch.Batches(l.Bytes()).All() {
			if time.Since(time.UnixMilli(b.MaxTimestamp())) > retention {
				k.trim(tp, b.NextOffset())
			}
		}
	}
}

func (k *cluster) grant(list ...plan.ACL) { k.change(func() { k.acls = append(k.acls, list...) }) }

func (k *cluster) revoke(list ...plan.ACL) {
	k.change(func() { k.acls = slices.DeleteFunc(k.acls, func(a plan.ACL) bool { return slices.Contains(list, a) }) })
}

// connection is the real client, with the requests that the stub broker does not know.
type connection struct {
	source.Client
	wire *source.Cluster
	k    *cluster
}

func (c connection) Conditions(ctx context.Context, topics []string) (map[string]source.Condition, error) {
	return c.wire.Conditions(ctx, topics)
}

func (c connection) LogEnds(ctx context.Context, list []kafka.TopicPartition) []source.End {
	return c.wire.LogEnds(ctx, list)
}

func (c connection) LacksController(context.Context, time.Duration) (lacks bool, _ error) {
	c.k.change(func() { lacks = c.k.noController })
	return lacks, nil
}

func (c connection) ACLs(context.Context) (list []plan.ACL, _ error) {
	c.k.change(func() { list = slices.Clone(c.k.acls) })
	return list, nil
}

func (connection) Groups(context.Context) ([]string, error) { return []string{"billing"}, nil }

func (c connection) GroupOffsets(context.Context, []string, []string) (map[string]source.GroupOffsets, error) {
	var list []plan.Commit
	c.k.change(func() {
		for tp, offset := range c.k.commits {
			list = append(list, plan.Commit{TopicPartition: tp, Offset: offset})
		}
	})
	return map[string]source.GroupOffsets{"billing": {List: list}}, nil
}

func (connection) WatchCommits(ctx context.Context, _ func([]string)) error {
	<-ctx.Done()
	return ctx.Err()
}
