package task

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// thisCluster is this cluster as the tasks change it.
type thisCluster struct{ *Tasks }

var _ Here = thisCluster{}

func taskMirror(m stored.Mirror) Mirror {
	return Mirror{
		ID: m.Topic.ID, Topic: m.Topic.Name, Source: m.Rec.SourceTopic, SourceID: m.Rec.SourceTopicID,
		Partitions: m.Topic.Partitions, Configs: m.Topic.Configs, Copied: m.Rec.Copied, Overrides: m.Rec.Overrides,
	}
}

func (l thisCluster) Mirrors() []Mirror {
	var list []Mirror
	for _, m := range stored.Mirrors(l.broker.Metadata.Image(), l.id) {
		if m.State.Follows() {
			list = append(list, taskMirror(m))
		}
	}
	return list
}

func (l thisCluster) CheckConfig(name, value string) error {
	return config.Topic.Check(map[string]string{name: value})
}

func (l thisCluster) Widen(ctx context.Context, m Mirror, partitions int32) error {
	return l.topics.Widen(ctx, m.ID, partitions)
}

func (l thisCluster) CreateMirror(ctx context.Context, source string) error {
	return l.topics.CreateMirror(ctx, source)
}

func (l thisCluster) ACLs() (copied, others []aclplan.ACL) {
	img := l.broker.Metadata.Image()
	copied = stored.SyncedACLs(img, l.id)
	isCopied := aclplan.ACLSet(copied, true)
	for _, a := range img.ACLs {
		if one := stored.PlanACL(a); !isCopied[one] && !l.mayAdopt(img, a) && !stored.MayShare(img, l.id, a.Link) {
			others = append(others, one)
		}
	}
	return copied, others
}

// mayAdopt reports whether a move takes over the copy of a deleted link, or a user's DENY, if its source has that ACL. Only its own copies reach
// its target, where an ALLOW must not arrive without its DENY.
func (l thisCluster) mayAdopt(img *meta.Image, a *meta.ACL) bool {
	mayTake := !a.Link.IsZero() || stored.PlanACL(a).Denies()
	return mayTake && img.Links[a.Link] == nil && stored.TargetName(img.Links[l.id]) != ""
}

func (l thisCluster) ChangeACLs(ctx context.Context, changes []aclplan.ACLChange) error {
	keeps, atOnce := aclplan.Removes(changes) && l.protecting(), stored.BatchMax-1
	if keeps || len(l.broker.Metadata.Image().RemovedACLs) > 0 {
		atOnce /= 2 // two operations each
	}
	mayList := l.broker.MayListAccess(ctx, l.id)
	for chunk := range slices.Chunk(changes, atOnce) {
		var removed []aclplan.ACL
		err := l.broker.Metadata.Update(ctx, func(img *meta.Image) (out []meta.Change, _ error) {
			removed = nil
			restoring := keeps && stored.StepOf(img, l.id) == pushplan.StepPromoting // a failover puts removed ACLs into effect
			follows := outage.FollowsSource(img, l.id) || !l.remaining(img).IsEmpty()
			if img.Links[l.id] == nil || !follows || restoring {
				return nil, nil
			}
			out, removed = l.changeCopies(img, chunk, keeps)
			listed := aclplan.ACLSet(stored.AlsoACLs(img, l.id), true)
			isListing := func(c aclplan.ACLChange) bool {
				if c.Remove {
					return listed[c.ACL]
				}
				now := img.ACLs[stored.MetaACL(c.ACL, l.id).Key()]
				return mayList && now != nil && stored.MayShare(img, l.id, now.Link)
			}
			listing := slices.DeleteFunc(slices.Clone(chunk), func(c aclplan.ACLChange) bool { return !isListing(c) })
			return append(out, stored.ListAlso(img.Links[l.id], listing, nil)), nil
		})
		if err != nil {
			return err
		}
		l.broker.AuditACLs("sync-delete-acls", l.name, removed)
	}
	return nil
}

// changeCopies returns the changes of this cluster's ACLs. keeps says that the link remembers the removed ones.
func (l thisCluster) changeCopies(img *meta.Image, changes []aclplan.ACLChange, keeps bool) (out []meta.Change, removed []aclplan.ACL) {
	for _, c := range changes {
		a := stored.MetaACL(c.ACL, l.id)
		now := img.ACLs[a.Key()]
		switch {
		case c.Remove && now != nil && now.Link == l.id:
			out, removed = append(out, meta.DeleteACL(a)), append(removed, c.ACL)
			if keeps {
				out = append(out, meta.PutRemovedACL(meta.RemovedACL{ACL: *a, AtMs: l.broker.Now().UnixMilli()}))
			}
		case !c.Remove && (now == nil || l.mayAdopt(img, now)):
			out = append(out, meta.PutACL(a))
			if img.RemovedACLs[a.Key()] != nil {
				out = append(out, meta.DeleteRemovedACL(a))
			}
		}
	}
	return out, removed
}
