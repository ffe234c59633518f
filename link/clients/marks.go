package clients

import (
	"strings"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Marks returns group.Env.Marks. It needs only metadata, because groups take commits before links run.
func Marks(m *meta.Meta) func(topic string) bool {
	return func(topic string) bool { return getsOffsets(m.Image(), topic) }
}

// getsOffsets reports whether a link may copy the positions of groups to a topic.
func getsOffsets(img *meta.Image, topic string) bool {
	if rec := img.Mirrors[img.TopicIDs[topic]]; rec != nil {
		if state := stored.NewMirror(rec, nil).State; state.Live() {
			return state != mirror.Stopping
		}
	}
	for _, link := range img.Links {
		if settings.Bidirectional(link) && strings.Contains(link.Configs[settings.KeyGroupFilters], "REMOTE_MIRROR") {
			return true
		}
	}
	return false
}
