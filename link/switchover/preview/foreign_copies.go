package preview

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// MirrorMaker can have copied topics to the standby under their own names. Those copies have other offsets, so hawser must replace them. Each becomes
// an overlap that the operator has confirmed: hawser locks it at once, and deletes it only when it has the whole topic itself (rule B4).

const (
	// quietFor is how long the copies must get no record.
	quietFor         = 5 * time.Second
	partitionsAtOnce = 16
)

// ForeignCopy is such a topic.
type ForeignCopy struct {
	ID   kafka.TopicID
	Ends []kafka.Offset // by partition
	// Grows says that somebody still writes to it.
	Grows bool
	// OnlyThere estimates the records that the live Kafka lacks.
	OnlyThere int64
}

// ForeignCopies has them by name.
type ForeignCopies map[string]*ForeignCopy

// ForeignCopies reads some topics that both Kafkas have. It takes at least quietFor.
func (m Move) ForeignCopies(ctx context.Context, names []string) (ForeignCopies, error) {
	onStandby, err := m.To.Client.Describe(ctx, names)
	if err != nil {
		return nil, err
	}
	onLive, err := m.From.Client.Describe(ctx, names)
	if err != nil {
		return nil, fmt.Errorf("the source: %w", err)
	}
	var all []kafka.TopicPartition
	for _, name := range names {
		for p := range onStandby[name].Partitions {
			all = append(all, kafka.TopicPartition{Topic: name, Partition: p})
		}
	}
	before, quiet := m.To.Client.Ends(ctx, all), time.Now().Add(quietFor)
	only, errs := make([]int64, len(all)), make([]error, len(all))
	parallel.Do(partitionsAtOnce, all, func(i int, tp kafka.TopicPartition) {
		only[i], errs[i] = m.onlyOnStandby(ctx, tp, onLive[tp.Topic], onStandby[tp.Topic].ID)
	})
	backoff.Sleep(ctx, time.Until(quiet))
	copies := ForeignCopies{}
	for i, end := range m.To.Client.Ends(ctx, all) {
		if err := cmp.Or(errs[i], before[i].Err, end.Err); err != nil {
			return nil, fmt.Errorf("compare %s: %w", all[i], err)
		}
		name := all[i].Topic
		c := cmp.Or(copies[name], &ForeignCopy{ID: onStandby[name].ID})
		c.Ends, c.Grows, c.OnlyThere = append(c.Ends, end.Offset), c.Grows || end.Offset != before[i].Offset, c.OnlyThere+only[i]
		copies[name] = c
	}
	return copies, nil
}

// onlyOnStandby cannot match records by their offsets, but MirrorMaker keeps their partitions and timestamps. So it counts the standby's offsets
// before the time of the live Kafka's first record, and those by which the rest of its log is longer.
func (m Move) onlyOnStandby(ctx context.Context, tp kafka.TopicPartition, live pushplan.Target, id kafka.TopicID) (int64, error) {
	there, _, err := firstRecord(ctx, m.To.Client, tp, id)
	if err != nil || tp.Partition >= live.Partitions {
		return int64(there.End - there.Start), err
	}
	original, firstMs, err := firstRecord(ctx, m.From.Client, tp, live.ID)
	if err != nil || firstMs < 0 {
		return int64(there.End - there.Start), err
	}
	common := m.To.Client.ListOffsets(ctx, []kafka.TopicPartition{tp}, firstMs)[0]
	if common.Offset == kafka.NoOffset {
		common.Offset = there.End
	}
	return int64(common.Offset - there.Start + max(there.End-common.Offset-(original.End-original.Start), 0)), common.Err
}

// firstRecord returns the bounds of a partition, and the timestamp of its first record, or -1.
func firstRecord(ctx context.Context, c source.Client, tp kafka.TopicPartition, id kafka.TopicID) (b pushplan.Bounds, ms int64, _ error) {
	remote, err := c.Partition(ctx, tp, id, false)
	if err != nil {
		return b, -1, err
	}
	defer remote.Close()
	if b, err = remote.Bounds(); err != nil {
		return b, -1, err
	}
	ms = -1
	log := source.CommittedRange(remote, b.Start, b.Stable)
	err = log.Batches(func(one batch.Batch) (more bool, _ error) {
		err := log.Records(one, func(r batch.Record) {
			if ms < 0 {
				ms = r.Timestamp
			}
		})
		return ms < 0, err
	})
	return b, ms, err
}

// Names lists those that pass a test, sorted.
func (all ForeignCopies) Names(test func(*ForeignCopy) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return !test(all[name]) })
}

// Growing lists those that somebody still writes to.
func (all ForeignCopies) Growing() []string {
	return all.Names(func(c *ForeignCopy) bool { return c.Grows })
}

// Entries returns meta.Pair.Copies for a link that replaces them.
func (all ForeignCopies) Entries(nowMs int64) map[string]*meta.StandbyCopy {
	entries := map[string]*meta.StandbyCopy{}
	for name, c := range all {
		entries[name] = &meta.StandbyCopy{Seam: meta.Seam{TargetID: c.ID},
			Overlap: &meta.Overlap{TargetID: c.ID, Why: stored.IsForeignCopy, FoundMs: nowMs, Ends: c.Ends, Saved: true, Confirmed: true}}
	}
	return entries
}

// AddTo says in a plan what their replacement costs.
func (all ForeignCopies) AddTo(p *api.MovePlan) {
	if len(all) == 0 {
		return
	}
	p.ForeignCopies = slices.Sorted(maps.Keys(all))
	var counts []string
	for _, name := range all.Names(func(c *ForeignCopy) bool { return c.OnlyThere > 0 }) {
		counts = append(counts, fmt.Sprint(name, " ", all[name].OnlyThere))
	}
	lost := "By their timestamps and lengths, they have no records that the source lacks."
	if len(counts) > 0 {
		lost = "That deletes about this many records which only the standby has: " + some(counts) + "."
	}
	p.Overview = append(p.Overview, line("Replace", "%s that the standby has already, such as MirrorMaker's copies: %s. Hawser locks each, and "+
		"deletes it when it has the whole topic itself. %s", explain.Count(len(all), "topic"), some(p.ForeignCopies), lost))
	if growing := all.Growing(); len(growing) > 0 {
		p.Refusals = append(p.Refusals, line("In use", "Stop MirrorMaker, or whatever else still writes to these topics on the standby: %s.", some(growing)))
	}
}
