package carry

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// others finds what belongs to the links of other clusters. A failback must not give that to its own source.
type others struct {
	img   *meta.Image
	links map[kafka.TopicID]bool
}

func (c Access) others(img *meta.Image) others {
	o := others{img, map[kafka.TopicID]bool{}}
	for id, link := range img.Links {
		o.links[id] = link.RemoteClusterID != img.Links[c.ID].RemoteClusterID
	}
	return o
}

// haveACL reports whether such a link has copied an entry, then or now, or mirrors the topic that it was created for.
func (o others) haveACL(a *meta.ACL) bool {
	if now := o.img.ACLs[a.Key()]; o.links[a.Link] || now != nil && o.links[now.Link] {
		return true
	}
	m := o.img.Mirrors[o.img.TopicIDs[a.Resource]]
	return a.Link.IsZero() && a.ResourceType == "TOPIC" && a.PatternType == "LITERAL" && m != nil && o.links[m.Link]
}

func (o others) haveQuota(q *meta.Quota) bool {
	now := o.img.Quotas[q.Entity]
	return o.links[q.Link] || now != nil && o.links[now.Link]
}

// spared lists the principals that hawser itself uses on the source, also those that commands have named.
func (c Access) spared(ctx context.Context, img *meta.Image, login map[string]string) []string {
	list := []string{c.Principal(ctx, nil)}
	if len(login) > 0 {
		list = append(list, c.Principal(ctx, login))
	}
	for _, rec := range stored.PushesOver(img, c.ID) {
		if s := img.Switchovers[c.ID]; s != nil && rec.SinceMs >= s.FailoverMs {
			list = append(list, rec.Principal)
		}
	}
	if s := img.Switchovers[c.ID]; s != nil && s.Terms != nil {
		list = append(list, s.Terms.Principal)
	}
	return distinct(list)
}

// wasRestored reports whether the source had lost records shortly before the failover, which nobody has replayed or given up. ACL sync has then
// removed nothing that the source lacked.
func (c Access) wasRestored(img *meta.Image) bool {
	holdMs := settings.HoldOf(img.Links[c.ID]).Time.Milliseconds()
	saved := stored.SetAside(img, c.ID)
	return slices.ContainsFunc(stored.Mirrors(img, c.ID), func(m stored.Mirror) bool {
		return !m.State.Live() && (len(m.Rec.Halted) > 0 || slices.ContainsFunc(saved, func(a stored.Aside) bool {
			return a.Name == m.Topic.Name && a.Cause == meta.CauseLostEnd && a.AtMs > m.Rec.StateMs-holdMs && a.Owed(img)
		}))
	})
}

// erased returns the ACLs that the source lacks, if that is a mass deletion. Otherwise, they were revoked (rule L3).
func erased(lacking []aclplan.ACL, s aclplan.ACLStates) map[aclplan.ACL]bool {
	var left []aclplan.ACL
	for a, there := range s.There {
		copied, here := s.Here[a]
		if there && (copied || !here) { // what the failback grants must not change the verdict
			left = append(left, a)
		}
	}
	if loss.MassOfACLs(lacking, left) {
		return aclplan.ACLSet(lacking, true)
	}
	return nil
}
