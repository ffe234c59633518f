package task

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/stored"
)

// If the source has lost the offsets of a group, its consumers start where auto.offset.reset says, and commit that. This cluster has the last copy
// of where they were, so it takes none of those commits until an operator has decided (rule G8).

// keepLost returns the answers with the kept offsets in the place of such commits.
func (t *Tasks) keepLost(r *round, answers Answers) Answers {
	img := t.broker.Metadata.Image()
	link := img.Links[t.id]
	if link == nil || link.OffsetsLog == nil || link.OffsetsLog.LostMs == 0 {
		return answers
	}
	kept := maps.Clone(answers)
	for group, answer := range answers {
		name := t.groupName(group)
		answer.List = slices.Clone(answer.List)
		for i, c := range answer.List {
			b, isMirrored := r.boundOf(c.TopicPartition)
			here, has := r.here[name][b.Mirror]
			if isMirrored && has && stored.KeepsLostOffsets(link, img.Mirrors[r.idOf(b.Mirror).Topic], name) {
				answer.List[i].Offset, answer.List[i].Metadata = here.Offset, here.Metadata
			}
		}
		kept[group] = answer
	}
	return kept
}
