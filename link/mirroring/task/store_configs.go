package task

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// reconfigure stores the changes of some topics' configs. change gets copies of both records, and must not change what they point to. The
// configs and what they have replaced are in one transaction, so no config can act before its limit does (rule K1).
func (t *Tasks) reconfigure(ctx context.Context, ids []kafka.TopicID, change func(*meta.Image, stored.Mirror)) error {
	if err := window.BeginToHold(ctx, t.broker, t.id); err != nil {
		return err
	}
	changes := func(img *meta.Image, id kafka.TopicID) []meta.Change {
		rec, topic := img.Mirrors[id], img.Topics[id]
		if rec == nil || topic == nil || img.Links[t.id] == nil {
			return nil
		}
		m := stored.NewMirror(new(*rec), new(*topic))
		change(img, m)
		switch sameRecord := reflect.DeepEqual(m.Rec, rec); {
		case sameRecord && maps.Equal(m.Topic.Configs, topic.Configs):
			return nil
		case sameRecord:
			return []meta.Change{meta.PutTopic(m.Topic), meta.KeepMirror(id)}
		}
		return []meta.Change{meta.PutTopic(m.Topic), meta.PutMirror(m.Rec)}
	}
	img := t.broker.Metadata.Image()
	due := slices.DeleteFunc(slices.Clone(ids), func(id kafka.TopicID) bool { return changes(img, id) == nil })
	for some := range slices.Chunk(due, stored.BatchMax/2) { // two operations each
		err := t.broker.Metadata.Update(ctx, func(img *meta.Image) (all []meta.Change, _ error) {
			for _, id := range some {
				all = append(all, changes(img, id)...)
			}
			return all, nil
		})
		if err != nil {
			return err
		}
		for _, id := range some {
			if tell := t.broker.ConfigsChanged; tell != nil {
				tell(id)
			}
		}
	}
	return nil
}

// setConfigs keeps the replaced ones only if the link holds records by them.
func (t *Tasks) setConfigs(img *meta.Image, m stored.Mirror, c stored.Configs) {
	m.Topic.Configs, m.Rec.Replaced = c.Set, nil
	if settings.KeepsDeleted(img.Links[t.id]) > 0 {
		m.Rec.Replaced = c.Replaced
	}
}

// valuesOf returns the values that apply to a topic. One that was created here has only some of them set.
func (t *Tasks) valuesOf(set map[string]string) func(name string) string {
	if values := t.broker.TopicConfigs; values != nil {
		return values(set).Text
	}
	return func(name string) string { return set[name] }
}

func (l thisCluster) SetConfigs(ctx context.Context, changes []ConfigChange) error {
	sets := map[kafka.TopicID]map[string]string{}
	var ids []kafka.TopicID
	for _, c := range changes {
		ids, sets[c.Mirror.ID] = append(ids, c.Mirror.ID), c.Set
	}
	nowMs := l.broker.Now().UnixMilli()
	return l.reconfigure(ctx, ids, func(img *meta.Image, m stored.Mirror) {
		if !stored.Follows(img, l.id, m.Topic.ID) {
			return
		}
		set, c := sets[m.Topic.ID], stored.ConfigsOf(m)
		if s := m.Rec.Spared; s != nil && len(s.Configs) > 0 {
			waited, outdated := *s, *s
			waited.Configs, outdated.Configs = maps.Clone(s.Configs), maps.Clone(s.Configs)
			maps.DeleteFunc(waited.Configs, func(name, value string) bool { return set[name] != value })
			maps.DeleteFunc(outdated.Configs, func(name, value string) bool { return set[name] != "" && set[name] != value })
			c, m.Rec.Spared = c.WithSpared(&waited, l.valuesOf(c.Set)), &outdated // a change that has waited keeps its time
		}
		l.setConfigs(img, m, c.Change(set, l.valuesOf(c.Set), nowMs))
	})
}

