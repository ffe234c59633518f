package guard

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// roomLeast is the free space in bytes below which waiting records must go, so that new ones can be mirrored.
const roomLeast = 1 << 30

// endOf returns when a quarantine topic expires, or the zero time if it waits for a command.
func endOf(a stored.Aside, hold settings.Hold) time.Time {
	if a.SinceMs == 0 || a.Loss || len(a.Awaited) > 0 || a.Temporary != nil {
		return time.Time{}
	}
	ms := a.SinceMs + hold.Time.Milliseconds()
	return time.UnixMilli(min(ms, cmp.Or(a.CrowdedMs, ms)))
}

// keepsAll reports whether a failover or a repair may be about to need what the link keeps (rule L2).
func (g *Guard) keepsAll(img *meta.Image) bool {
	return g.Link.Watched() == nil || g.switching(img) || stored.HasLoss(img, g.ID) || img.Restore.Keeps(g.Broker.Now)
}

// crowded returns the topics that must give up their records early, so that the others have space. A pair has none, because its standby would
// lose them too (rule B3).
func (g *Guard) crowded(img *meta.Image, hold settings.Hold) map[kafka.TopicID]bool {
	if stored.IsPair(img.Links[g.ID]) {
		return nil
	}
	sizes := map[string]int64{}
	var sum int64
	for _, m := range g.spared() {
		sizes[m.Topic.Name] = m.Rec.Spared.Bytes
		sum += m.Rec.Spared.Bytes
	}
	for _, a := range stored.SetAside(img, g.ID) {
		if !endOf(a, hold).IsZero() {
			sizes[a.Topic.Name] = a.Bytes
			sum += a.Bytes
		}
	}
	if sum == 0 || g.keepsAll(img) { // afterwards, each gets its notice again
		return nil
	}
	budget := sum
	if room := max(roomLeast, sum/10); sum >= room && g.Broker.Partitions.Room(room) != nil {
		budget -= room
	}
	if hold.Bytes >= 0 {
		budget = min(budget, hold.Bytes)
	}
	ids := map[kafka.TopicID]bool{}
	for _, name := range loss.OverBudget(sizes, budget) {
		ids[img.TopicIDs[name]] = true
	}
	return ids
}

// keepBudget shortens the time of the largest topics while there is no space for all, and gives it back when there is.
func (g *Guard) keepBudget(ctx context.Context, hold settings.Hold) error {
	if g.Link.Watched() == nil { // as after each start, which must not prolong a notice
		return nil
	}
	img := g.Broker.Metadata.Image()
	crowded, noticeMs := g.crowded(img, hold), g.Broker.Now().Add(loss.Notice).UnixMilli()
	for _, a := range stored.SetAside(img, g.ID) {
		if crowded[a.Topic.ID] == (a.CrowdedMs != 0) {
			continue
		}
		err := aside.Update(ctx, g.Broker, g.ID, a.Topic.ID, func(_ *meta.Image, a *stored.Aside) {
			a.CrowdedMs = 0
			if crowded[a.Topic.ID] {
				a.CrowdedMs = noticeMs
			}
		})
		if err != nil {
			return err
		}
	}
	return g.updateSpared(ctx, func(id kafka.TopicID, s *meta.Spared) {
		switch {
		case !crowded[id]:
			s.UntilMs = firstMs(*s) + hold.Time.Milliseconds()
		case !s.Crowded:
			s.UntilMs = noticeMs
		}
		s.Crowded = crowded[id]
	})
}

// expire deletes the topics, records and ACLs whose time has ended. First, it makes sure that the source has not just returned with a loss.
func (g *Guard) expire(ctx context.Context, hold settings.Hold) error {
	img, now := g.Broker.Metadata.Image(), g.Broker.Now()
	topics := slices.DeleteFunc(stored.SetAside(img, g.ID), func(a stored.Aside) bool {
		// The status of a link without protection does not announce the end of other quarantine topics, so those stay.
		isForgotten := g.protecting(img) == nil && a.Cause != meta.CauseLostEnd && a.Cause != meta.CauseHeld
		return isForgotten || endOf(a, hold).IsZero() || now.Before(endOf(a, hold))
	})
	mirrors := slices.DeleteFunc(g.spared(), func(m stored.Mirror) bool { return now.UnixMilli() < m.Rec.Spared.UntilMs })
	if len(topics)+len(mirrors)+len(g.endedACLs(img, now.Add(-hold.Time))) == 0 || g.keepsAll(img) {
		return nil
	}
	_ = g.Link.SyncAccess(ctx) // it finds a mass deletion of ACLs, and reports its own errors
	if may, err := g.MayRemove(ctx); !may || g.keepsAll(g.Broker.Metadata.Image()) {
		return err
	}
	errs := []error{g.forgetACLs(ctx, now.Add(-hold.Time))}
	for _, a := range topics {
		err := aside.Erase(ctx, g.Broker, a)
		if err == nil {
			g.audit("sync-delete-topic", a.Topic.Name)
		}
		errs = append(errs, err)
	}
	for _, m := range mirrors {
		r := expired(*m.Rec.Spared, now.UnixMilli(), hold.Time)
		if err := g.release(ctx, m, r, nil); err != nil {
			return err
		}
		if r.rest == nil {
			g.Broker.Events.Emit(event.DeletionFollowed{Link: g.Name, Topic: m.Topic.Name, Records: m.Rec.Spared.Records})
		}
		g.audit("sync-delete-records", m.Topic.Name)
	}
	return cmp.Or(errs...)
}

