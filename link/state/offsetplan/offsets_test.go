package offsetplan

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestOffsetsAreClampedToTheMirror(t *testing.T) {
	tp := func(p int32) kafka.TopicPartition { return kafka.TopicPartition{Topic: "s", Partition: p} }
	bound := func(at kafka.TopicPartition) (Bound, bool) {
		if at.Topic != "s" || at.Partition > 2 {
			return Bound{}, false
		}
		return Bound{Mirror: kafka.TopicPartition{Topic: "m", Partition: at.Partition}, Start: 10, End: 90}, true
	}
	mirror := kafka.TopicPartition{Topic: "m", Partition: 2}
	p := CopyOffsets([]Commit{{tp(0), 95, "x"}, {tp(1), 0, ""}, {tp(2), 50, "same"}, {tp(3), 50, ""}, {kafka.TopicPartition{Topic: "other"}, 1, ""}, {tp(0), -1, ""}}, bound,
		map[kafka.TopicPartition]Commit{mirror: {mirror, 50, "same"}})
	want := []Commit{{kafka.TopicPartition{Topic: "m"}, 90, "x"}, {kafka.TopicPartition{Topic: "m", Partition: 1}, 10, ""}}
	if !slices.Equal(p.Copies, want) || p.Lowered != 1 || p.Raised != 1 || p.Equal != 1 || p.Absent != 3 {
		t.Errorf("%+v", p)
	}
	p = CopyOffsets([]Commit{{tp(2), 40, "same"}}, bound, map[kafka.TopicPartition]Commit{mirror: {mirror, 80, "same"}})
	if len(p.Copies) != 1 || p.Copies[0].Offset != 40 {
		t.Errorf("an offset that went back: %+v", p)
	}
	p = CopyOffsets([]Commit{{tp(2), 50, "new"}}, bound, map[kafka.TopicPartition]Commit{mirror: {mirror, 50, "same"}})
	if len(p.Copies) != 1 {
		t.Errorf("other metadata at the same offset: %+v", p)
	}
	zero := func(at kafka.TopicPartition) (Bound, bool) { return Bound{Mirror: at, End: 10}, true }
	if p := CopyOffsets([]Commit{{tp(0), 0, ""}}, zero, nil); len(p.Copies) != 1 || p.Copies[0].Offset != 0 {
		t.Errorf("offset 0: %+v", p)
	}
}
