package meta

import "github.com/hawserio/hawser/kafka"

// BeforeCut is what a mirror partition knew when its source lost the end of its log.
type BeforeCut struct {
	// Reused is the first offset that the source uses again. It can be below the log start of the mirror partition.
	Reused kafka.Offset      `json:"reused"`
	Epoch  kafka.LeaderEpoch `json:"epoch"` // of the last lost batch
	// Groups has committed offsets above Reused, by the names of the groups on the source.
	Groups map[string]kafka.Offset `json:"groups,omitempty"`
}

// Reused returns the first offset that the source uses again.
func (t Tail) Reused() kafka.Offset {
	if t.Before == nil {
		return t.Cut
	}
	return t.Before.Reused
}

// Unmirrored is the records of one outage that only the old side had, and that the groups have passed in the failback.
type Unmirrored struct {
	AtMs       int64 `json:"at_ms"` // Unix ms at which the old side stopped being live
	ReturnedMs int64 `json:"returned_ms"`
	// Source is the ID that the source topic had during the outage. Origin is the same, or the ID of a quarantine topic with the records.
	Source kafka.TopicID `json:"source"`
	Origin kafka.TopicID `json:"origin"`
	// Recreated says that the failback has created the source topic again. Released says that this cluster was the old side.
	Recreated bool `json:"recreated,omitempty"`
	Released  bool `json:"released,omitempty"`
	// Torn says that groups may have passed the input of unmirrored transactions.
	Torn  bool             `json:"torn,omitempty"`
	Parts []UnmirroredPart `json:"parts"`
}

// UnmirroredPart is one partition of an Unmirrored.
type UnmirroredPart struct {
	Partition int32 `json:"partition"`
	// The records are between From and End, exclusive. End is 0 if it is unknown.
	From kafka.Offset `json:"from"`
	End  kafka.Offset `json:"end,omitempty"`
	// Stop is where mirroring stopped. Pushed is where the copies of the failback end on the source, exclusive.
	Stop   kafka.Offset `json:"stop"`
	Pushed kafka.Offset `json:"pushed"`
}
