package settings

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

func TestPartitionsShareTheRoomForBursts(t *testing.T) {
	for _, c := range []struct {
		partitions         int32
		most, marked, want string
	}{
		{1, "1000000", "", "{10000 100000 []}"},
		{498, "1000000", "cl*", "{2000 100000 [clicks]}"},
		{4999, "1000000", "*", "{1000 2000 [clicks orders]}"},
		{1, "100000000", "click", "{10000 100000 []}"},
		{1, "0", "clicks", "{1000 1000 [clicks]}"},
	} {
		link := &meta.Link{Configs: map[string]string{KeyOffsetGap: "1000", "failover.offset.gap.max": c.most, KeyMarkedTopics: c.marked}}
		img := &meta.Image{Topics: map[kafka.TopicID]*meta.Topic{}, Mirrors: map[kafka.TopicID]*meta.Mirror{}}
		for name, n := range map[string]int32{"orders": c.partitions, "clicks": 1, "_schemas": 1} {
			id := kafka.NewTopicID()
			img.Topics[id] = &meta.Topic{Name: name, Partitions: n}
			img.Mirrors[id] = &meta.Mirror{SourceTopic: name}
		}
		g := GapsOf(img, link)
		if got := fmt.Sprintf("{%d %d %v}", g.Floor, g.MarkedFloor, g.Marked); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
