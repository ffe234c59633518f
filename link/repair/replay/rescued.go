package replay

import (
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// withRescued adds the quarantine topics with records that the sources of a command's topics have lost, or have missed in a release. A topic that
// has not failed over has nothing else to replay.
func withRescued(img *meta.Image, cmd Command, names []string) (all []string) {
	if len(cmd.Topics) == 0 {
		for _, m := range stored.Mirrors(img, img.LinkIDs[cmd.Link]) {
			all = append(all, rescued(img, m.Rec)...)
		}
		return append(all, names...)
	}
	for _, name := range names {
		rec := img.Mirrors[img.TopicIDs[name]]
		found := rescued(img, rec)
		all = append(all, found...)
		if len(found) == 0 || rec.State == mirror.Stopped.String() || returned(img, rec) != nil {
			all = append(all, name)
		}
	}
	return all
}

func rescued(img *meta.Image, rec *meta.Mirror) (names []string) {
	if rec == nil {
		return nil
	}
	for _, a := range stored.SetAside(img, rec.Link) {
		if len(a.Tails) > 0 && a.Cause != meta.CausePurged && img.TopicIDs[a.Name] == rec.Topic {
			names = append(names, a.Topic.Name)
		}
	}
	if p := returned(img, rec); p != nil && p.Merged().Released != nil && img.TopicByName(p.Quarantine) != nil {
		names = append(names, p.Quarantine)
	}
	return names
}

// planReleased reports whether the origin has the records of an outage that a release has ended. The source has got most of them, and may have
// deleted those since.
func (j *job) planReleased(img *meta.Image) bool {
	failback := img.FailbackOf(j.topic.ID)
	if failback == nil || failback.Quarantine != j.Origin || failback.Merged().Released == nil {
		return false
	}
	for p := range j.quarantine.Partitions {
		s := span{partition: p, to: noEnd, shared: noEnd, released: true}
		if parts := failback.Merged().Released; int(p) < len(parts) {
			s.from = parts[p].Local
		}
		j.spans = append(j.spans, s)
	}
	return true
}

// planRescue reports whether the origin is the quarantine topic of a rescue. A tail that is still being copied is left to a later command.
func (j *job) planRescue(img *meta.Image) bool {
	if j.mirror == nil {
		return false
	}
	a, _ := stored.AsideOf(img, j.mirror.Link, j.quarantine.ID)
	for _, tail := range a.Tails {
		switch {
		case a.Cause == meta.CauseHeld: // its offsets are its own
			j.spans = append(j.spans, span{partition: tail.Partition, to: noEnd, rescued: true})
		case tail.Saved:
			j.spans = append(j.spans, span{partition: tail.Partition, to: noEnd, shared: noEnd, mirrored: tail.Cut, rescued: true})
		}
	}
	return a.Cause == meta.CauseLostEnd || a.Cause == meta.CauseHeld
}
