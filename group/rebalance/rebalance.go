// Package rebalance decides about the states and assignments of groups. Its input are events, and its output is the new
// state and the responses. The coordinator in package group has the locks, the timers and the waiting requests. rebalance has no
// clock, log or connections.
//
// Classic implements the protocol in which a member of the group assigns partitions (JoinGroup, SyncGroup), with the behavior of
// Apache Kafka 4.1's ClassicGroup.
package rebalance

import (
	"time"

	"github.com/hawserio/hawser/kafka"
)

// State is the state of a classic group.
type State uint8

// The states, by Kafka's names.
const (
	Empty               State = iota // no members; offsets can be stored
	PreparingRebalance               // members must join
	CompletingRebalance              // members have joined, the leader has not assigned yet
	Stable                           // all members have their assignment
	Dead                             // deleted
)

// String is Kafka's name.
func (s State) String() string {
	return [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"}[s]
}

// Ticket identifies a waiting request; 0 is none.
type Ticket uint64

// Limits has the limits of a group.
type Limits struct {
	InitialDelay     time.Duration // how long the first rebalance waits for more members
	NewMemberTimeout time.Duration // how long a new member can wait for its first JoinGroup response
	MaxSize          int           // members; at least 1
	MaxPending       int           // ids without a member yet
}

// Client is the sender of a request.
type Client struct{ ID, Host string }

// Protocol is an assignment protocol with the metadata of a member.
type Protocol struct {
	Name     string
	Metadata []byte
}

// Answer is the response to a waiting request; Join or Sync is set.
type Answer struct {
	Ticket Ticket
	Join   *JoinAnswer
	Sync   *SyncAnswer
}

// JoinAnswer is the response to JoinGroup.
type JoinAnswer struct {
	Code           kafka.ErrorCode
	MemberID       string
	Generation     int32
	ProtocolType   string
	Protocol       string // empty for none
	Leader         string
	SkipAssignment bool
	Members        []JoinMember // for the leader only
}

// JoinMember is a member in the response to the leader.
type JoinMember struct {
	ID         string
	InstanceID *string
	Metadata   []byte
}

// SyncAnswer is the response to SyncGroup.
type SyncAnswer struct {
	Code                   kafka.ErrorCode
	ProtocolType, Protocol string
	Assignment             []byte
}

// Out is what the caller must do after an event: send the responses. If Store is set, write Snapshot first, and then call Stored or
// StoreFailed.
type Out struct {
	Answers []Answer
	Store   bool
}

func (o *Out) join(t Ticket, a JoinAnswer) {
	if t != 0 {
		o.Answers = append(o.Answers, Answer{Ticket: t, Join: &a})
	}
}

func (o *Out) sync(t Ticket, a SyncAnswer) {
	if t != 0 {
		o.Answers = append(o.Answers, Answer{Ticket: t, Sync: &a})
	}
}
