package link

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/protect"
)

// The topics of a pair can have a second standby. This file finds out whether that one has become live.

// AskRivals implements protect.Mirrors.
func (w linkMirrors) AskRivals(ctx context.Context, job protect.Job) error {
	img := w.ls.env.Metadata.Image()
	return w.whole.AsAdmin(ctx, func(ctx context.Context, live source.Target) error {
		topics, err := live.Topics(ctx, nil)
		if err != nil {
			return err
		}
		own := footprint.OwnUndos(img, job.State.Link)
		found, err := undo.Find(ctx, live, slices.DeleteFunc(topics, func(t source.Topic) bool { return slices.Contains(own, t.Name) }), 0)
		if err != nil {
			return err
		}
		isMirrored := func(topic string) bool {
			rec := img.Mirrors[img.TopicIDs[topic]]
			return rec != nil && rec.Link == w.id
		}
		for _, rival := range undo.Rivals(found.Undos, isMirrored, stored.KafkasOf(img, job.State.Link)) {
			job.Facts.Rivals = append(job.Facts.Rivals, rival.String())
		}
		return found.Unread
	})
}
