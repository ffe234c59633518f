//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
)

const newestVersion = "4.4.0"

func newestOptions() KafkaOptions {
	return KafkaOptions{Brokers: 1, Libs: os.Getenv("HAWSER_KAFKA44_LIBS"), Guarded: []plainUser{{"unused", "secret"}}, Properties: []string{
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1", "share.coordinator.state.topic.num.partitions=2",
		"share.coordinator.write.timeout.ms=60000", "group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500",
		"group.streams.initial.rebalance.delay.ms=0"}}
}

var newest struct {
	once  sync.Once
	kafka *Kafka
	err   error
}

// NewestKafka is GuardedKafka in the version that has share groups and streams groups.
func NewestKafka(t *testing.T) *Kafka {
	t.Helper()
	tool(t, "HAWSER_KAFKA44_LIBS")
	newest.once.Do(func() {
		var dir string
		dir, newest.err = os.MkdirTemp("", "hawser-newest-")
		if newest.err == nil {
			newest.kafka, newest.err = startKafka(dir, newestOptions())
		}
	})
	if newest.err != nil {
		t.Fatalf("start the newest Kafka: %v", newest.err)
	}
	return newest.kafka
}

// setShareStarts sets the start offsets of a share group, from partition 0 on. It leaves out negative ones.
func setShareStarts(t *testing.T, client *kgo.Client, group, topic string, starts ...int64) {
	t.Helper()
	one := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
	for p, start := range starts {
		if start >= 0 {
			one.Partitions = append(one.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: int32(p), StartOffset: start})
		}
	}
	eventually.Within(t, pushPatience, "the share group has start offsets", func() (bool, any) {
		rq := &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{one}}
		rs, err := rq.RequestWith(t.Context(), client)
		return err == nil && rs.ErrorCode == 0 && len(rs.Topics) == 1 && !slices.ContainsFunc(rs.Topics[0].Partitions,
			func(p kmsg.AlterShareGroupOffsetsResponseTopicPartition) bool { return p.ErrorCode != 0 }), []any{rs, err}
	})
}

// sharePosition is where a share group is on a partition, and how many unfinished offsets follow.
type sharePosition struct{ start, lag int64 }

// shareStarts returns the positions of a share group on a topic, by partition. It is empty while they cannot be read.
func shareStarts(t *testing.T, client *kgo.Client, group, topic string) map[int32]sharePosition {
	rs, err := (&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}).RequestWith(t.Context(), client)
	found := map[int32]sharePosition{}
	for i := 0; err == nil && i < len(rs.Groups); i++ {
		for _, one := range rs.Groups[i].Topics {
			for _, p := range one.Partitions {
				if one.Topic == topic && p.ErrorCode == 0 && p.StartOffset >= 0 {
					found[p.Partition] = sharePosition{p.StartOffset, p.Lag}
				}
			}
		}
	}
	return found
}

// takeJobs is one share session on a partition, without a member. It accepts the records that finish accepts, and keeps the others until it
// ends. That is when enough says so after a fetch. It returns all that it has got.
func takeJobs(ctx context.Context, bootstrap, group, topic string, p int32, finish func(*kgo.Record) bool, enough func(got []*kgo.Record) bool) (
	got []*kgo.Record, _ error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(splitComma(bootstrap)...), kgo.RequestTimeoutOverhead(time.Minute))
	if err != nil {
		return nil, err
	}
	defer client.Close() // Kafka keeps the state in memory until then
	node, id, _, err := leader(ctx, client, topic, p)
	if err != nil {
		return nil, err
	}
	member, broker := kafka.NewTopicID().String(), client.Broker(int(node))
	var acks []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
	for epoch, ending := int32(0), false; ; epoch++ {
		rq := kmsg.NewPtrShareFetchRequest()
		rq.GroupID, rq.MemberID, rq.ShareSessionEpoch, rq.MaxWaitMillis, rq.MinBytes, rq.MaxRecords, rq.BatchSize = &group, &member, epoch, 100, 1, 500, 500
		if ending {
			rq.ShareSessionEpoch = -1
		}
		rq.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: p, AcknowledgementBatches: acks}}}}
		rs, err := rq.RequestWith(ctx, broker)
		if err != nil || rs.ErrorCode != 0 {
			return got, cmp.Or(err, kerr.ErrorForCode(cmp.Or(rs, new(kmsg.ShareFetchResponse)).ErrorCode))
		}
		acks = nil
		for _, one := range rs.Topics {
			for _, part := range one.Partitions {
				if err := kerr.ErrorForCode(cmp.Or(part.ErrorCode, part.AcknowledgeErrorCode)); err != nil {
					return got, err
				}
				read, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Topic: topic, Partition: p},
					&kmsg.FetchResponseTopicPartition{Partition: p, RecordBatches: part.Records}, kgo.DefaultDecompressor(), nil)
				records := map[int64]*kgo.Record{}
				for _, r := range read.Records {
					records[r.Offset] = r
				}
				for _, run := range part.AcquiredRecords {
					for o := run.FirstOffset; o <= run.LastOffset; o++ {
						verdict := int8(0) // a gap
						if r := records[o]; r != nil {
							got, verdict = append(got, r), 1
							if !finish(r) {
								continue
							}
						}
						acks = append(acks, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: o, LastOffset: o, AcknowledgeTypes: []int8{verdict}})
					}
				}
			}
		}
		if ending {
			return got, nil
		}
		ending = enough(got)
	}
}

