package link

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
)

// TestSourceTopicsNameTheObstacle lists the topics of the source, and says which of them cannot be mirrored.
func TestSourceTopicsNameTheObstacle(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.source.topic("free", 2)
		r.source.topic("taken", 1)
		r.link("l")
		if _, err := r.links.CreateMirror(t.Context(), "l", MirrorSpec{SourceTopic: "taken"}); err != nil {
			t.Fatal(err)
		}
		list, err := r.links.SourceTopics(t.Context(), "l")
		if err != nil {
			t.Fatal(err)
		}
		found := map[string]SourceTopic{}
		for _, one := range list {
			found[one.Name] = one
		}
		if one := found["free"]; one.Partitions != 2 || one.MirrorTopic != "free" || one.Obstacle != "" {
			t.Errorf("free: %+v", one)
		}
		if one := found["taken"]; !strings.Contains(one.Obstacle, "already exists") {
			t.Errorf("taken: %+v", one)
		}
		if _, err := r.links.SourceTopics(t.Context(), "gone"); kindOf(err) != NotFound {
			t.Errorf("of an unknown link: %v", err)
		}
	})
}
