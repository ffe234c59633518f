package source

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// Quotas returns all client quotas of users, client IDs and addresses. It needs DESCRIBE_CONFIGS on the cluster, and Kafka 2.6.
func (c *Cluster) Quotas(ctx context.Context) (aclplan.Quotas, error) {
	answer, err := c.askAny(ctx, func() kmsg.Request { return kmsg.NewPtrDescribeClientQuotasRequest() })
	if err != nil {
		return nil, err
	}
	resp := answer.(*kmsg.DescribeClientQuotasResponse)
	if code := kafka.ErrorCode(resp.ErrorCode); code == kafka.ClusterAuthorizationFailed {
		return nil, kafka.Errorf(code, "the link's principal needs DESCRIBE_CONFIGS on the %s cluster to list its client quotas", c.side())
	}
	all := aclplan.Quotas{}
	for _, entry := range resp.Entries {
		if entity, known := quotaEntity(entry.Entity); known {
			all[entity] = map[string]float64{}
			for _, v := range entry.Values {
				all[entity][v.Key] = v.Value
			}
		}
	}
	return all, answered(resp.ErrorCode, "the client quotas")
}

// quotaEntity returns false for an entity that hawser cannot have. Without one of its parts, the quota would apply to other clients.
func quotaEntity(parts []kmsg.DescribeClientQuotasResponseEntryEntity) (entity aclplan.QuotaEntity, known bool) {
	fields := map[string]*string{"user": &entity.User, "client-id": &entity.ClientID, "ip": &entity.IP}
	for _, part := range parts {
		field := fields[part.Type]
		switch {
		case field == nil, part.Name != nil && *part.Name == "":
			return entity, false
		case part.Name == nil:
			*field = "<default>"
		default:
			*field = *part.Name
		}
	}
	return entity, len(parts) > 0
}

// AlterQuotas sets the limits of client quotas, and removes those that are 0. One that is refused does not keep the others from being set.
func (c *Cluster) AlterQuotas(ctx context.Context, limits aclplan.Quotas) (refused error) {
	const entitiesAtOnce = 1000
	for some := range slices.Chunk(limits.Entities(), entitiesAtOnce) {
		rq := kmsg.NewPtrAlterClientQuotasRequest()
		for _, entity := range some {
			var entry kmsg.AlterClientQuotasRequestEntry
			for kind, name := range map[string]string{"user": entity.User, "client-id": entity.ClientID, "ip": entity.IP} {
				if name == "<default>" {
					entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind})
				} else if name != "" {
					entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: &name})
				}
			}
			for key, value := range limits[entity] {
				entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: value, Remove: value == 0})
			}
			rq.Entries = append(rq.Entries, entry)
		}
		resp, err := change[*kmsg.AlterClientQuotasResponse](ctx, c, rq)
		if err != nil {
			return err
		}
		for _, entry := range resp.Entries {
			refused = cmp.Or(refused, refusal(entry.ErrorCode, entry.ErrorMessage, "change client quotas"))
		}
		if len(resp.Entries) < len(some) {
			refused = cmp.Or(refused, c.errLacking("all changed client quotas"))
		}
	}
	return refused
}
