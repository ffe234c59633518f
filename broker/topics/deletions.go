package topics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Delete implements handler.Topics. It records the deletion before it removes anything, so that the next start can finish it after a
// crash.
func (t *Topics) Delete(ctx context.Context, id kafka.TopicID) error {
	if err := t.env.CheckDeletion(ctx, id); err != nil {
		return err
	}
	keep := t.mayKeep(id)
	isHidden := stored.IsHiddenTopic(t.env.Metadata.Image(), id) // afterwards, nothing says so
	var deletions []*meta.Deletion
	err := t.env.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		topic, rec := img.Topics[id], img.Mirrors[id]
		if topic == nil {
			return nil, ErrNoTopic
		}
		if err := stored.Activities(img, topic).Allow(mirror.Delete); err != nil {
			return nil, err
		}
		changes := append(oldDeletions(img), meta.DeleteTopic(id, topic.Name))
		if rec != nil {
			changes = append(changes, meta.DeleteMirror(id))
		}
		if keep && !isHidden && (rec == nil || rec.Recopy == nil) { // a topic that is copied again has a source with its records
			deletions = []*meta.Deletion{{Topic: id, Name: topic.Name, Partitions: topic.Partitions, DeletedMs: time.Now().UnixMilli(),
				Kept: &meta.KeptTopic{Topic: topic, Mirror: rec}}}
			return append(changes, meta.PutDeletion(deletions[0])), nil
		}
		var final []meta.Change
		deletions, final = t.deleteForGood(img, topic)
		return append(changes, final...), nil
	})
	if err != nil {
		return err
	}
	if !isHidden {
		t.env.Events.Emit(event.TopicDeleted{Topic: deletions[0].Name, ID: id.String()})
	}
	t.env.Deleted(ctx, deletions[0].Name)
	switch {
	case deletions[0].Kept != nil && t.env.Shared:
		return nil
	case deletions[0].Kept != nil:
		return t.Shelve(id)
	}
	defer t.Opening.Lock(id)()
	if err := t.env.Partitions.Delete(id, deletions[0].Partitions); err != nil {
		return fmt.Errorf("remove partitions of topic %s: %w", deletions[0].Name, err)
	}
	for _, home := range deletions[1:] {
		if err := t.env.Partitions.DropCopy(ctx, id, home.Topic, home.Partitions); err != nil {
			return fmt.Errorf("remove partitions of topic %s: %w", home.Name, err)
		}
	}
	return t.forgetFinished(ctx, deletions)
}

// deleteForGood returns the deletions that let brokers remove the directories of a topic, its own one first, and the changes that store them.
func (t *Topics) deleteForGood(img *meta.Image, topic *meta.Topic) (deletions []*meta.Deletion, changes []meta.Change) {
	deletedMs := t.deletionTime(img)
	for _, home := range append([]kafka.TopicID{topic.ID}, otherHomes(img, topic.ID)...) {
		d := &meta.Deletion{Topic: home, Name: topic.Name, Partitions: topic.Partitions, DeletedMs: deletedMs}
		deletions, changes = append(deletions, d), append(changes, meta.PutDeletion(d), meta.DeletePartitions(home))
	}
	return deletions, changes
}

// forgetFinished forgets deletions whose directories this broker has removed, unless stopped brokers must remove theirs when they start.
func (t *Topics) forgetFinished(ctx context.Context, deletions []*meta.Deletion) error {
	for _, d := range deletions {
		if d.DeletedMs != 0 {
			continue
		}
		if err := t.forgetDeletion(ctx, d.Topic); err != nil {
			return err
		}
	}
	return nil
}

// isShared reports whether other brokers have partitions, or can get them.
func (t *Topics) isShared(img *meta.Image) bool {
	if len(t.env.Metadata.Members()) > 1 {
		return true
	}
	for _, states := range img.Partitions {
		if slices.ContainsFunc(states.List, func(e meta.Partition) bool { return e.Life != 0 && e.Leader != t.env.NodeID }) {
			return true
		}
	}
	return false
}

const (
	// deletionsKept is how long a deletion is remembered for brokers that do not run.
	deletionsKept = 30 * 24 * time.Hour
	// forgetAtOnce bounds how many old deletions one more deletion removes.
	forgetAtOnce = 10
)

// deletionTime is when a topic is deleted, in Unix ms, if other brokers may have files of it; else 0.
func (t *Topics) deletionTime(img *meta.Image) int64 {
	if !t.env.Shared || !t.isShared(img) {
		return 0
	}
	return time.Now().UnixMilli()
}

// oldDeletions forgets deletions of which no broker has files.
func oldDeletions(img *meta.Image) (changes []meta.Change) {
	before := time.Now().Add(-deletionsKept).UnixMilli()
	for id, d := range img.Deletions {
		if d.Kept == nil && d.DeletedMs != 0 && d.DeletedMs < before && len(changes) < forgetAtOnce {
			changes = append(changes, meta.DeleteDeletion(id))
		}
	}
	return changes
}
