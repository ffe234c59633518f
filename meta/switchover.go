package meta

import (
	"encoding/json"

	"github.com/hawserio/hawser/kafka"
)

// Switchovers is needed for failovers and failbacks of a whole link, and for the credentials that a link stores for them.
var Switchovers = Feature{3, "failovers and failbacks of a whole link"}

// Switchover is the failover of a whole link, and its failback. It stays until the next failover, for its report.
type Switchover struct {
	Link   kafka.TopicID `json:"link"`
	Step   string        `json:"step"`    // a link/state/plan.Step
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

	Return *Return `json:"return,omitempty"`
	// Undone says why the last attempt to switch was given up.
	Undone string `json:"undone,omitempty"`
	// Report is a rest/api.OutageReport.
	Report json.RawMessage `json:"report,omitempty"`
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
	// NoClients is set if the operator has asked for NoLock, and so keeps clients away from the source.
	NoClients bool `json:"no_clients,omitempty"`
}

// PushWhole marks a failback that switches together with all topics of its link.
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
