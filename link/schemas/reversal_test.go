package schemas

import (
	"testing"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// reverse leaves what a reversal does: a link that mirrors the other Kafka, with the state of schema sync that its predecessor had.
func (w *world) reverse() {
	link := *w.Broker.Metadata.Image().Links[linkID]
	link.Swapped = !link.Swapped
	w.update(meta.PutLink(&link))
	w.step("")
	w.topics(mirror.Active, mirror.Active)
	w.restart()
	w.sync()
}

func TestTheLiveRegistryOfAPairAcceptsSchemas(t *testing.T) {
	w := plainWorld(t)
	w.register(w.source, "orders", "one")
	w.sync()
	for _, subject := range []string{"first-drill", "second-drill"} {
		w.failOver()
		w.reverse()
		w.register(w.target, subject, subject)
		w.sync()
		w.equal(content(w.source), content(w.target))

		w.failOver()
		w.register(w.source, "home-"+subject, "home-"+subject)
		w.reverse()
		w.sync()
		w.equal(w.target.Modes(), "map[:IMPORT]")
		w.equal(content(w.target), content(w.source))
	}
}
