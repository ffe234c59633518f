// Package auth implements authentication and ACLs: ACLs with Kafka's semantics, SASL, TLS of listeners, and client quotas. handler
// and rest call it. It does not depend on requests or connections.
package auth

import (
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// ClusterName is the resource name of the cluster.
const ClusterName = "kafka-cluster"

// Wildcard in an ACL matches every resource name, or every host.
const Wildcard = "*"

// anyPrincipal in an ACL matches every principal.
const anyPrincipal = "User:*"

// Rules has permissions that do not come from ACLs.
type Rules struct {
	SuperUsers map[string]bool // principals, such as User:admin
	// AllowUnlisted allows all users to use resources without an ACL (allow.everyone.if.no.acl.found).
	AllowUnlisted bool
}

// ParseSuperUsers parses super.users: principals separated by semicolons.
func ParseSuperUsers(text string) map[string]bool {
	users := map[string]bool{}
	for _, name := range strings.Split(text, ";") {
		name = strings.TrimSpace(name)
		if name != "" {
			users[name] = true
		}
	}
	return users
}

// Authorizer checks permissions with the ACLs in the newest metadata.
type Authorizer struct {
	image func() *meta.Image
	rules Rules
	index atomic.Pointer[aclIndex]
}

// NewAuthorizer returns an authorizer for the current metadata image.
func NewAuthorizer(image func() *meta.Image, rules Rules) *Authorizer {
	return &Authorizer{image: image, rules: rules}
}

// aclIndex has the ACLs of one metadata image, by resource.
type aclIndex struct {
	of       map[kafka.TopicID]*meta.ACL // its source; this reference keeps the address unique
	literal  map[resource][]*meta.ACL
	prefixed map[kmsg.ACLResourceType][]*meta.ACL
	named    map[string]bool // the principals with an ALLOW that was created on this cluster
}

type resource struct {
	kind kmsg.ACLResourceType
	name string
}

func (a *Authorizer) current() *aclIndex {
	acls := a.image().ACLs
	if index := a.index.Load(); index != nil && sameMap(index.of, acls) {
		return index
	}
	index := &aclIndex{of: acls, literal: map[resource][]*meta.ACL{}, prefixed: map[kmsg.ACLResourceType][]*meta.ACL{},
		named: map[string]bool{}}
	for _, acl := range acls {
		if isOwnGrant(acl) {
			index.named[acl.Principal] = true
		}
		kind, err := kmsg.ParseACLResourceType(acl.ResourceType)
		if err != nil {
			continue // from a newer version: an unknown ACL grants nothing
		}
		if acl.PatternType == kmsg.ACLResourcePatternTypePrefixed.String() {
			index.prefixed[kind] = append(index.prefixed[kind], acl)
			continue
		}
		key := resource{kind, acl.Resource}
		index.literal[key] = append(index.literal[key], acl)
	}
	a.index.Store(index)
	return index
}

// sameMap reports whether two images share their ACLs, which is so until an ACL changes.
func sameMap(a, b map[kafka.TopicID]*meta.ACL) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

// implied has the operations that include another one (KIP-679, as in Kafka's AclOperation).
var implied = map[kmsg.ACLOperation][]kmsg.ACLOperation{
	kmsg.ACLOperationDescribe:        {kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter},
	kmsg.ACLOperationDescribeConfigs: {kmsg.ACLOperationAlterConfigs},
}

// Allowed implements handler.Authorizer. DENY has priority over ALLOW. A copy of a topic also needs the permission on its original.
func (a *Authorizer) Allowed(principal, host string, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	if a.rules.SuperUsers[principal] {
		return true
	}
	if kind == kmsg.ACLResourceTypeTopic && len(name) <= kafka.TopicNameMax && meta.IsQuarantine(name) {
		if original, known := a.image().OriginalOf(name); !known || !a.Allowed(principal, host, op, kind, original) {
			return false
		}
		if op == kmsg.ACLOperationRead && !a.couldRead(principal, host, name) {
			return false
		}
	}
	if original, is := internalOriginal(name); is && kind == kmsg.ACLResourceTypeTopic && !a.Allowed(principal, host, op, kind, original) {
		return false
	}
	var v verdict
	for acl := range a.current().about(kind, name) {
		v.add(acl, principal, host, op)
	}
	return v.allows(a.rules)
}

// couldRead applies the ACLs that the original of a quarantine topic had, because its name may belong to another team now. The operator of
// this cluster can add readers, with an ALLOW for the whole name of the quarantine topic.
func (a *Authorizer) couldRead(principal, host, quarantine string) bool {
	topic := a.image().TopicByName(quarantine)
	if topic == nil || topic.Aside == nil {
		return true
	}
	var v verdict
	for i := range topic.Aside.ACLs {
		v.add(&topic.Aside.ACLs[i], principal, host, kmsg.ACLOperationRead)
	}
	for _, acl := range a.current().literal[resource{kmsg.ACLResourceTypeTopic, quarantine}] {
		if isOwnGrant(acl) {
			v.add(acl, principal, host, kmsg.ACLOperationRead)
		}
	}
	return v.allows(a.rules)
}

// verdict is what the ACLs of one resource say about a request.
type verdict struct{ spoken, allowed, denied bool }

func (v *verdict) add(acl *meta.ACL, principal, host string, op kmsg.ACLOperation) {
	v.spoken = true
	if acl.Principal != principal && acl.Principal != anyPrincipal || !aclhost.Covers(acl.Host, host) {
		return
	}
	switch granted, err := parseOperation(acl.Operation); {
	case err != nil:
	case acl.Permission == kmsg.ACLPermissionTypeDeny.String():
		v.denied = v.denied || granted == op || granted == kmsg.ACLOperationAll
	case acl.Permission == kmsg.ACLPermissionTypeAllow.String():
		v.allowed = v.allowed || grants(granted, op)
	}
}

func (v *verdict) allows(rules Rules) bool {
	return !v.denied && (v.allowed || !v.spoken && rules.AllowUnlisted)
}

// internalOriginal returns the internal topic of Kafka whose content a link keeps in a topic of its own. Checkpoints have group offsets.
func internalOriginal(topic string) (original string, is bool) {
	switch {
	case strings.HasPrefix(topic, kafka.OwnPrefix+"offsets."), strings.HasPrefix(topic, kafka.OwnPrefix+"checkpoints."):
		return kafka.ConsumerOffsetsTopic, true
	case strings.HasPrefix(topic, kafka.OwnPrefix+"transactions."):
		return kafka.TransactionStateTopic, true
	}
	return "", false
}

// Names reports whether the operator of this cluster has granted anything to the principal by its name.
func (a *Authorizer) Names(principal string) bool {
	return a.rules.SuperUsers[principal] || a.current().named[principal]
}

// AllowedByName is Allowed with only such grants: without User:*, allow.everyone.if.no.acl.found, and what links have synced.
func (a *Authorizer) AllowedByName(principal, host string, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	for acl := range a.current().about(kind, name) {
		if !isOwnGrant(acl) || acl.Principal != principal || !aclhost.Covers(acl.Host, host) {
			continue
		}
		if granted, err := parseOperation(acl.Operation); err == nil && grants(granted, op) {
			return a.Allowed(principal, host, op, kind, name)
		}
	}
	return a.rules.SuperUsers[principal]
}

func isOwnGrant(acl *meta.ACL) bool {
	return acl.Link.IsZero() && acl.Permission == kmsg.ACLPermissionTypeAllow.String()
}

func grants(granted, op kmsg.ACLOperation) bool {
	return granted == op || granted == kmsg.ACLOperationAll || slices.Contains(implied[op], granted)
}

// about iterates over the ACLs whose pattern covers the name.
func (x *aclIndex) about(kind kmsg.ACLResourceType, name string) func(yield func(*meta.ACL) bool) {
	return func(yield func(*meta.ACL) bool) {
		for _, key := range []resource{{kind, name}, {kind, Wildcard}} {
			for _, acl := range x.literal[key] {
				if !yield(acl) {
					return
				}
			}
			if name == Wildcard {
				break
			}
		}
		for _, acl := range x.prefixed[kind] {
			if strings.HasPrefix(name, acl.Resource) && !yield(acl) {
				return
			}
		}
	}
}

// AllowedSomewhere reports whether the principal may do op on any resource of the type. InitProducerId without a transactional id
// needs this (KIP-679).
func (a *Authorizer) AllowedSomewhere(principal, host string, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	// No ACL has the empty name, so only super.users, wildcards and allow.everyone.if.no.acl.found decide about it.
	if a.Allowed(principal, host, op, kind, "") {
		return true
	}
	index := a.current()
	mine := func(acl *meta.ACL) bool {
		granted, err := parseOperation(acl.Operation)
		return err == nil && acl.Permission == kmsg.ACLPermissionTypeAllow.String() && grants(granted, op) &&
			(acl.Principal == principal || acl.Principal == anyPrincipal) && aclhost.Covers(acl.Host, host)
	}
	for key, acls := range index.literal {
		for _, acl := range acls {
			if key.kind == kind && mine(acl) && a.Allowed(principal, host, op, kind, key.name) {
				return true
			}
		}
	}
	for _, acl := range index.prefixed[kind] {
		// A DENY for the one name that equals the prefix leaves the longer names allowed.
		if mine(acl) && a.Allowed(principal, host, op, kind, acl.Resource+"\x00") {
			return true
		}
	}
	return false
}

// operations has the valid operations for each resource type.
var operations = map[kmsg.ACLResourceType][]kmsg.ACLOperation{
	kmsg.ACLResourceTypeTopic: {kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDescribe,
		kmsg.ACLOperationDelete,
		kmsg.ACLOperationAlter, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs},
	kmsg.ACLResourceTypeGroup: {kmsg.ACLOperationRead, kmsg.ACLOperationDescribe, kmsg.ACLOperationDelete,
		kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs},
	kmsg.ACLResourceTypeCluster: {kmsg.ACLOperationCreate, kmsg.ACLOperationClusterAction, kmsg.ACLOperationDescribeConfigs,
		kmsg.ACLOperationAlterConfigs,
		kmsg.ACLOperationIdempotentWrite, kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe},
	kmsg.ACLResourceTypeTransactionalId: {kmsg.ACLOperationDescribe, kmsg.ACLOperationWrite, twoPhaseCommit},
	kmsg.ACLResourceTypeDelegationToken: {kmsg.ACLOperationDescribe},
	kmsg.ACLResourceTypeUser:            {kmsg.ACLOperation(13), kmsg.ACLOperation(14)}, // CREATE_TOKENS, DESCRIBE_TOKENS
}

// twoPhaseCommit is the operation of KIP-939. hawser never checks it, but stores ACLs with it.
const twoPhaseCommit = kmsg.ACLOperation(15)

func parseOperation(word string) (kmsg.ACLOperation, error) {
	number, err := kafka.ParseACLOperation(word)
	return kmsg.ACLOperation(number), err
}

// CheckOperation returns INVALID_REQUEST if the operation of an ACL does not apply to its resource type. Such an ACL has no effect.
// As in Kafka, Kafka clients can still create it.
func CheckOperation(acl meta.ACL) error {
	kind, _ := kmsg.ParseACLResourceType(acl.ResourceType)
	op, err := parseOperation(acl.Operation)
	if err == nil && (op == kmsg.ACLOperationAll || slices.Contains(operations[kind], op)) {
		return nil
	}
	return kafka.Errorf(kafka.InvalidRequest, "Operation %s does not apply to resources of type %s.", acl.Operation, acl.ResourceType)
}

// CheckACL returns INVALID_REQUEST if a new ACL is not valid.
func CheckACL(acl meta.ACL) error {
	bad := func(format string, args ...any) error { return kafka.Errorf(kafka.InvalidRequest, format, args...) }
	kind, err := kmsg.ParseACLResourceType(acl.ResourceType)
	if err != nil || operations[kind] == nil {
		return bad("Resource type %s cannot have an ACL. Use TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN or USER.",
			acl.ResourceType)
	}
	op, err := parseOperation(acl.Operation)
	name, _, _ := strings.Cut(acl.Principal, ":")
	switch {
	case acl.PatternType != kmsg.ACLResourcePatternTypeLiteral.String() && acl.PatternType != kmsg.ACLResourcePatternTypePrefixed.String():
		return bad("Pattern type %s cannot be stored. Use LITERAL or PREFIXED.", acl.PatternType)
	case acl.Resource == "":
		return bad("The resource name is empty. Use '*' for all names.")
	case kind == kmsg.ACLResourceTypeCluster && acl.Resource != ClusterName:
		return bad("The resource name of the cluster must be %s, not '%s'.", ClusterName, acl.Resource)
	case err != nil || op == kmsg.ACLOperationUnknown || op == kmsg.ACLOperationAny:
		return bad("Operation %s cannot be stored. Use ALL or an operation of this resource type.", acl.Operation)
	case acl.Permission != kmsg.ACLPermissionTypeAllow.String() && acl.Permission != kmsg.ACLPermissionTypeDeny.String():
		return bad("Permission %s cannot be stored. Use ALLOW or DENY.", acl.Permission)
	case !strings.Contains(acl.Principal, ":") || name == "" || strings.HasSuffix(acl.Principal, ":"):
		return bad("Principal '%s' is not valid. Use the form Type:name, such as User:alice.", acl.Principal)
	case acl.Host == "":
		return bad("The host is empty. Use '*' for all hosts.")
	case aclhost.IsMistyped(acl.Host):
		return bad("Host '%s' is not a valid network. Use an address and a prefix length, such as 10.0.0.0/8.", acl.Host)
	}
	return nil
}
