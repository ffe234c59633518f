package reversal

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A drill leaves clicks on A, and moves orders to B. A link has one direction, so the reversal that gives A the new orders must leave clicks out. It
// sets the copy of clicks aside, with its lock on B. The reversal after the failback continues that copy (rule B12).

// PassUnselected completes the record of the successor of a pair, which has its Copies already. left has the topics that this reversal leaves out.
func PassUnselected(img *meta.Image, old *meta.Link, next *meta.Pair, turns bool, left []string) {
	if old.Pair == nil {
		return
	}
	isOfLink := func(name string) bool { return next.Copies[name] != nil }
	next.OwnTopics = slices.DeleteFunc(slices.Clone(old.Pair.OwnTopics), isOfLink)
	if !turns {
		next.Left = old.Pair.Left
		return
	}
	for name, c := range old.Pair.Left {
		if !c.Seam.TargetID.IsZero() {
			next.Copies[name] = c
		}
	}
	if len(left) == 0 {
		return
	}
	unturned := Copies(img, old, false, Stop{})
	next.Left = map[string]*meta.StandbyCopy{}
	for _, name := range left {
		var c meta.StandbyCopy
		if unturned[name] != nil {
			c = *unturned[name]
		}
		if p := stored.PushToStandby(img, img.Mirrors[img.TopicIDs[name]]); p != nil {
			c.Unsettled = !p.Merged().Settled
		}
		next.Left[name] = &c
		delete(next.Copies, name)
	}
}

// WithLeftLocks returns the owners of ACLs with the locks of such copies, so that ACL sync does not take them to the Kafka that applications use.
// cluster is the ID of the Kafka that has the locks.
func WithLeftLocks(owners []meta.OwnedACL, next *meta.Pair, cluster string) []meta.OwnedACL {
	isKnown := map[meta.ACL]bool{}
	for _, a := range owners {
		isKnown[a.ACL] = true
	}
	owners = slices.Clip(owners)
	for _, name := range slices.Sorted(maps.Keys(next.Left)) {
		for _, a := range next.Left[name].Lock {
			if !isKnown[a] {
				owners = append(owners, meta.OwnedACL{Owned: meta.Owned{Kind: string(access.Own), Kafka: cluster}, ACL: a})
			}
		}
	}
	return owners
}

// WithLeftOpened returns a pair whose left topics have become live on its source. The link mirrors them, and continues them on its standby.
func WithLeftOpened(pair meta.Pair) *meta.Pair {
	copies := map[string]*meta.StandbyCopy{}
	maps.Copy(copies, pair.Copies)
	for name, c := range pair.Left {
		if !c.Seam.TargetID.IsZero() {
			copies[name] = turned(*c)
		}
	}
	pair.Copies, pair.Left = copies, nil
	return &pair
}
