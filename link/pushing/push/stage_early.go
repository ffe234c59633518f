package push

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The failback of a whole link stages the source's bytes while it compares them (ADR 59). So its staging topic exists during the copy.

// placeEvery is how often a staging topic follows the partitions of its topic to other brokers.
const placeEvery = time.Minute

// outlivesTombstones reports whether a standby may soon remove tombstones that it has got. Its whole compacted log then replaces the topic's, which
// may still have older values (rule T3).
func (r *stager) outlivesTombstones(j *job) bool {
	const kafkaDefault = 86_400_000
	keptMs, err := strconv.ParseInt(j.topic.Configs["delete.retention.ms"], 10, 64)
	if err != nil {
		keptMs = kafkaDefault
	}
	return stored.StandsBy(j.Push) && configplan.Compacts(j.topic.Configs["cleanup.policy"]) && r.broker.Now().UnixMilli()-j.SinceMs > keptMs/2
}

// stageEarly gives a staging topic to the failbacks that have something to copy. After an error, the stage FETCHING does the work.
func (r *stager) stageEarly(ctx context.Context, jobs []*job) {
	jobs = where(jobs, func(j *job) bool { return stored.StandsBy(j.Push) && j.fillStep() == "" })
	err := r.dropStaging(ctx, where(jobs, func(j *job) bool { return j.Staging != "" && r.outlivesTombstones(j) }))
	lacking := where(jobs, func(j *job) bool { return j.Staging == "" && !r.outlivesTombstones(j) })
	_, ranges := steps(where(lacking, func(j *job) bool { return j.live.parts == nil }))
	states, _ := leaders.States(ctx, r.broker, ranges) // the next round tells the missing ends
	lacking = where(lacking, func(j *job) bool {
		for p, part := range j.Parts {
			if max(states[j.Topic][int32(p)].End, j.live.parts[int32(p)].End) > part.From {
				return true
			}
		}
		return false
	})
	now := r.broker.Now()
	err = cmp.Or(err, r.amend(ctx, lacking, func(j *job, rec *meta.Push) { rec.Staging = r.stagingName(j) }))
	due := where(jobs, func(j *job) bool { return j.Staging != "" && now.Sub(j.live.placedAt) >= placeEvery })
	errs := make([]error, len(due))
	leaders.AtOnce(r.broker, len(due), writer.RolesAtOnce, func(i int) {
		j := due[i]
		j.live.placedAt = now
		rec := *j.Push
		rec.Ranges = make([]meta.OffsetRange, len(rec.Parts))
		for p, part := range rec.Parts {
			rec.Ranges[p].From = min(part.Floor, part.Kept)
		}
		if old := r.broker.Metadata.Image().TopicByName(rec.Staging); old == nil || int(old.Partitions) == len(rec.Parts) {
			_, errs[i] = r.openStaging(ctx, &job{Push: &rec, topic: j.topic})
		}
	})
	if err = cmp.Or(err, cmp.Or(errs...)); err != nil && ctx.Err() == nil {
		r.broker.Logger.Warn("cannot stage the records of a failback yet", "link", r.name, "error", err)
	}
}

func (r *stager) stagingName(j *job) string {
	return quarantine.Name(r.broker.Metadata.Image(), j.topic, r.broker.Now().UnixMilli())
}

// dropStaging deletes staging topics, and then their names.
func (r *stager) dropStaging(ctx context.Context, jobs []*job) error {
	errs := make([]error, len(jobs))
	leaders.AtOnce(r.broker, len(jobs), writer.RolesAtOnce, func(i int) {
		if topic := r.broker.Metadata.Image().TopicByName(jobs[i].Staging); topic != nil {
			errs[i] = r.broker.DeleteTopic(ctx, topic.ID)
		}
	})
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	return r.amend(ctx, jobs, func(_ *job, rec *meta.Push) { rec.Staging, rec.Ranges = "", nil })
}

// dropUnfit deletes the staging topics that lack a partition, or the beginning of what must be replaced.
func (r *stager) dropUnfit(ctx context.Context, jobs []*job, cutOf func(j *job, partition int) kafka.Offset) error {
	img := r.broker.Metadata.Image()
	jobs = where(jobs, func(j *job) bool { return img.TopicByName(j.Staging) != nil })
	var ranges []leaders.Range
	for _, j := range jobs {
		ranges = append(ranges, leaders.Whole(img.TopicByName(j.Staging))...)
	}
	states, err := leaders.AwaitStates(ctx, r.broker, ranges)
	if err != nil {
		return err
	}
	return r.dropStaging(ctx, where(jobs, func(j *job) bool {
		for p := range j.Parts {
			if s, known := states[img.TopicIDs[j.Staging]][int32(p)]; !known || s.Offline != "" || s.Start > cutOf(j, p) {
				return true
			}
		}
		return r.outlivesTombstones(j)
	}))
}
