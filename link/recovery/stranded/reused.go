package stranded

import (
	"context"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Reused returns the offsets beyond the gap of a topic that the source has used too. They stay known after a repair, and while the source is down.
func (w *Watcher) Reused(rec *meta.Mirror) []apps.Reused {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.reused[stopOf(rec)]
}

// findReused compares the source's ends of a topic with its gaps. It keeps the last result where the ends may count this cluster's own records.
func (w *Watcher) findReused(ctx context.Context, src Source, img *meta.Image, m stored.Mirror, ends []source.End) (list []apps.Reused) {
	if p := img.FailbackOf(m.Topic.ID); p != nil && p.StageMs >= m.Rec.StateMs {
		return w.Reused(m.Rec)
	}
	for p, end := range ends {
		if end.Err != nil || !m.Rec.SourceTopicID.IsZero() && end.TopicID != m.Rec.SourceTopicID {
			return w.Reused(m.Rec)
		}
		if from := img.Partitions[m.Topic.ID].List[p].GapEnd(); from > 0 && end.Offset > from {
			list = append(list, apps.Reused{Topic: m.Topic.Name, Partition: int32(p), From: from, To: end.Offset})
		}
	}
	if len(list) == 0 {
		return nil
	}
	if follows, err := Follows(ctx, src, m.Rec.SourceTopic); follows || err != nil {
		return w.Reused(m.Rec)
	}
	return list
}
