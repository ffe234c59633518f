package broker

import (
	"context"
	"path/filepath"
	"time"

	"github.com/hawserio/hawser/broker/backend"
	"github.com/hawserio/hawser/broker/metrics"
	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/trend"
)

// openRouter prepares the connections to the other brokers, if the cluster can have any.
func (b *Broker) openRouter(context.Context) error {
	if b.life() != 0 {
		b.view = &cluster.Several{ID: b.cfg.NodeID, Source: b.meta}
		b.peers, b.calls = b.newPeers(b.view), peers.Methods{}
		b.onClose(func() error { b.peers.Close(); return nil })
	}
	b.router = &routing.Router{
		Self: b.cfg.NodeID, View: b.view, Peers: b.peers, Metadata: b.meta, Logger: b.log,
		OffsetsPartitions: func() int32 { return b.topics.OffsetsPartitions() },
	}
	return nil
}

// topicsEnv reaches groups and links through functions, because they start after the topics.
func (b *Broker) topicsEnv() topics.Env {
	env := topics.Env{
		NodeID:        b.cfg.NodeID,
		Values:        b.values,
		Configs:       (&configs{b}).Broker,
		OwnConfigs:    b.ownConfigs,
		Shared:        b.view != nil,
		Metadata:      b.meta,
		Update:        b.router.Announced().Update,
		Store:         b.store,
		Partitions:    b.owner,
		CheckDeletion: func(ctx context.Context, id kafka.TopicID) error { return b.allLinks.CheckDeletion(ctx, id) },
		Deleted: func(ctx context.Context, name string) {
			b.links.TopicsChanged()
			b.groups.TopicDeleted(ctx, name)
		},
		Undeleted: func() { b.links.TopicsChanged() },
		Leads:     b.leads,
		Events:    b.events,
		Logger:    b.log,
	}
	if b.bucket == nil {
		env.DataDir = filepath.Join(b.cfg.Dir, "data")
	}
	return env
}

func (b *Broker) openCleaner(context.Context) error {
	b.cleaner = b.topics.StartCleaner()
	b.onClose(func() error { b.cleaner.Close(); return nil })
	return nil
}

// openBackend runs before the Kafka listeners open, because other brokers call the back end through them.
func (b *Broker) openBackend(context.Context) error {
	schemas, err := schemaDecoder(b.values)
	if err != nil {
		return err
	}
	b.backend = backend.New(backend.Env{
		ReservedUsers: b.reservedUsers, HasOtherPassword: b.hasOtherPassword,

		Schemas:    schemas,
		Samples:    func(now time.Time) ([]trend.Sample, error) { return b.trends.Load().Read(now) },
		Version:    b.cfg.Version,
		Values:     b.values,
		Router:     b.router,
		Metadata:   b.meta,
		Topics:     topics.Visible{Topics: b.topics},
		Partitions: b.owner,
		Groups:     b.groups,
		Shares:     b.shares.States,
		Links:      b.links,
		Mirrors:    &mirrors{b},
		Damage:     b.damage,
		Events:     b.timeline,
		Security:   b.keeper,
		HasACLs:    b.acls != nil,
		Configs:    &configs{b},
		AlterBroker: func(ctx context.Context, entity string, validateOnly bool, change func(map[string]string) (map[string]string, error)) error {
			return b.kafka.AlterBroker(ctx, entity, validateOnly, change)
		},
		AlterGroup: func(ctx context.Context, group string, validateOnly bool, change handler.ConfigChange) error {
			return b.kafka.AlterGroup(ctx, group, validateOnly, change)
		},
		Listener: func() (name, host string, port int32) {
			host, port = portOf(b.kafka.Advertised(b.first))
			return b.first, host, port
		},
		Mover:    b.mover,
		HasOther: b.hasOther,
	})
	b.allLinks = b.backend.AllLinks
	if b.view != nil {
		b.router.AddTo(b.calls)
		b.backend.AddTo(b.calls)
		b.calls[callLinkStep] = b.linkSteps()
	}
	return nil
}

func (b *Broker) metricsEnv() *metrics.Env {
	return &metrics.Env{
		Space:        volumeSpace(b.cfg.Dir),
		Damage:       b.damage,
		Backups:      b.backups,
		NoteBudget:   b.noteBudget,
		Metadata:     b.meta,
		Version:      b.cfg.Version,
		Started:      b.started,
		Router:       b.router,
		Topics:       topics.Visible{Topics: b.topics},
		Cleaner:      b.cleaner,
		Partitions:   b.owner,
		Store:        b.store,
		Links:        b.links,
		Kafka:        b.kafka,
		Events:       b.timeline,
		Shares:       b.shares.Leader.Stats,
		GroupLags:    b.backend.OwnLags,
		Certificates: b.certificates.all,
		AliasOf:      b.aliasOf,
		Logger:       b.log,
	}
}

func (b *Broker) openTrends(context.Context) error {
	trends, err := metrics.OpenTrends(b.metricsEnv(), filepath.Join(b.cfg.Dir, "trends.ring"))
	if err != nil {
		b.log.Warn("there will be no graphs of the last 24 hours", "error", err)
		return nil
	}
	b.trends.Store(trends)
	b.onClose(trends.Close)
	return nil
}
