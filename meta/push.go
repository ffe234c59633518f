package meta

import (
	"crypto/sha256"

	"github.com/hawserio/hawser/kafka"
)

// Push copies a topic of this cluster into the other cluster of a link, which is its target. In a failback, the target is the former source,
// and the topic mirrors it again afterwards. The record stays when the push has ended, so that a later one recognizes what was written.
type Push struct {
	Link  kafka.TopicID `json:"link"`
	Topic kafka.TopicID `json:"topic"`
	// Run is new for each command that begins a push. Steps of an earlier run are refused.
	Run      kafka.TopicID `json:"run"`
	Failback bool          `json:"failback,omitempty"`
	Stage    string        `json:"stage"`    // a link/state/pushplan.Stage
	StageMs  int64         `json:"stage_ms"` // Unix ms at which Stage was stored
	SinceMs  int64         `json:"since_ms"` // Unix ms at which the run began
	Method   string        `json:"method"`   // a link/state/pushplan.Method
	// Finish is set once the push is to end when it has caught up. Until then, it keeps copying.
	Finish bool `json:"finish,omitempty"`
	// Forget removes the record when the push has been canceled. Stop fails the topic over as soon as it is a mirror topic again.
	Forget bool `json:"forget,omitempty"`
	Stop   bool `json:"stop,omitempty"`
	// Gap is how many offsets the failover leaves unused that has ended the failback after the source was opened.
	Gap int64 `json:"gap,omitempty"`
	// Login names the secret of the link that has the command's own credentials. Empty: those of the link are used.
	Login     string `json:"login,omitempty"`
	Principal string `json:"principal,omitempty"` // of these credentials, on the target
	NoLock    bool   `json:"no_lock,omitempty"`
	// AcceptDifference allows a failback that undoes a recovery.
	AcceptDifference bool `json:"accept_difference,omitempty"`

	Target PushTarget `json:"target"`
	Parts  []PushPart `json:"parts,omitempty"`
	// Earlier has the partitions of the last run, until this one has checked the target.
	Earlier []PushPart `json:"earlier,omitempty"`
	// Attempt rises before a writer sends markers whose earlier attempts may still arrive (rule F2).
	Attempt int64 `json:"attempt,omitempty"`

	// Quarantine keeps the records that only one side has. Staging has the pushed records as the target stores them, until they have replaced
	// the topic's own. Both are topics of this cluster.
	Quarantine string `json:"quarantine,omitempty"`
	Staging    string `json:"staging,omitempty"`
	// Ranges has the offsets that are being copied into one of them, by partition.
	Ranges []OffsetRange `json:"ranges,omitempty"`

	// Merge is nil if a broker of feature level 2 began the push.
	Merge *PushDetails `json:"merge,omitempty"`
	// Whole is set if the failback belongs to the switchover of its link, or the push leads to the standby of a pair.
	Whole *PushWhole `json:"whole,omitempty"`
	// Standby is set if it has begun as such a failback or push.
	Standby PushStandby `json:"standby,omitzero"`

	Error     string   `json:"error,omitempty"` // why the push has failed: an error code
	ErrorText string   `json:"error_text,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
	// Positions is the offset in the link's checkpoint topic that has the positions of the groups at the end of a failback, or nil.
	Positions *kafka.Offset `json:"positions,omitempty"`
}

// PushStandby is what a failback knows of a source that must be able to take over without this cluster.
type PushStandby struct {
	// Undo is the topic on the source that says how to unlock it (rule F15). The failbacks that run together share it.
	Undo string `json:"undo"`
	// Purges says that the source's log start follows that of this cluster, although the failback has not created the topic.
	Purges bool `json:"purges,omitempty"`
	// Repaired says that the keys of unmirrored records have got the values of this cluster inside the gap.
	Repaired bool `json:"repaired,omitempty"`
}

// PushDetails is what a push knows about the changes that both clusters have made since they were the same.
type PushDetails struct {
	// StartsThere has the log starts, by partition, that the standby of a pair had when the push continued its topic. From
	// the hand-over on, it has those with which the standby becomes live.
	StartsThere []kafka.Offset `json:"starts_there,omitempty"`
	// ConfigsCompared says that the live Kafka of a pair has answered for each config in which the first Kafka differs. RefusedConfigs has those
	// whose values it would not take. Any other difference is a change on the live Kafka. Both need Level.
	ConfigsCompared bool     `json:"configs_compared,omitempty"`
	RefusedConfigs  []string `json:"refused_configs,omitempty"`
	// Appended has the partitions of an earlier run with translated offsets. Its records stay on the target, whichever run follows.
	Appended []PushPart `json:"appended,omitempty"`
	// Producers have committed transactions that only the source has. Topics with a producer in common keep or lose those together.
	Producers []kafka.ProducerID `json:"producers,omitempty"`
	// OwnConfigs and OwnOffsets say that this cluster's values count, even where only the source has changed since the stop.
	OwnConfigs bool `json:"own_configs,omitempty"`
	OwnOffsets bool `json:"own_offsets,omitempty"`
	// Behind has offsets of this cluster for some groups that have kept higher ones on the source.
	Behind []PushCommit `json:"behind,omitempty"`
	// Starts has the log starts of the source by partition, if it keeps its topic and has deleted records.
	Starts []kafka.Offset `json:"starts,omitempty"`
	// Contested says that unmirrored records set keys of a compacted topic. LiveWins is set until those have the values of this cluster.
	Contested bool `json:"contested,omitempty"`
	LiveWins  bool `json:"live_wins,omitempty"`
	// Temporary has the values that the push has given the configs in Target.Changed. Any other value is someone else's change.
	Temporary map[string][]string `json:"temporary,omitempty"`
	// Largest is the size in bytes of the largest batch that cannot be split, if that is above max.message.bytes.
	Largest int `json:"largest,omitempty"`
	// Shares has the start offsets that share groups had on a deleted topic.
	Shares []PushCommit `json:"shares,omitempty"`
	// Translated has the offsets that the groups of this cluster get when the topic has the offsets of the source.
	Translated []PushCommit `json:"translated,omitempty"`
	// Fill is set if the push uses up offsets with fillers that the target's cleaner removes.
	Fill *PushFill `json:"fill,omitempty"`
	// Passes has, by partition, offsets at which only the source has records, some of them in transactions. Groups continue after them (rule F13).
	Passes []OffsetRange `json:"passes,omitempty"`
	// Read says how many offsets of the unmirrored records some groups had read on the source.
	Read map[string]int64 `json:"read,omitempty"`
	// TailEnds has the ends of the unmirrored records, exclusive, by partition. Remembered says that Mirror.Unmirrored gets them.
	TailEnds   []kafka.Offset `json:"tail_ends,omitempty"`
	Remembered bool           `json:"remembered,omitempty"`
	// Overwritten is the quarantine topic with the unmirrored records whose keys get the values of this cluster.
	Overwritten string `json:"overwritten,omitempty"`
	// Released has the partitions of the run that a release has ended, if this one discards the writes. A replay takes what that run had not copied.
	Released []PushPart `json:"released,omitempty"`
	// Copied has the offsets that a push has last copied to the target, by group (rule G6). A failback has none.
	Copied   map[string][]CopiedOffset `json:"copied,omitempty"`
	CopiedTo CopiedTo                  `json:"copied_to,omitzero"`
	// HidesStart keeps consumers from the fillers below the log start, until the push has caught up (rule F12).
	HidesStart bool `json:"hides_start,omitempty"`
	// WasComplete says that an earlier run has opened the target to applications.
	WasComplete bool `json:"was_complete,omitempty"`
	// Move is the link of the mirror topic, if that names the link of the push as its target.
	Move kafka.TopicID `json:"move,omitzero"`
	// Settled says that such a push has compared all records once, so that the target applies retention and compaction.
	Settled bool `json:"settled,omitempty"`
	// Marked says that such a push has written markers.
	Marked bool `json:"marked,omitempty"`
	// Discards says that the operator has asked to delete its incomplete copy on the target.
	Discards bool `json:"discards,omitempty"`
	// KeepsLock says that the move has lost its target, so that the incomplete copy stays locked when the push has ended. LeftLock then has those
	// ACLs, for the next push. Both need Level.
	KeepsLock bool  `json:"keeps_lock,omitempty"`
	LeftLock  []ACL `json:"left_lock,omitempty"`
	// Declared says that the owner of a move's target has created the topic. It keeps its own configs, and hawser never deletes it (rule F28).
	Declared bool `json:"declared,omitempty"`
	// Continued says that the topic had the records of the source already. It gets no fillers, and keeps its records and configs (rule F31).
	Continued bool `json:"continued,omitempty"`
	// Expires says that such a target refuses to turn retention off, so that it can delete records before their comparison.
	Expires bool `json:"expires,omitempty"`
	// Readable says that consumers may read the target's topic, so that offsets below the log start get markers (rule F12).
	Readable bool `json:"readable,omitempty"`
	// Missed has, by partition, what the source of a move has deleted before it was copied.
	Missed []MissedOffsets `json:"missed,omitempty"`
	// LacksHistory says that the topic has moved without old records that its source had (rule F25).
	LacksHistory bool `json:"lacks_history,omitempty"`
	// Confirmed has the DENYs of the lock that all brokers of a move's target have shown (rule F26).
	Confirmed []ACL `json:"confirmed,omitempty"`
	// Left says that the operator has left the topic to the target as it is there.
	Left bool `json:"left,omitempty"`
	// Uncounted says that retention had hidden the end of its copy by then, so Parts can include records that the target has never got (rule G10).
	Uncounted bool `json:"uncounted,omitempty"`
	// Diverged says that the source had lost copied records, and that a failover has opened the topic with the records of the target.
	Diverged bool `json:"diverged,omitempty"`
}

// PushFill says which offsets of a compacted topic get fillers, and how far their removal is (rule F12).
type PushFill struct {
	Step  string     `json:"step"` // a link/state/pushplan.FillStep
	Parts []FillPart `json:"parts,omitempty"`
	// Saves is the bytes of the markers that the fillers replace, if a move needs an acknowledgement for so many (rule F30).
	Saves int64 `json:"saves,omitempty"`
	// Rises says that the ends of the fillers are not final, because the mirror topic has not caught up (rule U6). It needs Level.
	Rises bool `json:"rises,omitempty"`
}

// FillPart is one partition of a PushFill. It has the fields of link/state/pushplan.FillPart, which explains them.
type FillPart struct {
	To     kafka.Offset `json:"to,omitempty"`
	Rolled kafka.Offset `json:"rolled,omitempty"`
	Ms     int64        `json:"ms,omitempty"`
	Filled kafka.Offset `json:"filled,omitempty"`
	Ahead  bool         `json:"ahead,omitempty"`
}

// Merged returns Merge, or its zero value.
func (p *Push) Merged() PushDetails {
	if p.Merge == nil {
		return PushDetails{}
	}
	return *p.Merge
}

// ChangeMerge replaces Merge by a changed copy, unless it is nil.
func (p *Push) ChangeMerge(change func(*PushDetails)) {
	if p.Merge != nil {
		p.Merge = new(*p.Merge)
		change(p.Merge)
	}
}

// PushTarget is the topic on the target, and all that a push has to undo there. Each change is stored before it is made (rule F4).
type PushTarget struct {
	Name string        `json:"name"`
	ID   kafka.TopicID `json:"id"` // zero while it does not exist, or if the target has no topic IDs
	// Created is set if a push creates the topic. Only then may its log start be moved.
	Created bool `json:"created,omitempty"`
	// Deleted is set once a failback has deleted the topic. Until one is complete, only another that creates it again may follow.
	Deleted    bool  `json:"deleted,omitempty"`
	Partitions int32 `json:"partitions,omitempty"`
	Replicas   int16 `json:"replicas,omitempty"` // -1: the target's default
	// Configs are those that the topic is created with, and Groups the offsets that a deleted topic had.
	Configs map[string]string `json:"configs,omitempty"`
	Groups  []PushCommit      `json:"groups,omitempty"`
	// Lock has the ACLs that the push creates to keep other writers out.
	Lock []ACL `json:"lock,omitempty"`
	// Changed has the topic configs that the push has set for its duration.
	Changed map[string]ChangedConfig `json:"changed,omitempty"`
	// BatchMax is max.message.bytes during the push.
	BatchMax int `json:"batch_max,omitempty"`
}

// ChangedConfig is a topic config on the target as it was before a push.
type ChangedConfig struct {
	Value string `json:"value"`
	Set   bool   `json:"set,omitempty"` // on the topic. Otherwise, Value was the broker's default
}

// PushCommit is a committed offset of a group.
type PushCommit struct {
	Group     string       `json:"group"`
	Partition int32        `json:"partition"`
	Offset    kafka.Offset `json:"offset"`
	Metadata  string       `json:"metadata,omitempty"`
}

// PushPart is one partition of a push. It has the fields of link/state/pushplan.PushPart, which explains them.
type PushPart struct {
	Kept        kafka.Offset `json:"kept"`
	Floor       kafka.Offset `json:"floor"`
	From        kafka.Offset `json:"from"`
	Base        kafka.Offset `json:"base"`
	Cut         kafka.Offset `json:"cut"`
	Tail        kafka.Offset `json:"tail"`
	Local       kafka.Offset `json:"local"`
	Target      kafka.Offset `json:"target"`
	Truncations int64        `json:"truncations,omitempty"`
}

// OffsetRange is a range of offsets. To is exclusive.
type OffsetRange struct {
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
}

// PushID is the key of a push in Image.Pushes. A topic can be pushed once over each link.
func PushID(link, topic kafka.TopicID) kafka.TopicID {
	sum := sha256.Sum256(append(link[:], topic[:]...))
	return kafka.TopicID(sum[:len(kafka.TopicID{})])
}

// ID is the key of the push in Image.Pushes.
func (p *Push) ID() kafka.TopicID { return PushID(p.Link, p.Topic) }

// PutPush writes a push.
func PutPush(p *Push) Change { return Change{key: idKey(kindPush, p.ID()), value: p} }

// DeletePush removes the record of a push.
func DeletePush(p *Push) Change { return Change{key: idKey(kindPush, p.ID())} }

// FailbackOf returns the failback of a topic, or nil. It may have ended.
func (img *Image) FailbackOf(topic kafka.TopicID) *Push {
	if rec := img.Mirrors[topic]; rec != nil && len(img.Pushes) > 0 {
		if p := img.Pushes[PushID(rec.Link, topic)]; p != nil && p.Failback {
			return p
		}
	}
	return nil
}
