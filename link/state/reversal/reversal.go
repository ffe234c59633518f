// Package reversal decides how the old Kafka of a pair becomes the standby after a switch (rule B8). It has no clock and no I/O. Package
// switching asks it when to begin, and package reverse takes the steps.
//
// A link record never gets another cluster. So one transaction hides both links of the pair, and gives their names to two new ones. That is the
// decision. Each later step follows from the records that exist, so it can be repeated after a crash.
//
// # Invariants
//
//  1. A planned switch never makes both Kafkas writable. The fence of a topic on the standby goes only after a lock has taken its place.
//  2. While one Kafka answers, one command makes it live, at any step. If no switch can do that, the command replaces the links at once, so that
//     this Kafka is their source. A fence on the source always goes.
//  3. No step deletes anything on a Kafka. Hawser deletes only its own mirror topics, and the new links get its quarantine topics.
//
// # Example
//
// The link prod has failed over from A to B, where orders now ends at offset 100:
//
//	step           prod mirrors   hidden links      orders on hawser     orders on A
//	Awaits         A              -                 stopped at 100       fenced
//	(replaced)     B              old prod, target  hidden               fenced
//	DeleteCopies   B              old prod, target  -                    fenced
//	Continue       B              old prod          mirrored from 99     fenced and locked
//	LiftFences     B              old prod          mirrored from 99     locked, and gets B's records
//	DeleteLinks    B              -                 mirrored from 99     locked, and gets B's records
package reversal

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Step is one piece of work after the links were replaced.
type Step int

// The steps. Several can be due at once only in the stage CONTINUING, and then the first one wins.
const (
	Rest         Step = iota
	LiftFences        // store that the fences in Work.Fences go
	PassOn            // give the quarantine topics in Work.Topics to the new link
	DropRecords       // delete the pushes and the outages of the old links, without a request to a Kafka
	DeleteCopies      // delete the mirror topics in Work.Topics
	DeleteLinks       // delete the old links in Work.Links
	Continue          // let the new links work
	End               // forget the reversal
)

// Work is a step, with what it is about.
type Work struct {
	Step   Step
	Fences []*meta.Fence
	Topics []kafka.TopicID
	Links  []*meta.Link
}

// SettleFor is how long the record of a reversal stays at least. It tells the status that the first check and the first cut are on their way.
const SettleFor = time.Minute

// Next returns what the reversal of a pair needs now.
func Next(img *meta.Image, pair kafka.TopicID, nowMs int64) Work {
	link := img.Links[pair]
	if link == nil || link.Reversal == nil {
		return Work{}
	}
	if due := relieved(img, link); len(due) > 0 { // first, because applications may be waiting
		return Work{Step: LiftFences, Fences: due}
	}
	old := stored.Predecessors(img, pair)
	if work := clearing(img, old); work.Step != Rest {
		return work
	}
	unneeded := slices.DeleteFunc(slices.Clone(old), func(l *meta.Link) bool { return mustUndo(img, l) })
	switch {
	case link.Reversal.Stage == stored.ReversalClearing:
		return Work{Step: Continue}
	case len(unneeded) > 0:
		return Work{Step: DeleteLinks, Links: unneeded}
	case len(old) == 0 && len(Unmirrored(img, link)) == 0 && nowMs >= link.Reversal.SinceMs+SettleFor.Milliseconds():
		return Work{Step: End}
	}
	return Work{}
}

// clearing returns the next step that frees the names of the topics.
func clearing(img *meta.Image, old []*meta.Link) Work {
	var asides, copies []kafka.TopicID
	hasRecords := false
	for _, l := range old {
		for _, a := range stored.SetAside(img, l.ID) {
			asides = append(asides, a.Topic.ID)
		}
		for _, m := range stored.WithHidden(img, l.ID, stored.Mirrors(img, l.ID)) {
			copies = append(copies, m.Topic.ID)
		}
		hasRecords = hasRecords || img.Outages[l.ID] != nil || len(LostFences(img, l)) > 0 || len(stored.PushesOver(img, l.ID)) > 0
	}
	switch {
	case len(asides) > 0:
		return Work{Step: PassOn, Topics: asides}
	case hasRecords:
		return Work{Step: DropRecords, Links: old}
	case len(copies) > 0:
		return Work{Step: DeleteCopies, Topics: copies}
	}
	return Work{}
}

// mustUndo reports whether an old link still has a fence, or has sent an ACL that can still arrive. Only that link would remove it.
func mustUndo(img *meta.Image, old *meta.Link) bool {
	wasSource := stored.TargetName(old) != ""
	return wasSource && !hasLostKafka(img, old) && (old.Unanswered != nil || len(FencesOf(img, old)) > 0)
}

// hasLostKafka reports whether a rebuilt cluster has taken the place of the one that an old link leads to.
func hasLostKafka(img *meta.Image, old *meta.Link) bool {
	link, target := img.Links[old.ReplacedBy], stored.TargetOf(img, old.ReplacedBy)
	return link != nil && target != nil && old.RemoteClusterID != link.RemoteClusterID && old.RemoteClusterID != target.RemoteClusterID
}

