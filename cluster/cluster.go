// Package cluster tells which brokers are alive and which of them leads each partition. The Kafka handlers, the coordinators
// and the broker's own loops ask it. It does not open or move partitions.
package cluster

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Broker is a live broker.
type Broker struct {
	ID int32
	// Life is one run of the broker: a later run has a higher number. It is 0 with embedded storage.
	Life      int64
	Rack      string // "" for none
	Listeners []Listener
}

// Listener is an address of a broker, as clients are told.
type Listener = meta.Listener

// View is the cluster as this broker knows it. All methods answer at once.
type View interface {
	// Self is the id of this broker.
	Self() int32
	// Brokers lists the live brokers by id.
	Brokers() []Broker
	// Controller is the live broker that registered first. It decides which broker leads which partition.
	Controller() int32
	// Leader returns the broker that leads a partition, and the leader epoch. ok is false if no live broker does.
	Leader(id kafka.PartitionID) (node int32, epoch int32, ok bool)
}

// Alone is the view of a broker with embedded storage: it leads all partitions.
type Alone struct {
	Broker Broker
	Image  func() *meta.Image
}

// Self implements View.
func (a *Alone) Self() int32 { return a.Broker.ID }

// Brokers implements View.
func (a *Alone) Brokers() []Broker { return []Broker{a.Broker} }

// Controller implements View.
func (a *Alone) Controller() int32 { return a.Broker.ID }

// Leader implements View.
func (a *Alone) Leader(id kafka.PartitionID) (node, epoch int32, ok bool) {
	states := a.Image().Partitions[id.Topic]
	if states == nil || id.Partition < 0 || int(id.Partition) >= len(states.List) {
		return -1, -1, false
	}
	return a.Broker.ID, int32(states.List[id.Partition].Epoch), true
}
