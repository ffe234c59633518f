package connection

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
)

// checkFirstID checks whether the source of a link, which had no cluster ID, has one now. The link's own connections refuse a cluster with an ID,
// so this needs another connection.
func (c *Cluster) checkFirstID(ctx context.Context, set settings.Settings, rec *meta.Link, refused error) error {
	if set.Connection == protocol.Inbound {
		return refused
	}
	src, err := c.local.Dial(set.Source)
	if err != nil {
		return refused
	}
	defer src.Close()
	answer, err := src.Probe(ctx)
	if err != nil {
		return err
	}
	return c.checkIdentity(ctx, src, rec, answer.ClusterID)
}

// checkTopics checks by the IDs of mirrored topics that a cluster is the source of a link that does not know its source's cluster ID yet. A link
// without mirror topics accepts any cluster.
func (c *Cluster) checkTopics(ctx context.Context, src source.Client, id string) error {
	ids := map[string]kafka.TopicID{}
	for _, m := range c.local.Metadata.Image().Mirrors {
		if m.Link == c.id {
			ids[m.SourceTopic] = m.SourceTopicID
		}
	}
	if len(ids) == 0 {
		return nil
	}
	topics, err := src.Topics(ctx, slices.Sorted(maps.Keys(ids)))
	if err != nil {
		return err
	}
	for _, t := range topics {
		if t.Err == nil && !t.ID.IsZero() && t.ID == ids[t.Name] {
			return nil
		}
	}
	return &errcode.WrongClusterError{Text: fmt.Sprintf("Cluster %s answers at this address. The source of this link had no cluster ID, and cluster %s has none of the "+
		"%d mirrored topics, by their topic IDs. Nothing is copied from it. Check bootstrap.servers, DNS and load balancers. If it is the right "+
		"cluster, stop the mirror topics with 'hawser mirror failover', and create a new link.", id, id, len(ids))}
}
