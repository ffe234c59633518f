package rebalance

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// The server-side assignors, by Kafka's names.
const (
	Uniform = "uniform" // balanced and sticky; the default
	Range   = "range"   // consecutive partitions of each topic to each member, and the same numbers of topics with equal partition counts
)

// KnownAssignor reports whether a member can request the assignor.
func KnownAssignor(name string) bool { return name == Uniform || name == Range }

// wish has what a member can get.
type wish struct {
	member string
	order  string // instance id or member id; members are processed in this order
	topics []kafka.TopicID
}

// assign distributes the partitions of the topics to the members that subscribe to them. had is the previous assignment.
func assign(assignor string, wishes []wish, counts map[kafka.TopicID]int32, had map[string]Assignment) map[string]Assignment {
	slices.SortFunc(wishes, func(a, b wish) int { return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(a.member, b.member)) })
	switch assignor {
	case Range:
		return assignRange(wishes, counts)
	case Simple:
		return assignShared(wishes, counts, had)
	}
	return assignUniform(wishes, counts, had)
}

// wanted returns the subscribers of each topic, as indexes into wishes, and the topics in a fixed order.
func wanted(wishes []wish) ([]kafka.TopicID, map[kafka.TopicID][]int) {
	by := map[kafka.TopicID][]int{}
	for i, w := range wishes {
		for _, topic := range w.topics {
			by[topic] = append(by[topic], i)
		}
	}
	topics := slices.SortedFunc(maps.Keys(by), func(x, y kafka.TopicID) int { return slices.Compare(x[:], y[:]) })
	return topics, by
}

func assignRange(wishes []wish, counts map[kafka.TopicID]int32) map[string]Assignment {
	out := blank(wishes)
	topics, by := wanted(wishes)
	for _, topic := range topics {
		members, n := by[topic], int(counts[topic])
		each, more := n/len(members), n%len(members)
		next := 0
		for i, m := range members {
			take := each
			if i < more {
				take++
			}
			for range take {
				out[wishes[m].member][topic] = append(out[wishes[m].member][topic], int32(next))
				next++
			}
		}
	}
	return out
}

func blank(wishes []wish) map[string]Assignment {
	out := make(map[string]Assignment, len(wishes))
	for _, w := range wishes {
		out[w.member] = Assignment{}
	}
	return out
}

// piece is one partition with its new owner.
type piece struct {
	topic     kafka.TopicID
	partition int32
	owner     int // index into wishes; -1 for none yet
}

// balancePasses limits how often all partitions are checked for a better owner. If all members subscribe to the same topics, two
// passes are enough.
const balancePasses = 8

// assignUniform leaves partitions where they are if the distribution is even. It gives free partitions to the member with the
// fewest, and then moves partitions from members that have at least two more than another subscriber.
func assignUniform(wishes []wish, counts map[kafka.TopicID]int32, had map[string]Assignment) map[string]Assignment {
	topics, by := wanted(wishes)
	pieces, load := keep(wishes, topics, by, counts, had)
	for i := range pieces {
		if p := &pieces[i]; p.owner < 0 {
			p.owner = least(by[p.topic], load)
			load[p.owner]++
		}
	}
	for range balancePasses {
		moved := false
		for i := len(pieces) - 1; i >= 0; i-- { // the first ones stay
			p := &pieces[i]
			if to := least(by[p.topic], load); load[p.owner] > load[to]+1 {
				load[p.owner]--
				load[to]++
				p.owner, moved = to, true
			}
		}
		if !moved {
			break
		}
	}
	out := blank(wishes)
	for _, p := range pieces {
		a := out[wishes[p.owner].member]
		a[p.topic] = append(a[p.topic], p.partition)
	}
	return out
}

// keep returns all partitions with a subscriber, with their previous owner if it still subscribes to them.
func keep(wishes []wish, topics []kafka.TopicID, by map[kafka.TopicID][]int, counts map[kafka.TopicID]int32,
	had map[string]Assignment) ([]piece, []int) {
	var pieces []piece
	load := make([]int, len(wishes))
	for _, topic := range topics {
		first := len(pieces)
		for p := range counts[topic] {
			pieces = append(pieces, piece{topic, p, -1})
		}
		for _, m := range by[topic] {
			for _, p := range had[wishes[m].member][topic] {
				if p >= 0 && p < counts[topic] && pieces[first+int(p)].owner < 0 {
					pieces[first+int(p)].owner = m
					load[m]++
				}
			}
		}
	}
	return pieces, load
}

// least returns the member with the fewest partitions, the first one of equals.
func least(members []int, load []int) int {
	best := members[0]
	for _, m := range members[1:] {
		if load[m] < load[best] {
			best = m
		}
	}
	return best
}
