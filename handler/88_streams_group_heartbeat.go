package handler

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// StreamsGroupHeartbeat, key 88, versions 0-1. A thread of a Kafka Streams application joins, learns its tasks, or leaves (KIP-1071).
//
//	Missing internal topics are created as if the client had sent CreateTopics. v1 the status MISSING_CLIENT_TAGS.
func streamsGroupHeartbeat(ctx context.Context, c *call, rq *kmsg.StreamsGroupHeartbeatRequest) (kmsg.Response, error) {
	if err := c.mayRun(rq.Group, rq.Topology); err != nil {
		return streamsRefusal(err), nil
	}
	if resp := c.answerMovingThread(ctx, rq); resp != nil {
		return resp, nil
	}
	if rq.MemberEpoch == rebalance.EpochJoin {
		if err := c.mayEnter(ctx, rq.Group, false); err != nil {
			return streamsRefusal(err), nil
		}
		c.noteJoin()
	}
	resp, missing := c.Groups.StreamsGroupHeartbeat(ctx, c.from, rq)
	if kafka.ErrorCode(resp.ErrorCode) == kafka.UnknownMemberID && c.hasOldTasks(rq) && c.Clients.Arrived() {
		return releaseTasks(rq), nil
	}
	if len(missing) == 0 {
		return resp, nil
	}
	failed, err := c.createInternal(ctx, missing)
	for i := range resp.Status {
		if s := &resp.Status[i]; len(failed) > 0 && s.StatusCode == int8(rebalance.MissingInternalTopics) {
			s.StatusDetail += "; Creation failed: " + brief.List(failed, 3) + "."
		}
	}
	return resp, err
}

// mayRun returns an error if the caller may not join a group with this topology, which can be nil.
func (c *call) mayRun(group string, t *kmsg.StreamsGroupHeartbeatRequestTopology) error {
	var topics []string
	if t != nil {
		for _, s := range t.Subtopologies {
			topics = append(topics, slices.Concat(s.SourceTopics, s.RepartitionSinkTopics, infoNames(s.RepartitionSourceTopics),
				infoNames(s.StateChangelogTopics))...)
		}
	}
	if err := c.mayJoin(group, topics); err != nil {
		return err
	}
	for _, name := range topics {
		if kafka.IsInternal(name) {
			return kafka.Errorf(kafka.StreamsInvalidTopology, "Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.", name)
		}
		if kafka.CheckTopicName(name) != nil {
			return kafka.Errorf(kafka.StreamsInvalidTopology, "Topic names %.300s are not valid topic names.", name)
		}
	}
	return nil
}

func infoNames(list []kmsg.TopicInfo) (names []string) {
	for _, t := range list {
		names = append(names, t.Topic)
	}
	return names
}

// internalTopicsAtOnce bounds the time of a heartbeat, so that the session does not end meanwhile. The next one creates more.
const internalTopicsAtOnce = 100

// createInternal creates topics with the permissions, quota and audit entry of the caller. It returns the reasons of failures.
func (c *call) createInternal(ctx context.Context, missing []rebalance.InternalTopic) (failed []string, err error) {
	rq := kmsg.NewPtrCreateTopicsRequest()
	rq.Version = 7
	for _, t := range missing[:min(len(missing), internalTopicsAtOnce)] {
		topic := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: cmp.Or(t.ReplicationFactor, -1)}
		for _, cfg := range t.Configs {
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: cfg.Name, Value: &cfg.Value})
		}
		rq.Topics = append(rq.Topics, topic)
	}
	inner := *c
	inner.version = rq.Version
	resp, err := createTopics(ctx, &inner, rq)
	if err != nil {
		return nil, err
	}
	c.resting = inner.resting
	created := false
	for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
		switch code := kafka.ErrorCode(t.ErrorCode); code {
		case kafka.None:
			created = true
		case kafka.TopicAlreadyExists: // another member was faster
		case kafka.TopicAuthorizationFailed:
			failed = append(failed, t.Topic+" (the user needs the CREATE permission)")
		default:
			failed = append(failed, fmt.Sprintf("%s (%s)", t.Topic, cmp.Or(kafka.OrEmpty(t.ErrorMessage), code.String())))
		}
	}
	if created { // failures come again with each heartbeat, and would fill the audit log
		c.audit("CreateTopics", rq, resp)
	}
	return failed, nil
}
