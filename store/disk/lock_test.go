package disk_test

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hawserio/hawser/store/disk"
)

func TestALockEndsAlthoughAChildHasItsDescriptor(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	lock, err := disk.LockFile(path)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := syscall.Dup(int(lock.Fd())) // as between fork and exec
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(inherited)
	lock.Close()
	if lock, err = disk.LockFile(path); err != nil {
		t.Fatal(err)
	}
	lock.Close()
}
