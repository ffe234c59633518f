package source

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// Condition says how well a source topic works.
type Condition struct {
	Missing     bool
	ID          kafka.TopicID
	NoLeader    []int32
	UnderMinISR []int32 // they refuse acks=all
}

// Conditions describes topics. It leaves out those that the source does not tell about, for example for lack of a permission.
func (c *Cluster) Conditions(ctx context.Context, names []string) (map[string]Condition, error) {
	all := make(map[string]Condition, len(names))
	weak := map[string][]kmsg.MetadataResponseTopicPartition{} // with a replica that is not in sync
	for some := range slices.Chunk(names, topicsAsked) {
		answer, err := c.metadata(ctx, some)
		if err != nil {
			return nil, err
		}
		for _, t := range answer.Topics {
			name := kafka.OrEmpty(t.Topic)
			one := Condition{ID: t.TopicID, Missing: kafka.ErrorCode(t.ErrorCode) == kafka.UnknownTopicOrPartition}
			for _, p := range t.Partitions {
				if p.Leader < 0 {
					one.NoLeader = append(one.NoLeader, p.Partition)
				} else if len(p.ISR) < len(p.Replicas) {
					weak[name] = append(weak[name], p)
				}
			}
			if t.ErrorCode == 0 || one.Missing {
				all[name] = one
			}
		}
	}
	return all, c.addUnderMinISR(ctx, all, weak)
}

func (c *Cluster) addUnderMinISR(ctx context.Context, all map[string]Condition, weak map[string][]kmsg.MetadataResponseTopicPartition) error {
	const minISR = "min.insync.replicas"
	for some := range slices.Chunk(slices.Sorted(maps.Keys(weak)), topicsAsked) {
		resp, err := c.askAny(ctx, func() kmsg.Request {
			rq := kmsg.NewPtrDescribeConfigsRequest()
			for _, name := range some {
				rq.Resources = append(rq.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
					ConfigNames: []string{minISR}})
			}
			return rq
		})
		if err != nil {
			return err
		}
		for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
			least, _ := strconv.Atoi(readConfigs(r).Values[minISR]) // 0 if it is hidden
			for _, p := range weak[r.ResourceName] {
				if one, known := all[r.ResourceName]; known && len(p.ISR) < least {
					one.UnderMinISR = append(one.UnderMinISR, p.Partition)
					all[r.ResourceName] = one
				}
			}
		}
	}
	return nil
}

// LacksController reports whether a broker answers, but reaches no controller in this time. With an error, that is unknown.
func (c *Cluster) LacksController(ctx context.Context, patience time.Duration) (bool, error) {
	answer, err := c.metadata(ctx, []string{})
	if err != nil {
		return false, err
	}
	if answer.ControllerID < 0 {
		return true, nil
	}
	// With KRaft, that is any broker, also without a controller. Only a request that the broker passes on tells more.
	address, err := c.addressOf(ctx, answer.ControllerID)
	if err != nil {
		return false, err
	}
	if _, offered, err := c.offer(ctx, address, kmsg.DescribeQuorum.Int16()); err != nil || !offered {
		return false, err
	}
	client, err := c.newClient([]string{address}) // a request without a response blocks all others on its connection
	if err != nil {
		return false, err
	}
	defer client.Close()
	if _, err := c.askOver(ctx, client, address, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}); err != nil {
		return false, err
	}
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	resp, err := send(waiting, client, &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}})
	switch {
	case ctx.Err() == nil && waiting.Err() != nil:
		return true, nil
	case err != nil:
		return false, c.classify(err, address)
	}
	code := resp.(*kmsg.DescribeQuorumResponse).ErrorCode
	if kafka.ErrorCode(code) == kafka.RequestTimedOut {
		return true, nil
	}
	return false, answered(code, "its controllers")
}
