// Package loss judges what the source of a protecting link has lost or removed: what this cluster keeps, for how long, and whether somebody
// must be woken. Packages rescue and guard give it the facts. It has no clock and no I/O. See ADR 54.
package loss

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/plan"
)

// Kind is a kind of damage. Statuses and metrics show it, so it never changes.
type Kind string

// The kinds.
const (
	RecordsLost     Kind = "SOURCE_LOST_RECORDS"    // a quarantine topic has them
	PartitionHalted Kind = "PARTITION_HALTED"       // the mirror partition has them, and mirrors nothing
	TopicReplaced   Kind = "SOURCE_TOPIC_REPLACED"  // created again, or restored. The mirror topic has the old one
	TopicDeleted    Kind = "SOURCE_TOPIC_DELETED"   // the mirror topic stays
	RecordsDeleted  Kind = "SOURCE_DELETED_RECORDS" // before their time. The mirror topic keeps them for a while
	ACLsRemoved     Kind = "SOURCE_LOST_ACLS"
	SyncWaits       Kind = "ACL_SYNC_WAITS"
	NoLeader        Kind = "SOURCE_NO_LEADER"
	UnderMinISR     Kind = "SOURCE_UNDER_MIN_ISR"
	NoController    Kind = "SOURCE_NO_CONTROLLER"
)

// Kinds lists all kinds, in the order of a status.
func Kinds() []Kind {
	return []Kind{RecordsLost, PartitionHalted, TopicReplaced, TopicDeleted, RecordsDeleted, ACLsRemoved, SyncWaits, NoLeader, UnderMinISR, NoController}
}

// Keeps reports whether this cluster has something that the source has not. The other kinds are outages.
func (k Kind) Keeps() bool { return k != NoLeader && k != UnderMinISR && k != NoController }

// Unknown stands for a number that is not known.
const Unknown = -1

// Finding is one kind of damage, of one topic or of the whole source.
type Finding struct {
	Kind Kind
	// Severe makes the source count as damaged. Other findings are warnings.
	Severe     bool
	Topic      string // on this cluster
	Partitions int
	Records    int64 // that only this cluster has, at most; or Unknown
	Bytes      int64 // of RecordsDeleted
	Quarantine string
	Until      time.Time // zero: until the operator gives them up
	Crowded    bool      // Until is early for lack of space
	Configs    map[string]string
	Groups     []string
	ACLs       []plan.ACL
}

// Damaged reports whether a finding is severe.
func Damaged(list []Finding) bool {
	return slices.ContainsFunc(list, func(f Finding) bool { return f.Severe })
}

// OutageGrace is how long a partition or the controller may be out before that counts as damage. Elections take less.
const OutageGrace = 30 * time.Second

// most reports whether a part is more than half.
func most[N ~int | ~int64](part, all N) bool { return part > all-part }

// Gone is a mirror topic whose source topic is missing or is another one.
type Gone struct {
	Topic    string
	Replaced bool
	Restored bool     // it has its old ID, but an older or shorter log
	Records  int64    // or Unknown
	Unread   []string // groups that have not read all of them
}

// JudgeGone returns the findings for the topics that are gone, of a link with this number of mirror topics. People delete topics every day, so
// that is only damage if consumers still needed the topic, or if most topics went. A replaced topic has a successor without a standby.
func JudgeGone(gone []Gone, topics int) (list []Finding) {
	for _, g := range gone {
		f := Finding{Kind: TopicDeleted, Topic: g.Topic, Records: g.Records, Groups: g.Unread}
		if g.Replaced {
			f.Kind = TopicReplaced
		}
		f.Severe = g.Replaced || len(g.Unread) > 0 || most(len(gone), topics) && g.Records != 0
		list = append(list, f)
	}
	return list
}

// LooksRebuilt reports whether the source seems to have started from nothing or from an older state. What it lacks was then not removed on purpose.
func LooksRebuilt(gone []Gone, topics int, kept []Finding) bool {
	restored := slices.ContainsFunc(gone, func(g Gone) bool { return g.Restored })
	lostRecords := slices.ContainsFunc(kept, func(f Finding) bool { return f.Kind == RecordsLost || f.Kind == PartitionHalted })
	return restored || lostRecords || most(len(gone), topics)
}

// A lost tail is copied up to tailSmall bytes in any case, and up to tailLarge if it is the lesser part of its partition.
const (
	tailSmall = 256 << 20
	tailLarge = 4 << 30
)

// Copies reports whether a lost tail moves to a quarantine topic. Otherwise, it stays in its partition, which halts. Both sizes are in bytes.
func Copies(tail, partition int64) bool {
	return tail <= tailSmall || tail <= tailLarge && !most(tail, partition)
}
