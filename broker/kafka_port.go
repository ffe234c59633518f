package broker

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/handler"
)

func (b *Broker) openKafka(context.Context) error {
	listeners, err := b.listeners()
	if err != nil {
		return err
	}
	find := b.owner.Get
	var moving handler.Moves
	if b.mover != nil {
		find, moving = b.servedPartition, b.mover
	}
	near, stopNear := b.startNearby()
	defer b.onClose(stopNear) // registered last, so it runs before the listeners shut down
	b.kafka = handler.NewServer(handler.Deps{
		ClusterID:     b.ClusterID(),
		NodeID:        b.cfg.NodeID,
		Rack:          b.values.Text("broker.rack"),
		Settings:      kafkaSettings((&configs{b}).values()),
		TopicSettings: func() *handler.Settings { return &b.static().kafka },
		Topics:        topics.Visible{Topics: b.topics},
		Partition:     find,
		Cluster:       b.view,
		Coordinators:  b.topics,
		Moves:         moving,
		Nearby:        near,
		Groups:        b.groups,
		Shares:        &handler.Shares{Leader: b.shares.Leader, States: b.shares.States, Lags: b.backend.ShareLags},
		Configs:       &configs{b},
		ProducerID:    b.ids.Next,
		CommitFirst:   b.bucket != nil,
		LogDir:        handler.LogDir{Path: b.cfg.Dir, Space: volumeSpace(b.cfg.Dir)},
		Mirrors:       &mirrors{b},
		Clients:       movingClients{b.links, b},
		Peers:         b.allLinks,
		Calls:         b.calls,
		OffsetsSet:    b.links.OffsetsSet,
		Transactions:  transactions{b.txns},
		Authorizer:    b.authorizer(),
		Closed:        b.closed,
		CheckPass:     b.checkPass,
		StandsByFor:   b.standsByFor,
		Security:      b.keeper,
		Quotas:        auth.NewLimiter(b.meta.Image, limiterConfig(b.values)),
		Audit:         b.recordCommand,
		Observe:       b.cfg.clone.observer(),
		Logger:        b.log,
		LogLevel:      b.cfg.LogLevel,

		StoppedBrokers:    b.meta.StoppedMembers,
		CheckTopicConfigs: b.checkTopicConfigs,
		TookOver:          b.tookOver,
	})
	b.listening, b.first = listeners, listeners[0].Name
	for _, l := range listeners {
		l.Bind = b.cfg.Machine.Listen
		if err := b.kafka.Listen(l); err != nil {
			return portTaken(err, "--kafka (or listeners)")
		}
	}
	b.bound.Store(b.kafka)
	go func() { b.failed <- b.kafka.Serve() }()
	b.onClose(func() error {
		stop, cancel := context.WithTimeout(context.Background(), drainTime)
		defer cancel()
		b.kafka.Shutdown(stop)
		return nil
	})
	return nil
}

// boundListeners returns the Kafka listeners as NAME://host:port, separated by commas.
func (b *Broker) boundListeners() string {
	var list []string
	for _, l := range b.listening {
		list = append(list, l.Name+"://"+b.kafka.Addr(l.Name))
	}
	return strings.Join(list, ",")
}

// advertised splits --advertise; empty parts mean what is bound.
func advertised(address string) (host string, port int32, err error) {
	if address == "" {
		return "", 0, nil
	}
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, fmt.Errorf("--advertise %q is not valid. Use the HOST:PORT that clients connect to: %w", address, err)
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("--advertise %q is not valid. The port must be a number up to 65535", address)
	}
	return host, int32(n), nil
}
