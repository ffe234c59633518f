package back

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// A return only stores which fences it wants. The keeper of each link sends their ACLs, and repeats that until all brokers have them.

// fenceSource sets the fence again that the topic had, or a new one for the time in which the topic is saved and deleted.
func (w work) fenceSource(ctx context.Context, wave []wayback.Topic) error {
	return w.changeFences(ctx, w.id, wave, func(t wayback.Topic, f *meta.Fence) {
		f.Topic = t.Copy
		f.State = string(aclplan.FencePending)
		f.Login = t.Login
		if t.Fence != nil {
			f.Login = t.Fence.Login
			f.Reader = t.Fence.Reader
		}
	})
}

func (w work) fenceTarget(ctx context.Context, wave []wayback.Topic) error {
	// The fence names no topic of this cluster, because it must outlive the mirror topic.
	return w.changeFences(ctx, w.back.ID, wave, func(_ wayback.Topic, f *meta.Fence) { f.State = string(aclplan.FencePending) })
}

func (w work) lift(ctx context.Context, link kafka.TopicID, wave []wayback.Topic) error {
	return w.changeFences(ctx, link, wave, func(_ wayback.Topic, f *meta.Fence) { f.State = string(aclplan.FenceLifting) })
}

// admitWriter is for a source that allows everybody where it has no ACL. There, a fence has closed its topic to all users but that of the link.
func (w work) admitWriter(ctx context.Context) error {
	shutOut := slices.DeleteFunc(slices.Clone(w.all), func(t wayback.Topic) bool {
		pass, isNeeded := footprint.PassFor(t.SourceFence, t.Principal)
		isBeforeLock := t.ToSource == nil && stored.ReturnIn(t.TopicReturn, stored.ReturnSaving, stored.ReturnCopying)
		return !isBeforeLock || !isNeeded || slices.Contains(stored.PlanACLs(t.SourceFence.ACLs), pass)
	})
	return w.changeFences(ctx, w.id, shutOut, func(t wayback.Topic, f *meta.Fence) {
		pass, _ := footprint.PassFor(t.SourceFence, t.Principal)
		f.ACLs = footprint.With(f.ACLs, pass)
		f.State = string(aclplan.FencePending)
	})
}

// changeFences stores the fences of some topics on the other cluster of a link. change gets a copy, or a new record.
func (w work) changeFences(ctx context.Context, link kafka.TopicID, topics []wayback.Topic, change func(wayback.Topic, *meta.Fence)) error {
	for some := range slices.Chunk(topics, stored.BatchMax-1) {
		err := w.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			if img.Links[link] == nil {
				return nil, nil
			}
			changes := []meta.Change{meta.KeepLink(link)}
			for _, t := range some {
				f := meta.Fence{Link: link, Name: t.Name}
				if old := img.Fences[f.ID()]; old != nil {
					f = *old
				}
				change(t, &f)
				changes = append(changes, meta.PutFence(&f))
			}
			return changes, nil
		})
		if err != nil {
			return err
		}
		if pushes := w.links.Pushes(link); pushes != nil {
			pushes.Wake()
		}
	}
	return nil
}
