package link

import (
	"cmp"
	"context"
	"errors"
	"slices"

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

// SourceTopics lists the topics of a link's source cluster by name.
func (ls *Links) SourceTopics(ctx context.Context, name string) ([]SourceTopic, error) {
	img, rec, err := ls.named(name)
	if err != nil {
		return nil, err
	}
	r := ls.runner(rec.ID)
	if r == nil {
		return nil, unreachable("list the topics of the source cluster", errors.New("the link is not running yet"))
	}
	set := r.remote.Settings()
	if set.Mode == protocol.Source {
		return nil, badRequest("Cluster link '%s' has the mode SOURCE. It has no source topics. Use the link on cluster %s.", name, rec.RemoteClusterID)
	}
	src, err := r.remote.Source()
	if err != nil {
		return nil, unreachable("list the topics of the source cluster", err)
	}
	ctx, cancel := context.WithTimeout(ctx, reachMax)
	defer cancel()
	list, err := src.Topics(ctx, nil)
	if err != nil {
		return nil, unreachable("list the topics of the source cluster", err)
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
	var e *Error
	if errors.As(err, &e) {
		return e.Text
	}
	return err.Error()
}
