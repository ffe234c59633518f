package meta

import "github.com/hawserio/hawser/kafka"

// Seam is where the logs of a source and a target were known to be equal. A mirror topic can begin there, and the target is continued at its end.
type Seam struct {
	SourceID kafka.TopicID  `json:"source_id"`
	TargetID kafka.TopicID  `json:"target_id"`
	Ends     []kafka.Offset `json:"ends"`  // of both logs, by partition
	AtMs     int64          `json:"at_ms"` // Unix ms at which the source had no later record yet
	// Broken says that the target no longer has the older records, so that the topic is being mirrored again from its beginning.
	Broken bool `json:"broken,omitempty"`
}

// KeptRange has committed records of one Kafka at whose offsets the other one has markers, or which the other one had lost before it became
// live. It can also span records that both have.
type KeptRange struct {
	Partition int32        `json:"partition,omitempty"`
	From      kafka.Offset `json:"from"`
	To        kafka.Offset `json:"to"` // exclusive
	// Passes has the offsets at which a group has read all records that both have, and would next read kept ones that it has got in another way.
	// Such a group continues at Passes.To (rule F13).
	Passes OffsetRange `json:"passes,omitzero"`
}