// copySetConfigs gives mirror topics the added configs that are set on their sources. See configplan.FollowAdded.
func (t *Tasks) copySetConfigs(ctx context.Context, there map[kafka.TopicID]map[string]string) error {
	ids := slices.SortedFunc(maps.Keys(there), func(a, b kafka.TopicID) int { return slices.Compare(a[:], b[:]) })
	names := configplan.Added(t.include())
	return t.reconfigure(ctx, ids, func(img *meta.Image, m stored.Mirror) {
		if stored.Follows(img, t.id, m.Topic.ID) {
			now := configplan.FollowAdded(names, there[m.Topic.ID], configplan.AddedConfigs{Set: m.Topic.Configs, Copied: m.Rec.Copied, Overrides: m.Rec.Overrides},
				thisCluster{t}.CheckConfig)
			m.Topic.Configs, m.Rec.Copied, m.Rec.Overrides = now.Set, now.Copied, now.Overrides
		}
	})
}

func (t *Tasks) keepsShapes() bool {
	link := t.broker.Metadata.Image().Links[t.id]
	return link != nil && link.HoldsRecords && settings.Protecting(link) || t.hasTarget()
}

func (t *Tasks) hasTarget() bool {
	return stored.TargetName(t.broker.Metadata.Image().Links[t.id]) != ""
}

// hurriedFor is the age of a mirror topic up to which HurryShapes acts. A sync that fails for longer keeps its pauses.
const hurriedFor = 5 * time.Second

// HurryShapes starts a config sync if a new topic has filled its buffer. Its push needs the shape, and nothing is fetched until that push begins.
func (t *Tasks) HurryShapes(ctx context.Context, mirrors []stored.Mirror) {
	var waiting []stored.Mirror
	for _, m := range mirrors {
		if m.Rec.Shape == nil && t.broker.Now().Sub(time.UnixMilli(m.Topic.CreatedMs)) < hurriedFor {
			waiting = append(waiting, m)
		}
	}
	if len(waiting) > 0 && t.hasTarget() && len(leaders.Full(ctx, t.broker, waiting...)) > 0 {
		t.runners.configs.Poke()
	}
}

func (t *Tasks) storeShapes(ctx context.Context, shapes map[kafka.TopicID]*meta.Shape) error {
	ids := slices.SortedFunc(maps.Keys(shapes), func(a, b kafka.TopicID) int { return slices.Compare(a[:], b[:]) })
	return t.reconfigure(ctx, ids, func(img *meta.Image, m stored.Mirror) {
		if stored.Follows(img, t.id, m.Topic.ID) {
			m.Rec.Shape = shapes[m.Topic.ID]
		}
	})
}

// SettleConfigs gives STOPPING topics the configs with which they accept writes (rule K6). It does not ask the source, and can be repeated.
// It returns the topics as they are stored afterwards.
func (t *Tasks) SettleConfigs(ctx context.Context, stopping []stored.Mirror) ([]stored.Mirror, error) {
	if plant.On("opens-with-old-configs") {
		return stopping, nil
	}
	ids := make([]kafka.TopicID, len(stopping))
	for i, m := range stopping {
		ids[i] = m.Topic.ID
	}
	if err := t.reconfigure(ctx, ids, t.settle); err != nil {
		return nil, err
	}
	img := t.broker.Metadata.Image()
	settled := slices.Clone(stopping)
	for i, m := range settled {
		t.waiting.end(m.Topic.ID)
		if topic := img.Topics[m.Topic.ID]; topic != nil {
			settled[i].Topic = topic
		}
	}
	return settled, nil
}

func (t *Tasks) settle(img *meta.Image, m stored.Mirror) {
	opensElsewhere := stored.IsPair(img.Links[t.id]) // the standby opens with the configs that the guard holds (rule B3)
	if m.State != mirror.Stopping || opensElsewhere {
		return
	}
	c := stored.ConfigsOf(m)
	if s := m.Rec.Spared; s != nil && len(s.Configs) > 0 && !t.HasReadConfigs(m.Topic.ID) {
		c = c.WithSpared(s, t.valuesOf(c.Set))
	}
	for _, w := range t.WaitingConfigs(m.Topic.ID) {
		c = c.Change(map[string]string{w.Name: w.Value}, t.valuesOf(c.Set), w.Since.UnixMilli())
	}
	if asOfMs := stored.AsOfMs(m.Rec); asOfMs != 0 {
		c = c.AsOf(asOfMs)
	}
	if len(c.Replaced) > 0 && stored.Recovers(img, m.Rec) {
		c = c.Recovered()
	}
	t.setConfigs(img, m, c)
}
