package clients

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// idsEvery is how often the IDs of mirror topics are compared with those of their sources.
const idsEvery = 2 * time.Second

// IDs makes existing mirror topics of one link show the IDs of their sources: after the user has asked for that, and after they have got another
// source topic. It runs on the broker that coordinates the link.
type IDs struct {
	Broker *local.Broker
	Link   kafka.TopicID
	Source func() (source.Client, error)

	// compared has the source topic that each mirror topic was compared with. A source that is a hawser can show another ID than it tells links.
	compared map[kafka.TopicID]kafka.TopicID
}

// Run works until ctx ends.
func (s *IDs) Run(ctx context.Context) {
	var seen *meta.Image
	for await(ctx, nil, idsEvery) {
		img := s.Broker.Metadata.Image()
		if img == seen {
			continue
		}
		if err := s.adopt(ctx, s.outdated(img)); err != nil {
			s.Broker.Logger.Debug("mirror topics cannot show the IDs of their sources yet", "link_id", s.Link.String(), "error", err)
			continue
		}
		seen = img
	}
}

// outdated returns the mirror topics that may have to show another ID, by the names of their sources.
func (s *IDs) outdated(img *meta.Image) map[string]*meta.Mirror {
	link := img.Links[s.Link]
	if link == nil {
		return nil
	}
	wanted := settings.ClientsOf(link.Configs).SourceIDs()
	found, compared := map[string]*meta.Mirror{}, map[kafka.TopicID]kafka.TopicID{}
	for id, rec := range img.Mirrors {
		switch topic := img.Topics[id]; {
		case !stored.Follows(img, s.Link, id) || kafka.IsInternal(topic.Name) || rec.SourceTopicID.IsZero() || topic.Shown() == rec.SourceTopicID:
		case s.compared[id] == rec.SourceTopicID:
			compared[id] = rec.SourceTopicID
		case wanted == config.SourceIDsAll, wanted == config.SourceIDsNew && !topic.ShownID.IsZero():
			found[rec.SourceTopic] = rec
		}
	}
	s.compared = compared
	return found
}

func (s *IDs) adopt(ctx context.Context, mirrors map[string]*meta.Mirror) error {
	if len(mirrors) == 0 {
		return nil
	}
	src, err := s.Source()
	if err != nil {
		return err
	}
	names := make([]string, 0, len(mirrors))
	for name := range mirrors {
		names = append(names, name)
	}
	topics, err := src.Topics(ctx, names)
	if err != nil {
		return err
	}
	topics = slices.DeleteFunc(topics, func(t source.Topic) bool { return mirrors[t.Name] == nil || mirrors[t.Name].SourceTopicID != t.ID })
	for some := range slices.Chunk(topics, stored.BatchMax) {
		if err := s.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return s.changes(img, mirrors, some), nil }); err != nil {
			return err
		}
		for _, t := range some {
			s.compared[mirrors[t.Name].Topic] = t.ID
		}
	}
	return nil
}

func (s *IDs) changes(img *meta.Image, mirrors map[string]*meta.Mirror, sources []source.Topic) (changes []meta.Change) {
	taken := map[kafka.TopicID]bool{}
	for _, t := range sources {
		if id := mirrors[t.Name].Topic; stored.Follows(img, s.Link, id) && stored.MayShow(img, t.Shown) && !taken[t.Shown] {
			next := *img.Topics[id]
			next.ShownID, taken[t.Shown] = t.Shown, true
			changes = append(changes, meta.PutTopic(&next))
		}
	}
	return changes
}

// WithOwnIDs lists the mirror topics of a link that clients of the source would not recognize.
func WithOwnIDs(img *meta.Image, link kafka.TopicID) (names []string) {
	for _, m := range stored.Mirrors(img, link) {
		// After a reversal, the source is the copy, and shows the ID of this topic.
		reversed := m.Rec.RoleChange != nil
		if m.State.Follows() && !m.Rec.SourceTopicID.IsZero() && m.Topic.ShownID.IsZero() && !reversed && m.Topic.Name == m.Rec.SourceTopic {
			names = append(names, m.Topic.Name)
		}
	}
	return names
}
