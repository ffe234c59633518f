package handler

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteShareGroupOffsets, key 92, version 0. Deletes the states of a share group without members on whole topics.
func deleteShareGroupOffsets(ctx context.Context, c *call, rq *kmsg.DeleteShareGroupOffsetsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	err := c.mayAlterShares(kmsg.ACLOperationDelete, rq.GroupID)
	var had []share.Position
	if err == nil {
		had, err = c.Shares.States.Of(ctx, rq.GroupID)
	}
	names := []string{} // nil would mean all topics
	for _, in := range rq.Topics {
		id, err := c.sharedTopic(in.Topic)
		if err == nil {
			names = append(names, in.Topic)
		}
		if err == nil && !slices.ContainsFunc(had, func(p share.Position) bool { return p.Topic == in.Topic }) {
			err = kafka.Errorf(kafka.UnknownTopicOrPartition, "There is no offset information to delete.")
		}
		resp.Topics = append(resp.Topics, kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: in.Topic, TopicID: id, ErrorCode: code(err),
			ErrorMessage: kafka.MessageOf(err)})
	}
	if err == nil {
		err = c.Shares.States.Remove(ctx, rq.GroupID, names)
	}
	if err != nil {
		resp.Topics, resp.ErrorCode, resp.ErrorMessage = nil, code(shareAdminError(err)), kafka.MessageOf(err)
	}
	return resp, nil
}
