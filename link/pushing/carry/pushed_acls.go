package carry

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// TooManyACLs is why a link copies none.
var TooManyACLs = fmt.Sprintf("the target would get more than %d ACLs, the maximum for a link that pushes. A narrowed pattern counts for each of its "+
	"topics. Leave some out of acl.filters, or create the patterns on the target yourself", access.CopiesMax)

// ownACLs returns those of this cluster. For a move, they must come from its source.
func ownACLs(img *meta.Image, set settings.Push) aclplan.ACLFacts {
	facts := aclplan.ACLFacts{Match: set.ACLs.Match, OfTopics: set.ACLs.OfTopics()}
	switch {
	case !set.ACLs.Enabled:
	case !set.Move.IsZero():
		facts.Source = Followed(img, set.Move)
	default:
		for _, own := range img.ACLs {
			facts.Source = append(facts.Source, stored.PlanACL(own))
		}
	}
	return facts
}

// OfMove reports whether an ACL of this cluster comes from the source of a move. Of several moves from one source, only one has copied it.
func OfMove(img *meta.Image, id kafka.TopicID, a *meta.ACL) bool {
	move, by := img.Links[id], img.Links[a.Link]
	if move == nil || stored.TargetName(by) == "" {
		return false
	}
	return by == move || by.RemoteClusterID != "" && by.RemoteClusterID == move.RemoteClusterID
}

// ACLFacts returns what the records of a link say. A move also needs AddGroups, and what was read of both clusters.
func ACLFacts(l footprint.Link, set settings.Push, seen []aclplan.ACL) access.Facts {
	img, own := l.Image, ownACLs(l.Image, set)
	f := access.Facts{Source: own.Selected(), Seen: seen, Copied: footprint.Copied(img, l.ID), Locks: stored.Locks(img, l.ID)}
	for _, p := range stored.PushesOver(img, l.ID) {
		switch name := p.Target.Name; {
		case !set.Move.IsZero() && isTheTargets(p):
		case stored.Pushed(p), opens(l, p):
			f.Open = append(f.Open, name)
		case stored.Running(p):
			f.Locked = append(f.Locked, stored.LockedOf(p))
			if stored.OfMove(p) && stored.StageOf(p).Writes() && !stored.LockedOf(p).Unread {
				f.Readable = append(f.Readable, name)
			}
		}
	}
	if set.Move.IsZero() {
		f.Ignores = func(a aclplan.ACL) bool { return !own.Match(a) }
		return f
	}
	unselected := access.Includes(slices.DeleteFunc(own.Source, own.Match))
	f.Ignores = func(a aclplan.ACL) bool {
		return a.Resource != access.TrialName && (!set.ACLs.Enabled || unselected(a))
	}
	f.Revoked, f.Pair = revokedOf(img, set.Move), pairOf(img, l.ID, set)
	addMove(l, set.Move, &f)
	return f
}

func opens(l footprint.Link, p *meta.Push) bool {
	return stored.StageOf(p) == pushplan.Opening && l.Finished(p)
}

// isTheTargets reports whether applications may be using the topic of a move's push. p can be nil.
func isTheTargets(p *meta.Push) bool {
	return p != nil && (stored.Pushed(p) || stored.AwaitsCommand(p) || p.Merged().Left)
}

func addMove(l footprint.Link, move kafka.TopicID, f *access.Facts) {
	img, m := l.Image, &access.Move{Brought: access.Names{}, Unfinished: stored.OthersMoveTo(l.Image, l.ID)}
	f.Move, m.OwnUsers = m, settings.PairUsers(img.Links[move], img.Links[l.ID])
	for _, one := range stored.Mirrors(img, move) {
		switch p, name := img.Pushes[meta.PushID(l.ID, one.Topic.ID)], one.Topic.Name; {
		case isTheTargets(p):
			m.MovedTopics, m.Unfinished = append(m.MovedTopics, name), m.Unfinished || stored.AwaitsCommand(p)
		case !stored.Moves(img, one.Rec, l.ID):
		case stored.StageOf(p) == pushplan.Locking, stored.StageOf(p) == pushplan.Checking: // the push may still find a foreign record
			m.Awaited, m.Unfinished = append(m.Awaited, name), true
		case stored.Running(p):
			m.Brought[access.Topic], m.Unfinished = append(m.Brought[access.Topic], name), m.Unfinished || !opens(l, p)
		default:
			m.Awaited, m.Unfinished = append(m.Awaited, name), true
			f.Locked = append(f.Locked, aclplan.Locked{Topic: name})
		}
	}
	// The standby keeps these for a failover, so they and their groups keep their ACLs (rule B3).
	for _, a := range stored.WaitingOnStandby(img, move) {
		m.Brought[access.Topic], m.Unfinished = append(m.Brought[access.Topic], a.Name), true
		for _, o := range img.GroupOffsets(a.Whole) {
			m.Brought[access.Group] = append(m.Brought[access.Group], o.Group)
		}
	}
}

