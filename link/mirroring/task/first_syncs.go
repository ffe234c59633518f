package task

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// firstSyncs records which mirror topics have caught up with their sources since the link was started. One goroutine uses it.
type firstSyncs struct {
	caughtUp map[kafka.TopicID]bool
	due      bool // some have, and no sync of offsets was started since
	begun    time.Time
}

// firstSyncEvery is how often such a sync is started at most. A thousand mirror topics catch up one after the other.
const firstSyncEvery = time.Second

// SyncFirst starts a sync of committed offsets when a mirror topic has caught up for the first time. Before that, its offsets are limited to the
// records that it has, if they were synced at all. So a failover soon after the creation finds them. One goroutine calls it.
func (t *Tasks) SyncFirst(ctx context.Context, mirrors []stored.Mirror) {
	first := &t.first
	if !t.link.Settings().Offsets.Wanted() {
		return // when it is turned on, a sync begins at once
	}
	if len(first.caughtUp) > 2*len(mirrors)+100 {
		clear(first.caughtUp) // mostly of deleted topics
	}
	waiting := slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return m.State != mirror.Active || first.caughtUp[m.Topic.ID] })
	for _, m := range t.topics.CaughtUpOnce(ctx, waiting) {
		first.caughtUp[m.Topic.ID], first.due = true, true
	}
	if now := t.broker.Now(); first.due && now.Sub(first.begun) >= firstSyncEvery {
		first.due, first.begun = false, now
		t.runners.offsets.Poke()
	}
}

const (
	// toldFor is the minimum time between two events about a group's commits on a mirror topic. Some consumers commit every few seconds.
	toldFor = 10 * time.Minute
	// toldMax is how many of them are remembered at most.
	toldMax = 10_000
)

// ReplacedOffsets is called when a client that is not a member has set the offsets of a group. If the link syncs the group, the
// source's offsets can replace them. Kafka's protocol has no warning for that, so it emits an event.
func (t *Tasks) ReplacedOffsets(group, topic string) {
	if t.SyncsOffsets(group) && t.tellOnce(group+"\x00"+topic) {
		t.broker.Events.Emit(event.OffsetsReplaced{Link: t.name, Topic: topic, Group: group, Every: t.link.Settings().Offsets.Period})
	}
}

// SyncsOffsets reports whether the link syncs the offsets of a group.
func (t *Tasks) SyncsOffsets(group string) bool {
	return t.SelectsGroup(group) && t.offsetConditions().Runs()
}

// SelectsGroup reports whether the link is set to sync the offsets of a group, even if it cannot now.
func (t *Tasks) SelectsGroup(group string) bool {
	set := t.link.Settings().Offsets
	source, is := strings.CutPrefix(group, set.GroupPrefix)
	return is && set.Enabled && set.Filters.MatchLocal(source)
}

// OffsetsFail reports whether the last sync of offsets on this broker has failed as a whole.
func (t *Tasks) OffsetsFail() bool { return t.runners.offsets.failed() > 0 }

// tellOnce reports whether an event may be emitted, which is once within toldFor.
func (t *Tasks) tellOnce(what string) bool {
	now := t.broker.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.told[what]) < toldFor {
		return false
	}
	if t.told == nil || len(t.told) >= toldMax {
		t.told = map[string]time.Time{}
	}
	t.told[what] = now
	return true
}
