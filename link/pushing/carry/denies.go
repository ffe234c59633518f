package carry

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A DENY lasts as long as the copy of its topic. So a topic that the source has deleted together with its DENYs returns together with them.

// recreated lists the topics whose records this failback gives to another topic than the one that was mirrored. Complete ones count too, because
// removing their locks also removes equal DENYs.
func (c Access) recreated(img *meta.Image) (topics []string) {
	s := img.Switchovers[c.ID]
	if s == nil || s.Return == nil {
		return nil
	}
	for _, m := range stored.Mirrors(img, c.ID) {
		p := img.FailbackOf(m.Topic.ID)
		if p == nil || !stored.PolicyOf(p).Rebuilds {
			continue
		}
		current := stored.Running(p) || stored.StageOf(p) == pushplan.Complete && p.StageMs >= s.Return.AtMs
		if current && stored.MethodOf(p).FillsAnother(p.Target.ID == m.Rec.SourceTopicID) {
			topics = append(topics, m.Topic.Name)
		}
	}
	return topics
}

// Hiding returns the DENYs of this cluster that keep readers from some topics.
func (c Access) Hiding(topics []string) map[aclplan.ACL]bool {
	var denies []aclplan.ACL
	for _, one := range c.Broker.Metadata.Image().ACLs {
		if a := stored.PlanACL(one); a.Hides() {
			denies = append(denies, a)
		}
	}
	return aclplan.DeniesOn(denies, topics)
}

// Hide gives the source those DENYs, and reports whether all of its brokers have them. It leaves out what would stop the copy by writer: the DENYs
// of that principal, and the first ACL of a topic, which closes it under allow.everyone.if.no.acl.found.
func (c Access) Hide(ctx context.Context, a Admin, topics []string, writer string) (settled bool, _ error) {
	found, err := c.Compare(ctx, a, false, nil, topics...)
	if err != nil || found.NoACLs != "" {
		return err == nil, err
	}
	index := aclplan.IndexACLs(found.there)
	want := c.Hiding(slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return len(index.Of(name)) == 0 }))
	changes := slices.DeleteFunc(found.ACLs.Changes, func(one aclplan.ACLChange) bool { return !want[one.ACL] || one.ACL.Principal == writer })
	if err := c.applyACLs(ctx, a, "failback", changes); err != nil {
		return false, err
	}
	given := aclplan.ACLSet(found.there, true) // those of an earlier call may have reached only one broker
	for _, one := range changes {
		given[one.ACL] = true
	}
	maps.DeleteFunc(want, func(deny aclplan.ACL, _ bool) bool { return !given[deny] })
	return a.Settled(ctx, nil, want)
}
