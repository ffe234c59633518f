package apps

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/kafka"
)

// Flink's exactly-once sink takes the transactional ID PREFIX-SUBTASK-N for checkpoint N, and initializes the next one before it commits. A job
// that starts from that checkpoint repeats the commit, unless the transaction had no records.

// SinkID is a transactional ID of that form.
type SinkID struct {
	Prefix              string
	Subtask, Checkpoint uint64
}

// ParseSinkID returns false for an ID of another form.
func ParseSinkID(id string) (_ SinkID, ok bool) {
	rest, checkpoint, hasCheckpoint := cutNumber(id)
	prefix, subtask, hasSubtask := cutNumber(rest)
	return SinkID{prefix, subtask, checkpoint}, hasCheckpoint && hasSubtask
}

func cutNumber(id string) (rest string, n uint64, ok bool) {
	at := strings.LastIndexByte(id, '-')
	n, err := strconv.ParseUint(id[at+1:], 10, 63)
	return id[:max(at, 0)], n, at > 0 && err == nil
}

// SinkUse is the last change of such an ID.
type SinkUse struct {
	Checkpoint uint64
	AtMs       int64 // 0 for none
	Producer   kafka.ProducerID
	Open       bool
}

func (u SinkUse) orLater(other SinkUse) SinkUse {
	if cmp.Or(cmp.Compare(other.AtMs, u.AtMs), cmp.Compare(other.Checkpoint, u.Checkpoint)) > 0 {
		return other
	}
	return u
}

// Subtask has the newest ID of a subtask whose transaction is open or committed, and the newest one without a transaction.
type Subtask struct{ Written, Unused SinkUse }

// isPending reports whether no checkpoint has followed that of the last records. The numbers alone do not tell: a job also initializes IDs
// ahead when it starts, and those of the checkpoints that it skips.
func (s Subtask) isPending() bool {
	followed := s.Unused.AtMs > s.Written.AtMs && s.Unused.Checkpoint != s.Written.Checkpoint+1
	return s.Written.AtMs != 0 && (s.Written.Open || !followed)
}

// Sinks has subtasks by prefix and number. Its size does not grow with the number of checkpoints.
type Sinks map[string]map[uint64]Subtask

// Add keeps the newer uses of a subtask.
func (s Sinks) Add(prefix string, number uint64, found Subtask) {
	if s[prefix] == nil {
		s[prefix] = map[uint64]Subtask{}
	}
	before := s[prefix][number]
	s[prefix][number] = Subtask{before.Written.orLater(found.Written), before.Unused.orLater(found.Unused)}
}

// Pending returns the producers whose commit a job would repeat, with their prefixes.
func (s Sinks) Pending() map[kafka.ProducerID]string {
	pending := map[kafka.ProducerID]string{}
	for prefix, subtasks := range s {
		if !isFlink(subtasks) {
			continue
		}
		for _, one := range subtasks {
			if one.isPending() {
				pending[one.Written.Producer] = prefix
			}
		}
	}
	return pending
}

// isFlink tells Flink from other programs that number their IDs. Those initialize an ID only to use it.
func isFlink(subtasks map[uint64]Subtask) bool {
	for _, one := range subtasks {
		if one.Unused.AtMs != 0 {
			return true
		}
	}
	return false
}

// OfAnyCheckpoint returns the act without the numbers of a sink, which would make it a new application at each checkpoint.
func (a Act) OfAnyCheckpoint() Act {
	if id, is := ParseSinkID(a.TransactionalID); is {
		a.ID = strings.Replace(a.ID, a.TransactionalID, id.Prefix, 1) // Java's default client ID contains it
		a.TransactionalID = id.Prefix + "-*"
	}
	return a
}
