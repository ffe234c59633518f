package link

import (
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/state/topicplan"
)

func TestLoopIsRefusedAfterItsLinkWasDeleted(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.link("l")
		run := r.links.runner(r.meta.Image().LinkIDs["l"])
		if err := r.links.Delete(t.Context(), "l", false, false); err != nil {
			t.Fatal(err)
		}
		configs := map[string]string{
			topicplan.ConfigMirrorLink: "back", topicplan.ConfigMirrorSourceCluster: r.meta.Image().Cluster.ID, topicplan.ConfigMirrorSourceTopic: "t",
		}
		if err := run.creation.RefuseLoop(t.Context(), "t", "t", configs); kindOf(err) != NotFound {
			t.Errorf("got %v, want that the link does not exist", err)
		}
	})
}

// A forced deletion waits for its failovers. Another one can finish meanwhile, and the name can be used again.
func TestLateDeletionKeepsANewLinkWithTheSameName(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.link("l")
		late := deletion{ls: r.links, link: r.meta.Image().LinkByName("l")}
		if err := r.links.Delete(t.Context(), "l", false, false); err != nil {
			t.Fatal(err)
		}
		r.link("l")
		if _, err := late.removeSome(t.Context()); err != nil || r.meta.Image().LinkByName("l") == nil {
			t.Errorf("the new link was deleted, or the deletion failed: %v", err)
		}
	})
}
