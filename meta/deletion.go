package meta

import "github.com/hawserio/hawser/kafka"

// Deletion remembers that a topic was deleted, so that its directories may be
// removed after a crash (rule D7). It goes when they are gone.
type Deletion struct {
	Topic      kafka.TopicID `json:"topic"`
	Name       string        `json:"name"`
	Partitions int32         `json:"partitions"`
	// DeletedMs is set while brokers that do not run may have files of the topic. Unix ms.
	DeletedMs int64 `json:"deleted_ms,omitempty"`
	// Kept is set while the topic can be undeleted. Until then, its directories and the entries of its partitions stay.
	Kept *KeptTopic `json:"kept,omitempty"`
}

// KeptTopic has the records of a deleted topic.
type KeptTopic struct {
	Topic  *Topic  `json:"topic"`
	Mirror *Mirror `json:"mirror,omitempty"`
}

// IsKept reports whether a topic was deleted and can be undeleted.
func (img *Image) IsKept(id kafka.TopicID) bool {
	d := img.Deletions[id]
	return d != nil && d.Kept != nil
}
