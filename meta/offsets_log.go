package meta

import "github.com/hawserio/hawser/kafka"

// OffsetsLog is what a protecting link has concluded from its copy of the source's __consumer_offsets. Times are Unix ms.
type OffsetsLog struct {
	// SoundMs says that no synced offset was lost with what has happened to the copy up to then.
	SoundMs int64 `json:"sound_ms,omitempty"`
	// LostMs is when a loss was found. It is 0 again after a failover, or after an operator has accepted the loss.
	LostMs int64 `json:"lost_ms,omitempty"`
	// Groups are those that lacked offsets at LostMs, sorted. Offset sync leaves them where they were. AllGroups stands for a list that would be too
	// long. Both need Level.
	Groups    []string `json:"groups,omitempty"`
	AllGroups bool     `json:"all_groups,omitempty"`
	// Spent is the copy that has shown that ended loss. It proves nothing any more, and is replaced.
	Spent kafka.TopicID `json:"spent,omitzero"`
}
