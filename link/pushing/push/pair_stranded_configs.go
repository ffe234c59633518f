package push

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Suppose that B has become live, gets a longer retention for orders, and dies before hawser mirrors it. An emergency opens A again, with the old
// retention. When B returns as the standby, its push would undo the change. So this file first notes it in meta.Pair.StrandedConfigs, and a repair
// gives it to A (rule B4).

// findStrandedConfigs is for copies that are about to get their pushes. found has them as the standby describes them.
func (r *Runner) findStrandedConfigs(ctx context.Context, standby source.Target, list []earlierCopy, found map[string]pushplan.Target) error {
	pair := r.pairLink()
	if pair == nil || !pair.Pair.Overtook || pair.Pair.FalseAlarm {
		return nil
	}
	changed, onLive := map[string]map[string]meta.StrandedConfig{}, topicChanges{}
	for _, c := range list {
		name := c.Topic.Name
		if c.entry == nil || c.entry.Seam.SourceID.IsZero() {
			continue
		}
		live := stored.OriginalOf(c.Topic, c.Rec)
		if c.Rec.Shape == nil { // the mirror topic is seconds old, so nothing has changed since the emergency
			live = moveplan.OriginalOf(c.entry.SetOnLive, nil, c.Topic.Configs)
		}
		for _, config := range live.ChangedOnOther(c.entry.SetOnLive, found[name]) {
			if _, isOwnChange := c.entry.Changed[config]; !isOwnChange {
				changed[name] = with(changed[name], config, meta.StrandedConfig{OnLive: live.Values[config], Wanted: found[name].Configs[config]})
				onLive[name] = with(onLive[name], config, new(live.Values[config]))
			}
		}
	}
	if len(changed) == 0 || r.broker.Metadata.RequireUpgraded(ctx) != nil {
		return nil //nolint:nilerr // until the upgrade has ended, the live Kafka keeps its configs
	}
	refused, err := standby.TryConfigs(ctx, onLive) // if the standby refuses the live values, it has never had them
	if err != nil {
		return fmt.Errorf("compare the configs of both Kafkas: %w", err)
	}
	for _, name := range slices.Collect(maps.Keys(changed)) {
		if refusesConfig(refused[name]) {
			delete(changed, name)
		}
	}
	return r.changePair(ctx, func(p *meta.Pair) {
		maps.Copy(changed, p.StrandedConfigs)
		p.StrandedConfigs = changed
	})
}
