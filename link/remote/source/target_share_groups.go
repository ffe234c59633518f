package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/share/ranges"
)

const (
	// acceptTries is how often the start offsets are set and the ranges accepted. A leader can still have an older state in memory. It loads the
	// new one when its first write is fenced.
	acceptTries = 3
	// acceptWaitMs is how long a fetch waits for records. After acceptIdle fetches without any, the leader has no more within its window.
	acceptWaitMs   = 250
	acceptIdle     = 12
	acceptBytesMax = 4 << 20
)

// The types of acknowledgements, and the epoch that closes a session.
const (
	ackAccept, ackRelease = 1, 2
	lastSessionEpoch      = -1
)

// errRedelivered means that a record was acquired twice, or was passed. The leader's state is not the one that was set, or a lock has expired.
var errRedelivered = errors.New("the leader delivers other records than those after the start offset")

// SetShares implements Target. Each attempt begins with the start offsets, which remove all other state. So wherever it ends, the group gets
// each unfinished record.
func (c *Cluster) SetShares(ctx context.Context, group string, id kafka.TopicID, list []offsetplan.Share, exact bool) (repeated int64, err error) {
	var accepted, written []offsetplan.Share
	for _, s := range list {
		switch {
		case exact && offsetplan.OutOfReach(s.Snapshot) > 0:
			written = append(written, s)
		case len(s.Ranges) > 0:
			accepted = append(accepted, s)
		}
	}
	for try := 1; ; try++ {
		if err := c.setStarts(ctx, group, list); err != nil {
			return 0, err
		}
		if try > acceptTries { // the locks of the group may be too short for the distance
			for _, s := range accepted {
				repeated += s.Finished()
			}
			break
		}
		repeated, err = c.acceptFinished(ctx, group, id, accepted)
		if err == nil {
			break
		}
		code := kafka.CodeOf(err)
		expired := code == kafka.InvalidRecordState || errors.Is(err, errRedelivered)
		fenced := code == kafka.FencedStateEpoch || code == kafka.NotLeaderForPartition
		if !expired && (!fenced || try == acceptTries) {
			return 0, fmt.Errorf("acknowledge the finished records of share group '%s': %w", group, err)
		}
	}
	for _, s := range written {
		if err := c.writeShareState(ctx, group, id, s); err != nil {
			return 0, err
		}
	}
	return repeated, nil
}

// setStarts sets start offsets on one topic. It creates a group that is missing.
func (c *Cluster) setStarts(ctx context.Context, group string, list []offsetplan.Share) error {
	var topic kmsg.AlterShareGroupOffsetsRequestTopic
	for _, s := range list {
		topic.Topic = s.Topic
		topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: s.Partition, StartOffset: int64(s.Start)})
	}
	resp, err := change[*kmsg.AlterShareGroupOffsetsResponse](ctx, c, &kmsg.AlterShareGroupOffsetsRequest{GroupID: group,
		Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{topic}})
	if err != nil {
		return err
	}
	what := "set the start offsets of share group '" + group + "'"
	err = refusal(resp.ErrorCode, resp.ErrorMessage, what)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, refusal(p.ErrorCode, p.ErrorMessage, what))
		}
	}
	return err
}

// DeleteShares implements Target.
func (c *Cluster) DeleteShares(ctx context.Context, group string, partitions []kafka.TopicPartition) error {
	rq := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group}
	for _, tp := range partitions {
		if !slices.ContainsFunc(rq.Topics, func(t kmsg.DeleteShareGroupOffsetsRequestTopic) bool { return t.Topic == tp.Topic }) {
			rq.Topics = append(rq.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: tp.Topic})
		}
	}
	resp, err := change[*kmsg.DeleteShareGroupOffsetsResponse](ctx, c, rq)
	if err != nil {
		return err
	}
	what := "delete the state of share group '" + group + "'"
	err = refusal(resp.ErrorCode, resp.ErrorMessage, what, kafka.GroupIDNotFound)
	for _, t := range resp.Topics {
		err = cmp.Or(err, refusal(t.ErrorCode, t.ErrorMessage, what))
	}
	return err
}

