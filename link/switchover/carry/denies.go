package carry

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A DENY lasts as long as the copy of its topic. So a topic that the source has deleted together with its DENYs returns together with them.

// recreated lists the topics that the source gets back from a running failback.
func (c Access) recreated(img *meta.Image) (topics []string) {
	for _, m := range stored.Mirrors(img, c.ID) {
		if p := img.FailbackOf(m.Topic.ID); stored.Running(p) && p.Whole != nil && p.Whole.Creates {
			topics = append(topics, m.Topic.Name)
		}
	}
	return topics
}

// Hide gives the source the DENYs that keep readers from topics that it lacks. It reports whether all of its brokers have them. The other DENYs
// wait for the switch, because they could stop the copy.
func (c Access) Hide(ctx context.Context, a Admin, topics []string) (settled bool, _ error) {
	found, err := c.Compare(ctx, a, false, nil, topics...)
	if err != nil || found.NoACLs != "" {
		return err == nil, err
	}
	var lacking []plan.ACL
	for _, one := range found.ACLs.Changes {
		if !one.Remove && one.ACL.Hides() {
			lacking = append(lacking, one.ACL)
		}
	}
	want := plan.DeniesOn(lacking, topics)
	changes := slices.DeleteFunc(found.ACLs.Changes, func(one plan.ACLChange) bool { return !want[one.ACL] })
	if len(changes) == 0 {
		return true, nil
	}
	if err := c.applyACLs(ctx, a, "failback", changes); err != nil {
		return false, err
	}
	return a.Settled(ctx, nil, want)
}
