package aside

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Hidden is what a live topic keeps of the records that its source had deleted before the switch (rule K8).
type Hidden struct {
	Records int64             // at most
	Configs map[string]string // the old values that return with them
	// Compacts says that the source had begun to compact the topic, which has not followed it yet.
	Compacts bool
}

// HiddenOf describes those of a STOPPED topic.
func HiddenOf(ctx context.Context, b *local.Broker, m stored.Mirror) (h Hidden, _ error) {
	entries := b.Metadata.Image().Partitions[m.Topic.ID]
	if m.State != mirror.Stopped || entries == nil {
		return h, nil
	}
	states, err := leaders.AwaitStates(ctx, b, leaders.Of(m))
	for p, entry := range entries.List {
		if s, known := states[m.Topic.ID][int32(p)]; known && s.Offline == "" {
			h.Records += int64(max(entry.ShownStart-s.Start, 0))
		}
	}
	h.Configs = stored.ConfigsOf(m).Recovered().Set
	maps.DeleteFunc(h.Configs, func(name, value string) bool { return m.Topic.Configs[name] == value })
	h.Compacts = m.Rec.Spared != nil && m.Rec.Spared.CompactedMs != 0 && configplan.Compacts(cmp.Or(h.Configs["cleanup.policy"], m.Topic.Configs["cleanup.policy"]))
	return h, err
}

var showQuery = leaders.Query[*local.Broker, leaders.None, leaders.None]{Name: "aside.show",
	Here: func(ctx context.Context, _ *local.Broker, led []leaders.Led, _ leaders.None) ([]leaders.None, error) {
		for _, l := range led {
			p, err := l.Log()
			if err == nil {
				err = p.ShowAll(ctx)
			}
			if err != nil {
				return nil, err
			}
		}
		return make([]leaders.None, len(led)), nil
	}}

// Show gives the hidden records back to clients, at their offsets. The old configs come first, so that retention does not hide them again.
func Show(ctx context.Context, b *local.Broker, m stored.Mirror) error {
	id := m.Topic.ID
	err := b.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Topics[id] == nil || img.Mirrors[id] == nil || img.Mirrors[id].State != mirror.Stopped.String() {
			return nil, ErrChanged
		}
		topic, rec := withHeldConfigs(stored.NewMirror(img.Mirrors[id], img.Topics[id])), *img.Mirrors[id]
		restored := slices.DeleteFunc(slices.Collect(maps.Keys(topic.Configs)), func(name string) bool { return topic.Configs[name] == img.Topics[id].Configs[name] })
		rec.Replaced = stored.Configs{Set: topic.Configs, Replaced: rec.Replaced}.Release(restored...).Replaced
		return []meta.Change{meta.PutTopic(topic), meta.PutMirror(&rec)}, nil
	})
	if err != nil {
		return fmt.Errorf("restore its configs: %w", err)
	}
	if b.ConfigsChanged != nil {
		b.ConfigsChanged(id)
	}
	_, err = showQuery.Await(ctx, b, leaders.Of(m), leaders.None{})
	return err
}
