package broker_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/eventually"
)

// As in Kafka, a stopped broker stays registered. So a rolling restart changes no replication factor, and refuses no topic.
func TestAStoppedBrokerCountsUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	s, ctx := newCloud(t), t.Context()
	b := s.start(1)
	s.start(2)
	stop(t, s.start(3))
	c := client(t, b)
	shows := func(want string) {
		t.Helper()
		eventually.Within(t, time.Minute, "the admin client sees "+want, func() (bool, string) {
			topics, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("t")}}}).RequestWith(ctx, c)
			s.ok(err)
			brokers, err := (&kmsg.DescribeClusterRequest{EndpointType: 1, IncludeFencedBrokers: true}).RequestWith(ctx, c)
			s.ok(err)
			got := ""
			for _, p := range topics.Topics[0].Partitions {
				got += fmt.Sprint("replicas ", slices.Sorted(slices.Values(p.Replicas)), " in sync ", len(p.ISR), " offline ", p.OfflineReplicas, " fenced")
			}
			for _, one := range brokers.Brokers {
				got += fmt.Sprint(" ", one.IsFenced)
			}
			return got == want, got
		})
	}
	eventually.Within(t, time.Minute, "a topic with three replicas is created", func() (bool, error) {
		_, err := kadm.NewClient(c).CreateTopic(ctx, 1, 3, nil, "t")
		return err == nil, err
	})
	shows("replicas [1 2 3] in sync 2 offline [3] fenced false false true")
	created, err := (&kmsg.CreateTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "assigned", NumPartitions: -1,
		ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{3, 2}}}}}}).RequestWith(ctx, c)
	if err != nil || created.Topics[0].ErrorCode != 0 {
		t.Fatalf("an assignment with the stopped broker: %+v, %v", created, err)
	}
	s.write(b, "assigned", "a running broker leads")
	s.says(b, 0, "", "broker", "remove", "3")
	shows("replicas [1 2] in sync 2 offline [] fenced false false")
}
