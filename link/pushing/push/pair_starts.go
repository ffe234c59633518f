package push

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// Someone purges a topic on A, and an emergency brings those records back on B (rule B3). A then stands by without them, and Kafka cannot take older
// records. That is no fault of the standby, but a later loss of records is. So a continued push stores where the standby's logs have begun.

// storeStarts stores that once for each continued topic of a pair. After an error, the next step tries again.
func (r *Runner) storeStarts(ctx context.Context) {
	due := where(r.jobs(pushplan.Copying), func(j *job) bool {
		if !j.policy().Final || !j.Merged().Continued || j.Merged().StartsThere != nil || j.topic == nil {
			return false
		}
		for p := range j.topic.Partitions {
			if found := j.live.parts[p].Inspection; found.Due || found.StateMs == 0 {
				return false
			}
		}
		return true
	})
	_ = r.amend(ctx, due, func(j *job, rec *meta.Push) {
		rec.ChangeMerge(func(m *meta.PushDetails) {
			m.StartsThere = nil
			for p := range j.topic.Partitions {
				m.StartsThere = append(m.StartsThere, j.live.parts[p].Inspection.Below)
			}
		})
	})
}

// storeLastStarts notes where the logs of a standby begin when it becomes live. Nobody has deleted the older records on a live Kafka, so the
// reversal must not delete them on the other one.
func storeLastStarts(j *job, rec *meta.Push) {
	if !j.policy().Final {
		return
	}
	starts := make([]kafka.Offset, j.topic.Partitions)
	for p := range j.topic.Partitions {
		starts[p] = j.live.parts[p].TargetStart
	}
	if slices.Max(starts) > 0 {
		rec.ChangeMerge(func(m *meta.PushDetails) { m.StartsThere = starts })
	}
}
