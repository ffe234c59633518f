package moveplan

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/share/ranges"
)

func TestChooseSideByPartition(t *testing.T) {
	side := func(offset kafka.Offset, partitions ...int32) offsetplan.GroupSide {
		s := offsetplan.GroupSide{State: ranges.Snapshot{Start: offset}, Group: offsetplan.TargetGroup{Active: true, Topics: []string{"t"}}}
		for _, p := range partitions {
			s.Group.Assigned = append(s.Group.Assigned, kafka.TopicPartition{Topic: "t", Partition: p})
		}
		return s
	}
	for p, want := range []offsetplan.Winner{offsetplan.SourceIsRead, offsetplan.TargetIsRead, offsetplan.BothAreRead, offsetplan.TargetIsAhead} {
		if got, _ := offsetplan.ChooseSide(kafka.TopicPartition{Topic: "t", Partition: int32(p)}, 0, side(5, 0, 2), side(9, 1, 2)); got != want {
			t.Errorf("partition %d: got %d, want %d", p, got, want)
		}
	}
}
