package create

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
)

// SourceTopic is a topic of a link's source cluster, and the mirror topic that the link would make of it.
type SourceTopic struct {
	Name        string
	Partitions  int32
	Internal    bool
	MirrorTopic string
	Obstacle    string // why no mirror topic can be created, "" if nothing is known to prevent it
}

// SourceTopics lists the topics of the link's source cluster by name.
func (c *Mirrors) SourceTopics(ctx context.Context) ([]SourceTopic, error) {
	img, set := c.Broker.Metadata.Image(), c.Remote.Settings()
	rec := img.Links[c.ID]
	if rec == nil {
		return nil, failure.NoLink(c.Name)
	}
	if set.Mode == protocol.Source {
		return nil, failure.OfRequest("Cluster link '%s' has the mode SOURCE. It has no source topics. Use the link on cluster %s.", c.Name, rec.RemoteClusterID)
	}
	src, err := c.Remote.Source()
	if err != nil {
		return nil, failure.OfSource("list the topics of the source cluster", err)
	}
	ctx, cancel := context.WithTimeout(ctx, ReachMax)
	defer cancel()
	list, err := src.Topics(ctx, nil)
	if err != nil {
		return nil, failure.OfSource("list the topics of the source cluster", err)
	}
	return sourceTopicsOf(img, set.Prefix, list), nil
}

func sourceTopicsOf(img *meta.Image, prefix string, list []source.Topic) []SourceTopic {
	out := make([]SourceTopic, 0, len(list))
	for _, t := range list {
		one := SourceTopic{Name: t.Name, Partitions: t.Partitions, Internal: t.Internal, MirrorTopic: prefix + t.Name}
		if t.Err != nil {
			one.Obstacle = t.Err.Error()
		} else if err := nameFree(img, one.MirrorTopic); err != nil {
			one.Obstacle = obstacleText(err)
		}
		out = append(out, one)
	}
	slices.SortFunc(out, func(a, b SourceTopic) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// obstacleText is an error without its hint: a list has no room for a hint in each row.
func obstacleText(err error) string {
	var e *failure.Error
	if errors.As(err, &e) {
		return e.Text
	}
	return err.Error()
}