// LostFences lists the fences of such a link. They have gone with their cluster.
func LostFences(img *meta.Image, old *meta.Link) []*meta.Fence {
	if !hasLostKafka(img, old) {
		return nil
	}
	return FencesOf(img, old)
}

// FencesOf lists the fences of some links, also those of a whole link.
func FencesOf(img *meta.Image, links ...*meta.Link) (list []*meta.Fence) {
	for _, f := range img.Fences {
		if slices.ContainsFunc(links, func(l *meta.Link) bool { return l.ID == f.Link }) {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b *meta.Fence) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), slices.Compare(a.Link[:], b.Link[:]))
	})
	return list
}

// relieved lists the fences of the old links that nobody needs any more, and that are not going yet.
func relieved(img *meta.Image, link *meta.Link) []*meta.Fence {
	fences, target := FencesOf(img, stored.Predecessors(img, link.ID)...), stored.TargetOf(img, link.ID)
	if len(fences) == 0 {
		return nil
	}
	unneeded := needNoFence(img, link, target)
	return slices.DeleteFunc(fences, func(f *meta.Fence) bool {
		if f.Name == meta.AllTopics || isLifting(f) { // the first one goes after all others
			return true
		}
		isOnStandby := target != nil && img.Links[f.Link].RemoteClusterID == target.RemoteClusterID
		return isOnStandby && !unneeded[f.Name] && !plant.On("fence-lifted-before-lock")
	})
}

func isLifting(f *meta.Fence) bool { return aclplan.FenceState(f.State) == aclplan.FenceLifting }

// needNoFence returns the topics of the standby that a lock closes, or that are meant to be open. target can be nil.
func needNoFence(img *meta.Image, link, target *meta.Link) map[string]bool {
	topics := map[string]bool{}
	if target == nil {
		return topics
	}
	for _, p := range img.Pushes {
		if p.Link == target.ID && stored.Running(p) && stored.StageOf(p) != pushplan.Locking {
			topics[p.Target.Name] = true
		}
	}
	for _, w := range stored.WaitingOn(img, target.ID) {
		topics[w.Name] = topics[w.Name] || w.Locked
	}
	// An emergency can overtake the reversal. It opens the topics that hawser has not mirrored yet as they are.
	if stored.StepOf(img, link.ID) == pushplan.StepHere {
		for _, name := range Unmirrored(img, link) {
			topics[name] = true
		}
	}
	return topics
}

// Unmirrored lists the topics that both Kafkas of a pair have, and that its link does not mirror yet, sorted.
func Unmirrored(img *meta.Image, link *meta.Link) []string {
	if link.Pair == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(link.Pair.Copies)), func(name string) bool {
		rec := img.Mirrors[img.TopicIDs[name]]
		return rec != nil && rec.Link == link.ID
	})
}

// Inherited lists those of them that an earlier hawser had copied to the standby. It leaves out the ones in their first copy, and the deleted ones.
func Inherited(img *meta.Image, link *meta.Link) []string {
	if link.Reversal != nil {
		return nil
	}
	waiting := stored.OwnersOf(img, link.ID).Waiting
	return slices.DeleteFunc(Unmirrored(img, link), func(name string) bool {
		c := link.Pair.Copies[name]
		isDeleted := slices.ContainsFunc(waiting, func(w meta.WaitingTopic) bool { return w.ID == c.Seam.TargetID })
		return isDeleted || c.Unsettled || c.Seam.SourceID.IsZero()
	})
}

// MovesHeldBack reports whether a reversal has yet to give a link some held-back records, or the topic that they belong to. link can be nil.
func MovesHeldBack(img *meta.Image, link *meta.Link) bool {
	if link == nil || link.Reversal == nil {
		return false
	}
	unmirrored := Unmirrored(img, link)
	for _, owner := range append(stored.Predecessors(img, link.ID), link) {
		for _, a := range stored.SetAside(img, owner.ID) {
			isOnItsWay := owner != link || stored.Clears(img, link.ID) || slices.Contains(unmirrored, a.Name)
			if isOnItsWay && a.Held(img) > 0 {
				return true
			}
		}
	}
	return false
}

// Opens reports whether an old link still has ACLs on a Kafka that are about to go. Applications cannot use that Kafka until then.
func Opens(img *meta.Image, link *meta.Link, cluster string) bool {
	fences := FencesOf(img, stored.FencersOf(img, link.ID, cluster)...)
	if len(fences) == 0 {
		return false
	}
	isDue := func(f *meta.Fence) bool { return len(f.ACLs) > 0 && img.Links[f.Link].RemoteClusterID == cluster }
	isGoing := func(f *meta.Fence) bool { return len(f.ACLs) > 0 && (f.Name == meta.AllTopics || isLifting(f)) }
	return slices.ContainsFunc(fences, isGoing) || slices.ContainsFunc(relieved(img, link), isDue)
}
