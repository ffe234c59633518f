package cli

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// endsEvery is how long --exit-at-end waits without new records before it checks whether any are left.
const endsEvery = time.Second

// dropEmptyTails removes the partitions that have no records left before their end. The last offsets of a partition can have no
// records, because they were deleted, compacted or aborted. Then no record shows that the end is reached.
func (r *consuming) dropEmptyTails(ctx context.Context) error {
	if len(r.left) == 0 {
		return nil
	}
	ask := kmsg.NewPtrMetadataRequest()
	about := kmsg.NewMetadataRequestTopic()
	about.Topic = kmsg.StringPtr(r.topic)
	ask.Topics = append(ask.Topics, about)
	meta, err := ask.RequestWith(ctx, r.client)
	if err != nil {
		return fmt.Errorf("read the metadata of topic %q: %w", r.topic, err)
	}
	for _, t := range meta.Topics {
		for _, p := range t.Partitions {
			end, is := r.left[p.Partition]
			if !is || p.ErrorCode != 0 {
				continue
			}
			from := r.next[p.Partition]
			for from < end {
				next, err := r.skipEmpty(ctx, p.Leader, t.TopicID, p.Partition, from, end)
				if err != nil {
					return err
				}
				if next == from {
					break
				}
				from = next
			}
			if from >= end {
				delete(r.left, p.Partition)
			}
		}
	}
	return nil
}

// skipEmpty fetches once at an offset and returns the offset after the batches without records. It returns end if there are no
// batches before it, and the same offset if there are records or the broker does not respond.
func (r *consuming) skipEmpty(ctx context.Context, leader int32, id [16]byte, partition int32, from, end int64) (int64, error) {
	rq := kmsg.NewPtrFetchRequest()
	rq.MaxWaitMillis, rq.MinBytes, rq.MaxBytes, rq.SessionEpoch = 100, 1, 1<<20, -1
	if !r.flags.uncommitted {
		rq.IsolationLevel = 1
	}
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.TopicID = r.topic, id
	one := kmsg.NewFetchRequestTopicPartition()
	one.Partition, one.FetchOffset, one.PartitionMaxBytes = partition, from, 1<<20
	topic.Partitions = append(topic.Partitions, one)
	rq.Topics = append(rq.Topics, topic)
	answer, err := r.client.Broker(int(leader)).RetriableRequest(ctx, rq)
	if err != nil {
		return from, fmt.Errorf("read topic %q, partition %d: %w", r.topic, partition, err)
	}
	topics := answer.(*kmsg.FetchResponse).Topics
	if len(topics) == 0 || len(topics[0].Partitions) == 0 || topics[0].Partitions[0].ErrorCode != 0 {
		return from, nil // the reader gets the same error and reports it
	}
	p := topics[0].Partitions[0]
	visible := p.HighWatermark
	if !r.flags.uncommitted {
		visible = p.LastStableOffset
	}
	if len(p.RecordBatches) == 0 && visible >= end {
		return end, nil
	}
	return behindEmpty(p.RecordBatches, p.AbortedTransactions, from, r.read[partition]), nil
}

// behindEmpty returns the offset after the batches that have no records at or after from, or only aborted ones. read means that the
// consumer got the record before from, and so all other records of the same batch.
func behindEmpty(batches []byte, aborted []abortedTransaction, from int64, read bool) int64 {
	for len(batches) >= batchHeader {
		var b kmsg.RecordBatch
		size := 12 + int(int32(binary.BigEndian.Uint32(batches[8:])))
		if size < batchHeader || size > len(batches) || b.ReadFrom(batches[:size]) != nil {
			return from
		}
		if b.NumRecords > 0 && !(read && b.FirstOffset < from) && !isAborted(b, aborted) {
			return from
		}
		from, read, batches = max(from, b.FirstOffset+int64(b.LastOffsetDelta)+1), false, batches[size:]
	}
	return from
}

type abortedTransaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// isAborted reports whether a batch has records of an aborted transaction. No marker may be between the fetch offset and the batch.
func isAborted(b kmsg.RecordBatch, aborted []abortedTransaction) bool {
	const transactional, control = 0x10, 0x20 // bits of the attributes
	return b.Attributes&(transactional|control) == transactional && slices.ContainsFunc(aborted, func(t abortedTransaction) bool {
		return t.ProducerID == b.ProducerID && t.FirstOffset <= b.FirstOffset
	})
}

// batchHeader is the minimum size of a record batch in bytes.
const batchHeader = 61

// poll waits for records like PollFetches, but at most for --timeout, and with --exit-at-end at most for endsEvery. came is false if
// nothing arrived in this time.
func (r *consuming) poll(ctx context.Context) (fetches kgo.Fetches, came bool) {
	most := r.flags.timeout
	if r.flags.atEnd && (most <= 0 || most > endsEvery) {
		most = endsEvery
	}
	if most <= 0 {
		return r.client.PollFetches(ctx), true
	}
	wait, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	fetches = r.client.PollFetches(wait)
	return fetches, wait.Err() == nil || fetches.NumRecords() > 0
}
