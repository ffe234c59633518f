package moveplan

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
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

// An owner sets a week or a higher limit too, and the advice to lower that limit could stop its producers.
func TestOrdinaryValuesOfACopyAreOnlyNamedAsUnequal(t *testing.T) {
	o := OriginalConfigs{Values: map[string]string{"cleanup.policy": "compact", "max.compaction.lag.ms": "60000", "segment.ms": "60000",
		"max.message.bytes": "5000", "segment.bytes": "1048576"}}
	set := map[string]string{"max.compaction.lag.ms": configplan.NearlyEndlessMs, "segment.ms": "604800000",
		"max.message.bytes": "2000000", "segment.bytes": "2000000"}
	there := pushplan.Target{Configs: set, Set: set}
	if got := o.Leftovers(there); !slices.Equal(got, []string{"max.compaction.lag.ms"}) {
		t.Errorf("leftovers: %v", got)
	}
	if got := o.Unequal(there); !slices.Equal(got, []string{"max.message.bytes", "segment.bytes", "segment.ms"}) {
		t.Errorf("unequal: %v", got)
	}
}
