package back

import (
	"cmp"
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/check/stranded"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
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
	if found.Stop != kafka.NoOffset {
		end = min(end, found.Stop)
		if found.HasOwn, err = hasOwn(onSource, max(found.Stop, c.copiedUntil(p)), found); err != nil {
			return found, err
		}
	}
	found.Last, err = lastBatch(onSource, max(found.Source.Start, found.Target.Start), end)
	if err != nil || found.Last == kafka.NoOffset {
		return found, err
	}
	result, err := compare.Visible{Ours: stranded.Committed(onSource, found.Last, end), Theirs: stranded.Committed(onTarget, found.Last, end),
		Accept: func(compare.Mismatch, kafka.Offset) bool { return c.isTable() }}.Run()
	found.Differs = result.Mismatch != 0
	return found, err
}

// copiedUntil returns how far a canceled return has written a partition, or 0.
func (c *candidate) copiedUntil(p int32) kafka.Offset {
	if last := stored.ReturnOfCopy(c.img, c.moved); last != nil && int(p) < len(last.Copied) {
		return last.Copied[p]
	}
	return 0
}

// hasOwn reports whether a client has used offsets of the source from an offset on.
func hasOwn(remote source.Partition, from kafka.Offset, p wayback.Partition) (bool, error) {
	if p.Source.Start > max(from, p.Target.Start) { // its records are deleted, but the target's could never get their offsets
		return true, nil
	}
	from = max(from, p.Source.Start)
	if from >= p.Source.High {
		return false, nil
	}
	pushedFrom, err := stranded.PushedFrom(remote, from, p.Source.High)
	return pushedFrom > from, err
}

// lastBatch returns where the last batch of committed records in a range begins, or kafka.NoOffset. A log can end in many markers and aborted
// records, and can only be read forward. So it searches ever longer pieces, from the end on.
func lastBatch(remote source.Partition, start, end kafka.Offset) (last kafka.Offset, err error) {
	last = kafka.NoOffset
	for length := kafka.Offset(2); end > start && last == kafka.NoOffset && err == nil; length = 8 * min(length, 1<<40) {
		from := max(end-length, start)
		err = stranded.Committed(remote, from, end).Batches(func(b batch.Batch) (bool, error) {
			last = max(b.BaseOffset(), start)
			return true, nil
		})
		end = from
	}
	return last, err
}