// release gives a mirror topic log starts and configs of its source, unless it has failed over. also changes its record further, and can be nil.
func (g *Guard) release(ctx context.Context, m stored.Mirror, r released, also func(*meta.Mirror)) error {
	delete(g.surveyed, m.Topic.ID)
	id := m.Topic.ID
	err := g.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Mirrors[id] == nil || img.Topics[id] == nil || !stored.NewMirror(img.Mirrors[id], nil).State.Steady() {
			return nil, nil
		}
		rec, topic := *img.Mirrors[id], *img.Topics[id]
		rec.Spared = r.rest
		if r.starts != nil {
			rec.Released = r.starts
		}
		if also != nil {
			also(&rec)
		}
		rec.Replaced = stored.Configs{Set: topic.Configs, Replaced: rec.Replaced}.Release(slices.Collect(maps.Keys(r.configs))...).Replaced
		topic.Configs = maps.Collect(maps.All(topic.Configs))
		maps.Copy(topic.Configs, r.configs)
		changes := []meta.Change{meta.PutMirror(&rec), meta.PutTopic(&topic)}
		if r.savedIn.IsZero() {
			return changes, nil
		}
		a, exists := stored.AsideOf(img, g.ID, r.savedIn)
		if !exists {
			return nil, errors.New("the quarantine topic with its saved records was deleted")
		}
		return append(changes, a.AsSaved(g.Broker.Now().UnixMilli()).Put(img)), nil
	})
	if err != nil {
		return err
	}
	if len(r.configs) > 0 && g.Broker.ConfigsChanged != nil {
		g.Broker.ConfigsChanged(id)
	}
	_, err = surveyQuery.Await(ctx, g, leaders.Of(m), nil) // it deletes what is released
	return err
}

// releaseConfigs lets the configs act that have waited for the recovery window, unless they remove records which the link must keep.
func (g *Guard) releaseConfigs(ctx context.Context) error {
	img := g.Broker.Metadata.Image()
	link := img.Links[g.ID]
	if link == nil || !link.HoldsRecords || g.Link.Watched() == nil || img.Restore.Keeps(g.Broker.Now) {
		return nil
	}
	horizonMs := g.Broker.Now().Add(-settings.Window(link)).UnixMilli()
	rest := func(m stored.Mirror) (_ []meta.Replaced, changed bool) {
		c := stored.ConfigsOf(m)
		due := slices.DeleteFunc(slices.Collect(maps.Keys(c.Held())), func(name string) bool {
			return c.ChangedMs(name) > horizonMs || g.Holds(m.Topic.ID, name, c.Set[name])
		})
		next := c.Release(due...)
		return next.Replaced, m.State.Steady() && (len(due) > 0 || len(next.Replaced) == 0)
	}
	var ids []kafka.TopicID
	for id, rec := range img.Mirrors {
		if rec.Link == g.ID && len(rec.Replaced) > 0 && img.Topics[id] != nil {
			if _, changed := rest(stored.NewMirror(rec, img.Topics[id])); changed {
				ids = append(ids, id)
			}
		}
	}
	return g.Broker.UpdateMirrors(ctx, ids, func(img *meta.Image, rec *meta.Mirror) (changed bool) {
		if topic := img.Topics[rec.Topic]; topic != nil {
			rec.Replaced, changed = rest(stored.NewMirror(rec, topic))
		}
		return changed
	})
}

// dropHolds ends the waits of a link that no longer protects its source. Its partitions follow by themselves. A failback still needs the
// records of stopped topics.
func (g *Guard) dropHolds(ctx context.Context) error {
	if stored.MassDeletion(g.Broker.Metadata.Image(), g.ID) != nil {
		return aside.EndMassDeletion(ctx, g.Broker, g.ID)
	}
	var ids []kafka.TopicID
	for id, rec := range g.Broker.Metadata.Image().Mirrors {
		if rec.Link == g.ID && (rec.Spared != nil || len(rec.Halted) > 0) && stored.NewMirror(rec, nil).State.Steady() {
			ids = append(ids, id)
		}
	}
	return g.Broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.Spared = nil
		rec.Halted = nil
		return true
	})
}
