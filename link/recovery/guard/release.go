package guard

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// roomLeast is the free space in bytes below which waiting records must go, so that new ones can be mirrored.
const roomLeast = 1 << 30

func (g *Guard) spared() []stored.Mirror {
	return slices.DeleteFunc(g.mirrors(g.Broker.Metadata.Image()), func(m stored.Mirror) bool { return m.Rec.Spared == nil })
}

func idsOf(mirrors []stored.Mirror) (ids []kafka.TopicID) {
	for _, m := range mirrors {
		ids = append(ids, m.Topic.ID)
	}
	return ids
}

// keepBudget shortens the time of the largest topics while there is no space for all, and gives it back when there is.
func (g *Guard) keepBudget(ctx context.Context, hold settings.Hold) error {
	mirrors, sizes := g.spared(), map[string]int64{}
	var sum int64
	for _, m := range mirrors {
		sizes[m.Topic.Name] = m.Rec.Spared.Bytes
		sum += m.Rec.Spared.Bytes
	}
	budget := sum
	if room := max(roomLeast, sum/10); sum >= room && g.Broker.Partitions.Room(room) != nil {
		budget -= room
	}
	if hold.Bytes >= 0 {
		budget = min(budget, hold.Bytes)
	}
	crowded := loss.OverBudget(sizes, budget)
	mirrors = slices.DeleteFunc(mirrors, func(m stored.Mirror) bool { return m.Rec.Spared.Crowded == slices.Contains(crowded, m.Topic.Name) })
	return g.Broker.UpdateMirrors(ctx, idsOf(mirrors), func(img *meta.Image, rec *meta.Mirror) bool {
		if rec.Spared == nil || img.Topics[rec.Topic] == nil {
			return false
		}
		s := *rec.Spared
		s.Crowded = slices.Contains(crowded, img.Topics[rec.Topic].Name)
		s.UntilMs = s.SinceMs + hold.Time.Milliseconds()
		if s.Crowded {
			s.UntilMs = min(s.UntilMs, g.Broker.Now().Add(loss.Notice).UnixMilli())
		}
		rec.Spared = &s
		return true
	})
}

// expire follows the deletions whose time has ended.
func (g *Guard) expire(ctx context.Context) error {
	for _, m := range g.spared() {
		s := m.Rec.Spared
		if g.Broker.Now().Before(time.UnixMilli(s.UntilMs)) || stored.StepOf(g.Broker.Metadata.Image(), g.ID).Fences() {
			continue
		}
		if err := g.release(ctx, m, s.Starts, s.Configs, nil); err != nil {
			return err
		}
		g.Broker.Events.Emit(event.DeletionFollowed{Link: g.Name, Topic: m.Topic.Name, Records: s.Records})
		if g.Broker.Audit != nil {
			g.Broker.Audit(event.AuditEntry{Verb: "sync-delete-records", Link: g.Name, Topics: []string{m.Topic.Name}})
		}
	}
	return nil
}

// release gives a mirror topic the log starts and configs of its source, unless it has failed over. also changes its record further, and can be nil.
func (g *Guard) release(ctx context.Context, m stored.Mirror, starts []meta.Mark, configs map[string]string, also func(*meta.Mirror)) error {
	id := m.Topic.ID
	err := g.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Mirrors[id] == nil || img.Topics[id] == nil || !stored.NewMirror(img.Mirrors[id], nil).State.Steady() {
			return nil, nil
		}
		rec, topic := *img.Mirrors[id], *img.Topics[id]
		rec.Spared = nil
		rec.Released = starts
		if also != nil {
			also(&rec)
		}
		topic.Configs = maps.Collect(maps.All(topic.Configs))
		maps.Copy(topic.Configs, configs)
		return []meta.Change{meta.PutMirror(&rec), meta.PutTopic(&topic)}, nil
	})
	if err != nil {
		return err
	}
	if len(configs) > 0 && g.Broker.ConfigsChanged != nil {
		g.Broker.ConfigsChanged(id)
	}
	_, err = surveyQuery.Await(ctx, g, leaders.Of(m), nil) // it deletes what is released
	return err
}

// dropHolds ends the waits of a link that no longer protects its source. Its partitions follow by themselves. A failback still needs the
// records of stopped topics.
func (g *Guard) dropHolds(ctx context.Context) error {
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
