package api

// Kinds of pushes and failbacks.
const (
	KindPush            = "PushData"
	KindPushList        = "PushDataList"
	KindPushOutcomeList = "PushOutcomeDataList"
)

// The types of a push.
const (
	TypePush     = "PUSH"
	TypeFailback = "FAILBACK"
)

// The states of a push that programs wait for. docs/switching.md explains all.
const (
	PushCopying  = "COPYING"
	PushComplete = "COMPLETE"
	PushCanceled = "CANCELED"
	PushFailed   = "FAILED"
)

// The methods that a request can ask for. Without one, the records keep their offsets.
const (
	TranslateOffsets = "TRANSLATE_OFFSETS"
	Recreate         = "RECREATE"
	DiscardWrites    = "DISCARD_WRITES"
)

// PushRequest is a command for the pushes or failbacks of some topics. Set the names or the pattern. The other fields are for commands that
// begin one.
type PushRequest struct {
	TopicNames       []string `json:"topic_names,omitempty"`
	TopicNamePattern string   `json:"topic_name_pattern,omitempty"`
	Method           string   `json:"method,omitempty"`
	// Prepare makes a failback keep copying while the topic accepts writes. The same request without it finishes the failback.
	Prepare bool `json:"prepare,omitempty"`
	NoLock  bool `json:"no_lock,omitempty"`
	// AcceptDifference allows a failback that undoes a recovery.
	AcceptDifference bool `json:"accept_difference,omitempty"`
	// LiveWins gives the keys of unmirrored records in compacted topics the values that this cluster has.
	LiveWins bool `json:"live_wins,omitempty"`
	// Configs has credentials for the other cluster that replace those of the link. Principal is their name there, such as User:admin.
	Configs           []ConfigData `json:"configs,omitempty"`
	Principal         string       `json:"principal,omitempty"`
	ReplicationFactor int16        `json:"replication_factor,omitempty"` // of a topic that is created on the other cluster
}

// PushOutcome is what a command did, or would do, to one topic.
type PushOutcome struct {
	TopicName    string `json:"topic_name"`
	ErrorCode    int32  `json:"error_code,omitempty"`
	ErrorMessage string `json:"error_message,omitempty"`
	Method       string `json:"method,omitempty"`
	// Changes says in sentences what the command changes on the other cluster.
	Changes            []string            `json:"changes,omitempty"`
	MissingPermissions []MissingPermission `json:"missing_permissions,omitempty"`
	// OffsetsToFill is how many offsets must be used up on the other cluster before the first record. FillMs estimates the time for that.
	OffsetsToFill int64    `json:"offsets_to_fill,omitempty"`
	FillMs        int64    `json:"fill_ms,omitempty"`
	Warnings      []string `json:"warnings,omitempty"`
}

// MissingPermission is a permission on the other cluster that a command needs.
type MissingPermission struct {
	Operation    string `json:"operation"`
	ResourceType string `json:"resource_type"`
	ResourceName string `json:"resource_name"`
}

// Push is a topic that is copied into the other cluster of a link, or that returns to its source.
type Push struct {
	Kind            string   `json:"kind"`
	Metadata        Metadata `json:"metadata"`
	LinkName        string   `json:"link_name"`
	TopicName       string   `json:"topic_name"`
	TargetTopicName string   `json:"target_topic_name"`
	Type            string   `json:"type"`
	State           string   `json:"state"`
	StateTimeMs     int64    `json:"state_time_ms"`
	StartTimeMs     int64    `json:"start_time_ms"`
	Method          string   `json:"method"`
	Finishing       bool     `json:"finishing"` // it ends when it has caught up
	KeepsUp         bool     `json:"keeps_up"`  // it lacks at most the records of the last moment
	Locked          bool     `json:"locked"`    // its ACLs keep other writers out
	// Lag is the number of offsets that are not pushed yet, or -1 if that is unknown.
	Lag        int64           `json:"lag"`
	Partitions []PushPartition `json:"partitions"`
	// Fill is set while it uses up the offsets before the first records.
	Fill *PushFill `json:"fill,omitempty"`
	// WaitingFor is why it cannot go on now. Error is why it has failed, or why it could not finish.
	WaitingFor          *CodedError `json:"waiting_for,omitempty"`
	Error               *CodedError `json:"error,omitempty"`
	QuarantineTopicName string      `json:"quarantine_topic_name,omitempty"`
	Warnings            []string    `json:"warnings,omitempty"`
}

// PushFill is how far a push is on its way to the log start of its topic.
type PushFill struct {
	OffsetsFilled int64 `json:"offsets_filled"`
	OffsetsToFill int64 `json:"offsets_to_fill"` // including those
	// TimeLeftMs follows from the measured rate. It is nil before there is one, and while the push waits.
	TimeLeftMs *int64 `json:"time_left_ms,omitempty"`
}

// PushPartition is one partition of a push. The records below ComparedOffset are known to be on the target, below TargetOffset.
type PushPartition struct {
	PartitionID    int32 `json:"partition_id"`
	Lag            int64 `json:"lag"`          // -1 if unknown
	NotCompared    int64 `json:"not_compared"` // offsets that are pushed, but not compared yet; -1 if unknown
	ComparedOffset int64 `json:"compared_offset"`
	TargetOffset   int64 `json:"target_offset"`
}

// CaughtUp reports whether the push is copying, and has pushed and compared all records.
func (p Push) CaughtUp() bool {
	for _, part := range p.Partitions {
		if part.Lag != 0 || part.NotCompared != 0 {
			return false
		}
	}
	return p.State == PushCopying
}
