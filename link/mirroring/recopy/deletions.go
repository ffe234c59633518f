package recopy

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Lags reports whether mirror topics have caught up with their sources.
type Lags interface {
	// CaughtUpAt returns the topics that have all records that the source had at its last response, and the time of that response.
	CaughtUpAt(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID]time.Time
	// Note replaces the problems that are shown for a topic.
	Note(topic kafka.TopicID, problems []mirror.Problem)
}

// Deletions finds mirror topics of one link that may have missed deletions. It is used by one goroutine.
type Deletions struct {
	broker   *local.Broker
	link     Lags
	name     string                                   // the link's
	caughtUp map[kafka.TopicID]fetchplan.LastCaughtUp // when topics were caught up with their sources
}

// NewDeletions watches the mirror topics of a link.
func NewDeletions(broker *local.Broker, link Lags, name string) *Deletions {
	return &Deletions{broker: broker, link: link, name: name, caughtUp: map[kafka.TopicID]fetchplan.LastCaughtUp{}}
}

// Watch notes when mirror topics of compacted sources are caught up with them, and stores a warning for those that catch up again after the source may have
// removed tombstones (rule T3). Such a topic continues, and is copied again beside its present logs. Watch reports whether it stored anything.
func (d *Deletions) Watch(ctx context.Context, mirrors []stored.Mirror) bool {
	if len(d.caughtUp) > len(mirrors) {
		stored.ForgetGone(d.broker.Metadata.Image(), d.caughtUp)
	}
	now := d.broker.Now()
	store := map[kafka.TopicID]caughtUpFound{}
	var ids []kafka.TopicID
	mirrors = d.watched(mirrors)
	caughtUp := d.link.CaughtUpAt(ctx, mirrors)
	states, _ := leaders.States(ctx, d.broker, leaders.Of(mirrors...)) // topics without a state count as not caught up
	for _, m := range mirrors {
		last := d.Last(m)
		retention := keptAtLeast(m.Topic.Configs, last.Ends != nil)
		at, is := caughtUp[m.Topic.ID]
		if !is || !states.Complete(m.Topic) {
			if m.Rec.CaughtUpMs == 0 {
				store[m.Topic.ID] = caughtUpFound{at: now}
				ids = append(ids, m.Topic.ID)
			}
			continue
		}
		ends := logEnds(m, states)
		problem, missed := fetchplan.MissedDeletions(last, at, retention)
		if !missed {
			// The ends are read later than the time at, so they can include records that arrived after a long outage.
			problem, missed = fetchplan.MissedAtStop(last, ends, now, retention)
		}
		d.caughtUp[m.Topic.ID] = fetchplan.LastCaughtUp{At: at, Ends: ends}
		// If the clock was set back, the stored time is in the future and must be replaced.
		since := at.Sub(time.UnixMilli(m.Rec.CaughtUpMs))
		if every := fetchplan.CaughtUpStoredEvery(retention); missed || since >= every || since <= -every {
			store[m.Topic.ID] = caughtUpFound{at, problem, last}
			ids = append(ids, m.Topic.ID)
		}
	}
	if len(ids) == 0 {
		return false
	}
	err := d.broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		found := store[rec.Topic]
		rec.CaughtUpMs = found.at.UnixMilli()
		if p := found.problem; p.Code != "" && !plant.On("outage-unreported") && (rec.Recopy == nil || rec.Recopy.Damaged) { // a repair copies only some partitions
			rec.Error, rec.ErrorText = p.Code, p.Text
		}
		return true
	})
	for id, found := range store {
		if err != nil && found.problem.Code != "" {
			d.caughtUp[id] = found.before // so that the next look finds it again
		}
	}
	if err != nil && ctx.Err() == nil {
		d.broker.Logger.Warn("cannot store when mirror topics were last caught up", "link", d.name, "error", err)
		return false
	}
	for _, m := range mirrors {
		if p := store[m.Topic.ID].problem; p.Code != "" {
			d.broker.Logger.Warn("deletions may be missing", "link", d.name, "topic", m.Topic.Name, "code", p.Code, "error", p.Text)
		}
	}
	return true
}

// watched returns the compacted mirror topics that are being fetched.
func (d *Deletions) watched(mirrors []stored.Mirror) (list []stored.Mirror) {
	for _, m := range mirrors {
		if !compacted(m) {
			continue
		}
		switch m.State {
		case mirror.Stopped, mirror.PendingMirror, mirror.HandedOver, mirror.Reopening, mirror.PendingSetup:
			delete(d.caughtUp, m.Topic.ID) // if it becomes a mirror topic again, its record says since when it has been caught up
		default:
			if m.State.Fetches() && !m.Rec.Paused {
				list = append(list, m)
			}
		}
	}
	return list
}

func compacted(m stored.Mirror) bool { return configplan.Compacts(m.Topic.Configs["cleanup.policy"]) }

