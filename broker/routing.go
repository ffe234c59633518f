package broker

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// offsetsPartitionOf returns the partition whose leader coordinates a group. A link is coordinated like a group that has its ID as its name.
func (b *Broker) offsetsPartitionOf(group string) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: kafka.ConsumerOffsetsTopic, Partition: kafka.PartitionFor(group, b.topics.offsetsPartitions())}
}

// coordinatorOf returns the broker that coordinates a group: -1 if the group is moving.
func (b *Broker) coordinatorOf(group string) int32 {
	if node, elsewhere := b.elsewhere(b.offsetsPartitionOf(group)); elsewhere {
		return node
	}
	return b.cfg.NodeID
}

// routed sends a request about a group to its coordinator. here answers the request on this broker. While the group moves, the request is
// sent again, so it must be repeatable. moved reports whether a response says that the group is moving.
func routed[Rq kmsg.Request, Rs kmsg.Response](ctx context.Context, b *Broker, group string, rq Rq, here func(context.Context, Rq) Rs,
	moved func(Rs) bool) (resp Rs, err error) {
	_ = b.whileMoving(ctx, func() error {
		var node int32
		switch node, err = b.leaderOf(b.offsetsPartitionOf(group)); {
		case err != nil:
			err = kafka.Errorf(kafka.CoordinatorLoadInProgress, "Consumer group '%s' is moving to another broker.", group)
		case node == b.cfg.NodeID:
			resp = here(ctx, rq)
		default:
			resp, err = asked[Rs](ctx, b, node, rq)
		}
		if err == nil && moved(resp) {
			return kafka.NotCoordinator // if it stays so, the caller explains the response
		}
		return err
	})
	return resp, err
}

// asked sends a request to another broker.
func asked[Rs kmsg.Response](ctx context.Context, b *Broker, node int32, rq kmsg.Request) (Rs, error) {
	resp, err := b.peers.Ask(ctx, node, rq)
	if err != nil {
		var none Rs
		return none, kafka.Errorf(kafka.CoordinatorNotAvailable, "Another broker of the cluster does not answer: %v. Try again.", err)
	}
	return resp.(Rs), nil
}

// others lists the other live brokers.
func (b *Broker) others() (nodes []int32) {
	if b.view == nil {
		return nil
	}
	for _, other := range b.view.Brokers() {
		if other.ID != b.cfg.NodeID {
			nodes = append(nodes, other.ID)
		}
	}
	return nodes
}

// elsewhere returns the broker that leads a partition, if it is not this one: -1 if it is moving.
func (b *Broker) elsewhere(tp kafka.TopicPartition) (node int32, elsewhere bool) {
	if b.view == nil {
		return 0, false
	}
	return b.topics.elsewhere(b.view, tp)
}
