package rebalance

import (
	"crypto/sha256"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// A streams group keeps its tasks in an Assignment, so that it shares the reconciliation of consumer groups. Where those have a topic ID, it has a
// key for the subtopology and the role.

// Role is what a member does with a task.
type Role byte

// The roles. No member gets warm-up tasks.
const (
	Active  Role = iota // processes the records
	Standby             // keeps a copy of the state
)

// TaskKey returns the key of the tasks of a subtopology in an Assignment.
func TaskKey(subtopology string, role Role) (key kafka.TopicID) {
	sum := sha256.Sum256([]byte(subtopology))
	copy(key[:], sum[:])
	return inRole(key, role)
}

func roleOf(key kafka.TopicID) Role { return Role(key[0]) }

func inRole(key kafka.TopicID, role Role) kafka.TopicID {
	key[0] = byte(role)
	return key
}

// Tasks are tasks of one subtopology.
type Tasks struct {
	Subtopology string
	Partitions  []int32
}

// Tasks returns the tasks that an assignment has in one role.
func (t *Topology) Tasks(a Assignment, role Role) (list []Tasks) {
	if t == nil || len(a) == 0 {
		return nil
	}
	for _, s := range t.Subtopologies {
		if partitions := a[TaskKey(s.ID, role)]; len(partitions) > 0 {
			list = append(list, Tasks{s.ID, partitions})
		}
	}
	return list
}

// holds reports whether the member has a task, or must still revoke it.
func (m *ConsumerMember) holds(key kafka.TopicID, p int32) bool {
	return m.Assigned.has(key, p) || m.Revoking.has(key, p)
}

// blocker returns the test whether a member must wait for a partition or task, because another one has it.
func (d *draft) blocker(m *ConsumerMember) func(key kafka.TopicID, p int32) bool {
	owned := func(key kafka.TopicID, p int32) bool {
		owner := d.owners[key][p]
		return owner != "" && owner != m.ID
	}
	if d.kind != KindStreams {
		return owned
	}
	// The threads of a process share its state directory, so only one of them can have a task, in any role.
	var siblings []*ConsumerMember
	for _, other := range d.members {
		if other.ID != m.ID && other.Process.ID == m.Process.ID {
			siblings = append(siblings, other)
		}
	}
	return func(key kafka.TopicID, p int32) bool {
		return roleOf(key) == Active && owned(key, p) || slices.ContainsFunc(siblings, func(other *ConsumerMember) bool {
			return other.holds(inRole(key, Active), p) || other.holds(inRole(key, Standby), p)
		})
	}
}

// changeRoles lets a member change the role of a task in one step. If it revoked the task first, it would close the stores, and lose those in memory.
// A standby task stays until the member can have the active one.
func (s *step) changeRoles(target Assignment) {
	var promoted []kafka.PartitionID
	for key, list := range s.revoking {
		for _, p := range list {
			switch {
			case roleOf(key) == Standby && target.has(inRole(key, Active), p):
				promoted = append(promoted, kafka.PartitionID{Topic: key, Partition: p})
			case roleOf(key) == Active && s.taken.has(inRole(key, Standby), p):
				s.taken.remove(inRole(key, Standby), p)
				s.kept.add(inRole(key, Standby), p)
			}
		}
	}
	for _, task := range promoted {
		s.revoking.remove(task.Topic, task.Partition)
	}
	for _, task := range promoted {
		if s.mustRevoke() || !s.taken.has(inRole(task.Topic, Active), task.Partition) {
			s.kept.add(task.Topic, task.Partition)
		}
	}
}

// missedRoleChange reports whether the member still has a task that it must revoke, but in its earlier role.
func (s *step) missedRoleChange() bool {
	for key, list := range s.revoking {
		other := inRole(key, Standby-roleOf(key))
		if slices.ContainsFunc(list, func(p int32) bool { return s.owned.has(other, p) && !s.kept.has(other, p) }) {
			return true
		}
	}
	return false
}

// covered returns what a member can still have if it has missed the response with its assignment. That includes the standby tasks that it has promoted.
func (g *Consumer) covered(m *ConsumerMember) Assignment {
	if g.kind != KindStreams {
		return m.Assigned
	}
	all := Assignment{}
	for key, list := range m.Assigned {
		all.addAll(Assignment{key: list, inRole(key, Standby): list})
	}
	return all
}

// noteSince records in which epoch the member has got each of its active tasks.
func (c *Current) noteSince(before map[kafka.PartitionID]int32) {
	c.Since = map[kafka.PartitionID]int32{}
	for _, held := range []Assignment{c.Assigned, c.Revoking} {
		for key, list := range held {
			for _, p := range list {
				task := kafka.PartitionID{Topic: key, Partition: p}
				if since, ok := before[task]; ok {
					c.Since[task] = since
				} else if roleOf(key) == Active {
					c.Since[task] = c.Epoch
				}
			}
		}
	}
}

// HadSince reports whether a member of a streams group has had the task of a partition ever since an earlier epoch. It can then commit with that
// epoch. Otherwise, each rebalance would abort the transactions of tasks that do not move.
func (g *Consumer) HadSince(member string, epoch int32, tp kafka.TopicPartition) bool {
	m := g.members[member]
	if m == nil || g.topology == nil || epoch > m.Epoch {
		return false
	}
	return slices.ContainsFunc(g.topology.Subtopologies, func(s Subtopology) bool {
		if !slices.Contains(s.Inputs(), tp.Topic) {
			return false
		}
		since, ok := m.Since[kafka.PartitionID{Topic: TaskKey(s.ID, Active), Partition: tp.Partition}]
		return ok && since <= epoch
	})
}
