package back

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/stranded"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

// The plan of a return reads only the ends of both logs, so that a dry run takes seconds and stores nothing. The push compares again before it
// writes, and has the last word.

func boundsOf(ctx context.Context, cluster source.Target, name string, t pushplan.Target) ([]pushplan.Bounds, error) {
	list := make([]pushplan.Bounds, t.Partitions)
	errs := make([]error, t.Partitions)
	source.Waves{}.Run(ctx, len(list), func(p int, open source.Open) {
		remote, err := open(cluster, kafka.TopicPartition{Topic: name, Partition: int32(p)}, t.ID, true)
		if err == nil {
			list[p], err = remote.Bounds()
		}
		errs[p] = err
	})
	return list, cmp.Or(errs...)
}

// lookAt compares the ends of one partition.
func (s *survey) lookAt(ctx context.Context, c *candidate, p int32) (found wayback.Partition, err error) {
	found = wayback.Partition{Stop: c.stopOf(p), Last: kafka.NoOffset}
	tp := kafka.TopicPartition{Topic: c.name, Partition: p}
	var onSource, onTarget source.Partition
	if p < c.target.Partitions {
		if onTarget, err = s.target.Partition(ctx, tp, c.target.ID, false); err != nil {
			return found, err
		}
		defer onTarget.Close()
		if found.Target, err = onTarget.Bounds(); err != nil {
			return found, err
		}
	}
	if p >= c.source.Partitions {
		return found, nil
	}
	if onSource, err = c.reader.Partition(ctx, tp, c.source.ID, false); err != nil {
		return found, err
	}
	defer onSource.Close()
	if found.Source, err = onSource.Bounds(); err != nil || onTarget == nil {
		return found, err
	}
	end := min(found.Source.Stable, found.Target.Stable)
	var own ownEnd
	if found.Stop != kafka.NoOffset {
		end = min(end, found.Stop)
		if own, err = s.findOwn(ctx, c, p, onSource, &found); err != nil {
			return found, err
		}
	}
	isAlone := func(at kafka.Offset) bool { return found.HasOwn && at >= own.aborted || stored.IsKept(found.Kept, at) }
	last, err := source.CommittedRange(onSource, max(found.Source.Start, found.Target.Start), end).LastBatch(isAlone)
	if err != nil {
		return found, err
	}
	found.Last = last.From
	from := found.Last
	if from == kafka.NoOffset && found.HasOwn {
		from = min(max(own.aborted, found.Source.Start, found.Target.Start), end)
	}
	if from == kafka.NoOffset {
		return found, nil
	}
	result, err := compare.Visible{Ours: source.CommittedRange(onSource, from, end), Theirs: source.CommittedRange(onTarget, from, end),
		Accept: func(kind compare.Mismatch, at kafka.Offset) bool {
			if kind == compare.OnlyOurs && found.HasOwn && at >= own.aborted {
				own.from = min(own.from, at)
			}
			return c.isTable() || kind == compare.OnlyOurs && isAlone(at)
		}}.Run()
	found.Differs = result.Mismatch != 0
	if err != nil || !found.HasOwn {
		return found, err
	}
	return found, c.readOwn(p, onSource, onTarget, own, &found)
}

// ownEnd is the end of the source's log that the target lacks.
type ownEnd struct {
	// aborted is the first offset of the transactions that a failover has aborted, or the stop. The source may have committed those.
	aborted  kafka.Offset
	from, to kafka.Offset
}

// findOwn looks whether a client has used offsets of the source since the stop, and whether the target has only markers there.
func (s *survey) findOwn(ctx context.Context, c *candidate, p int32, remote source.Partition, found *wayback.Partition) (own ownEnd, err error) {
	found.Kept = stored.Unexpired(stored.KeptIn(c.moved.OnlyOnSource, p), func(int32) kafka.Offset { return found.Source.Start })
	own = ownEnd{aborted: found.Stop, from: found.Stop, to: found.Stop}
	if from := max(found.Stop, found.Source.Start); from < found.Source.High {
		if to, err := stranded.PushedFrom(remote, from, found.Source.High); err != nil {
			return own, err
		} else if to > from {
			own.to = to
		}
	}
	if found.Source.Start > max(found.Stop, c.copiedUntil(p), found.Target.Start) { // its records are deleted, but their offsets are used
		own.to = max(own.to, found.Source.Start)
	}
	found.HasOwn = own.to > found.Stop
	found.Fits = !c.isTable() && (!found.HasOwn || own.to <= stored.MarkersEnd(c.img, c.moved, p))
	if !found.HasOwn || c.moved.Promoted || stored.StopOf(c.img, c.moved.Topic, p) == kafka.NoOffset {
		return own, nil
	}
	all, err := writer.AbortedQuery.Await(ctx, s.leader, []leaders.Range{{Topic: c.moved.Topic, First: p, End: p + 1}}, leaders.None{})
	if first, isKnown := all[c.moved.Topic][p]; isKnown && first != kafka.NoOffset { // otherwise, a transaction that differs is a conflict
		own.aborted = min(own.aborted, first)
	}
	return own, err
}

const (
	// The first sampleBytes of the source's own records have the transactions that adjoin the stop. Up to producersMax of their producers count.
	sampleBytes  = 4 << 20
	producersMax = 64
)

// readOwn adds the range of the source's own committed records, and their producers.
func (c *candidate) readOwn(p int32, onSource, onTarget source.Partition, own ownEnd, found *wayback.Partition) error {
	from := max(own.from, found.Source.Start)
	last, err := source.CommittedRange(onSource, from, own.to).LastBatch(nil)
	if err != nil || last.From == kafka.NoOffset {
		return err
	}
	kept := meta.KeptRange{Partition: p, From: last.From, To: last.To}
	bytes := 0
	err = source.CommittedRange(onSource, from, last.To).Batches(func(b batch.Batch) (bool, error) {
		kept.From = min(kept.From, max(b.BaseOffset(), from))
		if b.IsTransactional() && len(found.Producers) < producersMax && !slices.Contains(found.Producers, b.ProducerID()) {
			found.Producers = append(found.Producers, b.ProducerID())
		}
		bytes += len(b)
		return bytes < sampleBytes, nil
	})
	if err != nil {
		return err
	}
	start := min(found.Target.Start, found.Stop)
	common, err := source.CommittedRange(onTarget, start, min(found.Stop, found.Target.Stable)).LastBatch(nil)
	repair := stored.ReplayOf(c.img, c.moved.Topic, p, c.moved.SourceTopicID, stored.StopOf(c.img, c.moved.Topic, p))
	kept.Passes = wayback.Passes(kept, max(common.To, start), repair.Done.Next, len(found.Producers) > 0)
	found.Kept = wayback.WithKept(found.Kept, kept)
	return err
}

// copiedUntil returns how far a canceled return has written a partition, or 0.
func (c *candidate) copiedUntil(p int32) kafka.Offset {
	if last := stored.ReturnOfCopy(c.img, c.moved); last != nil && int(p) < len(last.Copied) {
		return last.Copied[p]
	}
	return 0
}
