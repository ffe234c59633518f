package api

// Kinds of mirror answers.
const (
	KindMirror           = "KafkaMirrorData"
	KindMirrorList       = "KafkaMirrorDataList"
	KindAlterMirrors     = "AlterMirrorsData"
	KindAlterMirrorsList = "KafkaAlterMirrorsDataList"
)

// CreateMirrorRequest is the body of POST …/mirrors.
type CreateMirrorRequest struct {
	SourceTopicName   string       `json:"source_topic_name"`
	MirrorTopicName   string       `json:"mirror_topic_name,omitempty"`
	ReplicationFactor *int32       `json:"replication_factor,omitempty"`
	Configs           []ConfigData `json:"configs"`
}

// AlterMirrorsRequest is the body of every command: topic names, or a regular expression that must match the full name.
type AlterMirrorsRequest struct {
	MirrorTopicNames       []string `json:"mirror_topic_names,omitempty"`
	MirrorTopicNamePattern string   `json:"mirror_topic_name_pattern,omitempty"`
	// NoFence is hawser only. With it, a promotion or failover leaves the source writable.
	NoFence bool `json:"no_fence,omitempty"`
}

// Mirror is a mirror topic. STOPPED mirror topics stay in the list while their link exists. mirror_topic_error_message, and all
// fields of a lag except the first three, are hawser only.
type Mirror struct {
	Kind                        string        `json:"kind"`
	Metadata                    Metadata      `json:"metadata"`
	LinkName                    string        `json:"link_name"`
	MirrorTopicName             string        `json:"mirror_topic_name"`
	SourceTopicName             string        `json:"source_topic_name"`
	NumPartitions               int32         `json:"num_partitions"`
	MirrorLags                  []MirrorLag   `json:"mirror_lags"` // by partition
	MirrorStatus                string        `json:"mirror_status"`
	MirrorTopicError            string        `json:"mirror_topic_error"`
	MirrorTopicErrorMessage     string        `json:"mirror_topic_error_message,omitempty"`
	StateTimeMs                 int64         `json:"state_time_ms"` // Unix ms
	MirrorStateTransitionErrors *[]CodedError `json:"mirror_state_transition_errors,omitempty"`
	// SelectedByFilters says that the link creates the mirror topic again if it is deleted.
	SelectedByFilters bool `json:"selected_by_filters,omitempty"`
	// TargetLink leads to the cluster on which a stopped topic opens. It is empty if that is this cluster.
	TargetLink string `json:"target_link,omitempty"`
	// Target is set until the topic has opened on the target of its link.
	Target *TargetCopy `json:"target,omitempty"`
	// TargetIsStandby says that the target is the standby of the source, or was until a failover.
	TargetIsStandby bool `json:"target_is_standby,omitempty"`
	// LiveOn, CopyOn and Missing are as in TopicRow.
	LiveOn  string   `json:"live_on,omitempty"`
	CopyOn  string   `json:"copy_on,omitempty"`
	Missing *Missing `json:"missing,omitempty"`
	// StrandedRecords is how many records the source of a STOPPED topic has that were not mirrored, at most. It is nil if that is unknown.
	StrandedRecords *int64 `json:"stranded_records,omitempty"`
	// GroupsGoneBack continued a STOPPED topic where its source had lost records, so they could get some twice.
	GroupsGoneBack []string `json:"groups_gone_back,omitempty"`
	// RecoveryWindow is nil without one. Recovered is nil unless the last failover chose its state.
	RecoveryWindow *RecoveryWindow `json:"recovery_window,omitempty"`
	Recovered      *Recovered      `json:"recovered,omitempty"`
}

// TargetCopy is what the target of a move has of a mirror topic.
type TargetCopy struct {
	CaughtUp bool `json:"caught_up"`
	// Lag is how many offsets of the source the target lacks, and RPOMs for how long it has lacked some. LeftMs estimates how long it needs for
	// those that this cluster has. Each is nil if it is unknown.
	Lag    *int64 `json:"lag"`
	RPOMs  *int64 `json:"rpo_ms"`
	LeftMs *int64 `json:"left_ms"`
	// Problem says why the topic cannot move, and what to do.
	Problem *CodedError `json:"problem,omitempty"`
}

// MirrorLag is the lag of one partition.
type MirrorLag struct {
	Partition             int32  `json:"partition"`
	Lag                   int64  `json:"lag"`                      // records; -1 if unknown. For a STOPPED mirror topic: when it stopped
	LastSourceFetchOffset int64  `json:"last_source_fetch_offset"` // -1 if nothing was fetched
	PartitionState        string `json:"partition_state,omitempty"`
	ErrorMessage          string `json:"error_message,omitempty"`
	RecordsLost           int64  `json:"records_lost,omitempty"` // deleted on the source before they were mirrored
	// LagAtLeast is the minimum lag in records if the lag is unknown.
	LagAtLeast int64 `json:"lag_at_least,omitempty"`
	// ForwardedNotMirrored is how many records of the lag were forwarded and acknowledged by the running leader, at most.
	ForwardedNotMirrored int64 `json:"forwarded_not_mirrored,omitempty"`
	// RPOMs is the RPO in ms: the time since the mirror topic last had all records of the source. For a STOPPED mirror topic: when
	// it stopped. Null if unknown.
	RPOMs *int64 `json:"rpo_ms,omitempty"`
	// SourceEndOffset is the last known high watermark of the source, exclusive. CaughtUpMs is when the mirror topic last had all
	// records of the source, in Unix ms. Both are null if unknown, and hawser only.
	SourceEndOffset *int64 `json:"source_end_offset,omitempty"`
	CaughtUpMs      *int64 `json:"caught_up_ms,omitempty"`
	// Recopy is the progress of a partition that is copied again because deletions may be missing (hawser only).
	Recopy *Recopy `json:"recopy,omitempty"`
}

