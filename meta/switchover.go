package meta

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Switchover is the failover of a whole link, and its failback. It stays until the next failover, for its report.
type Switchover struct {
	Link   kafka.TopicID `json:"link"`
	Step   string        `json:"step"`    // a link/state/pushplan.Step
	StepMs int64         `json:"step_ms"` // Unix ms at which Step was stored

	// FailoverMs is the Unix time in ms of the command. It is 0 if commands for single topics have failed the link over.
	FailoverMs int64 `json:"failover_ms,omitempty"`
	Planned    bool  `json:"planned,omitempty"`
	Consistent bool  `json:"consistent,omitempty"`
	// Fence is set until the fences are stored. Unfenced says why the source has none.
	Fence    bool   `json:"fence,omitempty"`
	Unfenced string `json:"unfenced,omitempty"`
	// Missing has the topics that only the source has, sorted, under the names that they would have here. Producers must not create them.
	Missing []string `json:"missing,omitempty"`
	// SyncResumed says that the operator lets ACLs and topics follow the source again.
	SyncResumed bool `json:"sync_resumed,omitempty"`
	// ForgetAdmin says that the link keeps the credentials of a command only until the switchover has ended.
	ForgetAdmin bool `json:"forget_admin,omitempty"`
	// Rebuilt says that a failback has found the source without any of its old topics. What it lacks was then lost, and not removed on purpose.
	Rebuilt bool `json:"rebuilt,omitempty"`
	// LostACLs and LostQuotas say the same of only those. They are stored before the first one returns, because the rest would then look revoked.
	LostACLs   bool `json:"lost_acls,omitempty"`
	LostQuotas bool `json:"lost_quotas,omitempty"`
	// ReleasedMs is when this cluster found that 'hawser link release' has made the source live, in Unix ms; 0 if it has not.
	ReleasedMs int64 `json:"released_ms,omitempty"`

	// Terms is nil for an emergency failover without options, and for all failovers of feature level 3.
	Terms *Terms `json:"terms,omitempty"`

	Return *Return `json:"return,omitempty"`
	// Undone says why the last attempt to switch was given up.
	Undone string `json:"undone,omitempty"`
	// Report is a rest/api.OutageReport.
	Report json.RawMessage `json:"report,omitempty"`
	// Emergencies has the reports of the last emergencies of a pair that have ended, the newest first. Its way home is a switch of its own, which
	// replaces Report.
	Emergencies []json.RawMessage `json:"emergencies,omitempty"`
}

// Terms is what the operator has confirmed about a failover.
type Terms struct {
	// PauseMs limits the time from DrainMs, in Unix ms, to the decision to open the topics. DrainMs is stored before the first fence.
	PauseMs int64 `json:"pause_ms,omitempty"`
	DrainMs int64 `json:"drain_ms,omitempty"`
	// FenceLater says that the source cannot store a fence now. It gets one after the topics have opened.
	FenceLater bool `json:"fence_later,omitempty"`
	// Lossy has the partitions that may open without their last records, by topic. An empty list stands for all.
	Lossy map[string][]int32 `json:"lossy,omitempty"`
	// Damaged says that brokers of the source are missing, so open transactions and the last group offsets may never arrive.
	Damaged bool `json:"damaged,omitempty"`
	// Leave has the topics that stay mirror topics, sorted.
	Leave  []string `json:"leave,omitempty"`
	AsOfMs int64    `json:"as_of_ms,omitempty"`
	// Principal is the link's own name on the source, if the command has named it.
	Principal string `json:"principal,omitempty"`
	// Replace has the topics that the standby of a pair gets again before the pause, because it has kept a tail of each. It is sorted, and needs Level.
	Replace []string `json:"replace,omitempty"`
}

// Pause returns PauseMs.
func (t Terms) Pause() time.Duration { return time.Duration(t.PauseMs) * time.Millisecond }

// MayLoseAny reports whether a topic may open without the last records of some partitions.
func (t Terms) MayLoseAny(topic string) bool {
	_, is := t.Lossy[topic]
	return is
}

// MayLoseAll is MayLoseAny for all partitions.
func (t Terms) MayLoseAll(topic string) bool { return t.MayLoseAny(topic) && len(t.Lossy[topic]) == 0 }

// MayLose is MayLoseAny for these partitions.
func (t Terms) MayLose(topic string, partitions []int32) bool {
	return t.MayLoseAll(topic) || !slices.ContainsFunc(partitions, func(p int32) bool { return !slices.Contains(t.Lossy[topic], p) })
}

