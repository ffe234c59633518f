// Package loss describes what the source of a protecting link has lost or removed: what this cluster keeps, for how long, and whether somebody
// must be woken. Packages rescue and guard give it the facts. It has no clock and no I/O. See ADR 54.
package loss

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// Kind is a kind of damage. Statuses and metrics show it, so it never changes.
type Kind string

// The kinds.
const (
	MassDeletion    Kind = "SOURCE_MASS_DELETION"   // other findings say of what
	RecordsLost     Kind = "SOURCE_LOST_RECORDS"    // a quarantine topic has them
	PartitionHalted Kind = "PARTITION_HALTED"       // the mirror partition has them, until its topic is set aside
	TopicReplaced   Kind = "SOURCE_TOPIC_REPLACED"  // created again, or restored. A quarantine topic has the old one
	TopicDeleted    Kind = "SOURCE_TOPIC_DELETED"   // a quarantine topic has it
	RecordsDeleted  Kind = "SOURCE_DELETED_RECORDS" // before their time. The mirror topic keeps them for a while
	OffsetsLost     Kind = "SOURCE_LOST_OFFSETS"    // the groups of this cluster have the last synced ones
	ACLsRemoved     Kind = "SOURCE_LOST_ACLS"
	SyncWaits       Kind = "ACL_SYNC_WAITS"
	NoLeader        Kind = "SOURCE_NO_LEADER"
	UnderMinISR     Kind = "SOURCE_UNDER_MIN_ISR"
	NoController    Kind = "SOURCE_NO_CONTROLLER"
)

// Kinds lists all kinds, in the order of a status.
func Kinds() []Kind {
	return []Kind{MassDeletion, RecordsLost, PartitionHalted, TopicReplaced, TopicDeleted, RecordsDeleted, OffsetsLost, ACLsRemoved, SyncWaits,
		NoLeader, UnderMinISR, NoController}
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
	Bytes      int64
	Quarantine string
	IsPartial  bool      // the quarantine topic lacks older records, which only a Kafka has
	Until      time.Time // zero: until the operator gives them up
	Crowded    bool      // Until is early for lack of space
	// FirstMs and LastMs are when the deletion of records was found, and when it has last grown, in Unix ms.
	FirstMs, LastMs int64
	Configs         map[string]string
	ACLs            []aclplan.ACL
}

// Damaged reports whether a finding is severe.
func Damaged(list []Finding) bool {
	return slices.ContainsFunc(list, func(f Finding) bool { return f.Severe })
}

// OutageGrace is how long a partition or the controller may be out before that counts as damage. Elections take less.
const OutageGrace = 30 * time.Second

// Most reports whether a part is more than half.
func Most[N ~int | ~int64](part, all N) bool { return part > all-part }

// A lost tail is copied up to tailSmall bytes in any case, and up to tailLarge if it is the lesser part of its partition.
const (
	tailSmall = 256 << 20
	tailLarge = 4 << 30
)

// Copies reports whether a lost tail is copied to a quarantine topic. Otherwise, its whole topic is set aside. Both sizes are in bytes.
func Copies(tail, partition int64) bool {
	return tail <= tailSmall || tail <= tailLarge && !Most(tail, partition)
}
