package handler

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/wire"
)

// A wrong layout would refuse the large requests of a version, or miss their lists.
func TestEveryVersionIsMeasuredToItsLastByte(t *testing.T) {
	f := &filler{r: tier.Rand(t), names: []string{"", "a", "name"}, blobs: [][]byte{nil, make([]byte, 200)}}
	for _, row := range apis {
		for version := row.min; version <= row.max; version++ {
			for range 20 {
				rq := kmsg.RequestForKey(row.key)
				f.fill(reflect.ValueOf(rq).Elem())
				rq.SetVersion(version)
				_, body, _ := wire.ParseHeader(kmsg.NewRequestFormatter().AppendRequest(nil, rq, 1)[4:])
				_, whole := wire.Measure(rq, body, elementsMax)
				_, short := wire.Measure(rq, body[:max(len(body)-1, 0)], elementsMax)
				if whole != nil || short == nil && len(body) > 0 {
					t.Errorf("%s version %d: %v, and without its last byte: %v", row.name, version, whole, short)
					break
				}
			}
		}
	}
}

func TestARepeatedNameIsAnsweredOnce(t *testing.T) {
	w := newFullWorld(t).serve()
	id := w.make("t", 2, nil).ID
	c := w.dial()
	names := []string{"a", "b", "a"}
	group := kmsg.OffsetFetchRequestGroup{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0, 0}},
		{Topic: "t", Partitions: []int32{1, 0}}}}
	offsets := ask[*kmsg.OffsetFetchResponse](c, 8, &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{group, group, {Group: "g"}}})
	topics := []kmsg.MetadataRequestTopic{{TopicID: id}, {TopicID: id, Topic: text("x")}, {TopicID: kafka.TopicID{9}}}
	for what, n := range map[string]int{
		"classic groups":      len(ask[*kmsg.DescribeGroupsResponse](c, 5, &kmsg.DescribeGroupsRequest{Groups: names}).Groups),
		"streams groups":      len(ask[*kmsg.StreamsGroupDescribeResponse](c, 0, &kmsg.StreamsGroupDescribeRequest{Groups: names}).Groups),
		"topic IDs":           len(ask[*kmsg.MetadataResponse](c, 12, &kmsg.MetadataRequest{Topics: topics}).Topics),
		"groups with offsets": len(offsets.Groups),
		"their partitions":    len(offsets.Groups[0].Topics[0].Partitions),
	} {
		if n != 2 {
			t.Errorf("%s: %d, want 2", what, n)
		}
	}
}
