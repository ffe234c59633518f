package back

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A return that lacks a right in its middle can leave the source without its topic. So the plan proves each right before the first change. It also
// looks at the topics that it has refused for another reason, so that one command grants all that is missing.

// authorizer is what a Kafka tells of its ACLs.
type authorizer struct {
	isOff    bool
	isHidden bool     // the principal may not list them
	denied   []string // operations on the cluster
	list     []aclplan.ACL
	acls     aclplan.ACLIndex
}

func readAuthorizer(ctx context.Context, cluster source.Target) (a authorizer, err error) {
	if a.denied, err = cluster.Denied(ctx); err != nil {
		return a, fmt.Errorf("read the permissions, which needs Kafka 2.8 or later: %w", err)
	}
	a.list, err = cluster.ACLs(ctx)
	a.acls = aclplan.IndexACLs(a.list)
	switch kafka.CodeOf(err) {
	case kafka.SecurityDisabled:
		a.isOff = true
	case kafka.ClusterAuthorizationFailed:
		a.isHidden = true
		a.denied = append(a.denied, string(source.Alter))
	default:
		return a, err
	}
	return a, nil
}

func (a authorizer) mayAlter() bool { return !slices.Contains(a.denied, string(source.Alter)) }

func (s *survey) readAuthorizers(ctx context.Context) (err error) {
	if s.onSource, err = readAuthorizer(ctx, s.source); err != nil {
		return fmt.Errorf("the source: %w", err)
	}
	if s.onTarget, err = readAuthorizer(ctx, s.target); err != nil {
		return fmt.Errorf("the target: %w", err)
	}
	return nil
}

func lacks(out *push.Outcome, operation, resourceType, resource string) {
	out.Missing = append(out.Missing, push.Permission{Operation: operation, ResourceType: resourceType, Resource: resource})
}

// checkLocks decides which Kafkas get a lock.
func (s *survey) checkLocks(context.Context) error {
	for _, c := range s.accepted() {
		c.ret.LocksSource = s.locksSource()
		movedUnlocked := c.forward != nil && c.forward.NoLock
		c.ret.LocksTarget = !s.onTarget.isOff && s.onTarget.mayAlter() && !(s.cmd.NoLock && movedUnlocked)
		switch _, whyNot := aclplan.Lock(s.onSource.acls.Of(c.name), c.name, s.principal); {
		case !c.ret.LocksSource:
			c.out.Warnings = append(c.out.Warnings, "The source is not locked. One record of a producer there ends the failback.")
		case whyNot != "" && s.principal == "":
			refuse(c.out, footprint.CannotLock(c.name, whyNot, obstacle.NamePrincipal))
		case whyNot != "":
			refuse(c.out, footprint.CannotLock(c.name, whyNot))
		}
		if !c.ret.LocksTarget {
			c.out.Warnings = append(c.out.Warnings, "The target cannot be locked. Stop its producers for good, because later records do not return.")
		}
	}
	return nil
}

func (s *survey) locksSource() bool { return !s.onSource.isOff && !s.cmd.NoLock }

// findMissingRights notes what the principal lacks on the topics and on the cluster.
func (s *survey) findMissingRights() {
	mayMark := s.onSource.mayAlter() || !slices.Contains(s.onSource.denied, "CLUSTER_ACTION")
	for _, c := range s.begun {
		if !c.target.Exists {
			continue
		}
		denied := slices.Concat(c.source.Denied, c.source.DeniedIfCreated)
		for _, operation := range s.needs(c) {
			if slices.Contains(denied, operation) && !(operation == "WRITE" && s.writesWithoutFence(c)) {
				lacks(c.out, operation, access.Topic, c.name)
			}
		}
		if !mayMark || s.locksSource() && !s.onSource.mayAlter() {
			lacks(c.out, "ALTER", "CLUSTER", "kafka-cluster")
		}
	}
}

// needs lists the operations on a topic of the source.
func (s *survey) needs(c *candidate) []string {
	needs := []string{string(source.Read), "WRITE", string(source.DescribeConfigs), "ALTER_CONFIGS"}
	mayBeCreated := s.mayReplace(c) || !c.source.Exists
	if mayBeCreated { // a new topic can get fillers, which hawser deletes
		needs = append(needs, "DELETE")
	} else if c.source.Partitions < c.target.Partitions {
		needs = append(needs, "ALTER")
	}
	if mayBeCreated && slices.Contains(s.onSource.denied, "CREATE") {
		needs = append(needs, "CREATE")
	}
	return needs
}

// mayReplace is also true for a topic that lacks only the consent to its deletion, or that the principal may not see.
func (s *survey) mayReplace(c *candidate) bool {
	if c.ret == nil {
		return slices.Contains(s.cmd.Recreate, c.name)
	}
	return c.ret.Recreate != nil || c.conflict() != ""
}

// writesWithoutFence reports whether only hawser's fence keeps the principal from writing. Kafka cannot tell that, so the ACLs must.
func (s *survey) writesWithoutFence(c *candidate) bool {
	f := s.img.Fences[meta.FenceID(s.id, c.name)]
	if f == nil || isHidden(c.source) {
		return false
	}
	rest := aclplan.WithoutACLs(s.onSource.acls.Of(c.name), stored.PlanACLs(f.ACLs))
	allows := func(operation string) bool { return access.Allows(rest, s.principal, operation, c.name) }
	getsFirstACL := len(rest) == 0 && !s.onSource.isHidden // the lock of such a topic allows its principal everything
	// A principal that reads without an ACL has a role. That is no proof for its writes, which matters only before a deletion.
	hasRole := !allows(string(source.Read)) && !s.onSource.isHidden
	return allows("WRITE") || getsFirstACL || hasRole && !s.mayReplace(c)
}

// refuseMissing names all missing rights in one obstacle.
func (s *survey) refuseMissing() {
	var topics []string
	var missing []push.Permission
	for _, out := range s.plan.Topics {
		if len(out.Missing) > 0 {
			topics = append(topics, out.Topic)
			missing = append(missing, out.Missing...)
		}
	}
	if len(missing) == 0 {
		return
	}
	address := settings.SourceOf(s.img.Links[s.id]).Address
	why := obstacle.New(obstacle.LacksPermissions, "%s lacks permissions on the source. If no DENY is the cause, an administrator grants them with '%s'.",
		cmp.Or(s.principal, "The user"), aclplan.GrantCommand(address, s.principal, missing)).With(obstacle.AdminLogin)
	why.Topics = topics
	s.plan.Obstacles = append(s.plan.Obstacles, why)
}
