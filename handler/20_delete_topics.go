package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteTopics, key 20, versions 0-6. Deletes topics, their data and the groups' commits on them.
//
//	Mirror topics can be deleted as any other.
//	v4 flexible encoding. v5 messages; refused over the quota of mutations (KIP-599). v6 topic ids.
func deleteTopics(ctx context.Context, c *call, rq *kmsg.DeleteTopicsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDeleteTopicsResponse()
	ask := rq.Topics
	if c.version < 6 {
		ask = nil
		for _, name := range rq.TopicNames {
			ask = append(ask, kmsg.DeleteTopicsRequestTopic{Topic: &name})
		}
	}
	type key struct {
		name string
		id   kafka.TopicID
	}
	keyOf := func(in *kmsg.DeleteTopicsRequestTopic) (k key) {
		k.id = in.TopicID
		if in.Topic != nil {
			k.name = *in.Topic
		}
		return k
	}
	times := map[key]int{}
	for i := range ask {
		times[keyOf(&ask[i])]++
	}
	resp.Topics = make([]kmsg.DeleteTopicsResponseTopic, 0, len(times))
	steps := c.steps()
	defer steps.wait()
	for i := range ask {
		k := keyOf(&ask[i])
		if times[k] == 0 {
			continue // it already has an error as a duplicate
		}
		out, once := nextOf(&resp.Topics), times[k] == 1
		times[k] = 0
		steps.do(func(c *call) {
			err := kafka.Errorf(kafka.InvalidRequest, "Duplicate topic name or id.")
			if once {
				err = c.deleteTopic(ctx, &ask[i])
			}
			out.Topic, out.TopicID, out.ErrorCode, out.ErrorMessage = ask[i].Topic, ask[i].TopicID, code(err), kafka.MessageOf(err)
		})
	}
	return resp, nil
}

// deleteTopic deletes one topic, and adds its id or name to the response, whichever the request did not have.
func (c *call) deleteTopic(ctx context.Context, in *kmsg.DeleteTopicsRequestTopic) error {
	mode, name, id := byName, "", kafka.TopicID(in.TopicID)
	switch {
	case c.TopicSettings().NoDeleteTopics && c.version < 3:
		return kafka.Errorf(kafka.InvalidRequest, "Topic deletion is disabled.")
	case c.TopicSettings().NoDeleteTopics:
		return kafka.Errorf(kafka.TopicDeletionDisabled, "Topic deletion is disabled.")
	case in.Topic != nil && !id.IsZero():
		return kafka.Errorf(kafka.InvalidRequest, "You may not specify both topic name and topic id.")
	case in.Topic == nil && id.IsZero():
		return kafka.Errorf(kafka.InvalidRequest, "Neither topic name nor id were specified.")
	case in.Topic == nil:
		mode = byID
	default:
		name = *in.Topic
	}
	t, err := c.topicOf(name, id, mode)
	if t != nil {
		name = t.Name
	}
	switch {
	case mode == byName && !c.topicAllowed(kmsg.ACLOperationDescribe, name):
		return topicDenied(name)
	case err != nil:
		return err
	case !c.topicAllowed(kmsg.ACLOperationDescribe, name):
		return topicDenied("") // do not reveal its name
	case !c.topicAllowed(kmsg.ACLOperationDelete, name):
		in.Topic = &t.Name
		return topicDenied(name)
	case kafka.IsInternal(name):
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is internal and cannot be deleted.", name)
	}
	in.Topic = &t.Name
	if mode == byName {
		in.TopicID = c.idOf(t)
	}
	if err := c.mutate(int(t.Partitions), strictFrom(c.version, 5)); err != nil {
		return err
	}
	return c.Topics.Delete(ctx, t.ID)
}
