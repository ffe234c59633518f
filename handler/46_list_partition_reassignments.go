package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// ListPartitionReassignments, key 46, version 0. Lists the partitions that move to another broker.
//
//	Null topics mean all.
func listPartitionReassignments(_ context.Context, c *call, rq *kmsg.ListPartitionReassignmentsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrListPartitionReassignmentsResponse()
	if !c.clusterAllowed(kmsg.ACLOperationDescribe) {
		resp.ErrorCode, resp.ErrorMessage = code(errClusterDenied), kafka.MessageOf(errClusterDenied)
		for _, in := range rq.Topics { // as in Apache Kafka
			out := kmsg.NewListPartitionReassignmentsResponseTopic()
			out.Topic = in.Topic
			resp.Topics = append(resp.Topics, out)
		}
		return resp, nil
	}
	if c.Moves == nil {
		return resp, nil
	}
	if rq.Topics == nil {
		for _, t := range c.listedTopics() {
			resp.Topics = c.addMoving(resp.Topics, t, nil)
		}
	}
	for _, in := range rq.Topics {
		if t := c.Topics.ByName(in.Topic); t != nil && !c.hides(t) {
			resp.Topics = c.addMoving(resp.Topics, t, in.Partitions)
		}
	}
	return resp, nil
}

// addMoving adds a topic if some of the partitions named move, or any where the list is nil.
func (c *call) addMoving(list []kmsg.ListPartitionReassignmentsResponseTopic, t *meta.Topic,
	numbers []int32) []kmsg.ListPartitionReassignmentsResponseTopic {
	out := kmsg.NewListPartitionReassignmentsResponseTopic()
	out.Topic = t.Name
	for n := range t.Partitions {
		if numbers != nil && !slices.Contains(numbers, n) {
			continue
		}
		if from, to, moves := c.Moves.Moving(kafka.PartitionID{Topic: t.ID, Partition: n}); moves {
			part := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
			part.Partition, part.Replicas = n, []int32{to, from}
			part.AddingReplicas, part.RemovingReplicas = []int32{to}, []int32{from}
			out.Partitions = append(out.Partitions, part)
		}
	}
	if len(out.Partitions) == 0 {
		return list
	}
	return append(list, out)
}