// Return is the command that fails a whole link back. The lists have names of topics on this cluster.
type Return struct {
	AtMs int64 `json:"at_ms"`
	// Finish is set once the topics are to switch when all are ready. SwitchMs is when they began to become read-only, in Unix ms.
	Finish   bool  `json:"finish,omitempty"`
	SwitchMs int64 `json:"switch_ms,omitempty"`

	Recreate  []string `json:"recreate,omitempty"`
	Translate []string `json:"translate,omitempty"`
	Leave     []string `json:"leave,omitempty"`
	// Delete has topics of the source, by their names there. The IDs keep a late request from deleting a successor.
	Delete           map[string]kafka.TopicID `json:"delete,omitempty"`
	NoLock           bool                     `json:"no_lock,omitempty"`
	AcceptDifference bool                     `json:"accept_difference,omitempty"`
	// FalseAlarm leaves the source as it is. It is given up if a client uses this cluster.
	FalseAlarm bool `json:"false_alarm,omitempty"`
	// NoClients is set if the operator has asked for NoLock, and so keeps clients away from the source.
	NoClients bool `json:"no_clients,omitempty"`
	// Principal is the name of the failback's credentials on the source, if the command has named it.
	Principal string `json:"principal,omitempty"`
}

// Pair says with which right this cluster changes the standby of a link. The undo on the standby has the same ID and Count (rule B6).
type Pair struct {
	ID   kafka.TopicID `json:"id"`
	Undo string        `json:"undo"` // the topic on the standby
	// Count rises with each switch and release. Switched says that it includes the link's failover.
	Count    int64 `json:"count,omitempty"`
	Switched bool  `json:"switched,omitempty"`
	// Overtook says that the source became live while the undo of the other Kafka still called that one live. No push has stored Count then.
	Overtook bool `json:"overtook,omitempty"`
	// FalseAlarm says that nobody has used the other Kafka in that time, so only its revocations reach the source. It needs Level.
	FalseAlarm bool `json:"false_alarm,omitempty"`
	// EndedMs is when this cluster found that it must leave the standby alone, in Unix ms, or 0. Released says that 'hawser link release' is why.
	EndedMs  int64 `json:"ended_ms,omitempty"`
	Released bool  `json:"released,omitempty"`
	// RepairedMs is when a repair has last finished with the old Kafka after a failover, in Unix ms. Overlaps has the topics that its plan has
	// shown as replaced there, by name. The link in the other direction gets them.
	RepairedMs int64               `json:"repaired_ms,omitempty"`
	Overlaps   map[string]*Overlap `json:"overlaps,omitempty"`
	// Copies has the topics of the standby that wait for a push to continue them, by name.
	Copies map[string]*StandbyCopy `json:"copies,omitempty"`
	// OwnTopics has the sorted names of the topics that only the typed target had when it last stood by, although the filters select them. The
	// link leaves them out while that Kafka is live. It needs Level.
	OwnTopics []string `json:"own_topics,omitempty"`
	// Left has the topics that the last switch has left on the Kafka that stands by now, by name. Applications use them there, so the link leaves
	// them out, and their copies stay locked on the live Kafka. The next reversal makes them Copies. It needs Level.
	Left map[string]*StandbyCopy `json:"left,omitempty"`
	// Stranded has the IDs of the topics that were created on the standby while it was live, and that an emergency has left there, by name. It
	// needs Level.
	Stranded map[string]kafka.TopicID `json:"stranded,omitempty"`
	// StrandedConfigs has the configs that were changed there in that time, by topic and name. It needs Level.
	StrandedConfigs map[string]map[string]StrandedConfig `json:"stranded_configs,omitempty"`
	// OldUndos and OldACLs are the fence that an earlier hawser has left on the standby. They go once the Copies are locked.
	OldUndos []string `json:"old_undos,omitempty"`
	OldACLs  []ACL    `json:"old_acls,omitempty"`
}

// StrandedConfig is a value that a repair gives a topic of the live Kafka, if that still has the value OnLive.
type StrandedConfig struct {
	OnLive string `json:"on_live"`
	Wanted string `json:"wanted"`
}

// PushWhole marks a failback, or a push to a standby, that switches together with all topics of its link.
type PushWhole struct {
	// Creates says that the source lacked the topic. If it has one after all, nobody has allowed its deletion.
	Creates bool `json:"creates,omitempty"`
	// HandedMs is the StageMs of the stage HANDING_OVER once its work is done. The failback then waits for the others.
	HandedMs int64 `json:"handed_ms,omitempty"`
}

// PutSwitchover writes a switchover.
func PutSwitchover(s Switchover) Change { return Change{key: idKey(kindSwitchover, s.Link), value: &s} }

// DeleteSwitchover removes the switchover of a link.
func DeleteSwitchover(link kafka.TopicID) Change { return Change{key: idKey(kindSwitchover, link)} }
