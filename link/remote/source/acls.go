package source

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// ACLs returns all ACLs of the source, in a fixed order. It needs DESCRIBE on the cluster. If the source has
// responded with an error, this is a kafka.Error, such as SECURITY_DISABLED without an authorizer.
func (c *Cluster) ACLs(ctx context.Context) ([]aclplan.ACL, error) {
	list, err := c.readACLs(c.askAny(ctx, describeACLs))
	if err != nil {
		return nil, err
	}
	if err := c.markUnmatched(ctx, list); err != nil {
		return nil, err
	}
	slices.SortFunc(list, compareACLs)
	return slices.Compact(list), nil
}

func describeACLs() kmsg.Request {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	return req
}

func (c *Cluster) readACLs(resp kmsg.Response, err error) ([]aclplan.ACL, error) {
	if err != nil {
		return nil, err
	}
	answer := resp.(*kmsg.DescribeACLsResponse)
	if code := kafka.ErrorCode(answer.ErrorCode); code == kafka.ClusterAuthorizationFailed {
		// Kafka's own text only prints its request object.
		return nil, kafka.Errorf(code, "the link's principal needs DESCRIBE on the %s cluster to list its ACLs", c.side())
	}
	if answer.ErrorCode != 0 {
		text := "it gave no reason"
		if answer.ErrorMessage != nil {
			text = *answer.ErrorMessage
		}
		return nil, kafka.Errorf(kafka.ErrorCode(answer.ErrorCode), "the %s cannot list its ACLs: %s", c.side(), text)
	}
	var list []aclplan.ACL
	for _, r := range answer.Resources {
		for _, a := range r.ACLs {
			list = append(list, aclplan.ACL{
				ResourceType: r.ResourceType.String(), Resource: r.ResourceName, PatternType: r.ResourcePatternType.String(),
				Principal: a.Principal, Host: a.Host, Operation: kafka.ACLOperation(int8(a.Operation)), Permission: a.PermissionType.String(),
			})
		}
	}
	return list, nil
}

func compareACLs(a, b aclplan.ACL) int {
	if order := cmp.Or(strings.Compare(a.ResourceType, b.ResourceType), strings.Compare(a.Resource, b.Resource)); order != 0 {
		return order
	}
	return cmp.Or(strings.Compare(a.PatternType, b.PatternType), strings.Compare(a.Principal, b.Principal), strings.Compare(a.Host, b.Host),
		strings.Compare(a.Operation, b.Operation), strings.Compare(a.Permission, b.Permission))
}
