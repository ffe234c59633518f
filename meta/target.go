package meta

import "github.com/hawserio/hawser/kafka"

// The fields in this file, Shape.Inherited, and Move, Settled and Discards of PushDetails are stored only for a link that has or had the config
// target.link.

// Move says that a mirror topic has stopped in order to open on the target of its link, and not on this cluster.
type Move struct {
	Target kafka.TopicID `json:"target"` // a link with the mode PUSH
	// Opened is stored with the stage OPENING of the push. From then on, the topic never accepts writes here (rule F23).
	Opened bool `json:"opened,omitempty"`
}

// PushedQuota is a value that a link has given, or is about to give, a client quota on its target. An entity has two while it changes.
type PushedQuota struct {
	Entity QuotaEntity        `json:"entity"`
	Values map[string]float64 `json:"values,omitempty"`
}

// MissedOffsets counts the offsets of a partition that were deleted before they were copied. Those below an offset are counted, or were gone from the
// beginning.
type MissedOffsets struct {
	Count int64        `json:"n,omitempty"`
	Below kafka.Offset `json:"b,omitempty"`
}
