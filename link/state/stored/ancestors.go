package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/meta"
)

// The ancestors of a topic are the topics that its log was copied from: its source topic, the source of that one, and so on. Each of them
// can be restored from the topic once that accepts writes, even if the clusters between them are lost (rules T6, T10).

// Ancestors lists the topics that a topic of this cluster was copied from.
func Ancestors(img *meta.Image, topic *meta.Topic) []meta.Ancestor {
	var list []meta.Ancestor
	if rec := img.Mirrors[topic.ID]; rec != nil {
		if link := img.Links[rec.Link]; link != nil {
			list = WithAncestors(list, meta.Ancestor{Cluster: link.RemoteClusterID, Topic: rec.SourceTopicID})
		}
		return WithAncestors(list, rec.Ancestors...)
	}
	if o := topic.Origin; o != nil { // its link was deleted
		list = WithAncestors(list, meta.Ancestor{Cluster: o.Cluster, Topic: o.Topic})
		list = WithAncestors(list, o.Ancestors...)
	}
	return list
}

// WithAncestors adds to a list what it lacks, up to meta.AncestorsMax. A topic without an id, or without a cluster, cannot be identified.
func WithAncestors(list []meta.Ancestor, more ...meta.Ancestor) []meta.Ancestor {
	for _, one := range more {
		if one.Cluster != "" && !one.Topic.IsZero() && len(list) < meta.AncestorsMax && !slices.Contains(list, one) {
			list = append(list, one)
		}
	}
	return list
}

// WithoutAncestor removes one from a list.
func WithoutAncestor(list []meta.Ancestor, cluster string, topic kafka.TopicID) []meta.Ancestor {
	return slices.DeleteFunc(list, func(one meta.Ancestor) bool { return one == meta.Ancestor{Cluster: cluster, Topic: topic} })
}

func planned(list []meta.Ancestor) []roleplan.Ancestor {
	out := make([]roleplan.Ancestor, len(list))
	for i, one := range list {
		out[i] = roleplan.Ancestor(one)
	}
	return out
}
