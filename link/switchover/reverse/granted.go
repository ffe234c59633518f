package reverse

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// repeatGrants gives the live Kafka the ALLOWs that the standby has got while it was live. It follows repeat, which has read both Kafkas.
func (c *returned) repeatGrants(ctx context.Context) error {
	img := c.broker.Metadata.Image() // it has each lock that was on the standby when that was read
	link, target := img.Links[c.id], stored.TargetOf(img, c.id)
	isPair := link != nil && link.Pair != nil && target != nil
	if !isPair || link.Pair.FalseAlarm || c.mayHaveForgotten(link) {
		return nil
	}
	set, err := settings.Read(link.Name, settings.All(link))
	if err != nil {
		return err
	}
	c.Pair.Select = func(list []aclplan.ACL) []aclplan.ACL {
		return aclplan.ACLFacts{Source: list, Match: set.ACLs.Match, OfTopics: set.ACLs.OfTopics()}.Selected()
	}
	granted := c.Granted(func(topic string) bool {
		_, isMirrored := c.oldIDs[topic]
		isSelected := set.AutoCreate.Enabled && set.AutoCreate.Filters.Match(topic)
		return isMirrored || isSelected && !slices.Contains(link.Pair.OwnTopics, topic)
	}, stored.Locks(img, target.ID))
	// Somebody may have repeated a grant on the live Kafka, and revoked it again. ACL sync has removed it here, or is about to.
	granted = aclplan.WithoutACLs(granted, stored.SyncedACLs(img, c.id))
	for _, r := range img.RemovedACLs {
		if r.ACL.Link == c.id {
			granted = aclplan.WithoutACLs(granted, []aclplan.ACL{stored.PlanACL(&r.ACL)})
		}
	}
	if len(granted) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	if isRebuilt, err := c.lacksMostTopics(ctx); err != nil || isRebuilt {
		return err
	}
	if err := leaders.Change(ctx, c.broker, func() error { return c.live.CreateACLs(ctx, granted) }); err != nil {
		return fmt.Errorf("give the live Kafka the new ACLs of the standby: %w", err)
	}
	c.broker.AuditACLs("push-create-acls", c.name, granted)
	return nil
}

// mayHaveForgotten reports whether the standby was away for longer than the link remembers the revocations of the live Kafka.
func (c *returned) mayHaveForgotten(link *meta.Link) bool {
	return c.broker.Now().Sub(time.UnixMilli(link.CreatedMs)) > settings.HoldOf(link).Time
}
