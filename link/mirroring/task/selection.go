package task

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// Selection returns what the link must hold now.
func (t *Tasks) Selection() topicplan.Selection {
	set := t.link.Settings()
	names := thisCluster{t}.Names()
	link := t.broker.Metadata.Image().Links[t.id]
	return topicplan.Selection{Prefix: set.Prefix, Manual: !set.AutoCreate.Enabled || set.AutoCreate.Filters.Empty(), Filters: set.AutoCreate.Filters,
		SyncsSchemas: link != nil && settings.SchemasOf(link).Enabled, Taken: names.Taken, Collides: names.Collides, Refusal: t.refusal}
}

// ListTopics reads the topics of the source, with all that Selection needs to know of them.
func (t *Tasks) ListTopics(ctx context.Context, src Source) ([]topicplan.SourceTopic, error) {
	topics, _, err := listTopics(ctx, src, t.Selection(), t.broker.Metadata.Image().Cluster.ID)
	if err == nil {
		t.keepListed(topics)
	}
	return topics, err
}

func (t *Tasks) keepListed(topics []topicplan.SourceTopic) {
	t.listed.Store(&topics)
	t.appeared.note(topics, t.broker.Now())
}

// SourceTopics returns the topics of the source as this broker has last read them, or nil. Do not change them.
func (t *Tasks) SourceTopics() []topicplan.SourceTopic {
	if topics := t.listed.Load(); topics != nil {
		return *topics
	}
	return nil
}

// listTopics also finds out which topics are mirror topics themselves, where that matters. A hawser reports it in their configs. unread has the
// error of each topic whose configs could not be read.
func listTopics(ctx context.Context, src Source, selection topicplan.Selection, cluster string) (topics []topicplan.SourceTopic, unread map[string]error, _ error) {
	listed, err := src.Topics(ctx, nil)
	if err != nil {
		return nil, nil, fmt.Errorf("list the topics of the source cluster: %w", err)
	}
	doubtful := map[string]int{}
	for i, t := range listed {
		topics = append(topics, topicplan.SourceTopic{Name: t.Name, ID: t.ID, Internal: t.Internal, Denied: t.Err != nil})
		if c := selection.Cover(topics[i]).Coverage; c == topicplan.NameTaken || c.Gap() && selection.Prefix != "" {
			doubtful[t.Name] = i
		}
	}
	unread = map[string]error{}
	for chunk := range slices.Chunk(slices.Sorted(maps.Keys(doubtful)), topicsAtOnce) {
		configs, err := src.TopicConfigs(ctx, chunk)
		if err != nil {
			return nil, nil, fmt.Errorf("read which topics of the source cluster are mirror topics: %w", err)
		}
		for _, name := range chunk {
			t := &topics[doubtful[name]]
			t.IsMirror = topicplan.IsMirror(configs[name].Values)
			t.FromHere = t.IsMirror && configs[name].Values[topicplan.ConfigMirrorSourceCluster] == cluster
			unread[name] = configs[name].Err
		}
	}
	return topics, unread, nil
}

// noteListed implements AutoCreate.Listed. Kafka does not tell when a topic was created, so the link stores which ones 'latest' was meant for.
func (t *Tasks) noteListed(ctx context.Context, topics []topicplan.SourceTopic) error {
	t.keepListed(topics)
	due := func(img *meta.Image) bool {
		link := img.Links[t.id]
		return link != nil && link.Earlier == nil && settings.StartsLatest(link)
	}
	if !due(t.broker.Metadata.Image()) {
		return nil
	}
	return t.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !due(img) {
			return nil, nil
		}
		next := *img.Links[t.id]
		next.Earlier = &meta.EarlierTopics{Digests: topicplan.Digests(topics)}
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}

func (l thisCluster) Names() Names {
	img := l.broker.Metadata.Image()
	return names{img, l.id, sync.OnceValue(func() map[string]string {
		byKey := make(map[string]string, len(img.TopicIDs))
		for name := range img.TopicIDs {
			byKey[kafka.CollisionKey(name)] = name
		}
		return byKey
	})}
}

// names is the topic names in one image.
type names struct {
	img   *meta.Image
	link  kafka.TopicID
	byKey func() map[string]string
}

func (n names) Taken(name, source string) topicplan.Taken {
	switch {
	case n.copies(name, source), stored.LivesOnTarget(stored.ReturnOf(n.img, n.link, source)), stored.WaitsOnSource(n.img, n.link, source):
		return topicplan.Ours
	case n.img.TopicByName(name) != nil:
		return topicplan.Foreign
	case n.copies(source, source):
		return topicplan.Elsewhere
	}
	return topicplan.Free
}

// copies reports whether a topic stands for one of the source. One that another link has failed over may be what a drill has left.
func (n names) copies(name, source string) bool {
	rec := n.img.Mirrors[n.img.TopicIDs[name]]
	if rec == nil || rec.SourceTopic != source {
		return false
	}
	own, other := n.img.Links[n.link], n.img.Links[rec.Link]
	sameSource := own != nil && other != nil && own.RemoteClusterID == other.RemoteClusterID
	return rec.Link == n.link || sameSource && (rec.Promoted || stored.NewMirror(rec, nil).State.Live())
}

func (n names) Collides(name string) string {
	if other := n.byKey()[kafka.CollisionKey(name)]; other != name {
		return other
	}
	return ""
}
