package link

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/meta"
)

func TestTheSourceRetainsWhereRetentionIsSynced(t *testing.T) {
	topic, copied, strange := kafka.NewTopicID(), kafka.NewTopicID(), kafka.NewTopicID()
	rec := &meta.Link{ID: kafka.NewTopicID(), Name: "l", Configs: map[string]string{}}
	img := &meta.Image{
		Links:      map[kafka.TopicID]*meta.Link{rec.ID: rec},
		Mirrors:    map[kafka.TopicID]*meta.Mirror{topic: {Topic: topic, Link: rec.ID}},
		Partitions: map[kafka.TopicID]*meta.Partitions{copied: {Topic: copied, CopyOf: topic}},
	}
	for include, want := range map[string]bool{
		"": true, "retention.ms,retention.bytes": true, "retention.ms": false, "compression.type": false,
	} {
		rec.Configs = map[string]string{settings.KeyConfigInclude: include}
		if include == "" {
			rec.Configs = nil
		}
		if got := SourceRetains(img, topic); got != want {
			t.Errorf("include %q: %v, want %v", include, got, want)
		}
		if got := SourceRetains(img, copied); got != want {
			t.Errorf("include %q, a copy of the mirror: %v, want %v", include, got, want)
		}
	}
	if !SourceRetains(img, strange) {
		t.Error("a mirror that is not in the image would lose records")
	}
}
