package rest

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// DeletedTopics has the topics that can be undeleted.
type DeletedTopics interface {
	Deleted() []api.DeletedTopic
	// Undelete brings back the topic with this name and ID, or with a zero ID the last deleted one. as is its new name, or "".
	Undelete(ctx context.Context, name string, id kafka.TopicID, as string, validateOnly bool) (api.DeletedTopic, error)
}

func listDeletedTopics(c *call) error {
	list := api.DeletedTopicList{Kind: api.KindDeletedTopicList, Metadata: api.Metadata{Self: c.self("deleted-topics")}, Data: []api.DeletedTopic{}}
	if c.DeletedTopics != nil {
		list.Data = append(list.Data, c.DeletedTopics.Deleted()...)
	}
	return c.json(http.StatusOK, list)
}

func undeleteTopic(c *call) (err error) {
	var rq api.UndeleteRequest
	if err := c.body(&rq, bodyOptional); err != nil {
		return err
	}
	if rq.ValidateOnly, err = c.validateOnly(); err != nil {
		return err
	}
	var id kafka.TopicID
	if rq.TopicID != "" {
		if id, err = kafka.ParseTopicID(rq.TopicID); err != nil {
			return badRequest("topic_id is not valid. Use an ID from the list of deleted topics.")
		}
	}
	if rq.NewName != "" {
		c.audited.topics = append(c.audited.topics, rq.NewName)
	}
	if c.DeletedTopics == nil {
		return notFound("This broker keeps no deleted topics.")
	}
	was, err := c.DeletedTopics.Undelete(c.r.Context(), c.r.PathValue("topic_name"), id, rq.NewName, rq.ValidateOnly)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, was)
}
