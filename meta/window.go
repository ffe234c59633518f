package meta

import (
	"encoding/json"

	"github.com/hawserio/hawser/kafka"
)

// Window is what a mirror topic keeps although its source may have removed it (rule K1). Offsets are by partition. A partition without one
// keeps everything.
type Window struct {
	SinceMs int64 `json:"since_ms"` // Unix ms: the earliest time that a failover can return to
	// Starts are the log starts of the source at that time. Floors are the last stable offsets: compaction uses no record from there on.
	Starts []kafka.Offset `json:"starts,omitempty"`
	Floors []kafka.Offset `json:"floors,omitempty"`
}

// Rewind is what a failover removes from a mirror topic before it becomes writable. It is decided once, by the command (rule K2).
type Rewind struct {
	SinceMs    int64 `json:"since_ms"`           // Unix ms of the command. It is the StateMs of the stop that it belongs to
	AsOfMs     int64 `json:"as_of_ms,omitempty"` // Unix ms of the checkpoint that the topic returns to
	Consistent bool  `json:"consistent,omitempty"`
	// Plan is the offset in the link's checkpoint topic that has the group offsets and the other topics of the command, or NoOffset.
	Plan  kafka.Offset `json:"plan"`
	Parts []RewindPart `json:"parts"`
	// Discard says that the removed records are not saved. Quarantine is the topic that has them otherwise, if there are any.
	Discard    bool   `json:"discard,omitempty"`
	Quarantine string `json:"quarantine,omitempty"`
	// Saved is set when the logs may be truncated, and Done when they may accept writes.
	Saved bool `json:"saved,omitempty"`
	Done  bool `json:"done,omitempty"`
}

// RewindPart removes the offsets from To to End, exclusive. End grows until fetching has stopped.
type RewindPart struct {
	To  kafka.Offset `json:"to"`
	End kafka.Offset `json:"end"`
	// Start is the log start of the source at Rewind.AsOfMs, or 0. Clients do not get the records below it.
	Start kafka.Offset `json:"start,omitempty"`
	// Commits are the producers whose transaction stays, although its COMMIT marker is removed.
	Commits []kafka.ProducerID `json:"commits,omitempty"`
}

// Rehearsal is a clone that reads the mirror topics of a link. They delete nothing until UntilMs (rule K4).
type Rehearsal struct {
	ID      string `json:"id"`
	SinceMs int64  `json:"since_ms"` // Unix ms, as is UntilMs
	UntilMs int64  `json:"until_ms"`
	// Summary is what the cluster has planned for the clone. It becomes a part of the signed report.
	Summary json.RawMessage `json:"summary,omitempty"`
}
