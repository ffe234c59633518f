package moves

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/cluster/placement"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object/layout"
)

// returnTime is how long after its own start a controller waits for brokers that it has never seen. After a power failure, all brokers start again, and the
// first one must not take over everything.
const returnTime = 15 * time.Second

// assigner is what a controller must remember. All brokers do, as each can become the controller.
type assigner struct {
	since time.Time // when this broker started
	// seen are the brokers that were registered since, and balanced those that have got their share of the partitions.
	seen, balanced map[int32]bool
}

// Brokers are the members that can lead partitions, as package placement wants them.
func Brokers(members []meta.Member, img *meta.Image) []placement.Broker {
	var list []placement.Broker
	for _, m := range members {
		if len(m.Listeners) > 0 {
			list = append(list, placement.Broker{ID: m.NodeID, Rack: m.Rack, Leaving: m.Leaving || Drained(img, m.NodeID)})
		}
	}
	return list
}

// DrainConfig is the broker config that keeps a broker free of partitions.
const DrainConfig = "hawser.broker.drain"

// Drained reports whether a broker is to lead nothing.
func Drained(img *meta.Image, broker int32) bool {
	return strings.EqualFold(strings.TrimSpace(img.Configs[fmt.Sprint(broker)][DrainConfig]), "true")
}

// Leaders lists all partitions with the brokers that lead them, or are about to.
func Leaders(img *meta.Image, live func(int32) bool) []placement.Partition {
	return leadersOf(img, live, func(topic kafka.TopicID) bool { return img.Topics[topic] != nil }) // a copy moves with its topic
}

func leadersOf(img *meta.Image, live func(int32) bool, wanted func(kafka.TopicID) bool) []placement.Partition {
	var list []placement.Partition
	for topic, states := range img.Partitions {
		if !wanted(topic) {
			continue
		}
		for n := range states.List {
			e := &states.List[n]
			if e.Life == 0 {
				continue // the broker that has its files takes it
			}
			leader := e.Leader
			if e.Target != nil && live(*e.Target) {
				leader = *e.Target
			}
			list = append(list, placement.Partition{ID: kafka.PartitionID{Topic: topic, Partition: int32(n)}, Leader: leader})
		}
	}
	return list
}

// assign stores where partitions are to move. Only the controller does this. It reports whether it must look again later.
func (m *Mover) assign(ctx context.Context, img *meta.Image, members []meta.Member) (later bool, err error) {
	a := &m.assigning
	live := map[int32]bool{}
	for _, member := range members {
		live[member.NodeID], a.seen[member.NodeID] = true, true
	}
	if m.env.View.Controller() != m.env.View.Self() {
		a.balanced = serving(Brokers(members, img)) // the controller does it
		return false, nil
	}
	brokers := Brokers(members, img)
	isLive := func(id int32) bool { return live[id] }
	// The files of deleted topics leave a broker too, but do not count in the balance.
	now, kept := Leaders(img, isLive), leadersOf(img, isLive, img.IsKept)
	if time.Since(a.since) < returnTime {
		known, unseen := len(now)+len(kept), func(p placement.Partition) bool { return !a.seen[p.Leader] }
		now, kept = slices.DeleteFunc(now, unseen), slices.DeleteFunc(kept, unseen)
		later = len(now)+len(kept) < known
	}
	balanced := a.balanced
	moves := append(placement.Evacuate(brokers, now), placement.Evacuate(brokers, kept)...)
	if len(moves) == 0 && !plant.On("move-waits-for-dead-target") {
		moves = stranded(img, live)
	}
	if len(moves) == 0 {
		moves = a.balance(brokers, now)
	}
	if err = m.target(ctx, moves); err != nil {
		a.balanced = balanced
	}
	return later, err
}

// stranded ends the moves to brokers that are gone. A partition that was handed over to one would stay closed.
func stranded(img *meta.Image, live map[int32]bool) (back []placement.Move) {
	for topic, states := range img.Partitions {
		for n := range states.List {
			if e := &states.List[n]; e.Target != nil && !live[*e.Target] && live[e.Leader] {
				back = append(back, placement.Move{ID: kafka.PartitionID{Topic: topic, Partition: int32(n)}, To: e.Leader})
			}
		}
	}
	return back
}

// balance gives brokers their share that have come since.
func (a *assigner) balance(brokers []placement.Broker, now []placement.Partition) []placement.Move {
	before := a.balanced
	a.balanced = serving(brokers)
	for id := range a.balanced {
		if !before[id] {
			return placement.Balance(brokers, now)
		}
	}
	return nil
}

