package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/gapplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// The release of a standby leaves a gap, as an emergency failover does, because the other Kafka may have used more offsets. The undo says which
// topics get one. Hawser's measured rates are lost, so the timestamps of the standby's own records give the size.

// rateWindows are the times before the end of the copy in which a partition's rate is measured.
var rateWindows = []time.Duration{10 * time.Second, time.Minute, 10 * time.Minute}

// gapTopics returns the topics that get a gap. One that is open already may have new records.
func (u Undo) gapTopics() []string {
	if !u.Vouched || u.Pair == nil || u.Pair.Live == u.Pair.Own {
		return nil
	}
	names := u.Where(func(t Topic) bool { return t.Gap != 0 && !t.Fillers })
	return slices.DeleteFunc(names, func(name string) bool { return u.opened[name] })
}

// planGaps sets Gaps. found has the topics as they are now.
func (u *Release) planGaps(ctx context.Context, c Cluster, found map[string]pushplan.Target) {
	names := slices.DeleteFunc(u.gapTopics(), func(name string) bool { return !found[name].Exists || found[name].ID != u.Topics[name].ID })
	var parts []kafka.TopicPartition
	for _, name := range names {
		for p := range found[name].Partitions {
			parts = append(parts, kafka.TopicPartition{Topic: name, Partition: p})
		}
	}
	rates := u.peakRates(ctx, c, parts)
	var rule gapplan.Rule
	var topics []gapplan.Topic
	next := 0
	for _, name := range names {
		t, entry := gapplan.Topic{Name: name, RetentionBytes: configplan.SizeLimit(found[name].Configs)}, u.Topics[name]
		if entry.Gap != footprint.ShortGap {
			rule.Size = &entry.Gap
		}
		if entry.Table && slices.Contains(found[name].Denied, string(source.Write)) {
			t.Exemption = gapplan.Unwritable
		}
		for range found[name].Partitions {
			t.Partitions = append(t.Partitions, gapplan.Partition{PeakRate: rates[next]})
			next++
		}
		topics = append(topics, t)
	}
	u.Gaps, _ = gapplan.Plan(rule, topics) // only a typed gap is refused
}

// peakRates returns the offsets per second of some partitions. One that does not answer gets 0, and so the smallest gap.
func (u Undo) peakRates(ctx context.Context, c Cluster, parts []kafka.TopicPartition) []float64 {
	ends := c.Ends(ctx, parts)
	rates, untilMs := make([]float64, len(parts)), cmp.Or(u.AtMs, time.Now().UnixMilli())
	for _, window := range rateWindows {
		for i, first := range c.ListOffsets(ctx, parts, untilMs-window.Milliseconds()) {
			if first.Offset != kafka.NoOffset && ends[i].Err == nil {
				rates[i] = max(rates[i], float64(ends[i].Offset-first.Offset)/window.Seconds())
			}
		}
	}
	return rates
}

// leaveGaps must run while the topics are still locked.
func (u Release) leaveGaps(ctx context.Context, c Cluster) error {
	var parts []kafka.TopicPartition
	var sizes []int64
	for _, g := range u.Gaps {
		for p, size := range g.Sizes {
			if size > 0 {
				parts, sizes = append(parts, kafka.TopicPartition{Topic: g.Topic, Partition: int32(p)}), append(sizes, size)
			}
		}
	}
	errs := make([]error, len(parts))
	source.Waves{}.Run(ctx, len(parts), func(i int, open source.Open) {
		t := u.Topics[parts[i].Topic]
		remote, err := open(c, parts[i], t.ID, false)
		if err == nil {
			err = leaveGap(remote, sizes[i], t.Table)
		}
		if err != nil {
			errs[i] = fmt.Errorf("leave a gap in partition %s: %w", parts[i], err)
		}
	})
	return cmp.Or(errs...)
}

// leaveGap ends the gap of a table with a copy of its last record, because some readers wait for a record at the last offset (rule F10).
func leaveGap(remote source.Partition, size int64, isTable bool) error {
	bounds, err := remote.Bounds()
	if err != nil {
		return err
	}
	var last batch.Batch
	if isTable && bounds.Start < bounds.Stable {
		log := source.CommittedRange(remote, bounds.Stable-1, bounds.Stable)
		err = log.Batches(func(b batch.Batch) (_ bool, err error) {
			last, err = b.RepeatLast(batch.Spec{ProducerID: kafka.NoProducerID, ProducerEpoch: -1})
			return false, err
		})
	}
	if err == nil {
		err = mark(remote, bounds.End, bounds.End+kafka.Offset(size))
	}
	if err == nil && last != nil {
		remote.Send(last)
		_, err = remote.Landed()
	}
	return err
}

// mark uses up offsets with markers. They take the last range of producer IDs, so that those of hawser's push do not exclude them.
func mark(remote source.Partition, from, to kafka.Offset) error {
	for from < to {
		high, refusal, err := remote.Mark(pushplan.Markers(from, 0, min(int64(to-from), remote.MarkersMax()), 0, pushplan.MarkerRanges-1))
		switch {
		case err != nil:
			return err
		case refusal != kafka.None:
			return kafka.Errorf(refusal, "the standby refuses transaction markers, which need CLUSTER_ACTION on the cluster")
		case high <= from:
			return errors.New("the standby accepts transaction markers without writing them")
		}
		from = high
	}
	return nil
}
