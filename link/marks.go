package link

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// marksRetry is how often Marks asks whether an upgrade has ended. A commit waits for the answer.
const marksRetry = 10 * time.Second

// Marks returns group.Env.Marks. It needs only metadata, because groups take commits before links run.
func Marks(m *meta.Meta) func(topic string, marked bool) bool {
	var allowed atomic.Bool
	var refusedMs atomic.Int64
	return func(topic string, marked bool) bool {
		switch {
		case !getsOffsets(m.Image(), topic):
			return false
		case marked || allowed.Load():
			return true
		case time.Since(time.UnixMilli(refusedMs.Load())) < marksRetry:
			return false
		}
		if err := m.Require(context.Background(), meta.Moves); err != nil {
			refusedMs.Store(time.Now().UnixMilli())
			return false
		}
		allowed.Store(true)
		return true
	}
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
