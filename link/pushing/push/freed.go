package push

import (
	"context"
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A new push can need records that hawser has freed, for example because someone has deleted the topic on the target. It must not pass their offsets
// as if the source had deleted them. So the buffer first begins again where the target ends (rule U5).

// lacksFreed reports whether the push would need freed records.
func (a *assessment) lacksFreed() bool {
	continues := stored.OfMove(a.rec) && a.plan.Method.KeepsOffsets()
	return slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.HasFreed && (!continues || s.Target.End < s.Start) })
}

// awaitFreed returns why such a push cannot begin now. Only a failover begins without those records, because it cannot wait for the source.
func (r *tracker) awaitFreed(ctx context.Context, a *assessment, isDryRun bool) (none obstacle.Obstacle) {
	rec := a.img.Mirrors[a.topic.ID]
	if !a.lacksFreed() {
		return none
	}
	hasNoSource := rec == nil || rec.State == mirror.Stopped.String() && rec.Promoted
	if !stored.OfMove(a.rec) || hasNoSource {
		return obstacle.New(obstacle.TopicRefused, "Hawser has freed older records of topic '%s' that this target lacks, and it cannot fetch them "+
			"for this copy. Delete the mirror topic, and mirror it again.", a.topic.Name)
	}
	var err error
	switch {
	case isDryRun:
	case rec.State == mirror.Stopped.String():
		err = r.leaveFreedToRepair(ctx, a)
	default:
		err = r.refill(ctx, a, rec)
	}
	switch {
	case err != nil:
		return obstacle.New(obstacle.NotCompared, "The target lacks older records of topic '%s', which hawser has freed. It cannot fetch them "+
			"again yet: %v.", a.topic.Name, err)
	case rec.State == mirror.Stopped.String():
		return none
	}
	return obstacle.New(obstacle.NotCompared, "The target lacks older records of topic '%s', which hawser has freed. Hawser fetches them from "+
		"the source again.", a.topic.Name)
}

// leaveFreedToRepair lets the push of a failover pass the freed records. It first stores that the live Kafka will lack them.
func (r *tracker) leaveFreedToRepair(ctx context.Context, a *assessment) error {
	err := r.broker.UpdateMirrors(ctx, []kafka.TopicID{a.topic.ID}, func(img *meta.Image, rec *meta.Mirror) (isChanged bool) {
		for p, s := range a.facts.Parts {
			if freed := stored.FreedOf(img, a.topic.ID, int32(p)); s.Target.End < freed.To {
				isChanged = stored.NoteUnfetched(rec, int32(p), max(s.Target.End, freed.From)) || isChanged
			}
		}
		return isChanged
	})
	if err != nil {
		return err
	}
	return leaders.GiveUpFreed(ctx, r.broker, a.topic)
}

// refill includes the target's last offset, so that the next comparison has a record. If the target is empty, a table that may have missed
// tombstones begins again in all of its partitions, and is then a new copy (rule T3).
func (r *tracker) refill(ctx context.Context, a *assessment, rec *meta.Mirror) error {
	renews := stored.MayLackDeletions(rec) && !slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Target.End > 0 })
	from := make([]kafka.Offset, len(a.facts.Parts))
	for p, s := range a.facts.Parts {
		switch {
		case renews:
			from[p] = kafka.NoOffset
		case !a.plan.Method.KeepsOffsets():
		case s.Target.End < s.Start:
			from[p] = max(s.Target.End-1, 0)
		default:
			from[p] = math.MaxInt64
		}
	}
	if err := r.link.RefillOver(ctx, stored.NewMirror(rec, a.topic), from); err != nil || !renews {
		return err
	}
	return r.broker.UpdateMirrors(ctx, []kafka.TopicID{a.topic.ID}, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.Missed = ""
		if rec.Error == string(mirror.DeletionsMissed) {
			rec.Error, rec.ErrorText = "", ""
		}
		return true
	})
}
