package push

import (
	"context"
	"maps"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The RPO of a move is the age of the oldest record that the target lacks. Usually, that record has reached this cluster a moment after the source
// got it, so it is enough to measure how long it has waited here. This file is for the two cases in which it is not:
//   - The source was away, and its records have reached this cluster minutes late. So each reading notes up to when the mirror topic was complete.
//   - Hawser has restarted while the target was behind, and no longer knows when the records came. Their timestamps then say it, until the target
//     has all that was here at the restart.

// readSourceTimes keeps the times of the source up to date in the readings of all moves.
func (r *Runner) readSourceTimes(ctx context.Context) {
	img := r.broker.Metadata.Image()
	jobs := r.copyingMoves(img)
	mirrored := map[kafka.TopicID]time.Time{}
	for link, mirrors := range r.mirrorsByLink(jobs) {
		maps.Copy(mirrored, r.link.CompleteAtOver(ctx, link, mirrors))
	}
	var ranges []leaders.Range
	lacking := leaders.Parts[kafka.Offset]{}
	r.mu.Lock()
	for _, j := range jobs {
		shown := &j.live.shown
		if at, isKnown := mirrored[j.Topic]; isKnown {
			shown.mirroredAt = at
		}
		isUndated := j.Merged().Settled && shown.pursuit.covers.IsZero()
		if offsets := firstLacking(shown.parts); isUndated && len(offsets) > 0 {
			lacking[j.Topic] = offsets
			ranges = append(ranges, leaders.Whole(j.topic)...)
		}
	}
	r.mu.Unlock()
	if link := img.Links[r.id]; link != nil && len(ranges) > 0 {
		timestamps, _ := writer.TimestampQuery.Ask(ctx, r.leader, ranges, lacking) // without an answer, the last one counts, which is older
		r.noteOldest(jobs, lacking, timestamps, time.UnixMilli(link.CreatedMs))
	}
}

func (r *Runner) copyingMoves(img *meta.Image) (jobs []*job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range img.Pushes {
		l, topic := r.lives[rec.Run], img.Topics[rec.Topic]
		copiesToTarget := stored.OfMove(rec) && stored.StageOf(rec).Writes()
		if l != nil && topic != nil && copiesToTarget {
			jobs = append(jobs, &job{Push: rec, topic: topic, live: l})
		}
	}
	return jobs
}

// firstLacking returns the first offset that the target lacks, for the partitions that are behind. It returns none if one of them is unknown.
func firstLacking(parts map[int32]writer.Progress) map[int32]kafka.Offset {
	offsets := map[int32]kafka.Offset{}
	for partition, p := range parts {
		confirmed, known := p.ConfirmedEnd()
		if !known {
			return nil
		}
		if confirmed < p.Stable {
			offsets[partition] = confirmed
		}
	}
	return offsets
}

func (r *Runner) noteOldest(jobs []*job, lacking leaders.Parts[kafka.Offset], timestamps leaders.Parts[int64], began time.Time) {
	now := r.broker.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range jobs {
		if len(lacking[j.Topic]) == 0 || !timestamps.Complete(j.topic) {
			continue
		}
		var found []int64
		for partition := range lacking[j.Topic] {
			found = append(found, timestamps[j.Topic][partition])
		}
		j.live.shown.oldestAt = pushplan.LacksSince(found, r.earliestLack(j, found, began), now)
	}
}

// earliestLack returns the time since which the target can have lacked records. That is when its link began, unless the link continues a standby,
// which has got nothing since the seam. Without a seam, only the timestamps of the missing records tell.
func (r *Runner) earliestLack(j *job, timestamps []int64, began time.Time) time.Time {
	if !stored.ContinuesStandby(j.Push) {
		return began
	}
	ms := began.UnixMilli()
	if rec := r.broker.Metadata.Image().Mirrors[j.Topic]; rec != nil && rec.Seam != nil && rec.Seam.AtMs > 0 {
		return time.UnixMilli(min(ms, rec.Seam.AtMs))
	}
	for _, one := range timestamps {
		if one > 0 {
			ms = min(ms, one)
		}
	}
	return time.UnixMilli(ms)
}

// late returns how far the target was behind the source at the time of the reading, at most, or nil if that is unknown. If the target had all
// records of this cluster, it returns 0, because the RPO of the mirror topic then says the rest.
func (rd reading) late() *time.Duration {
	switch {
	case rd.at.IsZero():
		return nil
	case rd.pursuit.reachedAt.Equal(rd.at):
		return new(time.Duration)
	case !rd.pursuit.covers.IsZero():
		return new(max(rd.at.Sub(rd.pursuit.covers), 0))
	case !rd.oldestAt.IsZero():
		return new(max(rd.at.Sub(rd.oldestAt), 0))
	}
	return nil
}

// lacksUndated reports whether the target lacks records of unknown age. Suppose that hawser restarts while the source hangs. The target soon has
// all that is here, and minutes later the records of the whole outage arrive. How long those have waited here then says nothing about the RPO.
// Nor does the time since a restart, if the target has been behind ever since.
func (rd reading) lacksUndated() bool {
	mayBeOlder := rd.pursuit.wasEarly || rd.pursuit.reachedAt.IsZero()
	return mayBeOlder && rd.late() == nil
}
