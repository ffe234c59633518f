package meta

import (
	"context"
	"fmt"
	"time"
)

// archiveTime limits how long a write waits until the archive has its changes.
const archiveTime = 10 * time.Second

// Archive keeps a copy of the records of an external etcd, from which a lost etcd is built again.
type Archive interface {
	// Store returns when the copy is at least as new as the image. It repeats failed requests until ctx ends.
	Store(ctx context.Context, img *Image) error
}

// SetArchive makes all later writes return only when the archive has them.
func (m *Meta) SetArchive(a Archive) { m.archive.Store(&a) }

// archived returns when the archive has an image, if there is an archive.
func (m *Meta) archived(ctx context.Context, img *Image) error {
	a := m.archive.Load()
	if a == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, archiveTime)
	defer cancel()
	if err := (*a).Store(ctx, img); err != nil {
		return fmt.Errorf("etcd has the change, but the bucket does not have its copy yet: %w", err)
	}
	return nil
}

// Position turns a revision of this etcd into a number that also rises from one etcd to the next, when a recovery replaces it. Lives are
// positions.
func (m *Meta) Position(revision int64) int64 { return m.base + revision }

// ChangesSince returns the stored form of the records that differ from an older image, by key, and nil for those that were deleted. With
// a nil image, it returns all records. The caller must not change the values.
func (img *Image) ChangesSince(old *Image) map[string][]byte {
	if old == nil {
		old = emptyImage()
	}
	changes := map[string][]byte{}
	for kind, records := range img.revs {
		for id, now := range records {
			if old.revs[kind][id].revision != now.revision {
				changes[recordKey{kind, id}.path()] = now.value
			}
		}
	}
	for kind, records := range old.revs {
		for id := range records {
			if _, still := img.revs[kind][id]; !still {
				changes[recordKey{kind, id}.path()] = nil
			}
		}
	}
	return changes
}
