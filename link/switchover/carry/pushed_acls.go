package carry

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// pushedACLsMax is the maximum number of ACLs that a link copies to its target. They are all in the link's record.
const pushedACLsMax = 5000

// SyncACLs creates this cluster's ACLs on the target, and deletes copies whose original is gone. It opens no topic before its push is complete.
func (c Access) SyncACLs(ctx context.Context, target ACLTarget) error {
	for range 2 { // literal entries go only when the target has shown the pattern that replaces them
		img := c.Broker.Metadata.Image()
		if !c.Settings().Push.ACLs.Enabled || img.Links[c.ID] == nil {
			return nil
		}
		existing, err := target.ACLs(ctx)
		if err != nil {
			return err
		}
		facts := c.pushedACLs(img, existing)
		if err := c.addMove(ctx, img, &facts); err != nil {
			return err
		}
		changes := facts.Changes()
		if len(changes) == 0 {
			return nil
		}
		if err := c.changeACLs(ctx, target, facts.Copied, replacedOf(facts, stored.PlanACLs(img.Links[c.ID].PushedACLs)), changes); err != nil {
			return err
		}
	}
	return nil
}

func (c Access) ownACLs(img *meta.Image) plan.ACLFacts {
	set := c.Settings().Push
	facts := plan.ACLFacts{Match: set.ACLs.Match, OfTopics: set.ACLs.OfTopics()}
	for _, own := range img.ACLs {
		if set.Move.IsZero() || own.Link == set.Move {
			facts.Source = append(facts.Source, stored.PlanACL(own))
		}
	}
	return facts
}

// addMove closes the topics of a move whose push is not running, and says what belongs to the target.
func (c Access) addMove(ctx context.Context, img *meta.Image, facts *plan.PushedACLs) error {
	move := c.Settings().Push.Move
	if move.IsZero() {
		return nil
	}
	moved := plan.MovedFacts{Topics: map[string]bool{}, ACLs: facts.Source}
	facts.OfMove, facts.Unfinished = true, stored.OthersMoveTo(img, c.ID)
	var some bool
	for _, m := range stored.Mirrors(img, move) {
		p := img.Pushes[meta.PushID(c.ID, m.Topic.ID)]
		moved.Topics[m.Topic.Name], some = stored.Pushed(p), some || stored.Pushed(p)
		if stored.Pushed(p) || stored.StageOf(p) == plan.Opening || !stored.Moves(img, m.Rec, c.ID) {
			continue
		}
		facts.Unfinished = true
		if !stored.Running(p) {
			facts.Locked = append(facts.Locked, plan.Locked{Topic: m.Topic.Name})
		}
	}
	facts.Moved = plan.FindMoved(moved)
	if !some || len(facts.Changes()) == 0 { // reading the groups costs more
		return nil
	}
	var err error
	moved.Groups, err = leaders.UsesWithShares(ctx, c.Broker, nil)
	// A group that also reads an incomplete topic still needs its ACLs.
	maps.DeleteFunc(moved.Groups, func(_ string, use plan.GroupUse) bool {
		return slices.ContainsFunc(use.Topics, func(topic string) bool { is, known := moved.Topics[topic]; return known && !is })
	})
	facts.Moved = plan.FindMoved(moved)
	return err
}

// Coming returns the ACLs that SyncACLs wants the target to have, so that locks can be ready for them.
func (c Access) Coming() plan.ACLIndex {
	if !c.Settings().Push.ACLs.Enabled {
		return plan.IndexACLs(nil)
	}
	return plan.IndexACLs(c.ownACLs(c.Broker.Metadata.Image()).Selected())
}

func (c Access) pushedACLs(img *meta.Image, existing []plan.ACL) plan.PushedACLs {
	facts := plan.PushedACLs{ACLFacts: c.ownACLs(img)}
	pushed := plan.ACLSet(stored.PlanACLs(img.Links[c.ID].PushedACLs), true)
	for _, a := range existing {
		if pushed[a] {
			facts.Copied = append(facts.Copied, a)
		} else {
			facts.Others = append(facts.Others, a)
		}
	}
	for _, p := range stored.PushesOver(img, c.ID) {
		switch {
		case stored.Pushed(p), stored.StageOf(p) == plan.Opening:
			facts.Open = append(facts.Open, p.Target.Name)
		case stored.Running(p):
			facts.Locked = append(facts.Locked, stored.LockedOf(p))
		}
	}
	return facts
}

