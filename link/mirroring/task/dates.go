package task

import (
	"cmp"
	"context"
	"math"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/position"
)

// OffsetFetch does not tell since when a group is at its offset. For a commit in doubt, the source's __consumer_offsets does.

const (
	// datesRead is how many offsets of one of its partitions are read, around the time in question. datesMax limits that.
	datesRead = 100_000
	datesMax  = 10 * time.Second
	// datesRetry is the pause after an error, and datesAtOnce is how many partitions are read at the same time.
	datesRetry  = 15 * time.Second
	datesAtOnce = 8
)

// date adds what the offsets log knows of some commits.
func date(ctx context.Context, src Source, list []*hearing) {
	if len(list) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, datesMax)
	defer cancel()
	topics, err := src.Topics(ctx, []string{kafka.ConsumerOffsetsTopic})
	hasLog := len(topics) > 0 && topics[0].Err == nil && topics[0].Partitions > 0
	if err != nil || !hasLog {
		if len(topics) > 0 {
			err = cmp.Or(err, topics[0].Err)
		}
		endDating(list, err)
		return
	}
	byPartition := map[int32][]*hearing{}
	for _, h := range list {
		p := kafka.PartitionFor(h.group, topics[0].Partitions)
		byPartition[p] = append(byPartition[p], h)
	}
	var all errgroup.Group
	all.SetLimit(datesAtOnce)
	for p, some := range byPartition {
		all.Go(func() error {
			endDating(some, readDates(ctx, src, kafka.TopicPartition{Topic: kafka.ConsumerOffsetsTopic, Partition: p}, topics[0].ID, some))
			return nil
		})
	}
	_ = all.Wait() // each commit has its own result
}

// endDating gives up on a source that hides its log, and after the second error.
func endDating(list []*hearing, err error) {
	hidden := kafka.CodeOf(err) == kafka.UnknownTopicOrPartition || kafka.CodeOf(err) == kafka.TopicAuthorizationFailed
	for _, h := range list {
		h.dated = err == nil || hidden || h.retryMs != 0
		if h.dated {
			h.retryMs = 0
		} else {
			h.retryMs = time.Now().Add(datesRetry).UnixMilli()
		}
	}
}

func readDates(ctx context.Context, src Source, tp kafka.TopicPartition, id kafka.TopicID, list []*hearing) error {
	part, err := src.Partition(ctx, tp, id, true)
	if err != nil {
		return err
	}
	defer part.Close()
	span, err := spanOfDates(ctx, src, tp, part, list)
	if err != nil {
		return err
	}
	type key struct {
		group string
		tp    kafka.TopicPartition
	}
	type trail struct {
		wanted        kafka.Offset
		last, present position.Commit
		lastMs        int64
	}
	trails := map[key]*trail{}
	for _, h := range list {
		trails[key{h.group, h.source}] = &trail{wanted: h.Offset}
	}
	err = span.Batches(func(b batch.Batch) (bool, error) {
		return true, span.Records(b, func(record batch.Record) {
			logged, err := position.Decode(record)
			if t := trails[key{logged.Group, logged.TopicPartition}]; t != nil && err == nil && logged.Offset >= 0 {
				t.last, t.lastMs = logged.After(t.last), logged.AtMs
				if logged.Offset == t.wanted { // the group may have moved on since the sync has asked
					t.present = t.last
				}
			}
		})
	})
	if err != nil {
		return err
	}
	for _, h := range list {
		t := trails[key{h.group, h.source}]
		if t.present.ByMs == 0 { // it has got there after the span
			t.present = t.last.Then(h.Offset, h.Epoch, t.lastMs, h.ByMs)
		}
		h.Dates = h.With(t.present.Dates)
	}
	return nil
}

// spanOfDates returns a short log whole.
func spanOfDates(ctx context.Context, src Source, tp kafka.TopicPartition, part source.Partition, list []*hearing) (compare.Range, error) {
	bounds, err := part.Bounds()
	span := compare.Range{From: bounds.Start, To: bounds.Stable, Read: func(at kafka.Offset) (compare.Page, error) {
		read, aborted, err := part.Fetch(at, kafka.ReadCommitted)
		if err != nil {
			return compare.Page{}, err
		}
		return compare.Committed(read, aborted, at)
	}}
	if err != nil || span.To-span.From <= datesRead {
		return span, err
	}
	ms := int64(math.MaxInt64)
	for _, h := range list {
		ms = min(ms, h.log.DoubtedMs(h.Commit))
	}
	at, err := src.ListOffset(ctx, tp, ms)
	if at >= 0 {
		span.To = min(span.To, max(at+datesRead/4, span.From+datesRead))
	}
	span.From = span.To - datesRead
	return span, err
}