// acceptFinished acknowledges the finished ranges as a consumer. It returns how many offsets of them the leaders have not offered.
func (c *Cluster) acceptFinished(ctx context.Context, group string, id kafka.TopicID, list []offsetplan.Share) (left int64, _ error) {
	if len(list) == 0 {
		return 0, nil
	}
	leaders, err := c.Leaders(ctx, list[0].Topic, true)
	if err != nil {
		return 0, err
	}
	byBroker := map[int32]map[int32]*accepting{}
	for _, s := range list {
		if int(s.Partition) >= len(leaders.List) || leaders.List[s.Partition].Broker < 0 {
			return 0, kafka.Errorf(kafka.LeaderNotAvailable, "partition %s has no leader", s.TopicPartition)
		}
		broker := leaders.List[s.Partition].Broker
		if byBroker[broker] == nil {
			byBroker[broker] = map[int32]*accepting{}
		}
		byBroker[broker][s.Partition] = &accepting{state: s.Snapshot, next: s.Start}
	}
	for broker, parts := range byBroker {
		if err := c.acceptOn(ctx, broker, &acceptSession{group: group, member: kafka.NewTopicID().String(), topic: id, parts: parts}); err != nil {
			return 0, err
		}
		for _, p := range parts {
			left += p.state.From(p.next).Finished()
		}
	}
	return left, nil
}

// accepting is a partition whose finished ranges are being acknowledged.
type accepting struct {
	state ranges.Snapshot
	next  kafka.Offset // the offsets below were acquired
	// due is acknowledged with the next request. held is unfinished, and stays locked until the end, because each delivery counts as an attempt.
	due, held []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
}

// take sorts acquired offsets into those that are finished and the others.
func (a *accepting) take(got kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) error {
	first, last := kafka.Offset(got.FirstOffset), kafka.Offset(got.LastOffset)
	if got.DeliveryCount > 1 || first < a.next || last < first {
		return errRedelivered
	}
	add := func(list *[]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch, first, last kafka.Offset, verdict int8) {
		if first <= last {
			*list = append(*list, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: int64(first), LastOffset: int64(last),
				AcknowledgeTypes: []int8{verdict}})
		}
	}
	for _, r := range a.state.From(first).Cut(last + 1).Ranges {
		add(&a.held, first, r.First-1, ackRelease)
		add(&a.due, r.First, r.Last, ackAccept)
		first = r.Last + 1
	}
	add(&a.held, first, last, ackRelease)
	a.next = last + 1
	return nil
}

// acceptSession is a share session with one leader. It does not join the group, so that a crash leaves no member there.
type acceptSession struct {
	group, member string
	topic         kafka.TopicID
	parts         map[int32]*accepting
	epoch         int32
	forgotten     []int32 // partitions that are done
}

// acceptOn has a connection of its own. Kafka ends a session with its connection, and only then forgets the state of an empty group.
func (c *Cluster) acceptOn(ctx context.Context, broker int32, s *acceptSession) error {
	address, err := c.addressOf(ctx, broker)
	if err != nil {
		return err
	}
	client, err := c.newClient([]string{address})
	if err != nil {
		return err
	}
	defer client.Close()
	for idle := 0; idle < acceptIdle && len(s.forgotten) < len(s.parts); idle++ {
		resp, err := c.askOver(ctx, client, address, s.fetch())
		if err != nil {
			return err
		}
		acquired, err := s.fetched(resp.(*kmsg.ShareFetchResponse))
		if err != nil {
			return err
		}
		if acquired {
			idle = -1
		}
	}
	return c.endSession(ctx, client, address, s)
}

func (s *acceptSession) fetch() *kmsg.ShareFetchRequest {
	const recordLimit = 1
	rq := kmsg.NewPtrShareFetchRequest()
	rq.GroupID, rq.MemberID, rq.ShareSessionEpoch = &s.group, &s.member, s.epoch
	rq.MaxWaitMillis, rq.MinBytes, rq.MaxBytes, rq.ShareAcquireMode, rq.MaxRecords = acceptWaitMs, 1, acceptBytesMax, recordLimit, 0
	topic := kmsg.ShareFetchRequestTopic{TopicID: s.topic}
	for n, p := range s.parts {
		if !slices.Contains(s.forgotten, n) {
			topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: n, AcknowledgementBatches: p.due})
			p.due, rq.MaxRecords = nil, rq.MaxRecords+int32(min(p.state.End()-p.next, offsetplan.ShareWindow))
		}
	}
	rq.BatchSize, rq.Topics = rq.MaxRecords, []kmsg.ShareFetchRequestTopic{topic}
	if len(s.forgotten) > 0 {
		rq.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: s.topic, Partitions: s.forgotten}}
	}
	s.epoch++
	return rq
}

func (s *acceptSession) fetched(resp *kmsg.ShareFetchResponse) (acquired bool, err error) {
	err = refusal(resp.ErrorCode, resp.ErrorMessage, "deliver records")
	for _, t := range resp.Topics {
		for _, got := range t.Partitions {
			err = cmp.Or(err, refusal(got.ErrorCode, got.ErrorMessage, "deliver records"),
				refusal(got.AcknowledgeErrorCode, got.AcknowledgeErrorMessage, "acknowledge records"))
			p := s.parts[got.Partition]
			for i := 0; p != nil && err == nil && i < len(got.AcquiredRecords); i++ {
				acquired, err = true, p.take(got.AcquiredRecords[i])
			}
			if p != nil && p.next >= p.state.End() && !slices.Contains(s.forgotten, got.Partition) {
				s.forgotten = append(s.forgotten, got.Partition)
			}
		}
	}
	return acquired, err
}

