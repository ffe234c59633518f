package api

// KindDeletedTopicList is the kind of DeletedTopicList.
const KindDeletedTopicList = "KafkaDeletedTopicList"

// DeletedTopicList has the topics that can be undeleted, the last deleted one first. An addition of hawser.
type DeletedTopicList struct {
	Kind     string         `json:"kind"`
	Metadata Metadata       `json:"metadata"`
	Data     []DeletedTopic `json:"data"`
}

// DeletedTopic is a topic that can be undeleted. Times are in Unix ms.
type DeletedTopic struct {
	TopicName       string `json:"topic_name"`
	TopicID         string `json:"topic_id"`
	PartitionsCount int32  `json:"partitions_count"`
	DeletedMs       int64  `json:"deleted_ms"`
	KeptUntilMs     int64  `json:"kept_until_ms"`
}

// UndeleteRequest brings a deleted topic back.
type UndeleteRequest struct {
	// TopicID selects one of several topics that had the name. Without it, the last deleted one is meant.
	TopicID      string `json:"topic_id,omitempty"`
	NewName      string `json:"new_name,omitempty"`
	ValidateOnly bool   `json:"validate_only,omitempty"`
}
