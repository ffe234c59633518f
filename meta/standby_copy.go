package meta

import "github.com/hawserio/hawser/kafka"

// StandbyCopy is a topic that the standby of a pair had before its link began. A reversal or the undo of an earlier hawser says that it is a copy
// of the live Kafka's topic, so the link continues it. The entry goes when a push has compared the topic.
type StandbyCopy struct {
	// Seam.Ends has the offsets below which both logs were known to be equal. The standby can end later. Without Ends, both logs are compared
	// whole. Seam.SourceID is zero if nobody knows which topic of the live Kafka was copied.
	Seam Seam `json:"seam"`
	// Repaired has, by partition, the offset below which a repair has decided about the standby's own records (rule F13).
	Repaired []kafka.Offset `json:"repaired,omitempty"`
	// Unrepaired says that an earlier hawser was lost before its reversal, so no repair may have seen those records.
	Unrepaired bool `json:"unrepaired,omitempty"`
	// These become the fields of Mirror.
	OnlyOnSource []KeptRange `json:"only_on_source,omitempty"`
	OnlyOnTarget []KeptRange `json:"only_on_target,omitempty"`
	Overlap      *Overlap    `json:"overlap,omitempty"`
	// These are what an earlier hawser had to undo on the topic, as in PushTarget and PushDetails.
	Lock      []ACL                    `json:"lock,omitempty"`
	Changed   map[string]ChangedConfig `json:"changed,omitempty"`
	Temporary map[string][]string      `json:"temporary,omitempty"`
	// SetOnLive has the configs that were set on the live topic before the standby was live for a while. It is only for Pair.Overtook, and needs Level.
	SetOnLive map[string]string `json:"set_on_live,omitempty"`
	// Unsettled says that the topic still has the configs of a first copy, which remove no record.
	Unsettled bool `json:"unsettled,omitempty"`
}

// Overlap says that the standby's topic cannot be continued, mostly because it has used an offset that the live Kafka has given to another record.
// The topic stays locked, and gets nothing until it is copied anew. It needs Pairs.
type Overlap struct {
	TargetID kafka.TopicID `json:"target_id"` // of the standby's topic
	// From has, by partition, the offset from which the standby may have records of its own. A partition without an entry can have them anywhere.
	From    []kafka.Offset `json:"from,omitempty"`
	Why     string         `json:"why"` // a clause, such as "in partition 2, the target has a record of its own at offset 17"
	FoundMs int64          `json:"found_ms"`
	// Repaired has, by partition, the offset below which an earlier repair has decided about those records.
	Repaired []kafka.Offset `json:"repaired,omitempty"`
	// Ends has the log ends of the standby's topic up to which hawser has looked for its own records. It is nil before that look.
	Ends []kafka.Offset `json:"ends,omitempty"`
	// Quarantines are the topics that get those records: one for its last records, and one for its first. Saved says that they have them all.
	Quarantines []kafka.TopicID `json:"quarantines,omitempty"`
	Saved       bool            `json:"saved,omitempty"`
	// Confirmed says that the operator has confirmed a plan that replaces the topic. Records that it gets later need another repair first.
	Confirmed bool `json:"confirmed,omitempty"`
	// Whole says that the mirror topic has had all records of the live Kafka, from their beginning.
	Whole bool `json:"whole,omitempty"`
	// Problem says why the last try of the next step has failed.
	Problem string `json:"problem,omitempty"`
}
