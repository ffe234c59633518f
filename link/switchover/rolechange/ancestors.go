package rolechange

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// AnswerAncestors lists the topics that a topic of this cluster was copied from.
func AnswerAncestors(img *meta.Image, rq *protocol.Request) ([]byte, error) {
	topic, err := NamedTopic(img, rq)
	if err != nil {
		return nil, err
	}
	answer := protocol.AncestorsAnswer{Topic: topic.ID}
	for _, one := range stored.Ancestors(img, topic) {
		answer.Ancestors = append(answer.Ancestors, protocol.Ancestor(one))
	}
	return answer.Encode(), nil
}

// FetchAncestors asks which topics a topic of the other cluster was copied from. No answer is no error: then only that topic itself is known.
func (r *Runner) FetchAncestors(ctx context.Context, topic string, id kafka.TopicID) []meta.Ancestor {
	if id.IsZero() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commandAskMax)
	defer cancel()
	body, err := r.link.Call(ctx, protocol.Ask{Key: protocol.DescribeAncestors, Topics: []string{topic}})
	var answer protocol.AncestorsAnswer
	if err == nil {
		answer, err = protocol.DecodeAncestorsAnswer(body)
	}
	if err != nil {
		if errcode.AnswerOf(err) != errcode.NotHawser {
			r.broker.Logger.Info("cannot read which topics a source topic was copied from", "link", r.name, "topic", topic, "error", err)
		}
		return nil
	}
	if answer.Topic != id {
		return nil // it was created again since
	}
	var list []meta.Ancestor
	for _, one := range answer.Ancestors {
		list = stored.WithAncestors(list, meta.Ancestor(one))
	}
	return list
}

// learnAncestors asks the source of a mirror topic for its ancestors if the stored list lacks one: the mirror topic was created before its
// source knew.
func (b *Broker) learnAncestors(ctx context.Context, img *meta.Image, topic *meta.Topic, wanted meta.Ancestor) []meta.Ancestor {
	rec := img.Mirrors[topic.ID]
	if rec == nil || slices.Contains(stored.Ancestors(img, topic), wanted) {
		return nil
	}
	r := b.Runner(rec.Link)
	if r == nil {
		return nil
	}
	return r.FetchAncestors(ctx, rec.SourceTopic, rec.SourceTopicID)
}
