package guard

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A live source can also lack topics that nothing mirrors.

// Lacking returns the topics of which the source says twice that it does not have them.
func (g *Guard) Lacking(ctx context.Context, list []stored.Mirror) ([]stored.Mirror, error) {
	for try := 0; try < 2 && len(list) > 0; try++ {
		src := g.Link.Watched()
		if src == nil || try > 0 && !backoff.Sleep(ctx, confirmAfter) {
			return nil, ctx.Err()
		}
		found, err := conditions(ctx, src, list)
		if err != nil {
			return nil, err
		}
		list = slices.DeleteFunc(list, func(m stored.Mirror) bool { return !found[m.Rec.SourceTopic].Missing })
	}
	return list, nil
}

// moveAfterRelease keeps the topics of an outage for a repair that a released source has lost. They cannot be mirrored again (rule F19).
func (g *Guard) moveAfterRelease(ctx context.Context) error {
	img := g.Broker.Metadata.Image()
	if !stored.Released(img, g.ID) {
		return nil
	}
	set := g.Link.Settings()
	list, err := g.Lacking(ctx, slices.DeleteFunc(stored.Mirrors(img, g.ID), func(m stored.Mirror) bool {
		p := img.FailbackOf(m.Topic.ID)
		return m.State.Live() || p != nil && !stored.StageOf(p).Ended() || local.Moved(set.Acknowledged, m)
	}))
	if len(list) == 0 {
		return err
	}
	var topics []*meta.Topic
	for _, m := range list {
		topics = append(topics, m.Topic)
	}
	return aside.MoveUncopied(ctx, g.Broker, g.ID, set.Prefix, topics)
}

// reopenRepaired finds the topics that the source has deleted once more before they were mirrored again. So the old copy is still the last.
func (g *Guard) reopenRepaired(ctx context.Context) error {
	img := g.Broker.Metadata.Image()
	newest := map[string]stored.Aside{}
	for _, a := range stored.SetAside(img, g.ID) {
		if a.Whole != nil {
			newest[a.Name] = a
		}
	}
	var repaired []stored.Mirror
	for name, a := range newest {
		if (a.Settled || len(a.Awaited) > 0) && img.TopicByName(name) == nil && !g.switching(img) {
			repaired = append(repaired, stored.NewMirror(&a.Whole.Mirror, a.Topic))
		}
	}
	list, err := g.Lacking(ctx, repaired)
	for _, m := range list {
		err = cmp.Or(err, aside.Update(ctx, g.Broker, g.ID, m.Topic.ID, func(_ *meta.Image, a *stored.Aside) {
			a.Settled = false
			a.Awaited = nil
			a.SinceMs = g.Broker.Now().UnixMilli()
		}))
	}
	return err
}
