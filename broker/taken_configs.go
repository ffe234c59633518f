package broker

import (
	"context"
	"maps"
	"strconv"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/txn"
)

// takenEntity has the broker configs that were taken over from a source. They outlive the link, because its applications stay after a migration.
const takenEntity = "taken-over"

// staticConfigs is what follows from the broker's file and the configs that were taken over. Requests read it, so it is computed only after a change.
type staticConfigs struct {
	file  *map[string]string
	taken map[string]string

	all    map[string]string
	kafka  handler.Settings
	groups group.Config
	txns   txn.Config
}

func (b *Broker) static() *staticConfigs {
	file := b.shown.Load()
	taken := b.meta.Image().Configs[takenEntity]
	if last := b.lastStatic.Load(); last != nil && last.file == file && maps.Equal(last.taken, taken) {
		return last
	}
	all := config.Standby{File: *file, Taken: taken}.Static()
	v := config.Broker.Values(all)
	next := &staticConfigs{file: file, taken: taken, all: all, kafka: kafkaSettings(v), groups: b.groupConfig(v), txns: b.txnConfig(v)}
	b.lastStatic.Store(next)
	return next
}

// ownConfigs is configs.Broker without what was taken over.
func (b *Broker) ownConfigs() (node, cluster, file map[string]string) {
	all := b.meta.Image().Configs
	return all[strconv.Itoa(int(b.cfg.NodeID))], all[""], *b.shown.Load()
}

func (b *Broker) standbyConfigs() config.Standby {
	node, cluster, file := b.ownConfigs()
	return config.Standby{Dynamic: []map[string]string{node, cluster}, File: file, Taken: b.static().taken}
}

// takeOver stores configs of a source, and applies them.
func (b *Broker) takeOver(ctx context.Context, changes map[string]string) error {
	return (&configs{b}).UpdateBroker(ctx, takenEntity, func(old map[string]string) (map[string]string, error) {
		next := map[string]string{}
		maps.Copy(next, old)
		maps.Copy(next, changes)
		return next, nil
	})
}
