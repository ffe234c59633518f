package api

// The purposes of a link.
const (
	PurposeStandby   = "standby"
	PurposeMigration = "migration"
	PurposeSharing   = "sharing"
)

// The states of links with the purpose migration or sharing. They can also be SourceDown or SourceDamaged, or have the state of a running switch.
const (
	Migrating = "MIGRATING"
	Migrated  = "MIGRATED" // all topics accept writes here
	Sharing   = "SHARING"
)

// Mirroring is the headline of a link without a purpose. It is no state.
const Mirroring = "MIRRORING"

// PurposeStep is a part of the way that a status leads through.
type PurposeStep struct {
	Name    string `json:"name"`
	Title   string `json:"title"`
	Current bool   `json:"current,omitempty"`
}

// Migration says how far a migration is. Each list of names has at most 200.
type Migration struct {
	Topics      int `json:"topics"` // also those that only the source has
	TopicsMoved int `json:"topics_moved"`
	// CanMove has the mirror topics that have caught up, and that no group and no producer is known to use on the source.
	CanMove []string `json:"can_move"`
	// GroupsOnSource have members there that read topics of the link. WrittenOnSource has the topics that have just got records there.
	GroupsOnSource  []string `json:"groups_on_source"`
	WrittenOnSource []string `json:"written_on_source"`
	NotMirrored     []string `json:"not_mirrored"`
	// OffsetsArrived has the groups without members on the source whose offsets on mirror topics are synced. OffsetsArriving has the others.
	OffsetsArrived  []string `json:"offsets_arrived"`
	OffsetsArriving []string `json:"offsets_arriving"`
	// GroupsOnTarget have members on the target of the link, or have committed there.
	GroupsOnTarget []string `json:"groups_on_target,omitempty"`
	// Incomplete has the topics that have not opened on the target of the link.
	Incomplete []string `json:"incomplete,omitempty"`
	// TopicRows and GroupRows have all topics and groups, by name.
	TopicRows []TopicRow `json:"topic_rows,omitempty"`
	GroupRows []GroupRow `json:"group_rows,omitempty"`
}

// Flow is what the mirror topics of a link get.
type Flow struct {
	BytesPerSecond *int64 `json:"bytes_per_second"` // of new records on the source; nil if none were measured
	Lag            *int64 `json:"lag"`              // in records; nil if unknown
	TopicsFailing  int    `json:"topics_failing"`
	// Target is set for a link with a target.
	Target *TargetFlow `json:"target,omitempty"`
}

// TargetFlow is how far a target is behind the source, in the topics that have not moved.
type TargetFlow struct {
	Lag           *int64 `json:"lag"`    // in offsets; nil if unknown
	RPOMs         *int64 `json:"rpo_ms"` // nil if unknown
	TopicsFailing int    `json:"topics_failing"`
	// Missing adds up that of all topics, also of those that have moved.
	Missing *Missing `json:"missing,omitempty"`
	// The target has BytesCopied of Bytes, and needs LeftMs for the rest. All are estimates, and nil if unknown.
	BytesCopied    *int64 `json:"bytes_copied"`
	Bytes          *int64 `json:"bytes"`
	BytesPerSecond *int64 `json:"bytes_per_second"`
	LeftMs         *int64 `json:"left_ms"`
	// FirstCopyOffsets changes while first copies advance. It is set only while they are the one reason why RPOMs is unknown.
	FirstCopyOffsets int64 `json:"first_copy_offsets,omitempty"`
}

// Succeeds reports whether 'hawser link status' exits with 0.
func (s LinkStatus) Succeeds() bool {
	if s.Purpose == "" { // it keeps the exit code that it had before there were purposes
		return s.HasStandby
	}
	return s.Healthy
}
