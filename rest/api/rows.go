package api

import "fmt"

// The states of a topic in a move or migration.
const (
	TopicBlocked     = "BLOCKED" // a problem that the status names keeps it from moving
	TopicUnknown     = "UNKNOWN"
	TopicCanMove     = "CAN_MOVE"
	TopicMoving      = "MOVING"    // it was promoted, and does not accept writes yet
	TopicReturning   = "RETURNING" // a failback takes it from the target to the source
	TopicCopying     = "COPYING"
	TopicInUse       = "IN_USE" // on the source
	TopicNotMirrored = "NOT_MIRRORED"
	TopicMoved       = "MOVED"
)

// TopicStates lists them, beginning with those that need most attention.
func TopicStates() []string {
	return []string{TopicBlocked, TopicUnknown, TopicCanMove, TopicMoving, TopicReturning, TopicCopying, TopicInUse, TopicNotMirrored, TopicMoved}
}

// What a topic can wait for.
const (
	WaitsForError       = "ERROR"
	WaitsForSource      = "SOURCE" // an answer of it
	WaitsForTarget      = "TARGET" // the same
	WaitsForCheck       = "CHECK"  // which finds its groups
	WaitsForFirstCopy   = "FIRST_COPY"
	WaitsForRecords     = "RECORDS"
	WaitsForGroups      = "GROUPS"
	WaitsForProducers   = "PRODUCERS"
	WaitsForQuiet       = "QUIET_TIME" // hawser has not watched it long enough to know whether producers run
	WaitsForTransaction = "TRANSACTION"
	WaitsForOffsets     = "OFFSETS"
	WaitsForRegistry    = "REGISTRY" // the operator must stop the schema registry, which hawser cannot see
	WaitsForDecision    = "DECISION" // whether the target's topic with its name is the same topic
	WaitsForPromotion   = "PROMOTION"

	// Of a topic whose standby is a Kafka:
	WaitsForLeader     = "LEADER"      // of a partition on the source
	WaitsForOtherTopic = "OTHER_TOPIC" // which has the rest of its transactions
	WaitsForCommits    = "COMMITS"     // it gets more than hawser can copy
	WaitsForRepair     = "REPAIR"

	// Of a returning topic:
	WaitsForCopyBack     = "COPY_BACK"
	WaitsForCommand      = "COMMAND" // its failback is only prepared
	WaitsForFailback     = "FAILBACK"
	WaitsForCancellation = "CANCELLATION"
)

// The clusters on which a topic can be live, or have a copy.
const (
	OnSource      = "SOURCE"
	OnThisCluster = "HERE"
	OnTarget      = "TARGET"
	OnNoCluster   = "NOWHERE"
	OnSeveral     = "SEVERAL" // only of a whole link, whose topics are live on different clusters
)

// Missing is what the target of a link is known to lack, and does not get while the source is silent, or without a repair.
type Missing struct {
	// Offsets is a lower bound, from the last contact with the source. If Counted is set, hawser has read the source since, and it is how many
	// records are missing at most.
	Offsets int64 `json:"offsets"`
	Counted bool  `json:"counted"`
}

// Text says how much that is.
func (m Missing) Text() string {
	bound, unit := "at least", "offset"
	if m.Counted {
		bound, unit = "up to", "record"
	}
	if m.Offsets != 1 {
		unit += "s"
	}
	return fmt.Sprintf("%s %d %s", bound, m.Offsets, unit)
}

// TopicRow says where one topic of a move or migration stands.
type TopicRow struct {
	Topic string `json:"topic"`
	State string `json:"state"`
	// LiveOn is the cluster on which its producers belong, and CopyOn the one that gets a copy. Only a link with a target has them.
	LiveOn string `json:"live_on,omitempty"`
	CopyOn string `json:"copy_on,omitempty"`
	// Returned says that a failback has brought it back to the source, and that hawser has seen no producer there since.
	Returned bool `json:"returned,omitempty"`
	// Missing is nil if the target is not known to lack anything for good.
	Missing *Missing `json:"missing,omitempty"`
	// WaitsFor is empty if it waits for nothing. Text says the same for people.
	WaitsFor []string `json:"waits_for,omitempty"`
	Text     string   `json:"text,omitempty"`
	// Code is that of the error that blocks it.
	Code string `json:"code,omitempty"`
	// Groups has the first of the GroupCount groups that it waits for.
	Groups     []string `json:"groups,omitempty"`
	GroupCount int      `json:"group_count,omitempty"`
	// Lag is how many offsets of the source its destination lacks, and RPOMs for how long that has lacked some. Both are nil if they are unknown,
	// and after the topic has moved.
	Lag      *int64 `json:"lag"`
	RPOMs    *int64 `json:"rpo_ms"`
	CaughtUp bool   `json:"caught_up"`
	// Percent and LeftMs estimate the progress of its copy.
	Percent *int   `json:"percent,omitempty"`
	LeftMs  *int64 `json:"left_ms,omitempty"`
	// AgeMs is set if the state comes from answers of the source that are older than usual.
	AgeMs int64 `json:"age_ms,omitempty"`
	// Only the rows of Standby have these. Partition is one of its own that it waits for, and OtherTopic the topic of WaitsForOtherTopic. OpenMs
	// is for how long an open transaction has held back its records, at least. RPOMs does not count those.
	Partition  *int32 `json:"partition,omitempty"`
	OtherTopic string `json:"other_topic,omitempty"`
	OpenMs     int64  `json:"open_ms,omitempty"`
}

// Standby describes a target that is the standby of the source, or was until a failover.
type Standby struct {
	// Behind has the topics with which it is more than 10 s behind, or of which it is known to lack records, by name.
	Behind []TopicRow `json:"behind,omitempty"`
	// Sample is missing until the first one.
	Sample Sample `json:"sample,omitzero"`
}

// Sample sums up the old records that hawser has compared on both Kafkas at random, since the last switch or restart.
type Sample struct {
	AtMs    int64 `json:"at_ms"` // of the last one
	Records int64 `json:"records"`
	// Topic and Difference are empty unless a difference lasts.
	Topic      string `json:"topic,omitempty"`
	Difference string `json:"difference,omitempty"`
}

// Where the members of a group are.
const (
	RunsOnSource    = "SOURCE"
	RunsOnTarget    = "TARGET"
	RunsOnBoth      = "BOTH" // so it can process records twice
	RunsNowhere     = "NOWHERE"
	RunsNotOnSource = "NOT_ON_SOURCE" // its members at the destination are unknown
	RunsNotOnTarget = "NOT_ON_TARGET" // the source does not answer
	RunsUnknown     = "UNKNOWN"
)

// How the offsets of a group at the destination relate to those on the source.
const (
	OffsetsFollow    = "FOLLOWING" // the group still commits on the source
	OffsetsArriving  = "ARRIVING"
	OffsetsSame      = "SAME"
	OffsetsDifferent = "DIFFERENT" // and hawser does not change that
	OffsetsOwn       = "OWN"       // the group or all of its topics have moved
	OffsetsUnknown   = "UNKNOWN"
)

// GroupRow says where one group of a move or migration stands.
type GroupRow struct {
	Group  string `json:"group"`
	RunsOn string `json:"runs_on"`
	// Topics has the first of the TopicCount topics of the link that it reads.
	Topics     []string `json:"topics"`
	TopicCount int      `json:"topic_count"`
	// Offsets is about all of those topics. Text says the same for people.
	Offsets string `json:"offsets"`
	Text    string `json:"text"`
	// AgeMs is as in TopicRow.
	AgeMs int64 `json:"age_ms,omitempty"`
}
