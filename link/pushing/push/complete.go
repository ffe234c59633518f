package push

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A topic whose push is complete belongs to the target, where applications may write by now.

const skipped = "Skipped, because its push is complete."

// Unpushed returns how many offsets the topics of some complete pushes have got since, by the ID of the push. The error says why some are missing.
func Unpushed(ctx context.Context, b *local.Broker, pushes []*meta.Push) (map[kafka.TopicID]int64, error) {
	if len(pushes) == 0 {
		return nil, nil
	}
	img, asked := b.Metadata.Image(), map[kafka.TopicID]bool{}
	var ranges []leaders.Range
	for _, rec := range pushes {
		if topic := img.Topics[rec.Topic]; topic != nil && !asked[rec.Topic] {
			asked[rec.Topic] = true
			ranges = append(ranges, leaders.Whole(topic)...)
		}
	}
	states, err := leaders.States(ctx, b, ranges)
	found := map[kafka.TopicID]int64{}
	for _, rec := range pushes {
		for p, s := range states[rec.Topic] {
			if rest, is := stored.LeftHere(img, rec, p); is {
				found[rec.ID()] += int64(rest.To - rest.From)
			} else if from := max(stored.PartOf(rec, p).Local, s.Start); s.Offline == "" && s.Synced > from {
				tp := kafka.TopicPartition{Topic: img.Topics[rec.Topic].Name, Partition: p}
				found[rec.ID()] += int64(s.Synced-from) - stored.Unused(img, tp, from, s.Synced)
			}
		}
	}
	return found, err
}

// skipComplete returns the pushes that have something to do. A complete one has if its topic is gone from the target, or has got records here.
func (e *execution) skipComplete(ctx context.Context, target source.Target, list []*assessment, outcomes []*Outcome) ([]*assessment, []*Outcome, error) {
	var complete []*meta.Push
	var names []string
	for _, a := range list {
		if stored.Pushed(a.old) {
			complete = append(complete, a.old)
			names = append(names, a.old.Target.Name)
		}
	}
	if len(complete) == 0 {
		return list, outcomes, nil
	}
	there, err := target.Describe(ctx, names)
	if err != nil {
		return nil, nil, err
	}
	unpushed, err := Unpushed(ctx, e.broker, complete)
	if err != nil {
		return nil, nil, err
	}
	for i := len(list) - 1; i >= 0; i-- {
		old := list[i].old
		if !stored.Pushed(old) {
			continue
		}
		switch t, move := there[old.Target.Name], stored.MoveOver(list[i].img, e.id); {
		case !t.Exists || t.ID != old.Target.ID:
			continue
		case unpushed[old.ID()] == 0:
			outcomes[i].warn(skipped)
		case stored.EndedEarly(old) && move != nil:
			outcomes[i].refuse(obstacle.New(obstacle.TopicRefused, "Topic '%s' is live on the target, and a push could write records there twice. "+
				"'%s' delivers only those that it lacks.", old.Target.Name, shellword.Command("hawser link repair", move.Name)))
		default:
			continue
		}
		list, outcomes = slices.Delete(slices.Clone(list), i, i+1), slices.Delete(slices.Clone(outcomes), i, i+1)
	}
	return list, outcomes, nil
}

// divergedSinceComplete reports whether the target's own records are those of applications that have moved, and no damage of a copy.
func (a *assessment) divergedSinceComplete() bool {
	return stored.HasOpened(a.old) && a.target.Exists && a.plan.Obstacle.Code == obstacle.OffsetsDiffer
}

func (a *assessment) inUseOnTarget() obstacle.Obstacle {
	return obstacle.New(obstacle.OffsetsDiffer, "The push of topic '%s' was complete, and both clusters have got other records since. Another push "+
		"locks the target's topic until it is complete, so stop its producers first.", a.topic.Name).With(obstacle.TranslateOffsets)
}
