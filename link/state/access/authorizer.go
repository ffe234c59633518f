package access

import (
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Kafka hides the value of allow.everyone.if.no.acl.found. So hawser compares what it may do with what the ACLs say.

// Default is what a cluster does with a resource that has no ACL.
type Default int

// The defaults.
const (
	Closed Default = iota
	Open
	Unknown
)

// Authorizer is what is known of how a cluster decides.
type Authorizer struct {
	Default Default
	// Unbound says that hawser may do what the ACLs refuse it. It is a super user, or has its permissions elsewhere.
	Unbound bool
	// Undecided says that the cluster is open or hawser is Unbound, and that Trial would tell which.
	Undecided bool
	// describes has the types of which hawser may describe a name that nobody has.
	describes map[string]bool
}

// Nobody has resources with these names.
const (
	ProbeName = topicplan.ScratchPrefix + "none"
	TrialName = topicplan.ScratchPrefix + "bound"
)

// Trial returns an entry that shows whether ACLs bind a principal, and has no other effect.
func Trial(principal string) aclplan.ACL {
	return named(Topic, TrialName).entry(deny, principal, describe)
}

// Probes has what a cluster has answered.
type Probes struct {
	Principal string
	ACLs      []aclplan.ACL
	Configs   config.Described // nil if they may not be read
	// Describes says for the types that were asked whether hawser may describe ProbeName. ActsAsBroker says that it has CLUSTER_ACTION.
	Describes    map[string]bool
	ActsAsBroker bool
	// Bound is the result of a Trial, or nil.
	Bound *bool
}

// Authorizer draws the conclusions.
func (p Probes) Authorizer() Authorizer {
	a, acls := Authorizer{Default: Unknown, Unbound: p.Bound != nil && !*p.Bound, describes: p.Describes}, indexOf(p.ACLs)
	bound := p.Bound != nil && *p.Bound
	unlisted := map[bool]bool{} // the answers for resources without ACLs
	note := func(s scope, operation string, allowed bool) {
		bound = bound || !allowed
		if len(acls.on(s)) == 0 {
			unlisted[allowed] = true
		} else if allowed && !acls.allows(p.Principal, operation, s) {
			a.Unbound = true
		}
	}
	note(theCluster, "CLUSTER_ACTION", p.ActsAsBroker)
	for kind, allowed := range p.Describes {
		note(named(kind, ProbeName), describe, allowed)
	}
	shown := p.Configs["allow.everyone.if.no.acl.found"]
	isShown := !shown.Hidden && (shown.Value != "" || p.Configs.Complete())
	switch {
	case isShown && strings.EqualFold(shown.Value, "true"):
		a.Default = Open
	case isShown:
		a.Default, a.Unbound = Closed, a.Unbound || unlisted[true]
	case unlisted[false] && unlisted[true]: // something else than ACLs decides
		a.Unbound = true
	case unlisted[false]:
		a.Default = Closed
	case !unlisted[true], a.Unbound:
	case bound:
		a.Default = Open
	default:
		a.Undecided = true
	}
	return a
}
