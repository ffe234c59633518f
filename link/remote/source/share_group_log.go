package source

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// Limits for reading the state topic of share groups.
const (
	shareFetchMax     = 8 << 20
	sharePartitionMax = 2 << 20
	shareReadMax      = 10 * time.Second // of one call. The next one continues
	shareKeysMax      = 200_000          // states in one of its partitions
	shareRangesMax    = 100_000          // of one state
)

// shareLog has what the records of __share_group_state add up to. It keeps its place in that topic, so each record is read once.
type shareLog struct {
	turn    chan struct{} // room for one: who uses the other fields
	topic   kafka.TopicID
	parts   []shareLogPart
	changed map[string]bool // groups
}

type shareLogPart struct {
	states  ranges.Replay
	next    kafka.Offset
	current bool // the last read has reached the end. Otherwise, the states can be of any age
}

func (l *shareLog) enter(ctx context.Context) (leave func(), _ error) {
	select {
	case l.turn <- struct{}{}:
		return func() { <-l.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// find returns a state, if it is up to date.
func (l *shareLog) find(key ranges.Key) (ranges.Snapshot, bool) {
	for _, p := range l.parts {
		if s, is := p.states[key]; is && p.current {
			return s, true
		}
	}
	return ranges.Snapshot{}, false
}

// readShareLog reads each partition up to the end that its leader reports first. The error says why some are not current. The caller has entered
// the log.
func (c *Cluster) readShareLog(ctx context.Context) (failure error) {
	ctx, cancel := context.WithTimeout(ctx, shareReadMax)
	defer cancel()
	l, stale := &c.shares, len(c.shares.parts) == 0
	for i := range l.parts {
		stale, l.parts[i].current = stale || !l.parts[i].current, false
	}
	leaders, err := c.Leaders(ctx, kafka.ShareStateTopic, stale)
	if err != nil {
		return err
	}
	if leaders.TopicID != l.topic || len(leaders.List) != len(l.parts) {
		l.topic, l.parts, l.changed = leaders.TopicID, make([]shareLogPart, len(leaders.List)), map[string]bool{}
	}
	byBroker := map[int32][]int32{}
	for p, leader := range leaders.List {
		byBroker[leader.Broker] = append(byBroker[leader.Broker], int32(p))
	}
	for broker, partitions := range byBroker {
		err := kafka.Errorf(kafka.LeaderNotAvailable, "partition %d of %s has no leader", partitions[0], kafka.ShareStateTopic)
		if broker >= 0 {
			err = c.readShareParts(ctx, broker, partitions)
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}

func (c *Cluster) readShareParts(ctx context.Context, broker int32, partitions []int32) (failure error) {
	l, ends := &c.shares, map[int32]kafka.Offset{}
	served := time.Now()
	for len(partitions) > 0 {
		topic := kmsg.FetchRequestTopic{Topic: kafka.ShareStateTopic, TopicID: l.topic}
		asked := map[int32]bool{}
		for _, p := range partitions {
			one := kmsg.NewFetchRequestTopicPartition()
			one.Partition, one.FetchOffset, one.PartitionMaxBytes = p, int64(l.parts[p].next), sharePartitionMax
			topic.Partitions, asked[p] = append(topic.Partitions, one), true
		}
		rq := kmsg.NewPtrFetchRequest()
		rq.MaxBytes, rq.Topics = shareFetchMax, []kmsg.FetchRequestTopic{topic}
		resp, err := c.askBroker(ctx, broker, rq)
		if err != nil {
			return err
		}
		answer := resp.(*kmsg.FetchResponse)
		if err := answered(answer.ErrorCode, "a fetch of %s", kafka.ShareStateTopic); err != nil {
			return err
		}
		if answer.ThrottleMillis > 0 && len(answer.Topics) == 0 {
			if time.Since(served) >= restMost {
				return errThrottled(broker, ReadQuota)
			}
			continue // the client library waits before its next request
		}
		served = time.Now()
		partitions = nil
		for _, t := range answer.Topics {
			for i := range t.Partitions {
				got := &t.Partitions[i]
				if !asked[got.Partition] {
					continue
				}
				delete(asked, got.Partition)
				part := &l.parts[got.Partition]
				if _, is := ends[got.Partition]; !is && got.ErrorCode == 0 {
					ends[got.Partition] = kafka.Offset(got.HighWatermark)
				}
				err := c.applyShares(ctx, part, got)
				end, known := ends[got.Partition]
				part.current, failure = err == nil && known && part.next >= end, cmp.Or(failure, err)
				if err == nil && !part.current {
					partitions = append(partitions, got.Partition)
				}
			}
		}
		if len(asked) > 0 {
			failure = cmp.Or(failure, errors.New("the response of the source does not include all partitions of "+kafka.ShareStateTopic))
		}
	}
	return failure
}

func (c *Cluster) applyShares(ctx context.Context, part *shareLogPart, got *kmsg.FetchResponseTopicPartition) error {
	tp := kafka.TopicPartition{Topic: kafka.ShareStateTopic, Partition: got.Partition}
	if kafka.ErrorCode(got.ErrorCode) == kafka.OffsetOutOfRange { // Kafka deletes the records that snapshots have replaced
		start, err := c.ListOffset(ctx, tp, -2)
		*part = shareLogPart{next: max(start, 0)}
		return err
	}
	if err := answered(got.ErrorCode, "partition %s", tp); err != nil {
		return err
	}
	read, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: int64(part.next), Topic: tp.Topic, Partition: tp.Partition},
		got, kgo.DefaultDecompressor(), nil)
	if part.states == nil {
		part.states = ranges.Replay{}
	}
	for _, record := range read.Records {
		r, known, _ := ranges.ParseRecord(record.Key, record.Value)
		part.states.Apply(r)
		// Without this record, the state would be outdated. The group has only its start offset until the next snapshot.
		if !known || len(part.states[r.Key].Ranges) > shareRangesMax || len(part.states) > shareKeysMax {
			delete(part.states, r.Key)
		}
		if known && !r.Deleted && len(c.shares.changed) < shareKeysMax {
			c.shares.changed[r.Key.Group] = true
		}
	}
	part.next = kafka.Offset(next)
	return read.Err
}
