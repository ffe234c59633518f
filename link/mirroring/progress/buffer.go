package progress

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// What a buffer needs of its source: the records that its target lacks, and the outcome of a transaction whose marker it has no room for.

// buffersAtOnce is how many partitions do either at the same time.
const buffersAtOnce = 16

// Refill has the partitions of a topic fetch their freed records again, each from an offset on (rule U5).
func (f *Partitions) Refill(ctx context.Context, m stored.Mirror, from []kafka.Offset) error {
	asked := refillAsked{From: from}
	for _, entry := range f.broker.Metadata.Image().Partitions[m.Topic.ID].List {
		asked.Generations = append(asked.Generations, entry.Generation)
	}
	_, err := refillQuery.Await(ctx, f, leaders.Of(m), asked)
	return err
}

// refillAsked has a value for each partition. The generations keep a late call from emptying a buffer again.
type refillAsked struct {
	From        []kafka.Offset
	Generations []int64
}

var refillQuery = leaders.Query[*Partitions, refillAsked, leaders.None]{Name: "fetching.refill",
	Here: func(ctx context.Context, f *Partitions, led []leaders.Led, in refillAsked) ([]leaders.None, error) {
		img := f.broker.Metadata.Image()
		return make([]leaders.None, len(led)), parallel.All(buffersAtOnce, led, func(_ int, l leaders.Led) error {
			p, err := l.Log()
			rec, n := img.Mirrors[l.ID.Topic], int(l.ID.Partition)
			isAsked := rec != nil && n < min(len(in.From), len(in.Generations))
			if err != nil || !isAsked || in.From[n] >= p.Offsets().FreedTo {
				return err
			}
			return f.refill(ctx, stored.NewMirror(rec, img.Topics[rec.Topic]), p, in.Generations[n], in.From[n])
		})
	}}

// refill empties the buffer only if the source has all of its records.
func (f *Partitions) refill(ctx context.Context, m stored.Mirror, p *partition.Partition, generation int64, from kafka.Offset) error {
	status, at := f.Status(m, p.ID().Partition), p.Offsets()
	awaitsGuard := window.Guarded(f.broker.Metadata.Image(), m.Topic.ID) && status.SourceStart > max(at.LogStart, p.Released())
	switch {
	case m.Rec.Spared != nil:
		return fmt.Errorf("hawser keeps records that the source has deleted. To delete them now, run 'hawser link follow %s --topics %s'", f.name,
			m.Topic.Name)
	case !status.Compared, status.Silent, len(m.Rec.Halted) > 0, awaitsGuard:
		return errors.New("the source has not confirmed that it has all records of hawser's buffer")
	}
	if err := p.SetFreedFrom(ctx, max(status.SourceStart, at.LogStart)); err != nil {
		return err
	}
	if err := p.Refill(ctx, generation, from); err != nil {
		return err
	}
	f.ends.remove(kafka.TopicPartition{Topic: m.Topic.Name, Partition: p.ID().Partition})
	f.broker.Logger.Warn("a buffer begins again, because the target lacks freed records", "link", f.name, "topic", m.Topic.Name,
		"partition", p.ID().Partition, "offset", p.Offsets().LogEnd)
	return nil
}

// askOutcomes asks the source about each open transaction that keeps a full buffer from going on (rule U4). After an error, the next call asks again.
func (f *Partitions) askOutcomes(ctx context.Context) {
	f.mu.Lock()
	assigned := f.assigned
	f.mu.Unlock()
	var blocked []assignment
	for _, a := range assigned {
		at := a.target.Offsets()
		waitsForMarker := at.Buffer.Compared >= at.LastStable && at.LastStable < at.HighWatermark
		if at.Buffer.IsFull && waitsForMarker {
			blocked = append(blocked, a)
		}
	}
	_ = parallel.All(buffersAtOnce, blocked, func(_ int, a assignment) error {
		if err := f.askOutcome(ctx, a); err != nil {
			f.broker.Logger.Debug("cannot ask how a transaction has ended", "link", f.name, "partition", a.source.String(), "error", err)
		}
		return nil
	})
}

// askOutcome reads the first batch of the oldest open transaction again. With read_committed, the source sends it only once it has ended.
func (f *Partitions) askOutcome(ctx context.Context, a assignment) error {
	p, is := a.target.(*partition.Partition)
	src, err := f.link.Source()
	if err != nil || !is {
		return err
	}
	at := p.Offsets()
	first, err := p.HeaderAt(at.LastStable)
	if err != nil || first == nil || !first.IsTransactional() {
		return err
	}
	remote, err := src.Partition(ctx, a.source, a.id, false)
	if err != nil {
		return err
	}
	defer remote.Close()
	read, aborted, err := remote.Fetch(first.BaseOffset(), kafka.ReadCommitted)
	hasEnded := len(read) >= batch.HeaderSize && fetchplan.Compare(first, read) == fetchplan.SameBatch
	if err != nil || !hasEnded {
		return err
	}
	end := meta.KnownEnd{Producer: first.ProducerID(), First: first.BaseOffset()}
	end.Aborted = slices.ContainsFunc(aborted, func(one kafka.Aborted) bool { return one.Producer == end.Producer && one.FirstOffset <= end.First })
	return p.KnowEnd(ctx, at.Generation, end)
}
