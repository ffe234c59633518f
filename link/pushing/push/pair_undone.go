package push

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Somebody frees the disk of a standby: purges a topic there, or shortens its retention. Hawser sets the retention again at once, and copies the
// topic again if it has lost records. This file notices both, so that the status can say what hawser has undone.

// healAfter is how long the status shows lost records first. Whoever has meant to delete them can acknowledge that meanwhile.
const healAfter = 5 * time.Minute

// hasLostHistory reports whether the standby needs a new copy of a topic for its old records. Hawser's own copy lacks those below a seam, so only
// the check sees their loss: lacking has its topics.
func (r *Runner) hasLostHistory(ctx context.Context, img *meta.Image, j *job, lacking []string) bool {
	m, now := img.Mirrors[j.Topic], r.broker.Now()
	if stored.HasFreed(img, j.Topic) { // the topic would have no copy for hours, so the operator decides
		return false
	}
	lacks := m.Seam != nil && slices.Contains(lacking, j.topic.Name) || slices.ContainsFunc(j.differences(), func(d difference) bool { return d.ofHistory })
	if !lacks || writer.Acknowledged(img, j.Push, moveplan.RecordsNotCopied) || stored.HasUndone(m, stored.UndonePurge, now) {
		j.live.lacksHistorySince = time.Time{}
		return false
	}
	if j.live.lacksHistorySince.IsZero() {
		j.live.lacksHistorySince = now
	}
	return now.Sub(j.live.lacksHistorySince) >= healAfter && r.broker.Metadata.RequireUpgraded(ctx) == nil
}

// retentions has the configs that remove records, on the standby and on the live Kafka, from the last look at which the standby needed no change.
type retentions struct{ there, live map[string]string }

// noteUndoneRetention is for a topic of the standby that is about to get some changes.
func (r *shaper) noteUndoneRetention(ctx context.Context, j *job, t pushplan.Target, changes map[string]*string) {
	if !j.policy().Final {
		return
	}
	before, isShortened := j.live.retentions, false
	j.live.retentions = retentions{}
	if len(changes) == 0 {
		j.live.retentions = retentions{removing(t.Configs), removing(j.topic.Configs)}
	}
	for name, was := range before.there {
		_, isReset := changes[name]
		isSameOnLive := before.live[name] == j.topic.Configs[name]
		if isReset && isSameOnLive && configplan.DeletesMore(name, was, t.Configs[name]) {
			isShortened = true
		}
	}
	if !isShortened || r.broker.Metadata.RequireUpgraded(ctx) != nil {
		return
	}
	err := r.broker.UpdateMirrors(ctx, []kafka.TopicID{j.Topic}, func(_ *meta.Image, rec *meta.Mirror) bool {
		stored.NoteUndone(rec, stored.UndoneRetention, r.broker.Now())
		return true
	})
	r.broker.Logger.Warn("the retention of a topic was shortened on the standby, and hawser sets it again", "link", r.name, "topic", j.Target.Name,
		"is_in_status", err == nil)
}

func removing(configs map[string]string) map[string]string {
	some := map[string]string{}
	for _, name := range []string{configplan.CleanupPolicy, configplan.RetentionMs, configplan.RetentionBytes} {
		some[name] = configs[name]
	}
	return some
}
