package backend

import (
	"context"

	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// restDeleted implements rest.DeletedTopics.
type restDeleted struct{ topics *topics.Topics }

func (r restDeleted) describe(d *meta.Deletion) api.DeletedTopic {
	return api.DeletedTopic{TopicName: d.Name, TopicID: d.Topic.String(), PartitionsCount: d.Partitions, DeletedMs: d.DeletedMs,
		KeptUntilMs: d.DeletedMs + r.topics.KeepFor().Milliseconds()}
}

// Deleted implements rest.DeletedTopics.
func (r restDeleted) Deleted() (list []api.DeletedTopic) {
	for _, d := range r.topics.Kept() {
		list = append(list, r.describe(d))
	}
	return list
}

// Undelete implements rest.DeletedTopics.
func (r restDeleted) Undelete(ctx context.Context, name string, id kafka.TopicID, as string, validateOnly bool) (api.DeletedTopic, error) {
	d, err := r.topics.Undelete(ctx, topics.Undeletion{Name: name, ID: id, As: as}, validateOnly)
	if err != nil {
		return api.DeletedTopic{}, err
	}
	return r.describe(d), nil
}
