package meta

import "github.com/hawserio/hawser/kafka"

// Cause says why records were set aside. Stored by name.
type Cause string

// The causes.
const (
	CauseDeleted  Cause = "deleted"  // the source has deleted the topic
	CauseReplaced Cause = "replaced" // it has another topic with the name
	CauseLostEnd  Cause = "lost-end" // it has the topic, but not the Tails
	CauseSwitch   Cause = "switch"   // a failover or a failback has removed them
	CauseHeld     Cause = "held"     // a repair has left them out
	CauseOverlap  Cause = "overlap"  // only the standby of a pair had the Tails, in a topic that is copied anew
	CauseHistory  Cause = "history"  // they are the older records of the quarantine topic Original, which only the standby had
	CausePurged   Cause = "purged"   // a switch has repeated a purge on the standby of a pair. It has deleted each Tail from From to Cut
)

// Aside describes a quarantine topic that a protecting link keeps. Times are Unix ms.
type Aside struct {
	Link     kafka.TopicID `json:"link"`
	Name     string        `json:"name"`     // of the original on this cluster
	Original kafka.TopicID `json:"original"` // its ID on this cluster
	Cause    Cause         `json:"cause"`
	AtMs     int64         `json:"at_ms"`
	// SinceMs is when its protection.hold.ms began. With 0, it waits for a command. CrowdedMs is an earlier end for lack of space, or 0.
	SinceMs   int64 `json:"since_ms,omitempty"`
	CrowdedMs int64 `json:"crowded_ms,omitempty"`
	// Loss says that the live cluster should have the records, until they are repaired or given up. Settled says that they were repaired.
	Loss    bool   `json:"loss,omitempty"`
	Settled bool   `json:"settled,omitempty"`
	Bytes   int64  `json:"bytes,omitempty"`
	Tails   []Tail `json:"tails,omitempty"` // at most one for each partition
	// OldConfigs has the values by which the original kept the records of a purge. A repair restores them.
	OldConfigs map[string]string `json:"old_configs,omitempty"`
	// ACLs applied to the original. A reader needs their permission too.
	ACLs []ACL `json:"acls,omitempty"`
	// Whole is set if the quarantine topic is the original under another name, with its ID, configs and share groups.
	Whole *WholeTopic `json:"whole,omitempty"`
	// Awaited has what a repair has written to the source, until it is mirrored. So long, this topic is still the last safe copy.
	Awaited []Landing `json:"awaited,omitempty"`
	// Missed has the landings that were not mirrored completely, so that their records are owed again.
	Missed []Landing `json:"missed,omitempty"`
	// OnlyOnKafka says that the older records of a whole topic do not fit on hawser, so that a Kafka must keep its topic. It needs Level.
	OnlyOnKafka bool `json:"only_on_kafka,omitempty"`
	// Disputed says that a repair has left the topic deleted, because its name has new readers. A person must choose.
	Disputed bool `json:"disputed,omitempty"`
	// Temporary is set while a repair has changed the source for the return of this topic.
	Temporary *Temporary `json:"temporary,omitempty"`
}

// Temporary is what a repair must undo on the source.
type Temporary struct {
	Lock *ACL `json:"lock,omitempty"`
	// Configs has the values to restore on the source topic with the ID Topic. nil removes a config.
	Topic   kafka.TopicID      `json:"topic,omitzero"`
	Configs map[string]*string `json:"configs,omitempty"`
}

// Shape is what a source topic needs to be created again, beside its partitions.
type Shape struct {
	Replicas int16             `json:"replicas"`      // 0 if unknown
	Set      map[string]string `json:"set,omitempty"` // the configs that are set on it
	// Inherited has the values that it gets from its brokers, as in link/state/moveplan.InheritedConfigs. Only a link with a target stores them.
	Inherited map[string]string `json:"inherited,omitempty"`
}

// Landing is where the repaired records of a partition end in a source topic.
type Landing struct {
	Source    kafka.TopicID `json:"source"`
	Partition int32         `json:"partition"`
	End       kafka.Offset  `json:"end"` // exclusive
	// Mirrored is how far this cluster has got with a missed one.
	Mirrored kafka.Offset `json:"mirrored,omitempty"`
}

// WholeTopic is what a mirror topic needs to return under its name.
type WholeTopic struct {
	Mirror  Mirror        `json:"mirror"`
	ShownID kafka.TopicID `json:"shown_id,omitzero"`
	Records int64         `json:"records"` // at most; -1 if unknown
	// Offsets is empty if Pages has their keys in Image.OffsetPages. Read both with Image.GroupOffsets.
	Offsets []GroupOffset   `json:"offsets,omitempty"`
	Pages   []kafka.TopicID `json:"pages,omitempty"`
	// Emptied is set if the source still has the topic, and lacks only the records below these offsets, by partition.
	Emptied []kafka.Offset `json:"emptied,omitempty"`
}

// GroupOffset is a committed offset on a topic that was set aside.
type GroupOffset struct {
	Group     string       `json:"g"`
	Partition int32        `json:"p,omitempty"`
	Offset    kafka.Offset `json:"o"`
	Metadata  string       `json:"m,omitempty"`
}

// MassDeletion says that most topics or ALLOW ACLs of a link's source have gone at once. Times are Unix ms.
type MassDeletion struct {
	SinceMs int64 `json:"since_ms"` // all deletions from then on belong to it
	FoundMs int64 `json:"found_ms"`
	// Revoked has the keys of ALLOW ACLs that have outlived it, and were removed later. A repair leaves them out.
	Revoked []kafka.TopicID `json:"revoked,omitempty"`
}

// RenameTopic writes a topic whose name was another one, which becomes free.
func RenameTopic(t *Topic, from string) Change {
	c := PutTopic(t)
	c.former = recordKey{kindTopicName, from}
	return c
}
