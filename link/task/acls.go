package task

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/errcode"
	"github.com/hawserio/hawser/link/plan"
	"github.com/hawserio/hawser/link/protocol"
	"github.com/hawserio/hawser/meta"
)

// aclsFromHere asks the source which of its ACLs it has copied from this cluster. Apache Kafka, and a version of hawser that does not know the
// request yet, have copied none.
func (t *Tasks) aclsFromHere(ctx context.Context) (func(plan.ACL) bool, error) {
	body, err := t.link.Call(ctx, protocol.Ask{Key: protocol.DescribeACLs})
	switch {
	case err != nil && (errcode.AnswerOf(err) == errcode.NotHawser || kafka.CodeOf(err) == kafka.UnsupportedVersion):
		return func(plan.ACL) bool { return false }, nil
	case err != nil:
		return nil, err
	}
	answer, err := protocol.DecodeACLsAnswer(body)
	if err != nil {
		return nil, errcode.Malformed(err)
	}
	keys := make(map[kafka.TopicID]bool, len(answer.Keys))
	for _, key := range answer.Keys {
		keys[key] = true
	}
	return func(a plan.ACL) bool { return keys[metaACL(a, kafka.TopicID{}).Key()] }, nil
}

func planACL(a *meta.ACL) plan.ACL {
	return plan.ACL{
		ResourceType: a.ResourceType, Resource: a.Resource, PatternType: a.PatternType,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.Permission,
	}
}

func metaACL(a plan.ACL, link kafka.TopicID) *meta.ACL {
	return &meta.ACL{
		ResourceType: a.ResourceType, Resource: a.Resource, PatternType: a.PatternType,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.Permission, Link: link,
	}
}
