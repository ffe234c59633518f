package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterPartitionReassignments, key 45, versions 0-1. Moves partitions to the first replica that is named for each.
//
//	Where they are already succeeds; a broker that is not alive is INVALID_REPLICA_ASSIGNMENT;
//	cancelling (null) without a move is NO_REASSIGNMENT_IN_PROGRESS.
//	v1 whether the replication factor may change.
func alterPartitionReassignments(ctx context.Context, c *call, rq *kmsg.AlterPartitionAssignmentsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	resp.AllowReplicationFactorChange = rq.AllowReplicationFactorChange
	denied := error(nil)
	if !c.clusterAllowed(kmsg.ACLOperationAlter) {
		denied = errClusterDenied
	}
	resp.ErrorCode, resp.ErrorMessage = code(denied), kafka.MessageOf(denied)
	to := map[kafka.PartitionID]int32{}
	for _, in := range rq.Topics {
		out := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		out.Topic = in.Topic
		t := c.Topics.ByName(in.Topic)
		for _, p := range in.Partitions {
			err := denied
			if err == nil {
				err = c.reassign(ctx, t, in.Topic, p, to)
			}
			part := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			part.Partition, part.ErrorCode, part.ErrorMessage = p.Partition, code(err), kafka.MessageOf(err)
			out.Partitions = append(out.Partitions, part)
		}
		resp.Topics = append(resp.Topics, out)
	}
	if len(to) == 0 || c.Moves == nil {
		return resp, nil
	}
	if err := c.Moves.Move(ctx, to); err != nil {
		resp.ErrorCode, resp.ErrorMessage = code(err), kafka.MessageOf(err)
	}
	return resp, nil
}

// reassign checks one partition's new replicas, and notes where it is to move. It cancels a move at once.
func (c *call) reassign(ctx context.Context, t *meta.Topic, name string, p kmsg.AlterPartitionAssignmentsRequestTopicPartition,
	to map[kafka.PartitionID]int32) error {
	if !has(t, p.Partition) {
		return kafka.Errorf(kafka.UnknownTopicOrPartition, "Unable to find a partition %s-%d.", name, p.Partition)
	}
	id := kafka.PartitionID{Topic: t.ID, Partition: p.Partition}
	if p.Replicas == nil {
		if c.Moves != nil {
			if stopped, err := c.Moves.Cancel(ctx, id); stopped || err != nil {
				return err
			}
		}
		return kafka.Errorf(kafka.NoReassignmentInProgress, "No partition reassignment is in progress.")
	}
	leader, err := c.leaderAmong(p.Replicas)
	if err != nil {
		return err
	}
	to[id] = leader
	return nil
}
