package rolechange

import (
	"context"
	"testing"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirror"
	"github.com/hawserio/hawser/link/peer"
	"github.com/hawserio/hawser/link/plan"
	"github.com/hawserio/hawser/link/records"
	"github.com/hawserio/hawser/meta"
)

// fixedMetadata keeps the changes of the last update without applying them.
type fixedMetadata struct {
	records.Metadata
	image   *meta.Image
	changes []meta.Change
}

func (m *fixedMetadata) Update(_ context.Context, decide func(*meta.Image) ([]meta.Change, error)) (err error) {
	m.changes, err = decide(m.image)
	return err
}

// The topic would be read-only on both clusters, for a reversal that is already complete.
func TestAnOutdatedConfirmationFreezesNothing(t *testing.T) {
	topic, link := kafka.TopicID{1}, kafka.TopicID{2}
	metadata := &fixedMetadata{image: &meta.Image{
		Topics: map[kafka.TopicID]*meta.Topic{topic: {ID: topic, Name: "orders"}},
		Links:  map[kafka.TopicID]*meta.Link{link: {ID: link}},
		Mirrors: map[kafka.TopicID]*meta.Mirror{
			topic: {Topic: topic, Link: link, State: mirror.Stopped.String(), RoleChange: &meta.RoleChange{ID: "back"}},
		},
	}}
	r := NewRunner(&Broker{Broker: &records.Broker{Metadata: metadata, Now: time.Now, Events: event.Discard}}, nil, link, "ab")
	rq := peer.FreezeRequest{RoleChange: "there", Topic: topic}
	if err := r.storeFreeze(t.Context(), rq, "earlier"); err == nil || plan.Final(kafka.CodeOf(err)) || len(metadata.changes) > 0 {
		t.Errorf("an outdated confirmation made %d changes: %v", len(metadata.changes), err)
	}
	if err := r.storeFreeze(t.Context(), rq, "back"); err != nil || len(metadata.changes) == 0 {
		t.Errorf("a current confirmation made %d changes: %v", len(metadata.changes), err)
	}
}
