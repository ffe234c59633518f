package link

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Hawser keeps its copy of a moved topic in order to notice forgotten producers. If someone deletes the topic on both Kafkas, for example to erase
// its records, that copy has no use any more, and must not outlive them. But if most moved topics are gone at once, that can be an
// accident on the target, and the copies are the last ones. They then wait for a command.

const (
	// deletedEvery is the time between two looks for such topics.
	deletedEvery = 20 * time.Second
	// deletedFor is how long both Kafkas must lack a topic, because a broker that has just started can lack any.
	deletedFor = time.Minute
)

// dropDeletedCopies deletes those copies, until ctx ends.
func (r *runner) dropDeletedCopies(ctx context.Context) {
	since := map[kafka.TopicID]time.Time{}
	for backoff.Sleep(ctx, deletedEvery) {
		img := r.ls.env.Metadata.Image()
		moved := r.movedTopics(img)
		gone, now := r.deletedOnBoth(ctx, img, slices.Clone(moved)), r.ls.env.Now()
		if isMass := len(gone) > 1 && loss.Most(len(gone), len(moved)); isMass {
			clear(gone)
		}
		maps.DeleteFunc(since, func(id kafka.TopicID, _ time.Time) bool { return gone[id] == "" })
		for id, name := range gone {
			if since[id].IsZero() {
				since[id] = now
			}
			if now.Sub(since[id]) < deletedFor {
				continue
			}
			if err := r.dropCopy(ctx, id, name); err != nil && ctx.Err() == nil {
				r.ls.broker.Logger.Warn("cannot delete the copy of a moved topic that both Kafkas have deleted", "link", r.name, "topic", name, "error", err)
			}
		}
	}
}

// deletedOnBoth names those of some copies whose topics both Kafkas say they lack. It leaves out those that a failback or a repair needs.
func (r *runner) deletedOnBoth(ctx context.Context, img *meta.Image, moved []stored.Mirror) map[kafka.TopicID]string {
	link, target := img.Links[r.id], stored.TargetOf(img, r.id)
	if link == nil || target == nil || stored.IsPair(link) {
		return nil
	}
	moved = slices.DeleteFunc(moved, func(m stored.Mirror) bool { return isStillNeeded(img, link, m) })
	if len(moved) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lastLookMax)
	defer cancel()
	for _, over := range []kafka.TopicID{target.ID, r.id} {
		cluster, err := r.ls.clusterOf(over)
		if err != nil {
			return nil
		}
		moved = lackedOn(ctx, cluster, moved)
	}
	gone := map[kafka.TopicID]string{}
	for _, m := range moved {
		gone[m.Topic.ID] = m.Topic.Name
	}
	return gone
}

func isStillNeeded(img *meta.Image, link *meta.Link, m stored.Mirror) bool {
	ret := stored.ReturnOfCopy(img, m.Rec)
	return ret != nil && stored.ReturnRuns(ret) || len(keptAside(img, link, m)) > 0
}

// lackedOn returns those of some topics that a Kafka does not have. One that hawser may not see there has another error.
func lackedOn(ctx context.Context, cluster source.Target, moved []stored.Mirror) []stored.Mirror {
	if len(moved) == 0 {
		return nil
	}
	var names []string
	for _, m := range moved {
		names = append(names, m.Rec.SourceTopic)
	}
	found, err := cluster.Topics(ctx, names)
	isLacked := map[string]bool{}
	for _, t := range found {
		isLacked[t.Name] = err == nil && kafka.CodeOf(t.Err) == kafka.UnknownTopicOrPartition
	}
	return slices.DeleteFunc(moved, func(m stored.Mirror) bool { return !isLacked[m.Rec.SourceTopic] })
}

func (r *runner) dropCopy(ctx context.Context, id kafka.TopicID, name string) error {
	if err := r.ls.broker.DeleteTopic(ctx, id); err != nil { // checkLetGo asks both Kafkas once more
		return err
	}
	if r.ls.broker.Audit != nil {
		r.ls.broker.Audit(event.AuditEntry{Verb: "sync-delete-topic", Link: r.name, Topics: []string{name}})
	}
	return nil
}