// groupConfigsOf returns the configs that are set for a group.
func groupConfigsOf(t *testing.T, client *kgo.Client, group string) map[string]string {
	t.Helper()
	rs, err := (&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}}}).RequestWith(t.Context(), client)
	set := map[string]string{}
	for i := 0; err == nil && i < len(rs.Resources); i++ {
		for _, c := range rs.Resources[i].Configs {
			if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
				set[c.Name] = *c.Value
			}
		}
	}
	return set
}

// configureGroup sets a config of a group, or removes it for "", and waits until it shows.
func configureGroup(t *testing.T, client *kgo.Client, group, name, value string) {
	t.Helper()
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value}
	if value == "" {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	eventually.Within(t, pushPatience, "the group has its config", func() (bool, any) {
		rs, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig,
			ResourceName: group, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change}}}}).RequestWith(t.Context(), client)
		return groupConfigsOf(t, client, group)[name] == value, []any{rs, err}
	})
}

// groupKind returns the type of a group, such as share, or "" if it is missing.
func groupKind(t *testing.T, client *kgo.Client, group string) string {
	rs, err := kmsg.NewPtrListGroupsRequest().RequestWith(t.Context(), client)
	for i := 0; err == nil && i < len(rs.Groups); i++ {
		if rs.Groups[i].Group == group {
			return rs.Groups[i].GroupType
		}
	}
	return ""
}

// streamsSession is a member of a streams group that only reads some topics.
type streamsSession struct {
	broker        *kgo.Broker
	group, member string
	epoch         int32
}

func joinStreamsGroup(ctx context.Context, client *kgo.Client, group, member string, topics ...string) (*streamsSession, error) {
	at, err := (&kmsg.FindCoordinatorRequest{CoordinatorKey: group}).RequestWith(ctx, client)
	if err != nil || at.ErrorCode != 0 {
		return nil, errors.Join(err, fmt.Errorf("no coordinator: %v", at))
	}
	s := &streamsSession{broker: client.Broker(int(at.NodeID)), group: group, member: member}
	rq := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	rq.RebalanceTimeoutMillis, rq.ProcessID, rq.Topology = 60_000, &member, &kmsg.StreamsGroupHeartbeatRequestTopology{}
	rq.ActiveTasks, rq.StandbyTasks, rq.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	for i, topic := range topics {
		rq.Topology.Subtopologies = append(rq.Topology.Subtopologies, kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: fmt.Sprint(i),
			SourceTopics: []string{topic}, CopartitionGroups: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup{{SourceTopics: []int16{0}}}})
	}
	return s, s.send(ctx, rq)
}

func (s *streamsSession) send(ctx context.Context, rq *kmsg.StreamsGroupHeartbeatRequest) error {
	rq.Group, rq.MemberID = s.group, s.member
	rs, err := rq.RequestWith(ctx, s.broker)
	if err != nil {
		return err
	}
	s.epoch = rs.MemberEpoch
	if rs.ErrorCode != 0 {
		return fmt.Errorf("%w: %s", kerr.ErrorForCode(rs.ErrorCode), *cmp.Or(rs.ErrorMessage, new(string)))
	}
	return nil
}

// beat sends a heartbeat with an epoch. With -1, the member leaves.
func (s *streamsSession) beat(ctx context.Context, epoch int32) error {
	rq := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	rq.MemberEpoch = epoch
	return s.send(ctx, rq)
}

func (s *streamsSession) commit(ctx context.Context, client *kgo.Client, topic string, p int32, offset int64) error {
	_, id, _, err := leader(ctx, client, topic, p)
	if err != nil {
		return err
	}
	rq, part := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewOffsetCommitRequestTopicPartition()
	part.Partition, part.Offset = p, offset
	rq.Group, rq.MemberID, rq.Generation = s.group, s.member, s.epoch
	rq.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{part}}}
	rs, err := rq.RequestWith(ctx, s.broker)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(rs.Topics[0].Partitions[0].ErrorCode)
}
