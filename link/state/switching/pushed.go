package switching

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A topic whose push to a third cluster is complete has moved on. Applications use it there, and neither here nor on the source.

// Pushed returns the pushes of the link's topics that are or were complete.
func (s State) Pushed() (list []*meta.Push) {
	for _, t := range slices.Concat(s.Topics, s.SplitOff, s.LeftOut) {
		list = append(list, stored.OpenedPushes(s.Image, t.Topic.ID)...)
	}
	return list
}

// pushToTarget returns the push of a topic to the target of the link, or nil.
func (s State) pushToTarget(t Topic) *meta.Push {
	return s.Image.Pushes[meta.PushID(s.Image.LinkIDs[stored.TargetName(s.Link)], t.Topic.ID)]
}

// pushedOver returns a note for each link that has some of these pushes.
func (s State) pushedOver(k Kind, pushes []*meta.Push) (notes Notes) {
	topics := map[string][]string{}
	for _, p := range pushes {
		link := s.Image.Links[p.Link].Name
		topics[link] = append(topics[link], s.Image.Topics[p.Topic].Name)
	}
	for _, link := range slices.Sorted(maps.Keys(topics)) {
		notes.add(Note{Kind: k, Names: union(topics[link], nil), Text: link})
	}
	return notes
}

// movedOn says where such topics are, and which of their records are only here.
func (j *judging) movedOn() {
	pushed := j.link.Pushed()
	j.Details = append(j.Details, j.link.pushedOver(LiveOnTarget, those(pushed, func(p *meta.Push) bool { return j.Target == nil || !stored.OfMove(p) }))...)
	lacking := those(pushed, func(p *meta.Push) bool { return j.Unpushed[p.ID()] > 0 })
	isLeft := func(p *meta.Push) bool { return j.Target != nil && stored.EndedEarly(p) }
	j.Errors = append(j.Errors, j.link.pushedOver(RecordsNotPushed, those(lacking, not(isLeft)))...)
	left := those(lacking, func(p *meta.Push) bool { return isLeft(p) && !j.link.Settings.MayStrand(p.Target.Name) })
	for _, n := range j.link.pushedOver(StrandedHere, left) {
		for _, p := range left {
			n.N += j.Unpushed[p.ID()]
		}
		j.Errors.add(n)
	}
}

// leftBehind returns a note for each target that has got some topics of a migration, and lacks others.
func (j *judging) leftBehind() Notes {
	targets := map[kafka.TopicID]bool{}
	for _, p := range j.link.Pushed() {
		targets[p.Link] = true
	}
	var lacking []*meta.Push
	for link := range targets {
		for _, t := range j.topics {
			if !stored.Pushed(j.link.Image.Pushes[meta.PushID(link, t.Topic.ID)]) {
				lacking = append(lacking, &meta.Push{Link: link, Topic: t.Topic.ID})
			}
		}
	}
	return j.link.pushedOver(TopicsNotPushed, lacking)
}
