package push

import (
	"context"
	"math"
	"strconv"

	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// A topic keeps its large records after its limits were lowered. The target must accept them during the copy (rule F33). To look for them first would
// mean reading the whole topic, so the limits rise when a writer meets such a record.

// storeOversized stores the size of the largest batch for which a writer waits.
func (r *shaper) storeOversized(ctx context.Context, jobs []*job) error {
	largest := func(j *job) (size int) {
		for _, part := range j.live.parts {
			size = max(size, part.Oversized)
		}
		return size
	}
	grown := where(jobs, func(j *job) bool { return j.Merge != nil && largest(j) > j.Merge.Largest })
	return r.amend(ctx, grown, func(j *job, rec *meta.Push) { rec.ChangeMerge(func(m *meta.PushDetails) { m.Largest = largest(j) }) })
}

// nameSizeLimits tells the plan of a move which topics would stop at such a record.
func nameSizeLimits(ctx context.Context, ask configTrials, list []candidate, found map[string]pushplan.Target) error {
	raised := topicChanges{}
	for _, c := range list {
		limit := max(configplan.BatchMax(c.topic.Configs), configplan.BatchMax(found[c.rec.Target.Name].Configs))
		raised[c.rec.Target.Name] = settingAll(map[string]string{configplan.MaxMessageBytes: strconv.Itoa(min(2*limit, math.MaxInt32))})
	}
	refused, err := ask(ctx, raised)
	for _, c := range list {
		if refusesConfig(refused[c.rec.Target.Name]) {
			c.differences = append(c.differences, "The target refuses to double its max.message.bytes. If the topic has a record from the time of a "+
				"higher limit, the copy can stop there until you allow that.")
		}
	}
	return err
}
