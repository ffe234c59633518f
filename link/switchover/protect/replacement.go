package protect

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// replaceSource makes the link lead to another cluster. The link comes last, so after a crash the command can be repeated.
func (r *Runner) replaceSource(ctx context.Context, job Job) error {
	cluster := job.Facts.Cluster
	for more := true; more; {
		err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			link := img.Links[r.ID]
			if link == nil {
				return nil, errDeleted
			}
			for _, p := range stored.PushesOver(img, r.ID) {
				if stored.StageOf(p) == pushplan.Replacing { // only its staging topic has all records now
					return nil, refuse("A failback is replacing the records of topic '%s' on this cluster. Repeat the command when 'hawser push list' shows its end.", p.Target.Name)
				}
			}
			changes := r.forgetting(img, link, cluster)
			more = len(changes) > 0
			if more {
				return append(changes, meta.KeepLink(r.ID)), nil
			}
			next := *link
			next.RemoteClusterID = cluster
			return []meta.Change{meta.PutLink(&next)}, nil
		})
		if err != nil {
			return fmt.Errorf("store the ID of the new source: %w", err)
		}
	}
	return nil
}

// forgetting returns some of the changes that end what the link does on its old source, and that keep the record of the outage for the new one.
func (r *Runner) forgetting(img *meta.Image, link *meta.Link, cluster string) (changes []meta.Change) {
	const most = stored.BatchMax/2 - 1
	for _, f := range img.Fences {
		if f.Link == r.ID && len(changes) < most {
			changes = append(changes, meta.DeleteFence(f))
		}
	}
	for _, p := range img.Pushes {
		if p.Link == r.ID && !stored.StageOf(p).Ended() && len(changes) < most {
			changes = append(changes, meta.PutPush(stored.Discarded(p, r.Broker.Now().UnixMilli())))
		}
	}
	if len(changes) > 0 {
		return changes
	}
	var histories []*meta.History
	for _, h := range img.Histories {
		if h.Cluster == link.RemoteClusterID && h.Stop != nil && h.Stop.Outage == r.ID {
			histories = append(histories, h)
		}
	}
	for _, h := range histories[:outage.Fitting(histories, most, func(h *meta.History) any { return h })] {
		changes = append(changes, meta.PutHistory(meta.History{Topic: h.Topic, Cluster: h.Cluster}),
			meta.PutHistory(meta.History{Topic: h.Topic, Name: h.Name, Cluster: cluster, Stop: h.Stop}))
	}
	return changes
}
