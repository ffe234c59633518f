package source

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// This file reads what a link does not copy, so that a check can report it.

// TopicBytes returns how many bytes one copy of each topic has on the disks of the brokers. It needs DESCRIBE on the cluster.
func (c *Cluster) TopicBytes(ctx context.Context) (map[string]int64, error) {
	largest := map[kafka.TopicPartition]int64{}
	for _, broker := range c.BrokerIDs() {
		answer, err := c.askBroker(ctx, broker, kmsg.NewPtrDescribeLogDirsRequest())
		if err != nil {
			return nil, err
		}
		resp := answer.(*kmsg.DescribeLogDirsResponse)
		if resp.ErrorCode == 0 && len(resp.Dirs) == 0 { // that is how Kafka refuses before 3.2
			resp.ErrorCode = int16(kafka.ClusterAuthorizationFailed)
		}
		if err := answered(resp.ErrorCode, "the sizes of its logs"); err != nil {
			return nil, err
		}
		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					largest[tp] = max(largest[tp], p.Size)
				}
			}
		}
	}
	sums := map[string]int64{}
	for tp, bytes := range largest {
		sums[tp.Topic] += bytes
	}
	return sums, nil
}
