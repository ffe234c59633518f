package footprint

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What the marks of releases, and a missing fence, mean for a link (rule F22).

// Effect is what follows from a release that the link has not seen before. The zero value says that it concerns no failover.
type Effect struct {
	Whole  bool            // the source of the whole link is live
	Topics []kafka.TopicID // the source of these is live
	// Doubted has the source topics that get no fence without a command: the release seems older than their failover, or they have not opened yet.
	Doubted []string
}

// EffectOf takes the marks with one ID. exists has the ACLs of the source. recent says that the release is known to follow the failover. Its
// time comes from the clock of an operator, so it can stop a fence, but never allow one.
func (l Link) EffectOf(marks []aclplan.Release, exists map[aclplan.ACL]bool, recent bool) (e Effect) {
	step, s := stored.StepOf(l.Image, l.ID), l.Image.Switchovers[l.ID]
	if step == pushplan.StepOpening || stored.Released(l.Image, l.ID) {
		return e
	}
	follows := func(ms int64) bool { return recent || marks[0].AtMs() >= ms }
	named := map[string]bool{}
	for _, r := range marks {
		named[r.Topic] = true
	}
	whole := named[""] && step.Open() && !l.TwoWay
	if whole && follows(cmp.Or(s.FailoverMs, s.StepMs)) {
		return Effect{Whole: true}
	}
	for _, m := range stored.Mirrors(l.Image, l.ID) {
		name, sinceMs := m.Rec.SourceTopic, m.Rec.StateMs
		if step.Open() && s.FailoverMs != 0 {
			sinceMs = min(sinceMs, s.FailoverMs)
		}
		goesWithLink := whole || named[""] && !l.staysHere(m, exists)
		switch {
		case !l.leavesSource(m), !named[name] && !goesWithLink:
		case !whole && m.State == mirror.Stopped && follows(sinceMs):
			e.Topics = append(e.Topics, m.Topic.ID)
		default:
			e.Doubted = append(e.Doubted, name)
		}
	}
	return e
}

// leavesSource reports whether the producers of a topic belong on this cluster, or are about to.
func (l Link) leavesSource(m stored.Mirror) bool {
	if stored.Unfenced(m.Rec) || stored.StageOf(l.Image.FailbackOf(m.Topic.ID)).Opened() && stored.Running(l.Image.FailbackOf(m.Topic.ID)) {
		return false
	}
	stops := m.State == mirror.Stopped || m.State == mirror.Stopping || m.State == mirror.PendingStopped
	return stops || stored.StepOf(l.Image, l.ID).Fences()
}

// staysHere reports whether the release of a link spares a topic that has switched singly: it has moved for good, or its fence stands.
func (l Link) staysHere(m stored.Mirror, exists map[aclplan.ACL]bool) bool {
	f := l.Image.Fences[meta.FenceID(l.ID, m.Rec.SourceTopic)]
	movedForGood := l.SplitOff(m.Topic.Name) || f == nil && m.Rec.Promoted
	return movedForGood || exists[aclplan.DenyAll(m.Rec.SourceTopic)]
}

// Lacking lists the fences that should keep all writers out, and that the source does not have.
func (l Link) Lacking(exists map[aclplan.ACL]bool) []*meta.Fence {
	return slices.DeleteFunc(l.Fences(), func(f *meta.Fence) bool { return l.RoleOf(f) != Closes || exists[aclplan.DenyAll(f.Name)] })
}

// OfOutage reports whether a fence belongs to the failover of the whole link, so that its patterns close the topic too.
func (l Link) OfOutage(f *meta.Fence) bool { return !l.ofMoved(f) }

// Bare reports whether a failback that has not locked its topic yet finds nothing of the fence that it was to take over.
func Bare(img *meta.Image, p *meta.Push, exists map[aclplan.ACL]bool) bool {
	f := FenceOf(img, p)
	if f == nil || len(f.ACLs) == 0 || stored.StageOf(p) != pushplan.Locking {
		return false
	}
	all := slices.Concat(stored.PlanACLs(f.ACLs), stored.PlanACLs(p.Target.Lock), aclplan.Covering(Patterns(img, p.Link), p.Target.Name))
	return !slices.ContainsFunc(all, func(a aclplan.ACL) bool { return exists[a] })
}
