package task

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Suppose that the source loses the offsets 6 to 9, which were never mirrored, and that a group has committed 10. The only evidence is that syncs
// saw that commit before the new record at offset 6 was written. If the source hides its offsets log, a restart would lose that evidence, and the
// group would skip the new records. So the mirror record keeps each commit that is set back, with its date (rule H3). A failback also needs that
// list, to tell a commit on lost records from one that the group has made since.

// storeDatesMax is how long a sync waits until they are stored. A promotion may be waiting for that sync.
const storeDatesMax = 5 * time.Second

// dateEdits has new dates by mirror topic. One without a time only removes the kept date of its group and partition.
type dateEdits map[kafka.TopicID][]meta.DatedCommit

func keptDates(img *meta.Image, topic kafka.TopicID) []meta.DatedCommit {
	if rec := img.Mirrors[topic]; rec != nil {
		return rec.DatedCommits
	}
	return nil
}

func samePlace(group string, partition int32) func(meta.DatedCommit) bool {
	return func(c meta.DatedCommit) bool { return c.Group == group && c.Partition == partition }
}

// recall returns the kept date of a commit, or 0. If the group has moved since, it removes that date.
func (e dateEdits) recall(img *meta.Image, id kafka.PartitionID, group string, offset kafka.Offset, epoch kafka.LeaderEpoch) (byMs int64) {
	kept := keptDates(img, id.Topic)
	switch i := slices.IndexFunc(kept, samePlace(group, id.Partition)); {
	case i < 0:
	case kept[i].Offset == offset && kept[i].Epoch == epoch:
		return kept[i].ByMs
	default:
		e.remove(id, group)
	}
	return 0
}

func (e dateEdits) remove(id kafka.PartitionID, group string) {
	e[id.Topic] = append(e[id.Topic], meta.DatedCommit{Group: group, Partition: id.Partition})
}

// removeUnwatched removes the dates of groups that were deleted, also while this broker was down. A new group with such a name can reach the
// same offset by reading.
func (e dateEdits) removeUnwatched(img *meta.Image, id kafka.PartitionID, p *watchedPart) {
	for _, kept := range keptDates(img, id.Topic) {
		if kept.Partition == id.Partition && p.groups[kept.Group] == nil {
			e.remove(id, kept.Group)
		}
	}
}

// keep adds a judged commit if it is set back.
func (e dateEdits) keep(img *meta.Image, h *hearing) {
	kept := keptDates(img, h.id.Topic)
	isKept := slices.ContainsFunc(kept, func(c meta.DatedCommit) bool {
		return samePlace(h.group, h.id.Partition)(c) && c.Offset == h.Offset && c.Epoch == h.Epoch
	})
	if h.log.Locate(h.Commit).Sure < h.Offset && !isKept && len(kept) < meta.DatedCommitsMax {
		e[h.id.Topic] = append(e[h.id.Topic], meta.DatedCommit{Group: h.group, Partition: h.id.Partition, Offset: h.Offset, Epoch: h.Epoch, ByMs: h.ByMs})
	}
}

func withDates(list, edits []meta.DatedCommit) []meta.DatedCommit {
	list = slices.Clone(list)
	for _, edit := range edits {
		list = slices.DeleteFunc(list, samePlace(edit.Group, edit.Partition))
		if edit.ByMs != 0 && len(list) < meta.DatedCommitsMax {
			list = append(list, edit)
		}
	}
	return list
}

func (t *Tasks) storeDates(ctx context.Context, edits dateEdits) {
	storeJudgements(ctx, t, edits, func(rec *meta.Mirror, edits []meta.DatedCommit) (changed bool) {
		before := rec.DatedCommits
		rec.DatedCommits = withDates(before, edits)
		return !slices.Equal(rec.DatedCommits, before)
	})
}

// storeJudgements applies the edits of each topic to a copy of its mirror record. It does not stop the sync if it fails, because the groups must
// get their offsets all the same. The next sync tries again.
func storeJudgements[E any](ctx context.Context, t *Tasks, edits map[kafka.TopicID]E, apply func(*meta.Mirror, E) (changed bool)) {
	if len(edits) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, storeDatesMax)
	defer cancel()
	for topics := range slices.Chunk(slices.Collect(maps.Keys(edits)), stored.BatchMax) {
		err := t.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, topic := range topics {
				rec := img.Mirrors[topic]
				if rec == nil {
					continue
				}
				if next := *rec; apply(&next, edits[topic]) {
					changes = append(changes, meta.PutMirror(&next))
				}
			}
			return changes, nil
		})
		if err != nil {
			t.broker.Logger.Debug("cannot store what offset sync has found out about commits on lost records", "error", err)
		}
	}
}
