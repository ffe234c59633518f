package window

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Guarded reports whether a topic keeps what its source loses (rule L1). A restore saves by itself what it removes.
func Guarded(img *meta.Image, id kafka.TopicID) bool {
	rec, topic := img.Mirrors[id], img.Topics[id]
	if rec == nil || topic == nil || img.Links[rec.Link] == nil || !settings.Protecting(img.Links[rec.Link]) {
		return false
	}
	state := stored.NewMirror(rec, topic).State
	ofApplication := !kafka.IsInternal(topic.Name) && !plan.ServiceTopic(rec.SourceTopic)
	return ofApplication && state.Live() && state != mirror.PendingRestore
}
