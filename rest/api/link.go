package api

// Kinds of link answers.
const (
	KindLink            = "KafkaLinkData"
	KindLinkList        = "KafkaLinkDataList"
	KindLinkConfig      = "KafkaLinkConfigData"
	KindLinkConfigList  = "KafkaLinkConfigDataList"
	KindSourceTopic     = "HawserSourceTopic"
	KindSourceTopicList = "HawserSourceTopicList"
)

// CreateLinkRequest is the body of POST …/links. The query has the link_name. One of the three cluster ids can be set to the
// expected id of the other cluster.
type CreateLinkRequest struct {
	SourceClusterID      string       `json:"source_cluster_id,omitempty"`
	DestinationClusterID string       `json:"destination_cluster_id,omitempty"`
	RemoteClusterID      string       `json:"remote_cluster_id,omitempty"`
	ClusterLinkID        string       `json:"cluster_link_id,omitempty"`
	Configs              []ConfigData `json:"configs"`
	// Target makes the link a migration to another Kafka.
	Target *NewTarget `json:"target,omitempty"`
	// ReplaceCopies names the topics that hawser may delete on a standby, as in MovePlan.ForeignCopies.
	ReplaceCopies []string `json:"replace_copies,omitempty"`
}

// Link is a cluster link. Tasks is set only if the request asks for it.
type Link struct {
	Kind                 string   `json:"kind"`
	Metadata             Metadata `json:"metadata"`
	SourceClusterID      *string  `json:"source_cluster_id"`
	DestinationClusterID *string  `json:"destination_cluster_id"`
	RemoteClusterID      *string  `json:"remote_cluster_id"`
	LinkName             string   `json:"link_name"`
	LinkID               string   `json:"link_id"`         // the same 16 bytes as a UUID, for older versions of Confluent's client
	ClusterLinkID        string   `json:"cluster_link_id"` // 22 characters of URL-safe base64
	TopicNames           []string `json:"topic_names"`
	LinkError            string   `json:"link_error"`
	LinkErrorMessage     *string  `json:"link_error_message"`
	LinkState            string   `json:"link_state"`
	// state of the link on the other cluster, or the error code if it is unknown
	RemoteLinkState   string          `json:"remote_link_state,omitempty"`
	RemoteLinkMessage string          `json:"remote_link_error_message,omitempty"` // the error's words
	ClientTarget      string          `json:"client_target,omitempty"`             // SOURCE or HERE, if the link sends clients to one of its clusters
	Outage            *Outage         `json:"outage,omitempty"`
	Tasks             *[]Task         `json:"tasks,omitempty"`
	CategoryCounts    []CategoryCount `json:"category_counts"`
	Warnings          []string        `json:"warnings,omitempty"` // only when the link is created, or that is validated
}

// Task is a task of a link.
type Task struct {
	TaskName string       `json:"task_name"`
	State    string       `json:"state"`
	Errors   []CodedError `json:"errors"`
}

// CodedError is an error code with its message.
type CodedError struct {
	ErrorCode    string `json:"error_code"`
	ErrorMessage string `json:"error_message"`
	// AboutLink marks a warning of a command that is about all of its topics together.
	AboutLink bool `json:"about_link,omitempty"`
}

// CategoryCount is the number of mirror partitions in a state category.
type CategoryCount struct {
	StateCategory string `json:"state_category"`
	Count         int32  `json:"count"`
}

// LinkConfig is one config of a link. Each boolean has two names, because two families of clients read different ones.
type LinkConfig struct {
	Kind        string   `json:"kind"`
	Metadata    Metadata `json:"metadata"`
	ClusterID   string   `json:"cluster_id"`
	LinkName    string   `json:"link_name"`
	Name        string   `json:"name"`
	Value       *string  `json:"value"` // null if not set or sensitive
	IsDefault   bool     `json:"is_default"`
	IsReadOnly  bool     `json:"is_read_only"`
	IsSensitive bool     `json:"is_sensitive"`
	Default     bool     `json:"default"`
	ReadOnly    bool     `json:"read_only"`
	Sensitive   bool     `json:"sensitive"`
	Source      string   `json:"source"`
	Synonyms    []string `json:"synonyms"`
}

// LinkStates has all values of link_state.
var LinkStates = []string{"ACTIVE", "FAILED", "PAUSED", "UNAVAILABLE", "UNKNOWN"}

// ComparedConfigs is the response of POST …/configs:compare: the configs of the request whose value on the link is different. It
// compares secrets too, but does not return their values.
type ComparedConfigs struct {
	Differing []string `json:"differing"`
}

// LinkSourceTopic is a topic of a link's source cluster, with the name that its mirror topic would have.
type LinkSourceTopic struct {
	Kind            string   `json:"kind"`
	Metadata        Metadata `json:"metadata"`
	LinkName        string   `json:"link_name"`
	SourceTopicName string   `json:"source_topic_name"`
	MirrorTopicName string   `json:"mirror_topic_name"` // with the link's prefix
	PartitionsCount int32    `json:"partitions_count"`
	IsInternal      bool     `json:"is_internal"`
	Obstacle        string   `json:"obstacle,omitempty"` // why no mirror topic can be created
}

// WarningPrefix begins a header Warning. A quoted text follows.
const WarningPrefix = "299 hawser "
