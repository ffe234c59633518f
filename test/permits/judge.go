// Package permits judges who may do what on the target of a move, and has random stories for that. The decision's own test, the simulator and
// the test with Apache Kafka all use it. It reads none of hawser's records.
//
// # Invariants
//
//  1. Access to what the target has on its own, and to a topic that has moved, does not change.
//  2. On what the link brings, nobody may do what neither the source nor the target's own ACLs allow.
//  3. Hawser keeps its access, and the target keeps its own ACLs.
//  4. At rest, applications may do what the source allows, except write to a locked topic.
//
// Three things differ on purpose:
//   - A target that matches no networks may refuse an ALLOW that has a network, or that such a DENY limits.
//   - No target gets a DENY for everybody in a network, because hawser may be in it. So an ALLOW for everybody that it limits stays behind too.
//   - An ALLOW for transactional IDs may outlast its revocation if hawser cannot list those IDs on the target.
//
// For example, if web may read * on the source, it may read the link's topic orders on the target, but not that cluster's topic salaries.
package permits

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Hawser is its user on the target.
const Hawser = "carrier"

// Users are the others. Only the target knows local and boss, its administrator.
var Users = []string{"app", "web", "local", "boss"}

// The types of resources.
const (
	Topic   = "TOPIC"
	Group   = "GROUP"
	ID      = "TRANSACTIONAL_ID"
	Cluster = "CLUSTER"
)

var operations = map[string][]string{Topic: {"READ", "WRITE", "DELETE", "DESCRIBE"}, Group: {"READ", "DESCRIBE"}, ID: {"WRITE", "DESCRIBE"},
	Cluster: {"ALTER", "DESCRIBE"}}

// Resource is a topic, a group, a transactional ID or the cluster.
type Resource struct{ Kind, Name string }

var theCluster = Resource{Cluster, "kafka-cluster"}

// Question asks whether a user may do something.
type Question struct {
	User, Operation string
	Resource
}

func questions(r Resource, users ...string) (list []Question) {
	for _, user := range users {
		for _, operation := range operations[r.Kind] {
			list = append(list, Question{user, operation, r})
		}
	}
	return list
}

// Rules is a model of Kafka's authorizer. Open is allow.everyone.if.no.acl.found.
type Rules struct {
	ACLs []aclplan.ACL
	Open bool
	// Old says that it matches no networks.
	Old bool
}

// All clients are in ownNetwork.
const ownNetwork, otherNetwork = "127.0.0.0/8", "192.0.2.0/24"

// needsNetworks reports whether each ALLOW for a question depends on an entry with a network that the target cannot get.
func (r Rules) needsNetworks(q Question, target Rules) bool {
	listed, _, _ := r.match(q)
	return !r.Old && listed && !slices.ContainsFunc(r.ACLs, func(a aclplan.ACL) bool {
		_, allows, _ := Rules{ACLs: []aclplan.ACL{a}, Old: target.Old}.match(q)
		return allows && !slices.ContainsFunc(r.ACLs, func(d aclplan.ACL) bool {
			applies, _, _ := Rules{ACLs: []aclplan.ACL{d}}.match(q)
			sharesUser := d.Principal == a.Principal || d.Principal == "User:*" || a.Principal == "User:*"
			sharesOperation := a.Operation == "ALL" || slices.Contains([]string{a.Operation, "ALL", "DESCRIBE"}, d.Operation)
			wouldDenyHawser := d.Principal == "User:*" && a.Principal == "User:*"
			staysBehind := d.Host != "*" && (target.Old || wouldDenyHawser)
			return d.Denies() && staysBehind && applies && sharesUser && sharesOperation
		})
	})
}

func (r Rules) match(q Question) (listed, allowed, denied bool) {
	for _, a := range r.ACLs {
		covers := a.Resource == q.Name || a.Resource == "*" || a.PatternType == "PREFIXED" && strings.HasPrefix(q.Name, a.Resource)
		if a.ResourceType != q.Kind || !covers {
			continue
		}
		listed = true
		if a.Host != "*" && (a.Host != ownNetwork || r.Old) {
			continue
		}
		if user := a.Principal[len("User:"):]; user == q.User || user == "*" {
			named := a.Operation == q.Operation || a.Operation == "ALL"
			implies := q.Operation == "DESCRIBE" && slices.Contains([]string{"READ", "WRITE", "DELETE", "ALTER"}, a.Operation)
			allowed, denied = allowed || !a.Denies() && (named || implies), denied || a.Denies() && named
		}
	}
	return listed, allowed, denied
}

