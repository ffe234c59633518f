package stranded

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// passReturned continues the searches of a moved topic after the records that another hawser has brought back from the target. It reports whether
// one has got further. After an error, such records count as stranded, and a repair skips them.
func (w *Watcher) passReturned(ctx context.Context, src Source, img *meta.Image, rec *meta.Mirror, searches []Search) (passed bool) {
	push := stored.MovePush(img, rec)
	if !stored.Pushed(push) || !stored.MethodOf(push).KeepsOffsets() {
		return false
	}
	for p := range searches {
		s := &searches[p]
		if !s.Found || s.written == s.Next+1 {
			continue
		}
		next, err := w.returnedUntil(ctx, src, rec, push, int32(p), s.Next)
		switch {
		case err != nil:
		case next > s.Next:
			*s, passed = Search{Next: next, unpushed: s.unpushed}, true
		default:
			s.written = s.Next + 1
		}
	}
	return passed
}

func (w *Watcher) returnedUntil(ctx context.Context, src Source, rec *meta.Mirror, push *meta.Push, partition int32, from kafka.Offset) (kafka.Offset, error) {
	tp := kafka.TopicPartition{Topic: rec.SourceTopic, Partition: partition}
	origin, err := src.Partition(ctx, tp, rec.SourceTopicID, true)
	if err != nil {
		return 0, err
	}
	defer origin.Close()
	var isCopy bool
	err = source.CommittedRange(origin, from, from+1).Batches(func(b batch.Batch) (bool, error) {
		isCopy = pushplan.Pushed(b)
		return false, nil
	})
	if !isCopy {
		return from, err
	}
	cluster, err := w.Target(push.Link)
	if err != nil {
		return 0, err
	}
	target, err := cluster.Partition(ctx, tp, push.Target.ID, true)
	if err != nil {
		return 0, err
	}
	defer target.Close()
	return equalUntil(origin, target, from)
}

func equalUntil(origin, target source.Partition, from kafka.Offset) (kafka.Offset, error) {
	ours, err := origin.Bounds()
	if err != nil {
		return 0, err
	}
	theirs, err := target.Bounds()
	if err != nil || theirs.Start > from {
		return from, err
	}
	to, pages := max(min(ours.Stable, theirs.Stable), from), 0
	found, err := compare.Visible{Ours: source.CommittedRange(origin, from, to), Theirs: source.CommittedRange(target, from, to),
		Accept: func(kind compare.Mismatch, _ kafka.Offset) bool { return kind == compare.OnlyTheirs },
		Enough: func() bool {
			pages++
			return pages >= pagesMax
		}}.Run()
	return found.Ours, err
}
