package source

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
)

// probesAtOnce limits how many brokers ProbeBrokers tries at the same time.
const probesAtOnce = 8

// Probe describes a source cluster.
type Probe struct {
	ClusterID string
	Brokers   []Broker // by id
}

// Broker is a broker with its advertised address.
type Broker struct {
	ID      int32
	Address string // host:port as advertised
	Err     error  // set by ProbeBrokers if it cannot be reached
	// WithoutEpochs is set by ProbeBrokers if the broker does not support OffsetForLeaderEpoch.
	WithoutEpochs bool
}

// Probe connects, authenticates, and returns the cluster id and all advertised brokers.
func (c *Cluster) Probe(ctx context.Context) (Probe, error) {
	if c.refused.Swap(false) { // Kafka still answers on connections that have logged in with the old password
		c.mu.Lock()
		peers := maps.Clone(c.peers)
		c.mu.Unlock()
		for address, client := range peers {
			c.drop(address, client)
		}
	}
	answer, err := c.metadata(ctx, []string{})
	if err != nil {
		return Probe{}, err
	}
	p := Probe{ClusterID: kafka.OrEmpty(answer.ClusterID)}
	for _, broker := range answer.Brokers {
		p.Brokers = append(p.Brokers, Broker{ID: broker.NodeID, Address: net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))})
	}
	slices.SortFunc(p.Brokers, func(a, b Broker) int { return int(a.ID) - int(b.ID) })
	return p, nil
}

// sameCluster checks that a broker belongs to the cluster that advertised its address. This is for links that do not know the id of their
// source cluster yet. Later, each connection is checked.
func (c *Cluster) sameCluster(answer *kmsg.MetadataResponse, address string) error {
	c.mu.Lock()
	want := c.id
	c.mu.Unlock()
	if got := kafka.OrEmpty(answer.ClusterID); want != "" && got != want {
		return otherCluster(address, want, got)
	}
	return nil
}

// ProbeBrokers tries to reach each advertised broker, and sets Err and WithoutEpochs. It uses open connections if there are any.
func (c *Cluster) ProbeBrokers(ctx context.Context, brokers []Broker) []Broker {
	tried := slices.Clone(brokers)
	parallel.Do(probesAtOnce, brokers, func(i int, b Broker) {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{}
		resp, err := c.ask(ctx, b.Address, req)
		if err == nil {
			err = c.sameCluster(resp.(*kmsg.MetadataResponse), b.Address)
		}
		tried[i].Err = err
		if err == nil {
			_, offered, err := c.offer(ctx, b.Address, epochsKey)
			tried[i].WithoutEpochs = err == nil && !offered
		}
	})
	return tried
}
