package clients

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The mirror of the source's transaction log stays active after a failover.
func TestInternalMirrorsDoNotHoldClientsBack(t *testing.T) {
	link := &meta.Link{ID: kafka.NewTopicID()}
	img := &meta.Image{Topics: map[kafka.TopicID]*meta.Topic{}, Mirrors: map[kafka.TopicID]*meta.Mirror{}}
	for name, state := range map[string]mirror.State{"orders": mirror.Stopped, stored.OwnTopic(stored.Transactions, link.ID): mirror.Active} {
		id := kafka.NewTopicID()
		img.Topics[id], img.Mirrors[id] = &meta.Topic{ID: id, Name: name}, &meta.Mirror{Topic: id, Link: link.ID, State: state.String()}
	}
	if facts, _ := factsOf(img, link); facts.Here != 1 || facts.Source != 0 {
		t.Errorf("%+v, want one topic here and none on the source", facts)
	}
}
