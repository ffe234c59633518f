package meta

import "github.com/hawserio/hawser/kafka"

// CopiedOffset has the fields of link/state/offsetplan.CopiedOffset, which explains them. Its keys are short, because a record can have thousands.
type CopiedOffset struct {
	Partition    int32          `json:"p"`
	Offset       kafka.Offset   `json:"o"`
	Finished     int64          `json:"f,omitempty"`
	Replaces     kafka.Offset   `json:"r"`
	UnansweredMs int64          `json:"u,omitempty"`
	Share        bool           `json:"share,omitempty"`
	Source       *kafka.Offset  `json:"s,omitempty"`
	Due          bool           `json:"d,omitempty"`
	Moved        bool           `json:"m,omitempty"`
	Unordered    bool           `json:"n,omitempty"`
	Own          []kafka.Offset `json:"w,omitempty"`
	Metadata     string         `json:"x,omitempty"`
	Truncations  int64          `json:"t,omitempty"`
	Missed       bool           `json:"missed,omitempty"`
	Owed         bool           `json:"owed,omitempty"`
	Dated        bool           `json:"dated,omitempty"`
}

// CopiedTo is the topic of the target that copied offsets are about.
type CopiedTo struct {
	ID         kafka.TopicID `json:"id"`
	Translated bool          `json:"translated,omitempty"`
}
