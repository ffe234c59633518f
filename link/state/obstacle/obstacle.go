// Package obstacle describes why a switch cannot go on, and what an operator can do about it, as data. Commands for single topics and for whole
// links have different options, so only package explain turns a remedy into a sentence and a flag.
package obstacle

import (
	"errors"
	"fmt"
	"slices"
)

// Code names a kind of obstacle. The REST API shows it.
type Code string

// Remedy is something that an operator can do to remove an obstacle.
type Remedy string

// The remedies of a failback or a push.
const (
	Wait             Remedy = "WAIT" // the obstacle usually ends by itself
	Recreate         Remedy = "RECREATE"
	TranslateOffsets Remedy = "TRANSLATE_OFFSETS"
	AcceptDifference Remedy = "ACCEPT_DIFFERENCE"
	DiscardWrites    Remedy = "DISCARD_WRITES"
	LiveWins         Remedy = "LIVE_WINS"
	NoLock           Remedy = "NO_LOCK"
	NamePrincipal    Remedy = "NAME_PRINCIPAL"
	AdminLogin       Remedy = "ADMIN_LOGIN"
	Prepare          Remedy = "PREPARE"    // begin the failback without finishing it
	NoClients        Remedy = "NO_CLIENTS" // promise that no client uses the topic on the other cluster. It is the option of NoLock
	RunAgent         Remedy = "RUN_AGENT"  // beside the other cluster, with the permission to write
	// DeleteOnTarget is offered only by the status of a move, which adds what a deletion would lose (rule F27).
	DeleteOnTarget Remedy = "DELETE_ON_TARGET"
)

// Obstacle is one reason for a refusal. The zero value means that there is none.
type Obstacle struct {
	Code   Code
	Topics []string
	// Reason states the facts in whole sentences. It names no option of a command.
	Reason string
	// Remedies has only what removes this obstacle, with the least harmful one first.
	Remedies []Remedy
	// InvitesDeletion is set if the reader may conclude that the target's topic should be deleted. The status of a move then says what that loses.
	InvitesDeletion bool `json:"-"`
}

// New returns an obstacle without remedies.
func New(code Code, format string, args ...any) Obstacle {
	return Obstacle{Code: code, Reason: fmt.Sprintf(format, args...)}
}

// With returns the obstacle with more remedies.
func (o Obstacle) With(remedies ...Remedy) Obstacle {
	o.Remedies = slices.Concat(o.Remedies, remedies)
	return o
}

// InvitingDeletion returns the obstacle with InvitesDeletion set.
func (o Obstacle) InvitingDeletion() Obstacle {
	o.InvitesDeletion = true
	return o
}

// Blocks reports whether there is an obstacle.
func (o Obstacle) Blocks() bool { return o.Code != "" }

// Offers reports whether a remedy removes the obstacle.
func (o Obstacle) Offers(r Remedy) bool { return slices.Contains(o.Remedies, r) }

// First returns the first obstacle that blocks, or the zero value.
func First(list ...Obstacle) Obstacle {
	if i := slices.IndexFunc(list, Obstacle.Blocks); i >= 0 {
		return list[i]
	}
	return Obstacle{}
}

type refusal struct{ Obstacle }

func (r *refusal) Error() string { return r.Reason }

// Err returns the obstacle as an error, or nil if there is none.
func (o Obstacle) Err() error {
	if !o.Blocks() {
		return nil
	}
	return &refusal{o}
}

// Of returns the obstacle in an error. It is the zero value for all errors that do not come from Err.
func Of(err error) Obstacle {
	if r, is := errors.AsType[*refusal](err); is {
		return r.Obstacle
	}
	return Obstacle{}
}
