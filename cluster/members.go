package cluster

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Source has what the brokers agreed on. meta.Meta implements it.
type Source interface {
	Image() *meta.Image
	Members() []meta.Member
}

// Several is the view of a broker that shares a bucket with others.
type Several struct {
	ID     int32
	Source Source
}

// Self implements View.
func (s *Several) Self() int32 { return s.ID }

// Brokers implements View. A broker that has registered but does not serve yet is not listed.
func (s *Several) Brokers() []Broker {
	var list []Broker
	for _, m := range s.Source.Members() {
		if len(m.Listeners) > 0 {
			list = append(list, Broker{ID: m.NodeID, Life: m.Life, Rack: m.Rack, Listeners: m.Listeners})
		}
	}
	slices.SortFunc(list, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// Controller implements View.
func (s *Several) Controller() int32 {
	for _, m := range s.Source.Members() {
		if len(m.Listeners) > 0 {
			return m.NodeID
		}
	}
	return s.ID
}

// Leader implements View. If no live broker leads the partition, it returns the last one that did.
func (s *Several) Leader(id kafka.PartitionID) (node, epoch int32, ok bool) {
	states := s.Source.Image().Partitions[id.Topic]
	if states == nil || id.Partition < 0 || int(id.Partition) >= len(states.List) {
		return -1, -1, false
	}
	entry := &states.List[id.Partition]
	for _, m := range s.Source.Members() {
		if m.NodeID == entry.Leader && m.Life == entry.Life {
			return entry.Leader, int32(entry.Epoch), true
		}
	}
	return entry.Leader, int32(entry.Epoch), false
}

// Find returns the live broker with an ID.
func Find(v View, id int32) (Broker, bool) {
	for _, b := range v.Brokers() {
		if b.ID == id {
			return b, true
		}
	}
	return Broker{}, false
}

// Address returns where clients of a listener reach the broker; ok is false if the broker has no such listener.
func (b *Broker) Address(listener string) (host string, port int32, ok bool) {
	for _, l := range b.Listeners {
		if l.Name == listener {
			return l.Host, l.Port, true
		}
	}
	return "", -1, false
}
