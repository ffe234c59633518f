package task

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// Moved returns what lives on this cluster. With an error, it counts all groups as moved, so that a sync leaves them for later.
func (t *Tasks) Moved(ctx context.Context) (aclplan.Moved, error) {
	f, err := t.movedFacts(ctx)
	return aclplan.FindMoved(f), err
}

func (t *Tasks) movedFacts(ctx context.Context) (f aclplan.MovedFacts, err error) {
	img := t.broker.Metadata.Image()
	acknowledged := t.link.Settings().Acknowledged
	f.Topics = map[string]bool{}
	for _, m := range stored.Mirrors(img, t.id) {
		f.Topics[m.Topic.Name] = local.Moved(acknowledged, m) && stored.SideOf(img, m.Rec) != apps.SideSource
	}
	f.ACLs = slices.Concat(thisCluster{t}.ACLs())
	if f.Groups, err = leaders.UsesWithShares(ctx, t.broker, nil); err != nil {
		f.GroupsUnknown = true
		return f, fmt.Errorf("read which groups have moved to this cluster: %w", err)
	}
	if stored.TargetOf(img, t.id) != nil { // no group moves here, so a client of this cluster must not end the sync of its ACLs
		for name, use := range f.Groups {
			f.Groups[name] = onlyCopied(use)
		}
	}
	return f, nil
}

// SharedACLs returns the ALLOWs that would still follow the source after the promotion of some topics, by topic.
func (t *Tasks) SharedACLs(ctx context.Context, promoted []stored.Mirror) (map[string][]aclplan.ACL, error) {
	if !t.link.Settings().ACLs.Enabled {
		return nil, nil
	}
	f, err := t.movedFacts(ctx)
	for _, m := range promoted {
		f.Topics[m.Topic.Name] = true
	}
	groups := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(f.Groups)) {
		for _, topic := range f.Groups[name].Topics {
			groups[topic] = append(groups[topic], name)
		}
	}
	moved := aclplan.FindMoved(f)
	copied, _ := thisCluster{t}.ACLs()
	copied = slices.DeleteFunc(copied, moved.Owns)
	shared := map[string][]aclplan.ACL{}
	for _, m := range promoted {
		shared[m.Topic.Name] = aclplan.AllowsFor(copied, m.Topic.Name, groups[m.Topic.Name])
	}
	return shared, err
}

// onlyCopied returns what a group would do here without clients.
func onlyCopied(use offsetplan.GroupUse) offsetplan.GroupUse {
	return offsetplan.GroupUse{Topics: slices.DeleteFunc(slices.Clone(use.Topics), func(topic string) bool {
		return !use.Continues(topic) && slices.ContainsFunc(use.Own, func(own offsetplan.OwnPosition) bool { return own.Topic == topic })
	})}
}
