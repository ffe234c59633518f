package broker

import (
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/state/stored"
)

// visibleEvents keeps the events of hidden links and topics out of the timeline and its counts. The link that owns them has events of its own. The
// log still gets them, for whoever has to find a fault.
type visibleEvents struct{ b *Broker }

// Emit implements event.Sink.
func (v visibleEvents) Emit(e event.Event) {
	if line := e.Line(); line.Link != "" || line.Topic != "" {
		img := v.b.meta.Image()
		if stored.IsHidden(img.LinkByName(line.Link)) || stored.IsHiddenTopic(img, img.TopicIDs[line.Topic]) {
			return
		}
	}
	v.b.timeline.Emit(e)
}
