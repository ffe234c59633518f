package handler

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// Coordinators says which partition of its coordinator's topic a group or a transactional ID belongs to. It is for several brokers.
type Coordinators interface {
	// Group makes the topic if it does not exist.
	Group(ctx context.Context, group string) (kafka.PartitionID, error)
	Transaction(ctx context.Context, transactionalID string) (kafka.PartitionID, error)
}

// Moves changes which brokers lead partitions.
type Moves interface {
	// Move stores where partitions are to move. Their brokers do it then.
	Move(ctx context.Context, to map[kafka.PartitionID]int32) error
	// Cancel ends a move that has not begun.
	Cancel(ctx context.Context, id kafka.PartitionID) (stopped bool, err error)
	Moving(id kafka.PartitionID) (from, to int32, moves bool)
	// Balance has all brokers lead as many partitions, and returns those that move.
	Balance(ctx context.Context) ([]kafka.PartitionID, error)
}

// node is a broker as clients of one listener see it.
type node struct {
	id   int32
	host string
	port int32
	rack *string
}

// me is this broker.
func (c *call) me() (n node) {
	n.id, n.host, n.port, n.rack = c.self(c.listener)
	return n
}

// nodes lists the live brokers by ID, those that have the listener that the request came in on.
func (c *call) nodes() []node {
	if c.Cluster == nil {
		return []node{c.me()}
	}
	var list []node
	for _, b := range c.Cluster.Brokers() {
		if n, ok := c.nodeOf(b); ok {
			list = append(list, n)
		}
	}
	if len(list) == 0 {
		return []node{c.me()} // it is starting
	}
	return list
}

func (c *call) nodeOf(b cluster.Broker) (node, bool) {
	if b.ID == c.NodeID {
		return c.me(), true
	}
	host, port, ok := b.Address(c.listener.Name)
	n := node{id: b.ID, host: host, port: port}
	if b.Rack != "" {
		n.rack = &b.Rack
	}
	return n, ok
}

// node finds a live broker.
func (c *call) node(id int32) (node, bool) {
	if id == c.NodeID {
		return c.me(), true
	}
	if c.Cluster != nil {
		if b, ok := cluster.Find(c.Cluster, id); ok {
			return c.nodeOf(b)
		}
	}
	return node{}, false
}

func hasNode(list []node, id int32) bool {
	return slices.ContainsFunc(list, func(n node) bool { return n.id == id })
}

// controllerAmong returns the broker to which clients send admin requests. Every broker handles them, so another one stands in for a
// controller that the client cannot reach. The list must not be empty.
func (s *Server) controllerAmong(list []node) int32 {
	if s.Cluster != nil {
		if id := s.Cluster.Controller(); hasNode(list, id) {
			return id
		}
	}
	return list[0].id
}

// leader returns the broker that leads a partition, for an answer that tells a client that it asked the wrong one.
func (c *call) leader(id kafka.PartitionID, p *partition.Partition) (leader node, epoch int32, ok bool) {
	if c.away {
		return node{}, -1, false
	}
	if p != nil && (c.Cluster == nil || p.Err() == nil) {
		return c.me(), int32(p.Offsets().Epoch), true
	}
	if c.Cluster == nil {
		return node{}, -1, false
	}
	at, epoch, ok := c.Cluster.Leader(id)
	if ok && at != c.NodeID {
		leader, ok = c.node(at)
		return leader, epoch, ok
	}
	return node{}, -1, false // it is on its way
}

// placed is where a partition is, as metadata says it.
type placed struct {
	leader, epoch          int32
	replicas, isr, offline []int32
}

// places finds where partitions are, for one request.
type places struct {
	*call
	listed []node  // the brokers that the client can reach
	live   []int32 // the brokers that may be named as replicas
	// stopped are those that do not run. As in Kafka, they count as registered until they are removed.
	stopped []int32
	racks   map[int32]string
	lists   map[[2]int32][]int32 // replicas, by leader and their number
}

