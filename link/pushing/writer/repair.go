package writer

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// A standby must not have wrong values until the switch. So they are corrected before the copy, at offsets of the gap. The switch repeats that for
// consumers that have read the wrong values, and have passed the gap since.

// Repair is the result of that for one partition.
type Repair struct {
	Fetched
	NoRoom bool         // the gap is too small
	End    kafka.Offset // of the offsets that the source has used in the gap; 0 if the copy begins where it was planned
}

// RepairQuery is LiveWinsQuery for the stage PREPARING.
var RepairQuery = leaders.Query[*Leader, map[kafka.TopicID]Step, Repair]{Name: "push.repair",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in map[kafka.TopicID]Step) ([]Repair, error) {
		until := l.Broker.Now().Add(RoundTime)
		return each(l, led, func(part leaders.Led) Repair {
			result, err := l.repair(ctx, part, in[part.ID.Topic], until)
			if err != nil {
				result.Problem = errcode.Problem(err)
			}
			return result
		}), nil
	}}

func (l *Leader) repair(ctx context.Context, led leaders.Led, want Step, until time.Time) (result Repair, _ error) {
	rec, err := l.current(led.ID.Topic, want)
	if err != nil {
		return result, err
	}
	if done, err := l.withValues(ctx, led, want, until, (*round).repair); !done {
		return result, err
	}
	if kept, is := l.runOf(rec).values.Load(valuesKey{want.Stage, led.ID.Partition}); is {
		result = kept.(*liveValues).repair // it no longer changes
	}
	result.Done = true
	return result, nil
}

func (r *round) repair(v *liveValues, part pushplan.PushPart) (done bool, _ error) {
	free := r.gapEnd()
	first, err := ours(r.ctx, r.log, part.Local, free).First()
	if err != nil {
		return false, err
	}
	if first != kafka.NoOffset {
		free = first
	}
	if v.last == nil {
		v.seen = part.Tail // a canceled failback may have repaired some
	}
	if err := r.findContested(v, part); err != nil {
		return false, err
	}
	v.searchEnd = cmp.Or(v.searchEnd, new(r.log.Offsets().LastStable))
	part.Local = *v.searchEnd
	if err := r.findValues(v, part); err != nil || len(v.last) > 0 && v.searched < part.Local {
		return false, err
	}
	maps.DeleteFunc(v.last, func(_ string, at kafka.Offset) bool { return at >= free }) // the copy brings their values
	v.repair.NoRoom = len(v.last) > 0 && r.bounds.End+kafka.Offset(len(v.last)) > free
	if !v.repair.NoRoom {
		if done, err := r.writeFound(v, part); !done {
			return false, err
		}
	}
	if r.Pushed.Target <= free {
		v.repair.End = r.Pushed.Target
	}
	return true, nil
}

func (r *round) gapEnd() kafka.Offset {
	entry := r.log.Entry()
	return entry.GapEnd()
}
