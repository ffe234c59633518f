package meta

import "github.com/hawserio/hawser/kafka"

// Owners says to whom the ACLs, the quotas and the deleted topics on the two Kafkas of a pair belong (rules B9 and B10). The link to the standby has
// it. It names each Kafka by its cluster ID, so a reversal passes it on as it is. Replace its slices to change them. It needs Pairs.
type Owners struct {
	ACLs    []OwnedACL     `json:"acls,omitempty"`
	Quotas  []OwnedQuota   `json:"quotas,omitempty"`
	Waiting []WaitingTopic `json:"waiting,omitempty"`
	// Groups has the sorted names of the groups that the standby has, or is about to get, from the live Kafka.
	Groups []string `json:"groups,omitempty"`
	// Users has the SCRAM users that both Kafkas have had, by name. It needs Level.
	Users []SharedUser `json:"users,omitempty"`
	// StandbyWasLive says that an emergency has made the live Kafka the standby, and that hawser has yet to look for what that Kafka has revoked.
	// The ACLs and users above do not change until then. It needs Level.
	StandbyWasLive bool `json:"standby_was_live,omitempty"`
	// Link is the protecting link whose ACLs and quotas on this cluster have been filled from these lists. Former has the links from before a
	// reversal whose ACLs and quotas are still to be removed from this cluster.
	Link   kafka.TopicID   `json:"link,omitzero"`
	Former []kafka.TopicID `json:"former,omitempty"`
}

// SharedUser is a SCRAM user of both Kafkas. The other fields are zero until the live Kafka deletes it.
type SharedUser struct {
	Name      string `json:"name"`
	DeletedMs int64  `json:"deleted_ms,omitempty"`
	KeptOn    string `json:"kept_on,omitempty"` // the cluster ID of the Kafka that still has its password
	Wiped     bool   `json:"wiped,omitempty"`   // most users were deleted at that time
}

// Owned says whose an ACL or a quota is. Kind is a link/state/access.Kind, and Kafka is empty if both Kafkas have had it.
type Owned struct {
	Kind  string `json:"kind"`
	Kafka string `json:"kafka,omitempty"`
}

// OwnedACL is an ACL with its owner.
type OwnedACL struct {
	Owned
	ACL ACL `json:"acl"`
}

// OwnedQuota is a client quota with its owner. Only a Kafka's own quota has Values.
type OwnedQuota struct {
	Owned
	Entity QuotaEntity        `json:"entity"`
	Values map[string]float64 `json:"values,omitempty"`
}

// WaitingTopic is a topic that one Kafka of a pair has deleted, and that the other one still has. No push belongs to it.
type WaitingTopic struct {
	Kafka string        `json:"kafka"` // the cluster ID of the Kafka that has it
	ID    kafka.TopicID `json:"id"`    // on that Kafka
	Name  string        `json:"name"`
	// Quarantine is hawser's copy, with which the wait ends. It is zero until a link has created one.
	Quarantine kafka.TopicID `json:"quarantine,omitzero"`
	// Loss says that it belongs to a mass deletion, so that it waits for a command.
	Loss bool `json:"loss,omitempty"`
	// Foreign says that others than hawser may have written to it while it stood by, so that hawser never deletes it.
	Foreign bool `json:"foreign,omitempty"`
	// Lock has the ACLs that keep producers out. Each is stored before it is created. Locked says that all brokers have shown them.
	Lock   []ACL `json:"lock,omitempty"`
	Locked bool  `json:"locked,omitempty"`
	// Changed and Temporary are the configs that its last push has changed, as in PushTarget and PushDetails.
	Changed   map[string]ChangedConfig `json:"changed,omitempty"`
	Temporary map[string][]string      `json:"temporary,omitempty"`
	// End is set once the wait is over.
	End WaitEnd `json:"end,omitempty"`
}

// WaitEnd says what becomes of a WaitingTopic.
type WaitEnd string

// The ends. With each, the topic loses its lock.
const (
	WaitDeletes WaitEnd = "DELETE"
	WaitOpens   WaitEnd = "OPEN"   // it is left to the owner of its Kafka
	WaitReturns WaitEnd = "RETURN" // the deletion is undone, so it also gets its ACLs back
)