func (c *call) places() *places {
	pl := &places{call: c, listed: c.nodes(), lists: map[[2]int32][]int32{}}
	if c.Cluster == nil {
		pl.live = []int32{c.NodeID}
		return pl
	}
	pl.racks = map[int32]string{}
	for _, b := range c.Cluster.Brokers() {
		pl.live, pl.racks[b.ID] = append(pl.live, b.ID), b.Rack
	}
	for _, b := range c.stoppedBrokers() {
		if !slices.Contains(pl.live, b.ID) {
			pl.stopped = append(pl.stopped, b.ID)
		}
	}
	return pl
}

func (c *call) stoppedBrokers() (list []cluster.Broker) {
	if c.StoppedBrokers != nil {
		for _, m := range c.StoppedBrokers() {
			list = append(list, cluster.Broker{ID: m.NodeID, Rack: m.Rack, Listeners: m.Listeners})
		}
	}
	return list
}

// led is a partition with a leader. If too few brokers run, stopped ones fill its replicas, so that tools see the same replication factor.
func (pl *places) led(t *meta.Topic, leader, epoch int32) placed {
	nodes := pl.replicas(leader, t)
	at := placed{leader: leader, epoch: epoch, replicas: nodes, isr: nodes}
	for _, id := range pl.stopped {
		if len(at.replicas) < int(t.ReplicationFactor) && id != leader {
			at.replicas, at.offline = append(slices.Clip(at.replicas), id), append(at.offline, id)
		}
	}
	return at
}

// of says where a partition is. It names no leader that the client cannot reach: one that lacks the listener, or has just registered.
func (pl *places) of(t *meta.Topic, number int32) (placed, int16) {
	at, code := pl.find(t, number)
	switch {
	case code != 0 || hasNode(pl.listed, at.leader):
		return at, code
	case slices.Contains(pl.live, at.leader):
		return leaderless(at.leader), int16(kafka.ListenerNotFound)
	}
	return leaderless(at.leader), int16(kafka.LeaderNotAvailable)
}

// find says where a partition is. Without a leader, the code is LEADER_NOT_AVAILABLE.
func (pl *places) find(t *meta.Topic, number int32) (placed, int16) {
	id := kafka.PartitionID{Topic: t.ID, Partition: number}
	if open := pl.Partition(id); open != nil && open.Err() == nil {
		return pl.led(t, pl.NodeID, int32(open.Offsets().Epoch)), 0
	}
	last := pl.NodeID
	if pl.Cluster != nil {
		leader, epoch, ok := pl.Cluster.Leader(id)
		if ok && leader != pl.NodeID {
			return pl.led(t, leader, epoch), 0
		}
		last = leader
	}
	return leaderless(last), int16(kafka.LeaderNotAvailable)
}

// leaderless is a partition whose last leader is unavailable.
func leaderless(last int32) placed {
	nodes := []int32{last}
	return placed{leader: -1, epoch: -1, replicas: nodes, offline: nodes}
}

// replicas is the leader and as many others as the topic was created with. All brokers can read all records, so any of them can take over.
// Each rack gets a replica before any gets a second one, so that consumers find one in their rack.
func (pl *places) replicas(leader int32, t *meta.Topic) []int32 {
	key := [2]int32{leader, int32(t.ReplicationFactor)}
	if list := pl.lists[key]; list != nil {
		return list
	}
	list := []int32{leader}
	begin := 0
	for i, id := range pl.live {
		if id == leader {
			begin = i
		}
	}
	for _, newRack := range []bool{true, false} {
		for i := 1; i < len(pl.live) && len(list) < int(t.ReplicationFactor); i++ {
			id := pl.live[(begin+i)%len(pl.live)]
			if !slices.ContainsFunc(list, func(other int32) bool { return other == id || newRack && pl.racks[other] == pl.racks[id] }) {
				list = append(list, id)
			}
		}
	}
	pl.lists[key] = list
	return list
}
