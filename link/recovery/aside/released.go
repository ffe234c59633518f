package aside

import (
	"cmp"
	"context"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// MoveUncopied sets topics aside as a loss that were live here during an outage, and that a released source lacks. Otherwise, they would
// accept writes beside it, and take the names of its own new topics (rule F19).
func MoveUncopied(ctx context.Context, b *local.Broker, link kafka.TopicID, prefix string, topics []*meta.Topic) error {
	var mirrors []stored.Mirror
	for _, t := range topics {
		mirrors = append(mirrors, stored.NewMirror(&meta.Mirror{Topic: t.ID, Link: link, State: mirror.Failed.String(), StateMs: t.CreatedMs,
			SourceTopic: strings.TrimPrefix(t.Name, prefix), StartSpec: "earliest"}, t))
	}
	return moveStopped(ctx, b, mirrors, true, func(img *meta.Image) bool { return stored.Released(img, link) })
}

// MoveDeleted sets STOPPED topics aside that the source has deleted during a false alarm, as the link would have done without it (rule H8).
func MoveDeleted(ctx context.Context, b *local.Broker, link kafka.TopicID, topics []*meta.Topic) error {
	var mirrors []stored.Mirror
	for _, t := range topics {
		if rec := b.Metadata.Image().Mirrors[t.ID]; rec != nil {
			mirrors = append(mirrors, stored.NewMirror(&meta.Mirror{Topic: t.ID, Link: link, State: mirror.Failed.String(), StateMs: rec.StateMs,
				SourceTopic: rec.SourceTopic, SourceTopicID: rec.SourceTopicID, StartSpec: rec.StartSpec, AppearedMs: rec.AppearedMs, Shape: rec.Shape}, t))
		}
	}
	return moveStopped(ctx, b, mirrors, false, func(img *meta.Image) bool { return stored.StepOf(img, link) == pushplan.StepOpening })
}

// moveStopped moves topics that accept writes, as mirror topics with these records.
func moveStopped(ctx context.Context, b *local.Broker, mirrors []stored.Mirror, isLoss bool, still func(*meta.Image) bool) error {
	list, err := Describe(ctx, b, mirrors)
	for _, a := range list {
		a.Cause = meta.CauseDeleted
		a.Loss = isLoss
		err = cmp.Or(err, b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			if !still(img) {
				return nil, ErrChanged
			}
			mirrored, err := img.With([]meta.Change{meta.PutMirror(&a.Whole.Mirror)})
			if err != nil {
				return nil, err
			}
			return moving(mirrored, a)
		}))
		_, _ = reopenCall.All(ctx, b, a.Topic.ID) // as in Move
	}
	return err
}
