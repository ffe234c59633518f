package link

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// MissingACL is a permission on the source cluster that a command needs and the link's user does not have.
type MissingACL struct {
	Operation string // as Kafka writes it
	Topic     string // of the source cluster
	Need      string // what does not work without it
}

// listMissing lists what a dry run finds missing, by mirror topic: the source is asked once, about all topics.
func (e *execution) listMissing(ctx context.Context, img *meta.Image, names []string) map[kafka.TopicID][]MissingACL {
	wanted := map[mirror.Event][]source.Permission{
		mirror.PromoteAsked: {source.Read, source.DescribeConfigs}, mirror.ResumeAsked: {source.Read, source.DescribeConfigs},
		mirror.ReverseAsked: {source.Read, source.DescribeConfigs, source.Alter},
		mirror.RestoreAsked: {source.Read, source.DescribeConfigs, source.Alter},
	}[e.event]
	r := e.ls.runner(e.link.ID)
	if !e.cmd.ValidateOnly || r == nil || wanted == nil {
		return nil
	}
	sources := map[kafka.TopicID]string{}
	topics := []string{kafka.ConsumerOffsetsTopic}
	for _, name := range names {
		m, err := e.find(img, name)
		if err != nil {
			continue
		}
		at := m.Rec.SourceTopic
		if found := e.restores[m.Topic.ID]; found != nil {
			at = found.Source
		}
		if at != "" {
			sources[m.Topic.ID], topics = at, append(topics, at)
		}
	}
	src, err := r.remote.Source()
	if err != nil {
		return nil // the command's own checks report this
	}
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	rights, err := src.Permissions(ctx, topics)
	if err != nil {
		return nil
	}
	missing := map[kafka.TopicID][]MissingACL{}
	for id, topic := range sources {
		for _, right := range rights[topic].Missing(wanted...) {
			missing[id] = append(missing[id], MissingACL{string(right), topic, fmt.Sprintf("%s cannot complete without it", e.cmd.Verb.name())})
		}
		if r.remote.Settings().Offsets.Wanted() && len(rights[kafka.ConsumerOffsetsTopic].Missing(source.Read)) > 0 {
			missing[id] = append(missing[id], MissingACL{string(source.Read), kafka.ConsumerOffsetsTopic,
				"without it, committed offsets are synced only every consumer.offset.sync.ms"})
		}
	}
	return missing
}
