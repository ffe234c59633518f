// Package placement decides which broker leads which partition. All brokers read the same bucket, so each partition has one leader and no
// other replicas. The rules are: brokers lead equally many partitions, also of each topic, and a topic is spread over racks. A plan never
// moves more partitions than it must.
package placement

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Broker is a live broker.
type Broker struct {
	ID   int32
	Rack string // "" for none
	// Leaving is set for a broker that is to lead nothing: it is drained or shuts down.
	Leaving bool
}

// Partition is a partition and its leader, or the broker that it already moves to.
type Partition struct {
	ID     kafka.PartitionID
	Leader int32
}

// Move says which broker is to lead a partition.
type Move struct {
	ID kafka.PartitionID
	To int32
}

// load counts the partitions that each broker and each rack has.
type load struct {
	brokers []Broker // those that may lead, by id
	racks   map[int32]string
	total   map[int32]int
	topics  map[kafka.TopicID]*spread
}

// spread is how many partitions of one topic each broker and each rack has.
type spread struct {
	brokers map[int32]int
	racks   map[string]int
}

func newLoad(brokers []Broker, now []Partition) *load {
	l := &load{racks: map[int32]string{}, total: map[int32]int{}, topics: map[kafka.TopicID]*spread{}}
	for _, b := range brokers {
		if !b.Leaving {
			l.brokers = append(l.brokers, b)
			l.racks[b.ID] = b.Rack
		}
	}
	slices.SortFunc(l.brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	for _, p := range now {
		if l.mayLead(p.Leader) {
			l.add(p.ID.Topic, p.Leader, 1)
		}
	}
	return l
}

func (l *load) mayLead(broker int32) bool {
	_, is := l.racks[broker]
	return is
}

func (l *load) of(topic kafka.TopicID) *spread {
	s := l.topics[topic]
	if s == nil {
		s = &spread{brokers: map[int32]int{}, racks: map[string]int{}}
		l.topics[topic] = s
	}
	return s
}

func (l *load) add(topic kafka.TopicID, broker int32, n int) {
	l.total[broker] += n
	s := l.of(topic)
	s.brokers[broker] += n
	s.racks[l.racks[broker]] += n
}

// best is the broker that should lead one more partition of the topic. There must be one.
func (l *load) best(topic kafka.TopicID) int32 {
	s := l.of(topic)
	return slices.MinFunc(l.brokers, func(a, b Broker) int {
		return cmp.Or(
			cmp.Compare(s.brokers[a.ID], s.brokers[b.ID]),
			cmp.Compare(s.racks[a.Rack], s.racks[b.Rack]),
			cmp.Compare(l.total[a.ID], l.total[b.ID]),
			cmp.Compare(a.ID, b.ID))
	}).ID
}

// New returns the leaders of count partitions that a topic gets in addition. It returns nil if no broker may lead.
func New(brokers []Broker, now []Partition, topic kafka.TopicID, count int32) []int32 {
	l := newLoad(brokers, now)
	if len(l.brokers) == 0 {
		return nil
	}
	leaders := make([]int32, count)
	for i := range leaders {
		leaders[i] = l.best(topic)
		l.add(topic, leaders[i], 1)
	}
	return leaders
}

// Evacuate moves the partitions whose leader is not alive or is leaving, and no others. It returns nil if no broker may lead.
func Evacuate(brokers []Broker, now []Partition) []Move {
	// The controller asks after each change of the metadata, and usually nothing has to move.
	if empty := newLoad(brokers, nil); !slices.ContainsFunc(now, func(p Partition) bool { return !empty.mayLead(p.Leader) }) {
		return nil
	}
	l := newLoad(brokers, now)
	if len(l.brokers) == 0 {
		return nil
	}
	var moves []Move
	for _, p := range sorted(now) {
		if l.mayLead(p.Leader) {
			continue
		}
		to := l.leastLoaded(p.ID.Topic)
		l.add(p.ID.Topic, to, 1)
		moves = append(moves, Move{p.ID, to})
	}
	return moves
}

// leastLoaded is the broker that takes over a partition: here the load of the brokers comes first, as many partitions move at once.
func (l *load) leastLoaded(topic kafka.TopicID) int32 {
	s := l.of(topic)
	return slices.MinFunc(l.brokers, func(a, b Broker) int {
		return cmp.Or(
			cmp.Compare(l.total[a.ID], l.total[b.ID]),
			cmp.Compare(s.brokers[a.ID], s.brokers[b.ID]),
			cmp.Compare(s.racks[a.Rack], s.racks[b.Rack]),
			cmp.Compare(a.ID, b.ID))
	}).ID
}

// Balance returns the fewest moves after which no broker leads more than one partition more than another. All partitions that have a
// leader which may lead count; the others are left to Evacuate.
func Balance(brokers []Broker, now []Partition) []Move {
	l := newLoad(brokers, now)
	if len(l.brokers) == 0 {
		return nil
	}
	has := map[int32][]Partition{}
	sum := 0
	for _, p := range sorted(now) {
		if l.mayLead(p.Leader) {
			has[p.Leader] = append(has[p.Leader], p)
			sum++
		}
	}
	wanted := l.shares(sum)
	var moves []Move
	for _, from := range l.brokers {
		enough := sum
		for l.total[from.ID] > wanted[from.ID] {
			to := slices.MaxFunc(l.brokers, func(a, b Broker) int {
				return cmp.Or(cmp.Compare(wanted[a.ID]-l.total[a.ID], wanted[b.ID]-l.total[b.ID]), cmp.Compare(b.ID, a.ID))
			}).ID
			var i int
			i, enough = l.pick(has[from.ID], from.ID, to, enough)
			p := has[from.ID][i]
			has[from.ID] = slices.Delete(has[from.ID], i, i+1)
			l.add(p.ID.Topic, from.ID, -1)
			l.add(p.ID.Topic, to, 1)
			moves = append(moves, Move{p.ID, to})
		}
	}
	return moves
}

// shares is how many partitions each broker should lead. Those that have the most already get what is left over.
func (l *load) shares(sum int) map[int32]int {
	byLoad := slices.Clone(l.brokers)
	slices.SortStableFunc(byLoad, func(a, b Broker) int { return cmp.Compare(l.total[b.ID], l.total[a.ID]) })
	shares := map[int32]int{}
	for i, b := range byLoad {
		shares[b.ID] = sum / len(byLoad)
		if i < sum%len(byLoad) {
			shares[b.ID]++
		}
	}
	return shares
}

// pick chooses a partition whose move spreads its topic best, and returns how much better. It takes the first one that is good enough, so
// that thousands of moves do not look at all partitions each.
func (l *load) pick(list []Partition, from, to int32, enough int) (best, gain int) {
	for i, p := range list {
		s := l.of(p.ID.Topic)
		g := s.brokers[from] - s.brokers[to]
		if i == 0 || g > gain {
			best, gain = i, g
		}
		if gain >= enough {
			break
		}
	}
	return best, gain
}

// sorted makes a plan depend on what there is, and not on the order in which it is listed.
func sorted(now []Partition) []Partition {
	return slices.SortedFunc(slices.Values(now), func(a, b Partition) int {
		return cmp.Or(slices.Compare(a.ID.Topic[:], b.ID.Topic[:]), cmp.Compare(a.ID.Partition, b.ID.Partition))
	})
}
