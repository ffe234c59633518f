package push

import (
	"cmp"
	"time"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The status of a move is made by the link that mirrors the source. But only the link to the target knows how far each copy is, and why it waits,
// and another broker may coordinate that link. This file collects that knowledge in one value, which the status asks for. It reads only memory, so
// the status does not wait for a target that is down.

// targetState describes the copy of each topic, and the problems of the whole link. TargetState adds what deleting a topic there would lose.
func (r *Runner) targetState(img *meta.Image) moveplan.TargetState {
	s := moveplan.TargetState{Topics: map[string]moveplan.TargetCopy{}}
	link := img.Links[r.id]
	if link == nil {
		return s
	}
	infos, access := r.Infos(img, link), r.granter.state()
	s.Standing = r.standingOf(img, infos)
	for _, info := range infos {
		c := moveplan.TargetCopy{KeepsUp: info.KeepsUp, Complete: info.Stage == pushplan.Complete, Problem: cmp.Or(info.Error, info.Problem), Warnings: info.Warnings}
		if lag := info.Lag(); lag != LagUnknown {
			c.Lag = &lag
			c.Behind = info.Behind
			c.Late = info.Late
			c.History = info.history.aged(r.broker.Now())
		}
		c.IsEmpty = info.isEmpty && !stored.ContinuesStandby(img.Pushes[meta.PushID(r.id, img.TopicIDs[info.Topic])])
		// A pair opens all topics together, so its switch must know beforehand which of them a refused ACL would keep closed.
		c.Stopped = info.Error.Code != "" || s.Standing != nil && access.stops[info.Topic] != ""
		if info.MeasuredMs != 0 {
			c.Age = r.broker.Now().Sub(time.UnixMilli(info.MeasuredMs))
		}
		for _, part := range info.Partitions {
			c.Silent = c.Silent || part.Silent
			c.Done += 2*int64(part.Compared) + max(part.Unchecked, 0)
		}
		c.Progress = info.Progress
		if info.TimeLeft != pushplan.TimeUnknown {
			c.Left = &info.TimeLeft
		}
		r.addFindings(img, info.Topic, &c)
		nameOverlap(img, info, &c)
		s.Topics[info.Topic] = c
	}
	s.Problem, _ = r.link.Blocked()
	if link.PausedMs != 0 {
		s.Problem.Text = "its link is paused. Run '" + shellword.Command("hawser link resume", link.Name) + "'"
	}
	access.addTo(&s)
	r.addSuccessors(img, &s)
	r.addPairState(img, &s)
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, t := range r.newTopics {
		if topic := img.Topics[id]; topic != nil && hasNoCopy(img.Pushes[meta.PushID(r.id, id)]) {
			s.Topics[topic.Name] = t.shown()
		}
	}
	for id, why := range r.refusals { // a refused topic has no push that could show the reason
		if topic := img.Topics[id]; topic != nil && !stored.Running(img.Pushes[meta.PushID(r.id, id)]) {
			s.Topics[topic.Name] = moveplan.TargetCopy{Problem: why.Problem, Stopped: true, Complete: s.Topics[topic.Name].Complete}
		}
	}
	return s
}

// nameOverlap replaces the advice of a move for a topic of a standby that needs a new copy. After its deletion, the old push has no problem left.
func nameOverlap(img *meta.Image, info Info, c *moveplan.TargetCopy) {
	m := img.Mirrors[img.TopicIDs[info.Topic]]
	if m == nil || stored.PushToStandby(img, m) == nil {
		return
	}
	if o := stored.OverlapOf(img, m); o != nil && c.Problem.Code != "" {
		c.Problem.Text = "the standby needs a new copy, because " + o.Why + ". Run '" + shellword.Command("hawser link repair", img.Links[m.Link].Name) + "'"
	} else if !stored.Running(stored.PushToStandby(img, m)) && info.Problem.Code == string(mirror.TargetDiffers) {
		c.Problem = info.Error
	}
}
