package broker

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/rpo"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/store"
)

func (b *Broker) openLinks(context.Context) error {
	noted := rpo.Open(rpo.Config{
		Path:   filepath.Join(b.cfg.Dir, "mirrors.journal"),
		Live:   func(topic kafka.TopicID) bool { return b.meta.Image().Mirrors[topic] != nil },
		Logger: b.log,
	})
	b.onClose(noted.Close)
	b.links = link.New(link.Env{
		Metadata:     b.meta,
		Partitions:   local.Owned{Owner: b.owner},
		Groups:       b.groups,
		Streams:      b.groups,
		Shares:       local.StoredShares{Store: b.shares.Store, States: b.shares.States},
		OpenTopic:    b.topics.Open,
		DeleteTopic:  b.topics.Delete,
		TopicConfigs: b.topics.Values,
		ConfigsChanged: func(id kafka.TopicID) {
			if topic := b.topics.ByID(id); topic != nil {
				b.topics.Configure(topic)
			}
		},
		ReplicationFactor: int16(b.values.Int("default.replication.factor")),
		CreatesAtOnce:     min(store.AtOnce(b.store, 0), createsInBucket),
		MemoryMax:         b.values.Int("hawser.link.memory.bytes"),
		Broker:            b.forChecks(),
		Transactions:      b.txns,
		Sinks:             b.txns.Sinks,
		RPOFile:           noted,
		Sign:              func(text []byte) (string, error) { return api.SignReport(b.meta.SigningKey(), text) },
		Version:           b.cfg.Version,
		Name:              func() string { return (&configs{b}).values().Text("hawser.cluster.name") },
		Local:             b.localListener,
		Dial:              b.dialSource,
		Events:            b.events,
		Audit:             b.auditLink,
		Logger:            b.log,
		Cluster:           b.linkCluster(),
		Listeners:         b.openListeners,
		Limits:            b.linkLimits("*"),
		Serve:             b.serveBootstrap,
	})
	b.onClose(func() error { b.links.Close(); return nil })
	return nil
}

// startLinks runs after the back end exists, because links at once finish what a crash has interrupted, and may delete topics for it. It
// runs before the listeners open, so that no client meets a link that does not run yet.
func (b *Broker) startLinks(ctx context.Context) error {
	if b.cfg.beforeLinks != nil {
		b.cfg.beforeLinks()
	}
	b.keepBuffers(ctx)
	if err := b.links.Start(ctx); err != nil {
		return fmt.Errorf("start links: %w", err)
	}
	return b.coordinateLinks(ctx)
}
