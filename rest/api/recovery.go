package api

// Recovery is the state that a failover or a rehearsal is to leave. Without any field, it is the newest one.
type Recovery struct {
	AsOfMs int64 `json:"as_of_ms,omitempty"` // Unix ms within the recovery window
	// AtOffsets has the first offset to remove in some partitions of one topic.
	AtOffsets     []AtOffset `json:"at_offsets,omitempty"`
	Consistent    bool       `json:"consistent,omitempty"`     // keeps transactions whole, which a failover does by default
	AllowUnproven bool       `json:"allow_unproven,omitempty"` // lets a broker of 0.11 go on without proof, as later ones always do
	DiscardTail   bool       `json:"discard_tail,omitempty"`   // the removed records are not saved
	// KeepTorn keeps the transactions of which that state has only a part.
	KeepTorn bool `json:"keep_torn,omitempty"`
}

// AtOffset is an offset in a partition.
type AtOffset struct {
	PartitionID int32 `json:"partition_id"`
	Offset      int64 `json:"offset"`
}

// RecoveryRequest is the body of a failover that chooses its state.
type RecoveryRequest struct {
	AlterMirrorsRequest
	Recovery *Recovery `json:"recovery,omitempty"`
}

// Recovered is what such a failover does to one topic.
type Recovered struct {
	AsOfMs     int64                `json:"as_of_ms,omitempty"` // Unix ms of the checkpoint that was chosen
	Consistent bool                 `json:"consistent"`
	Removed    []RemovedOffsets     `json:"removed"` // of the partitions that lose any
	Discarded  bool                 `json:"discarded"`
	Quarantine string               `json:"quarantine_topic_name,omitempty"` // once the failover has named it
	Groups     []ChangedGroupOffset `json:"group_offsets,omitempty"`         // in the result of the command; at most 100
}

// RemovedOffsets are the offsets of a partition from FromOffset to ToOffset, exclusive.
type RemovedOffsets struct {
	PartitionID int32 `json:"partition_id"`
	FromOffset  int64 `json:"from_offset"`
	ToOffset    int64 `json:"to_offset"`
}

// ChangedGroupOffset is a committed offset that a failover replaces. -1 stands for none.
type ChangedGroupOffset struct {
	GroupID     string `json:"group_id"`
	PartitionID int32  `json:"partition_id"`
	Offset      int64  `json:"offset"`
	SetTo       int64  `json:"set_to"`
}

// RecoveryWindow says how far back a mirror topic can go.
type RecoveryWindow struct {
	EarliestMs int64  `json:"earliest_ms"`     // Unix ms
	Bytes      *int64 `json:"bytes,omitempty"` // estimated size of what the source has deleted or may have compacted; null if unknown
}
