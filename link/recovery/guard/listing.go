package guard

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/stored"
)

// manyTopics is the number of mirror topics above which the periodic look shares the link's list of all topics.
const manyTopics = 100

// lookUnlessSound is Look, unless nothing was wrong at the last one, and the link has just seen that all topics work.
func (g *Guard) lookUnlessSound(ctx context.Context, mirrors []stored.Mirror) error {
	link := g.protecting(g.Broker.Metadata.Image())
	g.mu.Lock()
	wasSound := len(g.seen.gone)+len(g.seen.out) == 0 && link != nil && link.SetsAside
	g.mu.Unlock()
	src := g.Link.Watched()
	if src == nil || !wasSound || len(mirrors) <= manyTopics {
		return g.Look(ctx)
	}
	sound := src.RecentlySound(lookLeast + time.Second)
	doubtful := func(m stored.Mirror) bool {
		_, is := sound[m.Rec.SourceTopic]
		return !is || causeOf(m, sound) != ""
	}
	if slices.ContainsFunc(mirrors, doubtful) {
		return g.Look(ctx)
	}
	return nil
}
