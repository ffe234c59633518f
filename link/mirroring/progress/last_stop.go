package progress

import (
	"context"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// LagUnknown is the lag of a partition if the source's end is not known now. An unknown RPO is stored with the same value.
const LagUnknown int64 = -1

// lacked is what a partition lacked when its mirror topic was stopped.
type lacked struct {
	SourceEnd  kafka.Offset
	Lag, RPOMs int64
}

var haltQuery = leaders.Query[*Partitions, leaders.None, lacked]{Name: "fetching.halt",
	Here: func(ctx context.Context, f *Partitions, led []leaders.Led, _ leaders.None) ([]lacked, error) {
		img := f.broker.Metadata.Image()
		if err := f.awaitAssigned(ctx, img.Revision); err != nil {
			return nil, err
		}
		f.lower(ctx) // before the topics open, and their consumers ask for their offsets
		f.inquire(ctx)
		return leaders.Each(led, func(l leaders.Led) lacked { return f.lacked(img, l) }), nil
	}}

// Halt returns when the leaders have stopped fetching mirror topics that are STOPPING. It returns what each topic lacks, and for how long its
// source may have had records that are not here. That is stored with STOPPED, as the source may never come back. The error says why topics are
// missing in the result.
func (f *Partitions) Halt(ctx context.Context, stopping []stored.Mirror) (map[kafka.TopicID]*meta.LastStop, error) {
	all, err := haltQuery.Ask(ctx, f, leaders.Of(stopping...), leaders.None{})
	out := make(map[kafka.TopicID]*meta.LastStop, len(stopping))
	for _, m := range stopping {
		if !all.Complete(m.Topic) {
			continue
		}
		stop := &meta.LastStop{AtMs: m.Rec.StateMs}
		for p := range m.Topic.Partitions {
			one := all[m.Topic.ID][p]
			stop.SourceEnds, stop.Lags, stop.RPOMs = append(stop.SourceEnds, one.SourceEnd), append(stop.Lags, one.Lag), append(stop.RPOMs, one.RPOMs)
		}
		out[m.Topic.ID] = stop
	}
	return out, err
}

func (f *Partitions) lacked(img *meta.Image, l leaders.Led) lacked {
	one := lacked{kafka.NoOffset, LagUnknown, LagUnknown}
	rec, topic := img.Mirrors[l.ID.Topic], img.Topics[l.ID.Topic]
	if rec == nil || topic == nil {
		return one
	}
	k, is := f.ends.of(topic.ID, kafka.TopicPartition{Topic: topic.Name, Partition: l.ID.Partition})
	if !is {
		return one
	}
	at := time.UnixMilli(rec.StateMs)
	one.SourceEnd = k.acked.sourceEnd(k.end, k.caughtUp)
	if mirrored, found := mirroredEnd(img, l); found && at.Sub(k.heard) <= heardFor {
		one.Lag = max(int64(one.SourceEnd-mirrored), 0)
	}
	if !k.caughtUp.IsZero() {
		one.RPOMs = max(at.Sub(k.caughtUp).Milliseconds(), 0)
	}
	return one
}

// mirroredEnd is where the records of the source end in a partition, also if it became writable before a crash.
func mirroredEnd(img *meta.Image, l leaders.Led) (kafka.Offset, bool) {
	if states, p := img.Partitions[l.ID.Topic], l.ID.Partition; states != nil && int(p) < len(states.List) && states.List[p].Role == meta.RoleOpen {
		if stop := states.List[p].Stop; stop != nil {
			return stop.Offset, true
		}
		return kafka.NoOffset, false
	}
	return l.Offsets().LogEnd, l.Err() == nil
}
