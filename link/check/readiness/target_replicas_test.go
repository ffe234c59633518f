package readiness

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/link/remote/source"
)

func TestAReassignmentKeepsItsReplicasAndUsesOtherRacks(t *testing.T) {
	target := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
		{Topic: new("orders"), Partitions: []kmsg.MetadataResponseTopicPartition{{Partition: 1, Replicas: []int32{4}}, {Replicas: []int32{1}}}},
		{Topic: new("whole"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{1, 2, 3, 4}}}},
		{Topic: new("missing")},
	}}
	for i, rack := range []string{"a", "a", "b", "c"} {
		target.Brokers = append(target.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(i + 1), Rack: &rack})
	}
	found := fewerReplicas(target, map[string]source.Topic{"orders": {Replicas: 3}, "whole": {Replicas: 5}, "missing": {Replicas: 3}})
	want := FewerReplicas{Has: 1, Original: 3, Reassignment: `{"partitions":[{"topic":"orders","partition":0,"replicas":[1,3,4]},` +
		`{"topic":"orders","partition":1,"replicas":[4,1,3]}],"version":1}`}
	if len(found) != 1 || found["orders"] != want {
		t.Errorf("got %+v", found)
	}
}
