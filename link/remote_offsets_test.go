package link

import (
	"errors"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// After a failover, the other cluster has other records at these offsets. The group would skip records that only this cluster has.
func TestOffsetsDoNotComeBackAfterARemoteFailover(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a, b := newPair(t)
		for _, name := range []string{"stops", "stays"} {
			topic := &meta.Topic{ID: kafka.NewTopicID(), Name: name, Partitions: 1}
			states := &meta.Partitions{Topic: topic.ID, List: []meta.Partition{{Role: meta.RoleOpen}}}
			err := a.meta.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
				return []meta.Change{meta.PutTopic(topic), meta.PutPartitions(states)}, nil
			})
			if err = errors.Join(err, a.parts.open(t.Context(), topic.ID)); err != nil {
				t.Fatal(err)
			}
			a.part(name, 0).grow(100)
			b.source.Create(name, topic.ID, 1)
			a.source.topic(name, 1)
		}
		b.link("l", settings.KeyMode, protocol.Bidirectional)
		b.mirror("l", "stops")
		b.mirror("l", "stays")
		a.link("l", settings.KeyMode, protocol.Bidirectional, settings.KeyOffsetSync, "true", settings.KeyOffsetSyncMs, "3600000", settings.KeyGroupFilters,
			`{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE","topicTypes":["REMOTE_MIRROR"]}]}`)
		a.eventually("commits are watched", func() bool {
			return a.source.watched() && a.taskState(task.ConsumerOffsetSync) == task.StateActive
		})
		a.source.commit("g", "stops", 0, 80)
		a.eventually("the offset comes back", func() bool { at, _ := a.commits.get("g", "stops", 0); return at == 80 })
		b.obeyed("l", Failover, "stops")
		b.state("stops", mirror.Stopped)
		a.source.commit("g", "stops", 0, 95)
		a.source.commit("g", "stays", 0, 5)
		a.eventually("the other topic's offset comes back", func() bool { at, _ := a.commits.get("g", "stays", 0); return at == 5 })
		if at, _ := a.commits.get("g", "stops", 0); at != 80 {
			t.Errorf("the group is at %d, want 80", at)
		}
	})
}
