package reversal

import (
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"slices"
)

// The new links compare both logs from where the old ones have stopped. So the old Kafka must get no more records, and nobody may still need
// hawser's old copies.

// Wait is why a pair that has failed over is not reversed yet.
type Wait int

// The reasons, with the one that the operator must end first at the beginning.
const (
	Nothing  Wait = iota
	InCharge      // a release, another hawser or a restored backup has taken the decision from this cluster
	Opening       // topics are opening on the live Kafka
	Closed        // topics stay closed there until a command
	Fence
	Repair
	Count // a planned switch had no fence, so the old Kafka needs a repair if it has got later records
)

// Awaits returns what the stored records say about that, with the topics that it is about. Both Kafkas must also answer, and the old one must
// have no open transaction.
func Awaits(img *meta.Image, link *meta.Link) (_ Wait, topics []string) {
	return AwaitsBeside(img, link, nil)
}

// Left lists the topics that a switch has left on the old Kafka, and that accept writes there.
func Left(img *meta.Image, link *meta.Link) (names []string) {
	for _, m := range stored.Mirrors(img, link.ID) {
		isOpen := img.Fences[meta.FenceID(link.ID, m.Rec.SourceTopic)] == nil
		if isOpen && stored.LeftOut(img, m.Rec) && !stored.StaysOnSource(img, link.ID, m.Rec.SourceTopic) {
			names = append(names, m.Topic.Name)
		}
	}
	return names
}

// AwaitsBeside is Awaits for a reversal that leaves out some topics.
func AwaitsBeside(img *meta.Image, link *meta.Link, left []string) (_ Wait, topics []string) {
	s, target := img.Switchovers[link.ID], stored.TargetOf(img, link.ID)
	if target == nil || stored.StepOf(img, link.ID) != pushplan.StepHere || stored.PairEnd(link) != "" || stored.Released(img, link.ID) ||
		img.Restore.Waits(link.ID) {
		return InCharge, nil
	}
	var opening, closed, unfenced []string
	for _, m := range stored.Mirrors(img, link.ID) {
		p, f := img.Pushes[meta.PushID(target.ID, m.Topic.ID)], img.Fences[meta.FenceID(link.ID, m.Rec.SourceTopic)]
		isFenced := f != nil && aclplan.FenceState(f.State) == aclplan.Fenced
		cannotBeFenced := f == nil && s.Unfenced != ""
		switch {
		case stored.Unfenced(m.Rec):
			return InCharge, nil
		case stored.StaysOnSource(img, link.ID, m.Rec.SourceTopic), slices.Contains(left, m.Topic.Name):
		case stored.Underway(img, m.Rec) && stored.Running(p) && p.Error == "":
			opening = append(opening, m.Topic.Name)
		case m.Rec.Move == nil || !stored.OnTarget(img, m.Rec):
			closed = append(closed, m.Topic.Name)
		case !isFenced && !cannotBeFenced:
			unfenced = append(unfenced, m.Topic.Name)
		}
	}
	switch {
	case len(closed) > 0:
		return Closed, closed
	case len(opening) > 0 || hasWork(img, target, left) || Opens(img, link, target.RemoteClusterID):
		return Opening, opening
	case s.Fence || len(unfenced) > 0:
		return Fence, unfenced
	case stored.AwaitsRepair(img, link.ID) && stored.WasDrained(img, link.ID):
		return Count, nil
	case !stored.IsRepaired(img, link.ID):
		return Repair, nil
	}
	return Nothing, nil
}

// hasWork reports whether a push or ACL sync still changes the live Kafka. The new links take over only the pushes whose deletion waits, and
// those of the topics that are left out.
func hasWork(img *meta.Image, target *meta.Link, left []string) bool {
	for _, p := range img.Pushes {
		isTakenOver := stored.AwaitsDeletion(img, p) || slices.Contains(left, p.Target.Name)
		if p.Link == target.ID && !stored.StageOf(p).Ended() && !isTakenOver {
			return true
		}
	}
	return len(stored.CreatedBarriers(target)) > 0
}
