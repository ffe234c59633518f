package back

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// All returns of a move share two hidden links. They exist while a return runs, and follow the configs of the move, so a new password reaches them.

func (r *Runner) keepLinks(ctx context.Context) error {
	img := r.broker.Metadata.Image()
	if anyRunning(img.Links[r.id]) == nil {
		return r.deleteLinks(ctx, img)
	}
	if changes, err := r.linkChanges(img); len(changes) == 0 {
		return err
	}
	return r.broker.Metadata.Update(ctx, r.linkChanges)
}

// anyRunning returns one of the running returns of a move, or nil. They all have the login of the last command.
func anyRunning(move *meta.Link) *meta.TopicReturn {
	if move != nil {
		for _, ret := range move.Returns {
			if stored.ReturnRuns(ret) {
				return ret
			}
		}
	}
	return nil
}

func (r *Runner) linkChanges(img *meta.Image) (changes []meta.Change, _ error) {
	move, target := img.Links[r.id], stored.TargetOf(img, r.id)
	ret := anyRunning(move)
	if ret == nil || target == nil {
		return nil, nil
	}
	writing, err := settings.Writing(move, ret.Login, ret.Principal)
	if err != nil {
		return nil, err
	}
	name := stored.ReturnLinkName(r.id)
	for _, want := range []struct {
		name, cluster string
		configs       map[string]string
	}{
		{name, target.RemoteClusterID, settings.Reading(move, target, WriterName(r.id))},
		{WriterName(r.id), move.RemoteClusterID, writing},
	} {
		link := meta.Link{Name: want.name, RemoteClusterID: want.cluster, ReturnOf: r.id, CreatedMs: r.broker.Now().UnixMilli()}
		switch old := img.Links[img.LinkIDs[want.name]]; {
		case old == nil:
			if link.ID, err = r.broker.IDBeside(r.id); err != nil {
				return nil, err
			}
		case !stored.IsHidden(old):
			return nil, errors.New("another link has the name '" + want.name + "'. Delete it")
		case maps.Equal(settings.All(old), want.configs):
			continue
		default:
			link = *old
		}
		link.Configs, link.Secrets = settings.Split(want.configs)
		changes = append(changes, meta.PutLink(&link))
	}
	if len(changes) > 0 {
		changes = append(changes, meta.KeepLink(r.id))
	}
	return changes, nil
}

// WriterName returns the name of the hidden link that writes to the source of a move.
func WriterName(move kafka.TopicID) string { return stored.ReturnLinkName(move) + "-target" }

// deleteLinks waits while a request without an answer can still arrive, because only the link that has sent it would undo it.
func (r *Runner) deleteLinks(ctx context.Context, img *meta.Image) error {
	hidden := HiddenLinks(img, r.id)
	if slices.ContainsFunc(hidden, func(link *meta.Link) bool { return link.Unanswered != nil }) {
		return nil
	}
	for _, link := range hidden {
		if err := r.links.DeleteLink(ctx, link.Name); err != nil {
			return err
		}
	}
	return nil
}

// HiddenLinks lists those of a move, in the order in which they can be deleted.
func HiddenLinks(img *meta.Image, move kafka.TopicID) (list []*meta.Link) {
	for _, name := range []string{stored.ReturnLinkName(move), WriterName(move)} {
		if link := img.Links[img.LinkIDs[name]]; stored.IsHidden(link) {
			list = append(list, link)
		}
	}
	return list
}
