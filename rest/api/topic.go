package api

// Kinds of topic, partition and replica answers.
const (
	KindTopic           = "KafkaTopic"
	KindTopicList       = "KafkaTopicList"
	KindTopicConfig     = "KafkaTopicConfig"
	KindTopicConfigList = "KafkaTopicConfigList"
	KindPartition       = "KafkaPartition"
	KindPartitionList   = "KafkaPartitionList"
	KindReplica         = "KafkaReplica"
	KindReplicaList     = "KafkaReplicaList"
)

// CreateTopicRequest is the body of POST …/topics. Missing numbers mean the defaults of the broker.
type CreateTopicRequest struct {
	TopicName         string       `json:"topic_name"`
	PartitionsCount   *int32       `json:"partitions_count,omitempty"`
	ReplicationFactor *int32       `json:"replication_factor,omitempty"`
	Configs           []ConfigData `json:"configs,omitempty"`
	ValidateOnly      bool         `json:"validate_only,omitempty"`
}

// UpdatePartitionsRequest is the body of PATCH …/topics/{name}: the new total.
type UpdatePartitionsRequest struct {
	PartitionsCount *int32 `json:"partitions_count"`
}

// Topic is a topic.
type Topic struct {
	Kind                   string   `json:"kind"`
	Metadata               Metadata `json:"metadata"`
	ClusterID              string   `json:"cluster_id"`
	TopicName              string   `json:"topic_name"`
	IsInternal             bool     `json:"is_internal"`
	ReplicationFactor      int32    `json:"replication_factor"`
	PartitionsCount        int32    `json:"partitions_count"`
	Partitions             Related  `json:"partitions"`
	Configs                Related  `json:"configs"`
	PartitionReassignments Related  `json:"partition_reassignments"`
	AuthorizedOperations   []string `json:"authorized_operations"`
	// IsQuarantine and SizeBytes are hawser's own additions. The size is set only if the request asks for it, and it is known.
	IsQuarantine bool   `json:"is_quarantine,omitempty"`
	SizeBytes    *int64 `json:"size_bytes,omitempty"`
}

// TopicConfig is one config of a topic, or of a broker's defaults.
type TopicConfig struct {
	Kind        string          `json:"kind"`
	Metadata    Metadata        `json:"metadata"`
	ClusterID   string          `json:"cluster_id"`
	TopicName   string          `json:"topic_name"`
	Name        string          `json:"name"`
	Value       *string         `json:"value"`
	IsDefault   bool            `json:"is_default"`
	IsReadOnly  bool            `json:"is_read_only"`
	IsSensitive bool            `json:"is_sensitive"`
	Source      string          `json:"source"`
	Synonyms    []ConfigSynonym `json:"synonyms"`
}

// ConfigSynonym is a possible source of a config value, highest priority first.
type ConfigSynonym struct {
	Name   string  `json:"name"`
	Value  *string `json:"value"`
	Source string  `json:"source"`
}

// Partition is a partition. Leader is null if there is none.
type Partition struct {
	Kind         string   `json:"kind"`
	Metadata     Metadata `json:"metadata"`
	ClusterID    string   `json:"cluster_id"`
	TopicName    string   `json:"topic_name"`
	PartitionID  int32    `json:"partition_id"`
	Leader       *Related `json:"leader"`
	Replicas     Related  `json:"replicas"`
	Reassignment Related  `json:"reassignment"`
	// What the partition holds, as hawser's own addition: records from StartOffset to EndOffset, exclusive, and their size on disk.
	// Missing while the partition is offline, or while its leader does not answer. ErrorMessage has the reason.
	StartOffset *int64 `json:"start_offset,omitempty"`
	EndOffset   *int64 `json:"end_offset,omitempty"`
	SizeBytes   *int64 `json:"size_bytes,omitempty"`

	ErrorMessage string `json:"error_message,omitempty"`
}

// Replica is the copy of a partition on a broker.
type Replica struct {
	Kind        string   `json:"kind"`
	Metadata    Metadata `json:"metadata"`
	ClusterID   string   `json:"cluster_id"`
	TopicName   string   `json:"topic_name"`
	PartitionID int32    `json:"partition_id"`
	BrokerID    int32    `json:"broker_id"`
	IsLeader    bool     `json:"is_leader"`
	IsInSync    bool     `json:"is_in_sync"`
	Broker      Related  `json:"broker"`
}