// replacedOf returns the stored copies of a move that only stand in for a pattern.
func replacedOf(facts plan.PushedACLs, pushed []plan.ACL) []plan.ACL {
	if !facts.OfMove {
		return nil
	}
	standIns, own := map[plan.ACL]bool{}, facts.Selected()
	for _, a := range own {
		for _, literal := range a.StandIns(facts.Open) {
			standIns[literal] = true
		}
	}
	return slices.DeleteFunc(pushed, func(a plan.ACL) bool { return !standIns[a] || slices.Contains(own, a) })
}

// changeACLs stores each copy before it creates it, and forgets it after it was deleted. Those in replaced stay known, because a late request can
// create one again.
func (c Access) changeACLs(ctx context.Context, target ACLTarget, copied, replaced []plan.ACL, changes []plan.ACLChange) error {
	removed := map[plan.ACL]bool{}
	for _, one := range changes {
		removed[one.ACL] = one.Remove
		if !one.Remove {
			copied = append(copied, one.ACL)
		}
	}
	if len(copied) > pushedACLsMax {
		return kafka.Errorf(kafka.InvalidRequest, "acl.filters match more than %d ACLs, the maximum for a link that pushes", pushedACLsMax)
	}
	replaced = replaced[:min(len(replaced), pushedACLsMax-len(copied))]
	withReplaced := func(list []plan.ACL) []plan.ACL { return slices.Concat(list, plan.WithoutACLs(replaced, list)) }
	if err := c.storeACLs(ctx, withReplaced(copied)); err != nil {
		return err
	}
	if err := c.applyACLs(ctx, target, "push", changes); err != nil {
		return err
	}
	return c.storeACLs(ctx, withReplaced(slices.DeleteFunc(copied, func(a plan.ACL) bool { return removed[a] })))
}

// ReleaseACLs leaves the copies to the target that the applications of completed pushes may need. Their originals are about to be cleaned up.
// Literal entries that stand in for a pattern stay with the link, which replaces them. A move keeps all, because its own sync spares what has moved.
func (c Access) ReleaseACLs(ctx context.Context, completed []string) error {
	img := c.Broker.Metadata.Image()
	if img.Links[c.ID] == nil || !c.Settings().Push.Move.IsZero() {
		return nil
	}
	standIns, own := map[plan.ACL]bool{}, c.ownACLs(img).Selected()
	for _, a := range own {
		for _, literal := range a.StandIns(completed) {
			standIns[literal] = true
		}
	}
	for _, a := range own {
		delete(standIns, a)
	}
	var kept []plan.ACL
	for _, a := range stored.PlanACLs(img.Links[c.ID].PushedACLs) {
		if standIns[a] || a.ResourceType == "TOPIC" && !slices.ContainsFunc(completed, func(name string) bool { return !plan.Unlisted([]plan.ACL{a}, name) }) {
			kept = append(kept, a)
		}
	}
	return c.storeACLs(ctx, kept)
}

// Adopt makes copies of those entries of a lock that the applications have too, and returns the others.
func (c Access) Adopt(ctx context.Context, lock []meta.ACL) (rest []meta.ACL, _ error) {
	img := c.Broker.Metadata.Image()
	if !c.Settings().Push.ACLs.Enabled || img.Links[c.ID] == nil {
		return lock, nil
	}
	own, copied := c.ownACLs(img).Selected(), stored.PlanACLs(img.Links[c.ID].PushedACLs)
	for i, a := range stored.PlanACLs(lock) {
		switch {
		case !slices.Contains(own, a):
			rest = append(rest, lock[i])
		case !slices.Contains(copied, a):
			copied = append(copied, a)
		}
	}
	if len(rest) == len(lock) {
		return lock, nil
	}
	return rest, c.storeACLs(ctx, copied)
}

func (c Access) storeACLs(ctx context.Context, list []plan.ACL) error {
	acls := make([]meta.ACL, len(list))
	for i, a := range list {
		acls[i] = *stored.MetaACL(a, kafka.TopicID{})
	}
	return c.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		link := img.Links[c.ID]
		if link == nil || slices.Equal(link.PushedACLs, acls) {
			return nil, nil
		}
		next := *link
		next.PushedACLs = acls
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}
