package api

// KindReplayList is the kind of the response of POST …/replays.
const KindReplayList = "HawserReplayList"

// ReplayListMax limits the records that a dry run lists.
const ReplayListMax = 100_000

// ReplayRequest is the body of POST …/replays. Without topics, it is for all topics of the link.
type ReplayRequest struct {
	LinkName   string   `json:"link_name,omitempty"`
	TopicNames []string `json:"topic_names,omitempty"` // also quarantine topics
	// OverwriteKeys also writes the records of compacted topics whose keys have newer records.
	OverwriteKeys bool         `json:"overwrite_keys,omitempty"`
	Configs       []ConfigData `json:"configs,omitempty"` // credentials that may write to a live source
	Limit         int          `json:"limit,omitempty"`   // how many records validate_only lists
}

// Replay is what was written to one topic, or would be.
type Replay struct {
	TopicName string `json:"topic_name"`
	// QuarantineTopicName has the records. It is absent if the source has them.
	QuarantineTopicName string            `json:"quarantine_topic_name,omitempty"`
	LiveOnSource        bool              `json:"live_on_source"`
	LiveOnTarget        bool              `json:"live_on_target,omitempty"`
	Records             int64             `json:"records"`
	Partitions          []ReplayPartition `json:"partitions"`
	// More says that the request has used up its time. Send it again to continue.
	More bool `json:"more,omitempty"`
	// HeldRecords wait for their owner's choice. Records does not count them.
	HeldRecords  int64    `json:"held_records,omitempty"`
	ErrorMessage string   `json:"error_message,omitempty"`
	Warnings     []string `json:"warnings,omitempty"`
}

// ReplayPartition has the offsets of the records where they were read. ToOffset is exclusive.
type ReplayPartition struct {
	PartitionID int32    `json:"partition_id"`
	FromOffset  int64    `json:"from_offset"`
	ToOffset    int64    `json:"to_offset"`
	Records     int64    `json:"records"`
	Listed      []Record `json:"listed,omitempty"`
}
