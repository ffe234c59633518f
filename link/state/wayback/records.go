package wayback

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Topics returns the returns of a move, by name. The caller adds what no record says: Overdue and Refusal.
func Topics(img *meta.Image, id kafka.TopicID) (list []Topic) {
	move := img.Links[id]
	if move == nil || len(move.Returns) == 0 {
		return nil
	}
	var back kafka.TopicID
	backs := map[string]*meta.Mirror{}
	if link := stored.ReturnLink(img, id); link != nil {
		back = link.ID
		for _, m := range stored.Mirrors(img, back) {
			backs[m.Rec.SourceTopic] = m.Rec
		}
	}
	for _, name := range slices.Sorted(maps.Keys(move.Returns)) {
		t := Topic{Name: name, TopicReturn: move.Returns[name], Back: backs[name], HasTarget: stored.TargetOf(img, id) != nil}
		t.Moved = img.Mirrors[t.Copy]
		if m := img.Mirrors[img.TopicIDs[name]]; m != nil && m.Link == id && m.Topic != t.Copy {
			t.Again = m
		}
		t.ToSource = pushOf(img, t.Back)
		t.ToTarget = pushOf(img, t.Again)
		t.SourceFence = img.Fences[meta.FenceID(id, name)]
		t.TargetFence = img.Fences[meta.FenceID(back, name)]
		list = append(list, t)
	}
	return list
}

func pushOf(img *meta.Image, m *meta.Mirror) *meta.Push {
	if m == nil {
		return nil
	}
	if target := stored.TargetOf(img, m.Link); target != nil {
		return img.Pushes[meta.PushID(target.ID, m.Topic)]
	}
	return nil
}

// IsObsolete reports whether the record of a return that has ended says nothing about the topic any more.
func (t Topic) IsObsolete() bool {
	switch t.Stage {
	case stored.ReturnComplete:
		return t.Again == nil || t.Again.Move != nil
	case stored.ReturnCanceled:
		return t.Again != nil || t.Moved == nil && !t.Copy.IsZero()
	}
	return false
}

// Steps returns the topics that can take each step now. The topics of a wave lose their target together, so one that is ready for that waits for
// the others.
func Steps(topics []Topic) map[Step][]Topic {
	type place struct {
		wave  kafka.TopicID
		stage string
	}
	unready := map[place]bool{}
	for _, t := range topics {
		at := place{t.Wave, t.Stage}
		if stored.ReturnIn(t.TopicReturn, stored.ReturnSaving, stored.ReturnRecreating) {
			at.stage = stored.ReturnCopying
		}
		unready[at] = unready[at] || !Next(t).isOfWave()
	}
	steps := map[Step][]Topic{}
	for _, t := range topics {
		step := Next(t)
		waitsForWave := step.isOfWave() && unready[place{t.Wave, t.Stage}]
		if step != Wait && !waitsForWave {
			steps[step] = append(steps[step], t)
		}
	}
	return steps
}

func (s Step) isOfWave() bool { return s == AwaitQuiet || s == ReadLast }
