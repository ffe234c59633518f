package moves

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

func to(node int32) *int32 { return &node }

// TestPlan has broker 1 with life 10 look at one partition. Broker 2 runs with life 20, broker 3 is gone.
func TestPlan(t *testing.T) {
	left := json.RawMessage(`{"Stream":"2"}`)
	id := kafka.PartitionID{Topic: kafka.TopicID{1}}
	one := []kafka.PartitionID{id}
	for _, c := range []struct {
		name  string
		entry meta.Partition
		open  bool
		want  steps
	}{
		{"it is here and open", meta.Partition{Leader: 1, Life: 10}, true, steps{}},
		{"it is here and not open", meta.Partition{Leader: 1, Life: 10}, false, steps{opens: []kafka.TopicID{id.Topic}}},
		{"an earlier life had it", meta.Partition{Leader: 1, Life: 5}, false, steps{claims: one}},
		{"it is to go to a live broker", meta.Partition{Leader: 1, Life: 10, Target: to(2)}, true, steps{releases: one}},
		{"it is to go to a broker that is gone", meta.Partition{Leader: 1, Life: 10, Target: to(3)}, true, steps{}},
		{"it was handed over", meta.Partition{Leader: 1, Life: 10, Target: to(2), Handover: left}, false, steps{}},
		{"it was handed over, and is to return", meta.Partition{Leader: 1, Life: 10, Target: to(1), Handover: left}, false, steps{returns: one}},
		{"another broker has it", meta.Partition{Leader: 2, Life: 20}, false, steps{}},
		{"it is to come, and was not handed over yet", meta.Partition{Leader: 2, Life: 20, Target: to(1)}, false, steps{}},
		{"it was handed over to this broker", meta.Partition{Leader: 2, Life: 20, Target: to(1), Handover: left}, false,
			steps{adopts: map[string][]kafka.PartitionID{string(left): one}}},
		{"its broker has returned with a new life", meta.Partition{Leader: 2, Life: 15, Target: to(1), Handover: left}, false, steps{}},
		{"its broker is gone", meta.Partition{Leader: 3, Life: 7, Target: to(1)}, false, steps{takeovers: map[int32][]kafka.PartitionID{3: one}}},
		{"another broker takes it over", meta.Partition{Leader: 3, Life: 7, Target: to(2)}, false, steps{}},
	} {
		img := &meta.Image{Topics: map[kafka.TopicID]*meta.Topic{id.Topic: {}},
			Partitions: map[kafka.TopicID]*meta.Partitions{id.Topic: {Topic: id.Topic, List: []meta.Partition{c.entry}}}}
		got := plan(&situation{self: 1, life: 10, img: img, live: map[int32]int64{1: 10, 2: 20}, open: func(kafka.PartitionID) bool { return c.open }})
		if c.want.takeovers == nil {
			c.want.takeovers = map[int32][]kafka.PartitionID{}
		}
		if c.want.adopts == nil {
			c.want.adopts = map[string][]kafka.PartitionID{}
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestAPartitionStaysOpenWhileItsTargetIsBusy(t *testing.T) {
	topic := kafka.TopicID{1}
	img := &meta.Image{Partitions: map[kafka.TopicID]*meta.Partitions{topic: {List: []meta.Partition{
		{Leader: 1, Life: 10, Target: to(2)},
		{Leader: 1, Life: 10, Target: to(2), Handover: json.RawMessage(`{}`)},
		{Leader: 1, Life: 10, Target: to(3)},
	}}}}
	got := plan(&situation{self: 1, life: 10, img: img, live: map[int32]int64{1: 10, 2: 20, 3: 30}}).releases
	if want := []kafka.PartitionID{{Topic: topic, Partition: 2}}; !reflect.DeepEqual(got, want) {
		t.Errorf("released %v, want %v", got, want)
	}
}

func TestDrainIsReadLikeOtherBooleans(t *testing.T) {
	for value, want := range map[string]bool{"true": true, "TRUE": true, "false": false, "": false} {
		if got := Drained(&meta.Image{Configs: map[string]map[string]string{"1": {DrainConfig: value}}}, 1); got != want {
			t.Errorf("%q: %t, want %t", value, got, want)
		}
	}
}
