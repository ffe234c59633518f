package task

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// SettleConfigs gives STOPPING topics the configs with which they accept writes (rule K6). It does not ask the source, and can be repeated.
// It returns the topics as they are stored afterwards.
func (t *Tasks) SettleConfigs(ctx context.Context, stopping []stored.Mirror) ([]stored.Mirror, error) {
	if plant.On("opens-with-old-configs") {
		return stopping, nil
	}
	img := t.broker.Metadata.Image()
	due := slices.DeleteFunc(slices.Clone(stopping), func(m stored.Mirror) bool { return t.settling(img, m.Topic.ID) == nil })
	if len(due) == 0 {
		return stopping, nil
	}
	for some := range slices.Chunk(due, stored.BatchMax/2) { // two operations each
		err := t.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, m := range some {
				changes = append(changes, t.settling(img, m.Topic.ID)...)
			}
			return changes, nil
		})
		if err != nil {
			return nil, err
		}
		for _, m := range some {
			t.waiting.end(m.Topic.ID)
			t.tellConfigs(m.Topic.ID)
		}
	}
	img = t.broker.Metadata.Image()
	settled := slices.Clone(stopping)
	for i, m := range settled {
		if topic := img.Topics[m.Topic.ID]; topic != nil {
			settled[i].Topic = topic
		}
	}
	return settled, nil
}

func (t *Tasks) settling(img *meta.Image, id kafka.TopicID) []meta.Change {
	rec, topic := img.Mirrors[id], img.Topics[id]
	if rec == nil || topic == nil || rec.State != mirror.Stopping.String() {
		return nil
	}
	waiting := map[string]string{}
	for _, w := range t.WaitingConfigs(id) {
		asOf := stored.Rewinding(rec) && rec.Rewind.AsOfMs != 0
		if !asOf || rec.Rewind.AsOfMs >= w.Since.UnixMilli() {
			waiting[w.Name] = w.Value
		}
	}
	if rec.Spared != nil && !t.HasReadConfigs(id) {
		maps.Copy(waiting, rec.Spared.Configs)
	}
	if len(waiting) == 0 {
		return nil
	}
	set := plan.OpeningConfigs(t.valuesOf(topic.Configs), waiting, stored.Recovers(img, rec))
	if len(set) == 0 {
		return nil
	}
	return []meta.Change{meta.PutTopic(withConfigs(topic, set)), meta.KeepMirror(id)}
}

// valuesOf returns the values that apply to a topic. One that was created here has only some of them set.
func (t *Tasks) valuesOf(set map[string]string) func(name string) string {
	if values := t.broker.TopicConfigs; values != nil {
		return values(set).Text
	}
	return func(name string) string { return set[name] }
}

func withConfigs(topic *meta.Topic, set map[string]string) *meta.Topic {
	next := *topic
	next.Configs = maps.Collect(maps.All(topic.Configs))
	maps.Copy(next.Configs, set)
	return &next
}

func (t *Tasks) tellConfigs(id kafka.TopicID) {
	if tell := t.broker.ConfigsChanged; tell != nil {
		tell(id)
	}
}
