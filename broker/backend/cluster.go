package backend

import (
	"context"
	"crypto/ed25519"
	"strconv"

	"github.com/hawserio/hawser/cluster/moves"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest"
)

// restCluster implements rest.Cluster.
type restCluster struct{ b *Backend }

func (c *restCluster) ID() string { return c.b.Metadata.Image().Cluster.ID }

func (c *restCluster) Controller() int32 {
	if c.b.Router.View != nil {
		return c.b.Router.View.Controller()
	}
	return c.b.Router.Self
}

func (c *restCluster) ReportKey() ed25519.PublicKey {
	return c.b.Metadata.SigningKey().Public().(ed25519.PublicKey)
}

// Brokers lists the running brokers, with their addresses on the first listener of this broker.
func (c *restCluster) Brokers() []rest.Broker {
	img := c.b.Metadata.Image()
	if c.b.Router.View == nil {
		_, host, port := c.b.Listener()
		count := 0
		for _, topic := range img.Topics {
			count += int(topic.Partitions)
		}
		return []rest.Broker{{ID: c.b.Router.Self, Host: host, Port: port, Rack: c.b.Values.Text("broker.rack"), State: "RUNNING",
			Version: c.b.Version, Partitions: int32(count)}}
	}
	counts := map[int64]int32{}
	for id, states := range img.Partitions {
		if img.Topics[id] == nil {
			continue
		}
		for n := range states.List {
			counts[states.List[n].Life]++
		}
	}
	first, _, _ := c.b.Listener()
	var list []rest.Broker
	for _, m := range c.b.Metadata.Members() {
		b := rest.Broker{ID: m.NodeID, Rack: m.Rack, Version: m.Version, Partitions: counts[m.Life], State: "RUNNING"}
		for _, l := range m.Listeners {
			if l.Name == first {
				b.Host, b.Port = l.Host, l.Port
			}
		}
		switch {
		case !c.b.Metadata.Registration().Alive(): // the list of members is old
			b.State = "UNKNOWN"
		case len(m.Listeners) == 0:
			b.State = "STARTING"
		case m.Leaving:
			b.State = "STOPPING"
		case moves.Drained(img, m.NodeID) && b.Partitions > 0:
			b.State = "DRAINING"
		case moves.Drained(img, m.NodeID):
			b.State = "DRAINED"
		}
		list = append(list, b)
	}
	return list
}

var errAlone error = kafka.Errorf(kafka.InvalidRequest, "This cluster has one broker, which has all partitions. Start other brokers with the same "+
	"bucket first.")

// DrainBroker implements rest.Cluster.
func (c *restCluster) DrainBroker(ctx context.Context, id int32, on bool) error {
	if c.b.Mover == nil || on && !c.b.HasOther(id) {
		return errAlone
	}
	return c.b.Configs.Update(ctx, strconv.Itoa(int(id)), func(set map[string]string) (map[string]string, error) {
		if set == nil {
			set = map[string]string{}
		}
		delete(set, moves.DrainConfig)
		if on {
			set[moves.DrainConfig] = "true"
		}
		return set, nil
	})
}

// RemoveBroker implements rest.Cluster.
func (c *restCluster) RemoveBroker(ctx context.Context, id int32) error {
	switch {
	case c.b.Mover == nil && id == c.b.Router.Self:
		return kafka.Errorf(kafka.InvalidRequest, "Broker %d is the only broker of this cluster, so it cannot be removed.", id)
	case c.b.Mover == nil:
		return kafka.Errorf(kafka.InvalidRequest, "Broker %d is not part of this cluster, so there is nothing to remove. The only broker is %d.",
			id, c.b.Router.Self)
	}
	if err := c.b.Mover.Remove(ctx, id); err != nil {
		return err
	}
	if err := c.b.Metadata.ForgetMember(ctx, id); err != nil {
		return err
	}
	return c.b.Configs.Update(ctx, strconv.Itoa(int(id)), func(map[string]string) (map[string]string, error) { return nil, nil })
}
