package handler

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreatePartitions, key 37, versions 0-3. Raises the number of a topic's partitions.
//
//	validate_only changes nothing. Mirror topics: refused, their partitions follow the source.
//	v2 flexible encoding. v3 refused over the quota of mutations (KIP-599).
func createPartitions(ctx context.Context, c *call, rq *kmsg.CreatePartitionsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	times := map[string]int{}
	for _, in := range rq.Topics {
		times[in.Topic]++
	}
	resp.Topics = make([]kmsg.CreatePartitionsResponseTopic, 0, len(times))
	steps := c.steps()
	defer steps.wait()
	for i := range rq.Topics {
		in := &rq.Topics[i]
		if times[in.Topic] == 0 {
			continue
		}
		out, once := nextOf(&resp.Topics), times[in.Topic] == 1
		times[in.Topic] = 0
		steps.do(func(c *call) {
			err := kafka.Errorf(kafka.InvalidRequest, "Duplicate topic in request.")
			if once {
				err = c.growTopic(ctx, in, rq.ValidateOnly)
			}
			out.Topic, out.ErrorCode, out.ErrorMessage = in.Topic, code(err), kafka.MessageOf(err)
		})
	}
	return resp, nil
}

func (c *call) growTopic(ctx context.Context, in *kmsg.CreatePartitionsRequestTopic, validateOnly bool) error {
	t, err := c.readable(in.Topic, kmsg.ACLOperationAlter)
	if err != nil {
		return err
	}
	if err := c.readOnly(t); err != nil {
		return err
	}
	more := int64(in.Count) - int64(t.Partitions)
	switch {
	case kafka.IsInternal(t.Name):
		return kafka.Errorf(kafka.InvalidRequest, "Topic '%s' is internal. Its number of partitions cannot be changed.", t.Name)
	case more == 0:
		return kafka.Errorf(kafka.InvalidPartitions, "Topic already has %d partition(s).", t.Partitions)
	case more < 0:
		return kafka.Errorf(kafka.InvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.",
			t.Name, t.Partitions, in.Count)
	case more > createPartitionsMax:
		return kafka.Errorf(kafka.InvalidPartitions, "At most %d partitions can be added at once.", createPartitionsMax)
	case in.Count > createPartitionsMax: // Grow checks this too, but validate_only does not call it
		return kafka.Errorf(kafka.InvalidPartitions, "A topic can have at most %d partitions, not %d. Use several topics.", createPartitionsMax, in.Count)
	case in.Assignment != nil && int64(len(in.Assignment)) != more:
		return kafka.Errorf(kafka.InvalidReplicaAssignment,
			"Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", more, len(in.Assignment))
	}
	var leaders []int32
	for _, a := range in.Assignment {
		leader, err := c.leaderAmong(a.Replicas)
		if err != nil {
			return err
		}
		leaders = append(leaders, leader)
	}
	if err := c.mutate(int(more), strictFrom(c.version, 3)); err != nil {
		return err
	}
	if validateOnly {
		return nil
	}
	return c.Topics.Grow(ctx, t.ID, in.Count, leaders)
}
