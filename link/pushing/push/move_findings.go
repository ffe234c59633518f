package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Before a topic can move, the target has the same partitions, no value whose tombstone it has missed, and the source's history (rule F25).

// shapeThere is what the last sync of configs has found on the target.
type shapeThere struct {
	stateMs    int64 // of the mirror record before that
	partitions int32
	withheld   []string // configs that would remove more, and that the source has not confirmed
	currency   currency
}

// difference is why a copy is not what its source has.
type difference struct {
	text      string
	ofHistory bool
}

// differences needs tracker.mu, except in a step.
func (j *job) differences() (list []difference) {
	if n := j.live.shape.partitions; n > max(j.topic.Partitions, j.Target.Partitions) {
		list = append(list, difference{text: fmt.Sprintf("the target has %d partitions, and the source %d, so keys change their partition", n,
			j.topic.Partitions)})
	}
	var lacking int64
	var keys, place string
	for p := range j.topic.Partitions {
		found := j.live.parts[p].Inspection
		if stored.BeganAt(j.Push, p, found.Below) {
			found.Lacking = 0
		}
		lacking += found.Lacking
		if found.Lacking > 0 && place == "" {
			place = fmt.Sprintf("offset %d of partition %d", found.Below, p)
		}
		if found.DeletedKeys != "" && keys == "" {
			keys = fmt.Sprintf("%s of partition %d", found.DeletedKeys, p)
			list = append(list, difference{text: keys})
		}
	}
	if lacking > 0 {
		list = append(list, difference{fmt.Sprintf("the target lacks records that the source keeps: %d, such as those below %s", lacking, place), true})
	}
	return list
}

// blocker returns the first difference that the operator has not accepted.
func (j *job) blocker(img *meta.Image) (none mirror.Problem) {
	for _, d := range j.differences() {
		if !d.ofHistory {
			return mirror.Problem{Code: string(mirror.DiffersFromSource), Text: cannotOpen(j.Push) + d.text + "."}
		}
		if !writer.Acknowledged(img, j.Push, moveplan.RecordsNotCopied) {
			return mirror.Problem{Code: string(mirror.DiffersFromSource), Text: cannotOpen(j.Push) + d.text + ". Check what deletes them " +
				"there. If nobody needs them, run " + writer.Acknowledge(img, j.Push, moveplan.RecordsNotCopied) + "."}
		}
	}
	return none
}

// cannotOpen begins the text of a problem that keeps a topic from opening on the target without loss.
func cannotOpen(rec *meta.Push) string {
	if stored.PolicyOf(rec).Final {
		return "It is not ready for a switch: "
	}
	return "It cannot move: "
}

// isInspected reports whether the target was looked at since the mirror topic got its state.
func (j *job) isInspected(m *meta.Mirror) bool {
	for _, now := range j.live.parts {
		if found := now.Inspection; found.Due || found.StateMs != 0 && found.StateMs != m.StateMs {
			return false
		}
	}
	return j.live.shape.stateMs == m.StateMs
}

// AwaitInspections gives the topics that were just promoted a moment for theirs. Otherwise, each promotion would need a second check.
func (r *Runner) AwaitInspections(ctx context.Context) {
	const looks, apart, recent = 20, 25 * time.Millisecond, 2 * time.Second
	img := r.broker.Metadata.Image()
	var jobs []*job
	for _, rec := range stored.PushesOver(img, r.id) {
		if m := img.Mirrors[rec.Topic]; m != nil && m.State == mirror.PendingStopped.String() && r.broker.Now().Sub(time.UnixMilli(m.StateMs)) < recent {
			jobs = append(jobs, r.jobOf(img, rec))
		}
	}
	for range looks {
		r.mu.Lock()
		jobs = where(jobs, func(j *job) bool { return j.live.keepsUp && !j.isInspected(img.Mirrors[j.Topic]) })
		r.mu.Unlock()
		if len(jobs) == 0 {
			return
		}
		r.Wake()
		if !backoff.Sleep(ctx, apart) {
			return
		}
	}
}

// stateMs returns when the mirror topic of a move got its state, or 0.
func (r *tracker) stateMs(j *job) int64 {
	if m := r.broker.Metadata.Image().Mirrors[j.Topic]; m != nil && stored.OfMove(j.Push) {
		return m.StateMs
	}
	return 0
}

// noteShape remembers a topic of the target that was read after stateMs.
func (r *tracker) noteShape(j *job, t pushplan.Target, stateMs int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	j.live.shape.stateMs = stateMs
	j.live.shape.partitions = cmp.Or(t.Partitions, j.live.shape.partitions)
}