// serving are the brokers that may lead partitions.
func serving(brokers []placement.Broker) map[int32]bool {
	ids := map[int32]bool{}
	for _, b := range brokers {
		if !b.Leaving {
			ids[b.ID] = true
		}
	}
	return ids
}

// target stores the brokers that partitions are to move to.
func (m *Mover) target(ctx context.Context, moves []placement.Move) error {
	to := map[kafka.PartitionID]int32{}
	for _, move := range moves {
		to[move.ID] = move.To
	}
	return m.Move(ctx, to)
}

// Move stores the brokers that partitions are to move to.
func (m *Mover) Move(ctx context.Context, to map[kafka.PartitionID]int32) error {
	ids := slices.Collect(maps.Keys(to))
	decide := func(id kafka.PartitionID, e *meta.Partition) bool {
		target := to[id]
		if e.Leader == target && e.Target == nil || e.Target != nil && *e.Target == target {
			return false
		}
		e.Target = &target
		if e.Leader == target && e.Handover == nil {
			e.Target = nil // it has not left
		}
		return true
	}
	changed, err := m.change(ctx, ids, decide)
	// A topic was deleted meanwhile. Each further attempt has at least one topic less.
	for left := len(ids); kafka.CodeOf(err) == kafka.UnknownTopicID && left > 0; left-- {
		changed, err = m.change(ctx, ids, decide)
	}
	if err != nil {
		return fmt.Errorf("store where partitions move: %w", err)
	}
	if len(changed) > 0 {
		m.log.Info("moving partitions to other brokers", "partitions", len(changed))
	}
	return nil
}

// Cancel ends a move that has not begun.
func (m *Mover) Cancel(ctx context.Context, id kafka.PartitionID) (stopped bool, err error) {
	changed, err := m.change(ctx, []kafka.PartitionID{id}, func(_ kafka.PartitionID, e *meta.Partition) bool {
		if e.Target == nil || e.Handover != nil {
			return false
		}
		e.Target = nil
		return true
	})
	return len(changed) > 0, err
}

// Remove forgets a broker that does not run any more, with what is left of it in the bucket.
func (m *Mover) Remove(ctx context.Context, node int32) error {
	members, revision := m.env.Metadata.MembersAt()
	if err := removable(node, members, m.env.Metadata.Image()); err != nil {
		return err
	}
	// The image can be old, and the broker may only be paused. Once its life has ended and it is not registered, it changes no entry.
	if _, err := m.env.Journal.Sealed(ctx, stream(node), layout.Life(revision)); err != nil {
		return err
	}
	members, img, err := m.env.Metadata.Stored(ctx)
	if err != nil {
		return err
	}
	if err := removable(node, members, img); err != nil && !plant.On("retire-by-old-image") {
		return err
	}
	return m.env.Journal.Retire(ctx, stream(node), layout.Life(revision))
}

// removable returns why the journal of a broker is still needed, or nil.
func removable(node int32, members []meta.Member, img *meta.Image) error {
	for _, member := range members {
		if member.NodeID == node {
			return kafka.Errorf(kafka.InvalidRequest, "Broker %d is running. Stop it first.", node)
		}
	}
	for _, states := range img.Partitions {
		for n := range states.List {
			if states.List[n].Leader == node {
				return kafka.Errorf(kafka.InvalidRequest, "Other brokers are still taking over the partitions of broker %d. Try again in some seconds.", node)
			}
		}
	}
	return nil
}

// Moving returns where a partition is and where it moves to, if it moves.
func (m *Mover) Moving(id kafka.PartitionID) (from, to int32, moves bool) {
	states := m.env.Metadata.Image().Partitions[id.Topic]
	if states == nil || int(id.Partition) >= len(states.List) || states.List[id.Partition].Target == nil {
		return -1, -1, false
	}
	e := &states.List[id.Partition]
	return e.Leader, *e.Target, true
}

// Balance has all brokers lead as many partitions, and returns those that move.
func (m *Mover) Balance(ctx context.Context) (ids []kafka.PartitionID, err error) {
	img := m.env.Metadata.Image()
	members, _ := m.env.Metadata.MembersAt()
	live := map[int32]bool{}
	for _, member := range members {
		live[member.NodeID] = true
	}
	moves := placement.Balance(Brokers(members, img), Leaders(img, func(id int32) bool { return live[id] }))
	for _, move := range moves {
		ids = append(ids, move.ID)
	}
	return ids, m.target(ctx, moves)
}
