package meta

import (
	"fmt"
	"os"
	"slices"
	"syscall"
)

// keepPrivate refuses a key file that strangers can read. Access for a group of this process is no reason to refuse: Kubernetes gives
// it to every file of a volume when a pod with fsGroup starts, and a container without a shell cannot undo that.
func keepPrivate(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("read key file: %w", err)
	}
	mode := info.Mode().Perm()
	if mode&0o077 == 0 {
		return nil
	}
	if owner, known := info.Sys().(*syscall.Stat_t); mode&0o007 != 0 || !known || !inGroup(int(owner.Gid)) {
		return fmt.Errorf("other users can read key file %s (mode %#o). Run chmod 600 on it", path, mode)
	}
	_ = os.Chmod(path, 0o600) // it fails if an earlier pod ran as another user, and then this one needs the group's access
	return nil
}

func inGroup(gid int) bool {
	groups, _ := os.Getgroups() // without the list, only the primary group counts
	return gid == os.Getegid() || slices.Contains(groups, gid)
}