// mayMove is the last look, when the target has all records. A failover goes on, and the status keeps naming what differs.
func (r *copier) mayMove(ctx context.Context, j *job) (bool, error) {
	img := r.broker.Metadata.Image()
	m, list := img.Mirrors[j.Topic], j.differences()
	if m == nil || !stored.OfMove(j.Push) || len(list) == 0 {
		return true, nil
	}
	if problem := j.blocker(img); m.Promoted && problem.Code != "" {
		return false, errcode.New(mirror.DiffersFromSource, problem.Text)
	}
	return true, r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) {
		for _, d := range list {
			rec.Warnings = withNew(rec.Warnings, []string{"The topic has moved although " + d.text + "."})
			rec.ChangeMerge(func(m *meta.PushDetails) { m.LacksHistory = d.ofHistory })
		}
	})
}

// addFindings adds what the target of a move lacks of a topic.
func (r *Runner) addFindings(img *meta.Image, topic string, c *moveplan.TargetCopy) {
	id := img.TopicIDs[topic]
	rec, m := img.Pushes[meta.PushID(r.id, id)], img.Mirrors[id]
	if m == nil || !stored.OfMove(rec) {
		return
	}
	if text := missedText(rec); text != "" && !writer.Acknowledged(img, rec, moveplan.RecordsMissed) {
		c.Warnings = append(slices.Clip(c.Warnings), text+" To accept that, run "+writer.Acknowledge(img, rec, moveplan.RecordsMissed)+".")
	}
	if stored.StageOf(rec) != pushplan.Copying || m.Move != nil {
		return
	}
	j := r.jobOf(img, rec)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range j.differences() {
		c.Differences = append(c.Differences, d.text)
	}
	for p, part := range j.live.parts {
		if found := part.Inspection; m.Seam == nil && found.Lacking > 0 && stored.BeganAt(rec, p, found.Below) { // with a seam, the check says so
			c.Warnings = append(slices.Clip(c.Warnings), "Only the live Kafka has its oldest records, which the standby had deleted before.")
			break
		}
	}
	c.Problem, c.KeepsUp = cmp.Or(c.Problem, j.blocker(img), unreadKept(img, m, rec)), c.KeepsUp && j.isInspected(m)
	if stored.MayLackDeletions(m) {
		text := "It may have missed tombstones, so it cannot move before hawser has mirrored it again. To move it as it is, fail it over."
		if stored.HasFreed(img, m.Topic) {
			text = cannotOpen(rec) + "it may have missed tombstones, and is too large for a second copy on hawser. Delete the topic on the target. " +
				"Hawser then copies it again, and meanwhile only the source has it."
		} else if stored.PolicyOf(rec).Final {
			text = cannotOpen(rec) + "it may have missed tombstones, so hawser first mirrors it again."
		}
		c.Problem = cmp.Or(c.Problem, mirror.Problem{Code: string(mirror.DeletionsMissed), Text: text})
	}
}

// unreadKept is the problem of a topic whose groups would miss the records that only the source has.
func unreadKept(img *meta.Image, m *meta.Mirror, rec *meta.Push) (none mirror.Problem) {
	const code = string(mirror.UnreadNotMirrored)
	if m.OnlyOnSource == nil || writer.Acknowledged(img, rec, code) {
		return none
	}
	groups := stored.BeforeKept(m, rec)
	if len(groups) == 0 {
		return none
	}
	return mirror.Problem{Code: code, Text: fmt.Sprintf("%sthese groups have not passed the records that only the source has (up to %d): %s. "+
		"Let them catch up on the source. If they do not need those records, run %s.", cannotOpen(rec), stored.KeptRecords(m.OnlyOnSource), brief.Quoted(groups),
		writer.Acknowledge(img, rec, code))}
}

// missedText names the records that the source has deleted before they were copied.
func missedText(rec *meta.Push) string {
	const shown = 3
	var sum int64
	var places []string
	for p, one := range rec.Merged().Missed {
		if one.Count > 0 {
			sum, places = sum+one.Count, append(places, fmt.Sprintf("offset %d of partition %d", one.Below, p))
		}
	}
	if sum == 0 || loss.Purges(rec.Target.Name) { // Kafka Streams deletes what it has read
		return ""
	}
	return fmt.Sprintf("The source has deleted records before they were copied: up to %d, below %s. Readers on the target miss them.", sum,
		brief.List(places, shown))
}