// AddGroups adds the groups that a move brings, and says which of them have moved.
func (c Access) AddGroups(ctx context.Context, f access.Facts) error {
	m := f.Move
	uses, err := leaders.UsesWithShares(ctx, c.Broker, nil)
	moved := aclplan.MovedFacts{Topics: map[string]bool{}, Groups: map[string]offsetplan.GroupUse{}, ACLs: f.Source}
	begun := map[string]bool{} // the target may have a topic of its own with an awaited name, and groups on that
	for i, topic := range slices.Concat(m.MovedTopics, m.Brought[access.Topic], m.Awaited) {
		moved.Topics[topic], begun[topic] = i < len(m.MovedTopics), i < len(m.MovedTopics)+len(m.Brought[access.Topic])
	}
	for name, use := range uses {
		reads := map[bool]bool{} // topics that have moved, and others
		for _, topic := range use.Topics {
			if is, ofLink := moved.Topics[topic]; ofLink {
				reads[is] = true
			}
		}
		if slices.ContainsFunc(use.Topics, func(topic string) bool { return begun[topic] }) {
			m.Brought[access.Group] = append(m.Brought[access.Group], name)
		}
		if reads[false] { // it still needs its ACLs
			use = offsetplan.GroupUse{Topics: slices.DeleteFunc(slices.Clone(use.Topics), func(topic string) bool { return moved.Topics[topic] })}
		}
		moved.Groups[name] = use
	}
	m.Moved = aclplan.FindMoved(moved)
	return err
}

// NamesClients reports whether an entry is about groups or transactional IDs.
func NamesClients(a aclplan.ACL) bool {
	return a.ResourceType == access.Group || a.ResourceType == access.Transactional
}

// Coming returns the ACLs that the target is to get, so that locks can be ready for them.
func (c Access) Coming() aclplan.ACLIndex {
	img, set := c.Broker.Metadata.Image(), c.Settings().Push
	list := ownACLs(img, set).Selected()
	if pair := pairOf(img, c.ID, set); pair != nil {
		list = slices.DeleteFunc(list, pair.IsNeverCopied)
	}
	return aclplan.IndexACLs(list)
}

// Released returns the copies that the applications of completed pushes may need. Their originals are about to be cleaned up. Literal entries
// that stand in for a pattern stay with the link, which replaces them. A move keeps all, because its own sync spares what has moved.
func (c Access) Released(completed []string) []aclplan.ACL {
	img, set := c.Broker.Metadata.Image(), c.Settings().Push
	if !set.Move.IsZero() {
		return nil
	}
	own := ownACLs(img, set).Selected()
	isOriginal, isPart := aclplan.ACLSet(own, true), access.Includes(own)
	return slices.DeleteFunc(footprint.Copied(img, c.ID), func(a aclplan.ACL) bool {
		return !isOriginal[a] && isPart(a) || a.ResourceType == access.Topic && !slices.ContainsFunc(completed, a.AppliesTo)
	})
}

// StoreShared remembers the ALLOWs that both clusters of a move have, and returns those that only the target has kept.
func (c Access) StoreShared(ctx context.Context, copies access.Copies) (revoked []aclplan.ACL, _ error) {
	link := c.Broker.Metadata.Image().Links[c.ID]
	if link == nil {
		return nil, nil
	}
	shared, revoked := copies.Shared(stored.PlanACLs(link.SharedACLs))
	if slices.Equal(link.SharedACLs, stored.MetaACLs(shared)) {
		return revoked, nil
	}
	return revoked, c.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[c.ID] == nil {
			return nil, nil
		}
		next := *img.Links[c.ID]
		next.SharedACLs = stored.MetaACLs(shared)
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}
