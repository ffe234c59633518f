package moves

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// situation is what a plan depends on.
type situation struct {
	self int32
	life int64
	img  *meta.Image
	live map[int32]int64 // the lives of the registered brokers, by ID
	open func(kafka.PartitionID) bool
}

// steps is what this broker has to do for the stored entries to be true.
type steps struct {
	// claims are partitions of earlier lives of this broker.
	claims []kafka.PartitionID
	// returns were handed over, but are to stay here.
	returns []kafka.PartitionID
	// takeovers are partitions of brokers that are gone, by their IDs.
	takeovers map[int32][]kafka.PartitionID
	// adopts are partitions that other brokers have handed over, by what they left.
	adopts map[string][]kafka.PartitionID
	// opens are topics with partitions that are held and not open.
	opens []kafka.TopicID
	// releases are partitions that are to move to another live broker.
	releases []kafka.PartitionID
}

// handovers lists the keys of adopts in the order of their partitions. The keys are random, and a simulation must be repeatable.
func (do *steps) handovers() []string {
	byID := func(a, b kafka.PartitionID) int {
		return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
	}
	return slices.SortedFunc(maps.Keys(do.adopts), func(a, b string) int {
		return byID(slices.MinFunc(do.adopts[a], byID), slices.MinFunc(do.adopts[b], byID))
	})
}

// plan compares the entries of all partitions with what this broker has.
func plan(s *situation) steps {
	do := steps{takeovers: map[int32][]kafka.PartitionID{}, adopts: map[string][]kafka.PartitionID{}}
	busy := map[int32]bool{} // brokers that have not yet taken what this one has handed over
	for topic, states := range s.img.Partitions {
		closed := false
		for n := range states.List {
			e, id := &states.List[n], kafka.PartitionID{Topic: topic, Partition: int32(n)}
			switch {
			case e.Life == s.life:
				closed = s.own(&do, e, id) || closed
				if e.Handover != nil && e.Target != nil {
					busy[*e.Target] = true
				}
			case e.Leader == s.self && e.Life < s.life, e.Life == 0: // 0: it was moved into the bucket, and no broker has started since
				do.claims = append(do.claims, id)
			case e.Leader != s.self && e.Target != nil && *e.Target == s.self:
				s.other(&do, e, id)
			}
		}
		if closed && s.img.Topics[topic] != nil {
			do.opens = append(do.opens, topic)
		}
	}
	// A partition waits for its turn while it is still open.
	do.releases = slices.DeleteFunc(do.releases, func(id kafka.PartitionID) bool { return busy[*entry(s.img, id).Target] })
	return do
}

// own plans for a partition that this life has. It reports whether the partition must be opened.
func (s *situation) own(do *steps, e *meta.Partition, id kafka.PartitionID) (closed bool) {
	leaves := e.Target != nil && *e.Target != s.self
	switch {
	case e.Handover != nil:
		if !leaves {
			do.returns = append(do.returns, id)
		}
	case leaves && s.live[*e.Target] != 0:
		do.releases = append(do.releases, id)
	default:
		return !s.open(id)
	}
	return false
}

// other plans for a partition that another broker had and this one is to get.
func (s *situation) other(do *steps, e *meta.Partition, id kafka.PartitionID) {
	switch life, alive := s.live[e.Leader]; {
	case !alive:
		do.takeovers[e.Leader] = append(do.takeovers[e.Leader], id)
	case life == e.Life && e.Handover != nil:
		do.adopts[string(e.Handover)] = append(do.adopts[string(e.Handover)], id)
	}
}