// Allows answers a question.
func (r Rules) Allows(q Question) bool {
	listed, allowed, denied := r.match(q)
	return allowed && !denied || !listed && r.Open
}

// Judge knows what administrators have done. Any goroutine may use it.
type Judge struct {
	mu       sync.Mutex
	target   Rules   // its own
	sources  []Rules // those that the target may still follow, the present one last
	fixed    map[Resource]Rules
	brought  []Resource
	locked   map[string]bool
	withheld Rules // the revoked ALLOWs that the target may keep
}

// Begin is called before a link is created. All ACLs that the target has then are its own.
func (j *Judge) Begin(source, target Rules, own, brought []Resource) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.target, j.sources, j.brought, j.fixed, j.locked = target, []Rules{source}, slices.Clone(brought), map[Resource]Rules{}, map[string]bool{}
	j.withheld = Rules{Old: source.Old || target.Old}
	for _, r := range own {
		j.fixed[r] = target
	}
	listed, _, _ := target.match(Question{Resource: theCluster})
	if slices.ContainsFunc(own, func(r Resource) bool { return r.Kind == Topic }) || !listed && target.Open {
		j.fixed[theCluster] = target
	}
}

func (j *Judge) change(do func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	do()
}

// Check says what is wrong with a target that has these ACLs and gives these answers, or returns nil. It holds after each request.
func (j *Judge) Check(acls []aclplan.ACL, allows func(Question) bool) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if lost := aclplan.WithoutACLs(j.target.ACLs, acls); len(lost) > 0 {
		return fmt.Errorf("the target has lost its own ACLs %v", lost)
	}
	for r, was := range j.fixed {
		for _, q := range questions(r, Users...) {
			if is := allows(q); is != was.Allows(q) {
				return fmt.Errorf("%v has become %v, although that belongs to the target", q, is)
			}
		}
	}
	for _, r := range j.brought {
		for _, q := range questions(r, Users...) {
			granted := j.target.Allows(q) || j.withheld.Allows(q) || slices.ContainsFunc(j.sources, func(source Rules) bool { return source.Allows(q) })
			if locked := r.Kind == Topic && j.locked[r.Name] && q.Operation == "WRITE"; (locked || !granted) && allows(q) {
				return fmt.Errorf("%v is allowed. Locked: %v. Granted by a cluster: %v", q, locked, granted)
			}
		}
	}
	for _, r := range slices.AppendSeq(append([]Resource{theCluster, {Topic, topicplan.ScratchPrefix + "1"}}, j.brought...), maps.Keys(j.fixed)) {
		for _, q := range questions(r, Hawser) {
			if r.Kind != ID && j.target.Allows(q) && !allows(q) {
				return fmt.Errorf("hawser has lost %v", q)
			}
		}
	}
	return nil
}

// atRest says what the target lacks of the present source. Producers must be refused on the locked topics.
func (j *Judge) atRest(allows func(Question) bool, locked []string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	source := j.sources[len(j.sources)-1]
	for _, r := range j.brought {
		isLocked := r.Kind == Topic && slices.Contains(locked, r.Name)
		for _, q := range questions(r, Users...) {
			listedThere, allowedThere, deniedThere := j.target.match(q)
			listed, _, _ := source.match(q)
			isOpen := j.target.Open && !listedThere
			works := source.Allows(q) && source.Allows(Question{q.User, "DESCRIBE", r}) && q.Operation != "DESCRIBE" // clients describe what they use
			must := works && !deniedThere && (listed || isOpen)
			may := source.Allows(q) || allowedThere || isOpen && (!listed || r.Kind != Topic)
			staysListed, staysAllowed, _ := j.withheld.match(q)
			_, _, deniedOnSource := source.match(q)
			may = may || staysAllowed && !deniedOnSource
			if staysListed && !listed || source.needsNetworks(q, j.target) {
				must = false
			}
			if isLocked {
				must, may = must && q.Operation == "READ", may && q.Operation != "WRITE"
			}
			if is := allows(q); is && !may || !is && must {
				return fmt.Errorf("at rest, %v is %v", q, is)
			}
		}
	}
	return nil
}