// Recopy is a new copy of a mirror partition, which replaces it when it has all of its records.
type Recopy struct {
	State        string `json:"state"`         // WAITING, COPYING, DONE
	CopiedOffset int64  `json:"copied_offset"` // the copy has all records below it
	EndOffset    int64  `json:"end_offset"`    // high watermark of the mirror partition, exclusive
}

// AlteredMirror is the result of a command for one topic, or what a dry run would do. A null error_code means success.
type AlteredMirror struct {
	Kind                         string       `json:"kind"`
	Metadata                     Metadata     `json:"metadata"`
	MirrorTopicName              string       `json:"mirror_topic_name"`
	ErrorCode                    *int32       `json:"error_code"`
	ErrorMessage                 *string      `json:"error_message"`
	MirrorLags                   []MirrorLag  `json:"mirror_lags"`
	MessagesTruncated            *int64       `json:"messages_truncated"`
	PartitionLevelTruncationData []Truncation `json:"partition_level_truncation_data"`
	// The following fields are hawser only. They have the other effects of the command.
	OpenTransactions []OpenTransaction `json:"open_transactions,omitempty"`     // which the command aborts
	GroupOffsets     []GroupOffset     `json:"group_offsets_lowered,omitempty"` // by truncate-and-restore
	MissingACLs      []MissingACL      `json:"missing_acls,omitempty"`          // of a dry run
	// for a dry run of promote: errors that prevent requests to the source
	WouldWaitFor []CodedError `json:"would_wait_for,omitempty"`
	// for promote, failover and reverse: errors that stay when the topic becomes writable
	Warnings []CodedError `json:"warnings,omitempty"`
	// OfflinePartitions are offline, so the failover does not make them writable.
	OfflinePartitions []OfflinePartition `json:"offline_partitions,omitempty"`
	// for a dry run: the error that prevents requests to the source
	SourceError     *CodedError      `json:"source_error,omitempty"`
	PledgeWithdrawn *WithdrawnPledge `json:"pledge_withdrawn,omitempty"` // by a forced failover of a STOPPED topic
	// the topic was already STOPPED, so promote or failover had nothing to do
	AlreadyStopped bool `json:"already_stopped,omitempty"`
	// for a dry run of truncate-and-restore: this cluster is or may be the live one. The command needs confirm_truncated, with the sum of
	// MessagesTruncated of these topics.
	NeedsConfirmation bool `json:"needs_confirmation,omitempty"`
	// for a failover that chooses its state
	Recovered *Recovered `json:"recovered,omitempty"`
	// for a failover: the offsets that it leaves unused in each partition, and how long a target needs at least for the markers of the topic
	OffsetGap int64 `json:"offset_gap,omitempty"`
	GapMs     int64 `json:"gap_ms,omitempty"`
}

// WithdrawnPledge is a restore on another cluster from which a forced failover releases a topic.
type WithdrawnPledge struct {
	RestoreID   string `json:"restore_id"`
	ClusterID   string `json:"cluster_id"`   // the cluster that restores its topic
	TopicName   string `json:"topic_name"`   // on that cluster
	SinceMs     int64  `json:"since_ms"`     // Unix ms when the restore began to use the topic
	ClusterSays string `json:"cluster_says"` // LIVE, DEAD, or another state of the restore; SILENT if the cluster does not respond
	Consequence string `json:"consequence"`
}

// MissingACL is a missing permission of the link's principal on a source topic, which the command or its next steps need.
type MissingACL struct {
	Operation       string `json:"operation"`
	SourceTopicName string `json:"source_topic_name"`
	Need            string `json:"need"` // what does not work without it
}

// GroupOffset is a committed offset that a restore lowers to the records that both clusters have. The group reads again from there.
type GroupOffset struct {
	GroupID     string `json:"group_id"`
	PartitionID int32  `json:"partition_id"`
	Offset      int64  `json:"offset"`
	LoweredTo   int64  `json:"lowered_to"`
}

// OpenTransaction is an open transaction in the log of a mirror topic, or at the coordinator of the cluster with the source topic.
// In the second case, it has an id, and its partition and first offset are -1.
type OpenTransaction struct {
	PartitionID     int32  `json:"partition_id"`
	ProducerID      int64  `json:"producer_id"`
	FirstOffset     int64  `json:"first_offset"`
	TransactionalID string `json:"transactional_id,omitempty"`
	OpenElsewhere   bool   `json:"open_elsewhere"` // it also has records in another mirror topic that the command does not stop, and can still be committed there
}

// Truncation is the result of truncate-and-restore for one partition.
type Truncation struct {
	PartitionID       int32 `json:"partition_id"`
	OffsetTruncatedTo int64 `json:"offset_truncated_to"` // exclusive end of the records that both clusters have
	MessagesTruncated int64 `json:"messages_truncated"`
	// FullCopy means that the whole partition is copied again, with the reason (hawser only).
	FullCopy       bool   `json:"full_copy,omitempty"`
	FullCopyReason string `json:"full_copy_reason,omitempty"`
}

// MirrorStatuses has all values of mirror_status. Generated clients reject a whole response with an unknown value.
var MirrorStatuses = []string{
	"ACTIVE", "FAILED", "LINK_FAILED", "LINK_PAUSED", "PAUSED", "PENDING_MIRROR",
	"PENDING_RESTORE", "PENDING_SETUP_FOR_RESTORE", "PENDING_STOPPED",
	"PENDING_SYNCHRONIZE", "SOURCE_UNAVAILABLE", "STOPPED",
}

// OfflinePartition is an offline partition.
type OfflinePartition struct {
	PartitionID  int32  `json:"partition_id"`
	ErrorMessage string `json:"error_message"`
}
