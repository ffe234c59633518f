package disk

import (
	"fmt"

	"github.com/hawserio/hawser/internal/descriptors"
	"github.com/hawserio/hawser/store"
)

const (
	// roomKept stays free on the volume, or an eighth of the volume if that is less. The metadata on the same volume needs it,
	// because etcd ends the process when it cannot write.
	roomKept = 64 << 20
	// namesKept is how many more files the volume must be able to hold. A segment has three files with its indexes, and each is
	// replaced through a temporary file.
	namesKept = 512
	// roomAsked is how much is granted, at most, before the system is asked again.
	roomAsked = 4 << 20
)

var (
	_ store.Roomer     = (*Store)(nil)
	_ store.Spacer     = (*Store)(nil)
	_ store.Reserver   = (*Store)(nil)
	_ store.Filer      = (*Store)(nil)
	_ store.CopyRoomer = (*Dir)(nil)
)

// OneMoreFile checks how many descriptors the process has left, and how many more files the volume can hold.
func (s *Store) OneMoreFile() error {
	if err := descriptors.OneMore(); err != nil {
		return fmt.Errorf("%w: %w", store.ErrNoRoom, err)
	}
	return s.namesLeft()
}

// namesLeft returns an error if the volume cannot hold more files. This can happen long before its space is used up.
func (s *Store) namesLeft() error {
	total, free, err := s.names(s.root)
	if err != nil || total == 0 { // a file system without such a limit, or unknown
		return nil //nolint:nilerr // the write itself will fail
	}
	if kept := min(namesKept, total/8); free < kept {
		return fmt.Errorf("%w: the volume of %s has only %d free inodes, and the last %d are reserved for metadata. "+
			"Delete files or use a volume with more inodes. Writes then continue automatically",
			store.ErrNoRoom, s.root, free, kept)
	}
	return nil
}

// Room grants n bytes of the space that the volume had at the last check.
func (s *Store) Room(n int64) error {
	if s.room.Add(-n) >= 0 {
		return nil
	}
	total, free, err := s.space(s.root)
	if err != nil {
		return nil //nolint:nilerr // unknown: the write itself will fail
	}
	kept := min(roomKept, total/8)
	if free-kept < n {
		s.room.Store(0)
		return fmt.Errorf("%w: %d MiB are free on the volume of %s, and the last %d MiB are reserved for metadata. "+
			"Free or add disk space. Writes then continue automatically",
			store.ErrNoRoom, free>>20, s.root, kept>>20)
	}
	if err := s.namesLeft(); err != nil {
		s.room.Store(0)
		return err
	}
	s.room.Store(min(free-kept-n, roomAsked))
	return nil
}

// FreeBytes implements store.Spacer.
func (s *Store) FreeBytes() (bytes int64, isKnown bool) {
	total, free, err := s.space(s.root)
	return max(free-min(roomKept, total/8), 0), err == nil
}

// RoomForCopy grants half of the reserved space too. If the free space is unknown, the write itself will show whether it fits.
func (d *Dir) RoomForCopy(n int64) error {
	total, free, err := d.store.space(d.store.root)
	if err == nil && free-min(roomKept, total/8)/2 < n {
		return fmt.Errorf("%w: the volume of %s is too full for a copy of a segment. Free or add disk space", store.ErrNoRoom, d.store.root)
	}
	return nil
}

// RoomInReserve grants three quarters of the reserved space, so that a compaction cannot take all that a failover needs.
func (s *Store) RoomInReserve(n int64) error {
	total, free, err := s.space(s.root)
	if err == nil && free-min(roomKept, total/8)/4 < n {
		return fmt.Errorf("%w: only %d MiB are free on the volume of %s. Free or add disk space", store.ErrNoRoom, free>>20, s.root)
	}
	return nil
}
