package topics

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/meta"
)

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
		if d.DeletedMs != 0 && d.DeletedMs < before && len(changes) < forgetAtOnce {
			changes = append(changes, meta.DeleteDeletion(id))
		}
	}
	return changes
}