// endSession acknowledges the last records, and releases the unfinished ones.
func (c *Cluster) endSession(ctx context.Context, client *kgo.Client, address string, s *acceptSession) error {
	topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: s.topic}
	for n, p := range s.parts {
		one := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: n}
		for _, b := range slices.Concat(p.due, p.held) {
			one.AcknowledgementBatches = append(one.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
		}
		slices.SortFunc(one.AcknowledgementBatches, func(a, b kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch) int {
			return cmp.Compare(a.FirstOffset, b.FirstOffset)
		})
		if len(one.AcknowledgementBatches) > 0 {
			topic.Partitions = append(topic.Partitions, one)
		}
	}
	rq := &kmsg.ShareAcknowledgeRequest{GroupID: &s.group, MemberID: &s.member, ShareSessionEpoch: lastSessionEpoch}
	if len(topic.Partitions) > 0 {
		rq.Topics = []kmsg.ShareAcknowledgeRequestTopic{topic}
	}
	resp, err := c.askOver(ctx, client, address, rq)
	if err != nil {
		return err
	}
	answer := resp.(*kmsg.ShareAcknowledgeResponse)
	err = refusal(answer.ErrorCode, answer.ErrorMessage, "acknowledge records")
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, refusal(p.ErrorCode, p.ErrorMessage, "acknowledge records"))
		}
	}
	return err
}

// writeShareState stores ranges as the leader of a partition does. Kafka keeps the leader epoch of the request, so a higher one than the
// partition has would fence the real leader.
func (c *Cluster) writeShareState(ctx context.Context, group string, id kafka.TopicID, s offsetplan.Share) error {
	const shareKey = 2
	what := fmt.Sprintf("store the state of share group '%s' for %s", group, s.TopicPartition)
	leaders, err := c.Leaders(ctx, s.Topic, true)
	if err != nil {
		return err
	}
	if leaders.TopicID != id || int(s.Partition) >= len(leaders.List) {
		return kafka.Errorf(kafka.UnknownTopicID, "cannot %s: the topic was created again", what)
	}
	broker, err := c.coordinatorOf(ctx, shareKey, fmt.Sprintf("%s:%s:%d", group, id, s.Partition), what)
	if err != nil {
		return err
	}
	resp, err := c.askBroker(ctx, broker, &kmsg.ReadShareGroupStateSummaryRequest{GroupID: group, Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{
		{TopicID: id, Partitions: []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{Partition: s.Partition, LeaderEpoch: -1}}}}})
	if err != nil {
		return err
	}
	summary := resp.(*kmsg.ReadShareGroupStateSummaryResponse).Topics
	if len(summary) != 1 || len(summary[0].Partitions) != 1 {
		return refusal(int16(kafka.UnknownServerError), nil, what)
	}
	now := summary[0].Partitions[0]
	if err := refusal(now.ErrorCode, now.ErrorMessage, what); err != nil {
		return err
	}
	part := kmsg.WriteShareGroupStateRequestTopicPartition{Partition: s.Partition, StateEpoch: now.StateEpoch,
		LeaderEpoch: int32(leaders.List[s.Partition].Epoch), StartOffset: int64(s.Start), DeliveryCompleteCount: int32(min(s.Finished(), 1<<31-1))}
	// Kafka moves its start over stored ranges only up to the last offset that it has delivered since, and delivers no new offsets while its
	// window is full. So without an available offset behind them, the partition would stall until all members have left.
	next := ranges.Range{First: s.End(), Last: s.End(), State: ranges.Available}
	for _, r := range append(slices.Clone(s.Ranges), next) {
		part.StateBatches = append(part.StateBatches, kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch{FirstOffset: int64(r.First),
			LastOffset: int64(r.Last), DeliveryState: int8(r.State), DeliveryCount: r.Deliveries})
	}
	resp, err = c.askBroker(ctx, broker, &kmsg.WriteShareGroupStateRequest{GroupID: group, Topics: []kmsg.WriteShareGroupStateRequestTopic{
		{TopicID: id, Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{part}}}})
	if err != nil {
		return err
	}
	for _, t := range resp.(*kmsg.WriteShareGroupStateResponse).Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, refusal(p.ErrorCode, p.ErrorMessage, what))
		}
	}
	return err
}
