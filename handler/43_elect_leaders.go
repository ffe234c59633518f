package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ElectLeaders, key 43, versions 0-2. Says for each partition whether a live broker leads it. A partition without a leader gets one by itself.
//
//	Null topics mean all partitions. Those that move to balance the leaders are in the response.
//	v1 the kind of election. v2 flexible encoding.
func electLeaders(ctx context.Context, c *call, rq *kmsg.ElectLeadersRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrElectLeadersResponse()
	denied := error(nil)
	if !c.clusterAllowed(kmsg.ACLOperationAlter) {
		denied = errClusterDenied
	}
	resp.ErrorCode = code(denied)
	if rq.Topics == nil && denied == nil && c.Moves != nil {
		return resp, c.balance(ctx, resp)
	}
	for _, in := range rq.Topics {
		out := kmsg.NewElectLeadersResponseTopic()
		out.Topic = in.Topic
		t := c.Topics.ByName(in.Topic)
		for _, number := range in.Partitions {
			err := kafka.Errorf(kafka.ElectionNotNeeded, "Leader election not needed for topic partition.")
			switch {
			case denied != nil:
				err = denied
			case !has(t, number):
				err = kafka.Errorf(kafka.UnknownTopicOrPartition, "No such topic or partition: %s-%d", in.Topic, number)
			case c.Cluster != nil && !c.isLed(kafka.PartitionID{Topic: t.ID, Partition: number}):
				err = kafka.Errorf(kafka.EligibleLeadersNotAvailable, "The broker that led the partition is gone. Another one takes over soon.")
			}
			part := kmsg.NewElectLeadersResponseTopicPartition()
			part.Partition, part.ErrorCode, part.ErrorMessage = number, code(err), kafka.MessageOf(err)
			out.Partitions = append(out.Partitions, part)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

func (c *call) isLed(id kafka.PartitionID) bool {
	_, _, ok := c.Cluster.Leader(id)
	return ok
}

// balance moves partitions until all brokers lead as many.
func (c *call) balance(ctx context.Context, resp *kmsg.ElectLeadersResponse) error {
	moves, err := c.Moves.Balance(ctx)
	if err != nil {
		return err
	}
	topics := map[kafka.TopicID]int{}
	for _, id := range moves {
		t := c.Topics.ByID(id.Topic)
		if t == nil {
			continue
		}
		at, is := topics[id.Topic]
		if !is {
			at = len(resp.Topics)
			topics[id.Topic] = at
			out := kmsg.NewElectLeadersResponseTopic()
			out.Topic = t.Name
			resp.Topics = append(resp.Topics, out)
		}
		part := kmsg.NewElectLeadersResponseTopicPartition()
		part.Partition = id.Partition
		resp.Topics[at].Partitions = append(resp.Topics[at].Partitions, part)
	}
	return nil
}