// caughtUpFound is what Watch stores of a mirror.
type caughtUpFound struct {
	at      time.Time              // when it was caught up: not later than its source's answer, for what was deleted since then is not here
	problem mirror.Problem         // empty for one that is well
	before  fetchplan.LastCaughtUp // what the problem was found with
}

// Last is when the topic was caught up, as far as this process knows, or what is stored of it.
func (d *Deletions) Last(m stored.Mirror) fetchplan.LastCaughtUp {
	now := d.broker.Now()
	last, known := d.caughtUp[m.Topic.ID]
	if !known {
		last = fetchplan.StoredCaughtUp(time.UnixMilli(m.Rec.CaughtUpMs), now)
		if m.Rec.CaughtUpMs == 0 {
			last = fetchplan.LastCaughtUp{At: now} // made just now, or before this was noted
		}
		d.caughtUp[m.Topic.ID] = last
	}
	return last
}

// Warn stores a warning for the stopping topics that may have missed deletions (rule T3). It must run before they accept writes, because this cannot
// be detected afterwards.
func (d *Deletions) Warn(ctx context.Context, stopping []stored.Mirror) error {
	stopping = slices.DeleteFunc(slices.Clone(stopping), func(m stored.Mirror) bool {
		return m.Rec.Error == string(mirror.DeletionsMissed) || !compacted(m)
	})
	states, err := leaders.States(ctx, d.broker, leaders.Of(stopping...))
	if err != nil {
		return err
	}
	store := map[kafka.TopicID]mirror.Problem{}
	var ids []kafka.TopicID
	for _, m := range stopping {
		if p, is := d.missedAtStop(m, logEnds(m, states)); is {
			store[m.Topic.ID] = p
			ids = append(ids, m.Topic.ID)
			d.broker.Logger.Warn("deletions may be missing", "link", d.name, "topic", m.Topic.Name, "code", p.Code, "error", p.Text)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	err = d.broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.Error, rec.ErrorText = store[rec.Topic].Code, store[rec.Topic].Text
		return true
	})
	if err != nil {
		for _, id := range ids {
			d.link.Note(id, []mirror.Problem{{Code: string(mirror.InternalError), Text: "store that deletions may be missing: " + err.Error()}})
		}
		d.broker.Logger.Error("mirror is not stopped yet", "link", d.name, "topics", len(ids), "step", "store that deletions may be missing", "error", err)
	}
	return err
}

// missedAtStop reports whether a compacted mirror topic that is being stopped needs the warning.
func (d *Deletions) missedAtStop(m stored.Mirror, ends []kafka.Offset) (p mirror.Problem, missed bool) {
	if !slices.ContainsFunc(ends, func(end kafka.Offset) bool { return end != kafka.NoOffset }) {
		return p, false // a source that was frozen for a reversal, or a stop that was carried out before
	}
	now := d.broker.Now()
	last := d.Last(m)
	return fetchplan.MissedAtStop(last, ends, now, keptAtLeast(m.Topic.Configs, last.Ends != nil))
}

// logEnds are the log ends of a topic's partitions, -1 for one that is no mirror now.
func logEnds(m stored.Mirror, states leaders.Parts[leaders.State]) []kafka.Offset {
	ends := make([]kafka.Offset, m.Topic.Partitions)
	for p := range m.Topic.Partitions {
		ends[p] = kafka.NoOffset
		if at := states[m.Topic.ID][p]; at.Role == meta.RoleMirror {
			ends[p] = at.End
		}
	}
	return ends
}

const (
	// tombstonesLeast is the minimum retention of tombstones that is assumed after a start. The time when a mirror was caught up is stored
	// only once a minute, so with delete.retention.ms=0, each start would otherwise warn about a mirror that was never behind.
	tombstonesLeast = 90 * time.Second
	// tombstonesSeen is the same where this process has seen the mirror caught up, which it looks at every second. A cleaner
	// removes a tombstone in its second run over it at the earliest, and each waits 15 s by default.
	tombstonesSeen = 10 * time.Second
)

// keptAtLeast is how long tombstones are kept after a mirror was caught up, as exactly as that is known.
func keptAtLeast(configs map[string]string, seen bool) time.Duration {
	if !seen {
		return max(deleteRetention(configs), tombstonesLeast)
	}
	return max(deleteRetention(configs), tombstonesSeen)
}

// deleteRetention is how long tombstones are kept: the source's value, as it is synced, or Kafka's default.
func deleteRetention(configs map[string]string) time.Duration {
	const name = "delete.retention.ms"
	text, set := configs[name]
	if !set {
		key, _ := config.Topic.Key(name)
		text = key.Default
	}
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return time.Duration(min(ms, int64(time.Duration(1<<62)/time.Millisecond))) * time.Millisecond
}
