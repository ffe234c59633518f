package meta

import "github.com/hawserio/hawser/kafka"

// Tail is the newest records of a mirror partition, which its source has lost.
type Tail struct {
	Partition  int32 `json:"partition"`
	Generation int64 `json:"generation"` // of the partition while it had them
	AtMs       int64 `json:"at_ms"`      // Unix ms at which the loss was found
	// The source has lost the offsets from Cut to End, exclusive. A copy begins at From, so that it has whole transactions.
	From    kafka.Offset `json:"from"`
	Cut     kafka.Offset `json:"cut"`
	End     kafka.Offset `json:"end"`
	Records int64        `json:"records"`
	Before  *BeforeCut   `json:"before,omitempty"`
	Saved   bool         `json:"saved,omitempty"` // the quarantine topic has them, durably
	// Apart is how many offsets before Cut the two logs of an overlap have parted, as when the standby has a gap there. It needs Level.
	Apart kafka.Offset `json:"apart,omitempty"`
}

// Spared says that a mirror topic keeps records which its source has deleted before their time, or is about to.
type Spared struct {
	SinceMs int64 `json:"since_ms"` // Unix ms, as are all times
	UntilMs int64 `json:"until_ms"` // when the first of them go
	// StartsMs and ConfigsMs are when those last changed; 0 for SinceMs. Earlier has older Starts, whose time ends sooner.
	StartsMs  int64  `json:"starts_ms,omitempty"`
	ConfigsMs int64  `json:"configs_ms,omitempty"`
	Earlier   []Trim `json:"earlier,omitempty"`
	// EmptiedMs is since when the source has only the newest records, or 0.
	EmptiedMs int64 `json:"emptied_ms,omitempty"`
	// CompactedMs is since when the source may have compacted records that the topic keeps, or 0. It outlasts the correction of the config.
	CompactedMs int64 `json:"compacted_ms,omitempty"`
	// Starts has the log starts of the source, by partition. Records and Bytes are estimates of what the topic keeps below them.
	Starts  []Mark `json:"starts"`
	Records int64  `json:"records"`
	Bytes   int64  `json:"bytes"`
	// Configs has the values of the source that delete more.
	Configs map[string]string `json:"configs,omitempty"`
	// Severe says that the topic was emptied in a mass deletion. Crowded says that UntilMs is early for lack of space.
	Severe  bool `json:"severe,omitempty"`
	Crowded bool `json:"crowded,omitempty"`
}

// Lost reports whether the records belong to a mass deletion. Feature level 4 has set Severe for other reasons too. s can be nil.
func (s *Spared) Lost() bool { return s != nil && s.Severe && s.EmptiedMs != 0 }

// Trim has the log starts of a source topic at a time.
type Trim struct {
	AtMs   int64  `json:"at_ms"`
	Starts []Mark `json:"starts"`
}

// Mark is an offset of a partition. It means nothing once the partition has another count of truncations.
type Mark struct {
	Offset      kafka.Offset `json:"o,omitempty"`
	Truncations int64        `json:"t,omitempty"`
}

// MarkedOffset returns the offset of a partition's mark, or 0 if it has no valid one.
func MarkedOffset(marks []Mark, partition int32, truncations int64) kafka.Offset {
	if int(partition) >= len(marks) || marks[partition].Truncations != truncations {
		return 0
	}
	return marks[partition].Offset
}

// RemovedACL is an ACL that a link had copied until its source removed it. It has no effect.
type RemovedACL struct {
	ACL  ACL   `json:"acl"`
	AtMs int64 `json:"at_ms"` // Unix ms
}

// PutRemovedACL writes a removed ACL.
func PutRemovedACL(r RemovedACL) Change {
	return Change{key: idKey(kindRemovedACL, r.ACL.Key()), value: &r}
}

// DeleteRemovedACL forgets the removed ACL with the same content.
func DeleteRemovedACL(a *ACL) Change { return Change{key: idKey(kindRemovedACL, a.Key())} }

// Replaced is one change of the configs with which a mirror topic removes records.
type Replaced struct {
	AtMs   int64             `json:"at_ms"`  // Unix ms at which the link found it
	Before map[string]string `json:"before"` // the values that it has replaced
}

// DatedCommitsMax limits those of one topic.
const DatedCommitsMax = 500

// DatedCommit says that a group of the source had a commit by a Unix time in ms.
type DatedCommit struct {
	Group     string            `json:"group"`
	Partition int32             `json:"partition"`
	Offset    kafka.Offset      `json:"offset"`
	Epoch     kafka.LeaderEpoch `json:"epoch"`
	ByMs      int64             `json:"by_ms"`
}
