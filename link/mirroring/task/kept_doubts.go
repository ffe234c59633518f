package task

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Only the source's commit shows that a position is doubtful, because the copy here has no leader epoch. If hawser restarts and the source dies
// before the next sync, the plan of the failover must name those groups all the same. So the mirror record keeps their names (rule H3).

// keptDoubtsMax limits those of one topic.
const keptDoubtsMax = 500

// doubtEdits says by mirror topic which groups of the source become doubtful, and which stop being so.
type doubtEdits map[kafka.TopicID]map[string]bool

func (e doubtEdits) set(topic kafka.TopicID, group string, isDoubtful bool) {
	if e[topic] == nil {
		e[topic] = map[string]bool{}
	}
	e[topic][group] = isDoubtful
}

// keep adds the group of a doubtful commit.
func (e doubtEdits) keep(img *meta.Image, h *hearing) {
	rec := img.Mirrors[h.id.Topic]
	if rec != nil && len(rec.DoubtfulGroups) < keptDoubtsMax && !slices.Contains(rec.DoubtfulGroups, h.group) {
		e.set(h.id.Topic, h.group, true)
	}
}

// settledDoubts returns the edits that remove the groups without a doubtful commit. The sync must have judged all groups.
func (j *judge) settledDoubts(img *meta.Image, r *round) doubtEdits {
	known := map[kafka.TopicID]int32{} // how many partitions the sync has seen
	for tp := range r.bounds {
		known[r.idOf(tp).Topic]++
	}
	edits, judged := doubtEdits{}, j.verdicts.byTopic()
	for id, partitions := range known {
		rec, topic := img.Mirrors[id], img.Topics[id]
		if rec == nil || topic == nil || partitions < topic.Partitions {
			continue
		}
		for _, group := range rec.DoubtfulGroups {
			if !judged[groupOnTopic{id, j.tasks.groupName(group)}].doubtful {
				edits.set(id, group, false)
			}
		}
	}
	return edits
}

func withDoubts(list []string, edits map[string]bool) []string {
	list = slices.DeleteFunc(slices.Clone(list), func(group string) bool {
		_, isEdited := edits[group]
		return isEdited
	})
	for group, isDoubtful := range edits {
		if isDoubtful && len(list) < keptDoubtsMax {
			list = append(list, group)
		}
	}
	slices.Sort(list)
	return list
}

func (t *Tasks) storeDoubts(ctx context.Context, edits doubtEdits) {
	storeJudgements(ctx, t, edits, func(rec *meta.Mirror, edits map[string]bool) (changed bool) {
		before := rec.DoubtfulGroups
		rec.DoubtfulGroups = withDoubts(before, edits)
		return !slices.Equal(rec.DoubtfulGroups, before)
	})
}
