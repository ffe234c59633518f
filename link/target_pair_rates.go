package link

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
)

// A gap is sized by the rate of a partition, which hawser takes from its own log. The mirror topics of a spare hawser are empty, so this file takes
// their rates from the last records of the standby.

// rateWindows end when the standby last had all records. The highest of their rates counts.
var rateWindows = []time.Duration{10 * time.Second, time.Minute, 10 * time.Minute}

// ratesOnStandby has an entry for each such topic, with the offsets per second by partition. It lacks the partitions without an answer.
func (e *execution) ratesOnStandby(ctx context.Context, list []stored.Mirror) map[string]map[int32]float64 {
	ctx, cancel := context.WithTimeout(ctx, dryAskMax)
	defer cancel()
	rates, byTime, seams := map[string]map[int32]float64{}, map[int64][]kafka.TopicPartition{}, map[kafka.TopicPartition]kafka.Offset{}
	for _, m := range e.neverFetched(ctx, list) {
		rates[m.Topic.Name] = map[int32]float64{}
		for p := range m.Topic.Partitions {
			tp := kafka.TopicPartition{Topic: m.Topic.Name, Partition: p}
			byTime[m.Rec.Seam.AtMs], seams[tp] = append(byTime[m.Rec.Seam.AtMs], tp), stored.SeamStart(m.Rec.Seam, p)
		}
	}
	delete(byTime, 0)
	standby := e.targetClient()
	if standby == nil {
		return rates
	}
	for atMs, partitions := range byTime {
		for _, window := range rateWindows {
			for _, first := range standby.ListOffsets(ctx, partitions, atMs-window.Milliseconds()) {
				if tp := first.TopicPartition; first.Err == nil && first.Offset != kafka.NoOffset {
					rates[tp.Topic][tp.Partition] = max(rates[tp.Topic][tp.Partition], float64(seams[tp]-first.Offset)/window.Seconds())
				}
			}
		}
	}
	return rates
}

// neverFetched returns the mirror topics of a pair that continue a copy with records, and have got no later one.
func (e *execution) neverFetched(ctx context.Context, list []stored.Mirror) []stored.Mirror {
	list = slices.DeleteFunc(slices.Clone(list), func(m stored.Mirror) bool { return !stored.IsPair(e.link) || m.Rec.Seam == nil })
	if len(list) == 0 {
		return nil
	}
	states, _ := leaders.States(ctx, e.ls.broker, leaders.Of(list...))
	return slices.DeleteFunc(list, func(m stored.Mirror) bool {
		hasRecords := false
		for p, s := range states[m.Topic.ID] {
			if s.End > stored.SeamEnd(m.Rec.Seam, p) {
				return true
			}
			hasRecords = hasRecords || s.End > 0
		}
		return !hasRecords
	})
}

// targetClient returns nil while the link to the target starts.
func (e *execution) targetClient() source.Client {
	r := e.ls.runner(e.ls.env.Metadata.Image().LinkIDs[stored.TargetName(e.link)])
	if r == nil {
		return nil
	}
	target, err := r.remote.Source()
	if err != nil {
		return nil
	}
	return target
}
