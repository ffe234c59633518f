package meta

import (
	"crypto/sha256"
	"fmt"

	"github.com/hawserio/hawser/kafka"
)

// Replay is how far the records of one partition of an origin were written to the live topic again. It stays as long as the topic.
type Replay struct {
	Topic     kafka.TopicID `json:"topic"` // of this cluster, also while its source is live
	Partition int32         `json:"partition"`
	// Origin is the ID of the source topic or of the quarantine topic that has the records, and From is where they begin there.
	Origin kafka.TopicID `json:"origin"`
	From   kafka.Offset  `json:"from"`
	Done   ReplayMark    `json:"done"`
	// Pending is stored before a batch is sent. That batch may have landed or not.
	Pending *ReplayBatch `json:"pending,omitempty"`

	// RepairedMs is the Unix time in ms at which a repair last reached the end of the origin. With Aside, the record ends with its origin.
	RepairedMs int64 `json:"repaired_ms,omitempty"`
	Aside      bool  `json:"aside,omitempty"`
	// Rewound says that the groups have gone back to the cut.
	Rewound bool `json:"rewound,omitempty"`
	// Processed is how far an exactly-once application has got in the origin that would read the records again. It is exclusive.
	Processed kafka.Offset `json:"processed,omitempty"`
	// KeysMoved says that the live topic had another number of partitions, so newer records of a key can be in any of them.
	KeysMoved bool `json:"keys_moved,omitempty"`

	// Forgotten belongs to a search, whose Origin is the topic on the target of a move, or the quarantine topic of an overlap. Below Done.Next,
	// only these ranges have batches of repairs that this cluster does not know of.
	Forgotten []OffsetRange `json:"forgotten,omitempty"`
}

// ReplayMark is a position in the origin of a replay.
type ReplayMark struct {
	Next    kafka.Offset `json:"next"`    // exclusive
	Records int64        `json:"records"` // replayed below Next
	// Last is the origin's batch with the last of them. It identifies these records in a copy of the origin.
	Last Fingerprint `json:"last"`
	// Batches counts those of a repair.
	Batches int64 `json:"batches,omitempty"`
	// For a deleted topic, Below counts the written records below the offsets of its groups. The live log has no others below Dense.
	Below  map[kafka.Offset]int64 `json:"below,omitempty"`
	Dense  kafka.Offset           `json:"dense,omitempty"`
	Choice ReplayChoice           `json:"choice,omitzero"`
}

// ReplayChoice is what a repair has not written.
type ReplayChoice struct {
	// KeptTo is the end of the records that it has skipped, because every group had them and their topic kept them. They come first.
	KeptTo kafka.Offset `json:"kept_to,omitempty"`
	Asked  bool         `json:"asked,omitempty"` // it has held back some
}

// ReplayBatch is a batch that is being replayed.
type ReplayBatch struct {
	Done ReplayMark `json:"done"` // once it has landed
	// It lands at or after LiveEnd, on the source or on this cluster.
	LiveEnd  kafka.Offset `json:"live_end"`
	OnSource bool         `json:"on_source,omitempty"`
	// Producer is set by a repair. The records that it writes end at Written in the origin. The others go to the topic HeldIn, from HeldFrom on.
	Producer kafka.ProducerID `json:"producer,omitempty"`
	Written  kafka.Offset     `json:"written,omitempty"`
	HeldIn   kafka.TopicID    `json:"held_in,omitzero"`
	HeldFrom kafka.Offset     `json:"held_from,omitempty"`
}

// ID is the key of the replay in Image.Replays.
func (r *Replay) ID() kafka.TopicID {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s %d", r.Topic, r.Partition, r.Origin, r.From))
	return kafka.TopicID(sum[:len(kafka.TopicID{})])
}

// PutReplay writes a replay.
func PutReplay(r Replay) Change { return Change{key: idKey(kindReplay, r.ID()), value: &r} }

// DeleteReplay removes the record of a replay.
func DeleteReplay(r *Replay) Change { return Change{key: idKey(kindReplay, r.ID())} }
