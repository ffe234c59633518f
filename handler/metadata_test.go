package handler

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/kafka"
)

// threeLeaders is a cluster in which broker 100+N leads partition N. Broker 101 lacks the listener of the tests. Broker 102 registers
// only after the brokers were listed.
type threeLeaders struct{}

func (threeLeaders) Self() int32       { return testNode }
func (threeLeaders) Controller() int32 { return 102 }

func (threeLeaders) Brokers() []cluster.Broker {
	return []cluster.Broker{
		{ID: testNode},
		{ID: 100, Listeners: []cluster.Listener{{Name: plain, Host: "a", Port: 1}}},
		{ID: 101, Listeners: []cluster.Listener{{Name: "OTHER", Host: "b", Port: 1}}},
	}
}

func (threeLeaders) Leader(id kafka.PartitionID) (node, epoch int32, ok bool) {
	return 100 + id.Partition, 3, true
}

// Clients have no address for a broker that the response does not list, and some of them give up.
func TestMetadataNamesOnlyListedBrokersAsLeaders(t *testing.T) {
	w := newWorld(t, func(_ *world, d *Deps) { d.Cluster = threeLeaders{} })
	w.make("t", 3, nil)
	c := w.serve().dial()
	for version, withoutListener := range map[int16]kafka.ErrorCode{5: kafka.LeaderNotAvailable, 12: kafka.ListenerNotFound} {
		for _, topics := range [][]kmsg.MetadataRequestTopic{nil, {{Topic: text("t")}}} {
			resp := ask[*kmsg.MetadataResponse](c, version, &kmsg.MetadataRequest{Topics: topics})
			if len(resp.Brokers) != 2 || resp.ControllerID != testNode {
				t.Errorf("version %d: brokers %v, controller %d", version, resp.Brokers, resp.ControllerID)
			}
			for i, want := range []struct {
				leader int32
				code   kafka.ErrorCode
			}{{100, kafka.None}, {-1, withoutListener}, {-1, kafka.LeaderNotAvailable}} {
				if p := resp.Topics[0].Partitions[i]; p.Leader != want.leader || kafka.ErrorCode(p.ErrorCode) != want.code {
					t.Errorf("version %d, partition %d: leader %d with %v, want %v", version, i, p.Leader, kafka.ErrorCode(p.ErrorCode), want)
				}
			}
		}
	}
}

func TestDescribeTopicPartitionsNamesOnlyReachableLeaders(t *testing.T) {
	w := newWorld(t, func(_ *world, d *Deps) { d.Cluster = threeLeaders{} })
	w.make("t", 3, nil)
	resp := ask[*kmsg.DescribeTopicPartitionsResponse](w.serve().dial(), 0, &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 10})
	for i, want := range []struct {
		leader int32
		code   kafka.ErrorCode
	}{{100, kafka.None}, {-1, kafka.ListenerNotFound}, {-1, kafka.LeaderNotAvailable}} {
		if p := resp.Topics[0].Partitions[i]; p.LeaderID != want.leader || kafka.ErrorCode(p.ErrorCode) != want.code {
			t.Errorf("partition %d: leader %d with %v, want %v", i, p.LeaderID, kafka.ErrorCode(p.ErrorCode), want)
		}
	}
}
