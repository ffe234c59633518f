package moveplan

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// Standing is what the link to the standby of a pair knows beyond the copies of its topics.
type Standing struct {
	// CutAge is the age of the last cut, or nil if there is none. CutProblem says why there is no newer one.
	CutAge     *time.Duration `json:",omitempty"`
	CutProblem string         `json:",omitempty"`
	// LeftOut names the partitions and topics that the last cut has gone on without.
	LeftOut []string `json:",omitempty"`
	// GroupsAge is the age of the group offsets that the standby has, at least.
	GroupsAge time.Duration `json:",omitempty"`
	// GroupsInUse has the synced groups that have members on the standby, sorted.
	GroupsInUse []string `json:",omitempty"`
	// MembersStay says that the present switch has removed those members, and that they are there again.
	MembersStay bool       `json:",omitempty"`
	Sample      api.Sample `json:",omitzero"`
	// Unlocked has the topics whose locks hawser cannot complete, with the reasons.
	Unlocked map[string]string `json:",omitempty"`
	// Waits has the topics whose records wait for something.
	Waits map[string]StandbyWait `json:",omitempty"`
}

// StandbyWait says why the standby lacks records of a topic.
type StandbyWait struct {
	// Lagging is its first partition that hawser has not caught up with. Other is a partition whose missing records hold back one of its
	// transactions. Each is zero if there is none.
	Lagging, Other kafka.TopicPartition `json:",omitzero"`
	// LacksGroups says that its copy is new, and that its groups have not got their offsets yet.
	LacksGroups bool `json:",omitempty"`
	// OpenFor is for how long an open transaction has held back its records, at least.
	OpenFor time.Duration `json:",omitempty"`
	// TooManyCommits says that its copy falls further behind, and spends its time on transactions. AgentHelps says that it has no agent yet.
	TooManyCommits, AgentHelps bool `json:",omitempty"`
}
