package rebalance

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Simple is Kafka's name of the assignor of share groups.
const Simple = "simple"

// sharing has the members of each partition while a share group is assigned. Members are indexes into the wishes.
type sharing struct {
	parts []sharedPartition
	load  []int
}

type sharedPartition struct {
	kafka.PartitionID
	subscribers, members []int
	wanted               int // number of members
}

// assignShared gives each partition to at least one member, and each member at least one partition. With more members than partitions, all
// partitions have the same number of members, so that they are read equally fast.
func assignShared(wishes []wish, counts map[kafka.TopicID]int32, had map[string]Assignment) map[string]Assignment {
	s := keepShared(wishes, counts, had)
	for i := range s.parts {
		for p := &s.parts[i]; len(p.members) < p.wanted; {
			s.add(p, s.idlest(p))
		}
	}
	for range balancePasses {
		if !s.balance() {
			break
		}
	}
	for m := range wishes {
		if s.load[m] == 0 {
			s.employ(m)
		}
	}
	out := blank(wishes)
	for _, p := range s.parts {
		for _, m := range p.members {
			a := out[wishes[m].member]
			a[p.Topic] = append(a[p.Topic], p.Partition)
		}
	}
	return out
}

// keepShared returns all partitions with a subscriber, each with as many of its previous members as it needs.
func keepShared(wishes []wish, counts map[kafka.TopicID]int32, had map[string]Assignment) *sharing {
	s := &sharing{load: make([]int, len(wishes))}
	choice := make([]int, len(wishes)) // the partitions that a member can get
	for m, w := range wishes {
		for _, topic := range w.topics {
			choice[m] += int(counts[topic])
		}
	}
	topics, by := wanted(wishes)
	for _, topic := range topics {
		fewest := max(choice[least(by[topic], choice)], 1)
		for n := range counts[topic] {
			p := sharedPartition{PartitionID: kafka.PartitionID{Topic: topic, Partition: n}, subscribers: by[topic],
				wanted: (len(by[topic]) + fewest - 1) / fewest}
			for _, m := range p.subscribers {
				if len(p.members) < p.wanted && had[wishes[m].member].has(topic, n) {
					s.add(&p, m)
				}
			}
			s.parts = append(s.parts, p)
		}
	}
	return s
}

func (s *sharing) add(p *sharedPartition, m int) {
	p.members = append(p.members, m)
	s.load[m]++
}

// idlest returns the subscriber with the fewest partitions that does not have this one, or -1.
func (s *sharing) idlest(p *sharedPartition) int {
	best := -1
	for _, m := range p.subscribers {
		if (best < 0 || s.load[m] < s.load[best]) && !slices.Contains(p.members, m) {
			best = m
		}
	}
	return best
}

// balance moves partitions away from members that have at least two more than another subscriber.
func (s *sharing) balance() (moved bool) {
	for i := len(s.parts) - 1; i >= 0; i-- {
		p := &s.parts[i]
		for at, from := range p.members {
			if to := s.idlest(p); to >= 0 && s.load[from] > s.load[to]+1 {
				s.load[from]--
				s.load[to]++
				p.members[at], moved = to, true
			}
		}
	}
	return moved
}

// employ adds a member to the partition of its topics that has the fewest members.
func (s *sharing) employ(m int) {
	var best *sharedPartition
	for i := range s.parts {
		if p := &s.parts[i]; (best == nil || len(p.members) < len(best.members)) && slices.Contains(p.subscribers, m) {
			best = p
		}
	}
	if best != nil {
		s.add(best, m)
	}
}
