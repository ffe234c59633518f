package broker

import (
	"os"
	"syscall"
)

// lockFile takes an exclusive lock until the file is closed or the process ends.
func lockFile(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// volumeSpace returns a function for the total and the usable size of the volume with dir, in bytes. Unknown values are -1.
func volumeSpace(dir string) func() (total, usable int64) {
	return func() (int64, int64) {
		var s syscall.Statfs_t
		if err := syscall.Statfs(dir, &s); err != nil {
			return -1, -1
		}
		return int64(s.Blocks * uint64(s.Bsize)), int64(s.Bavail * uint64(s.Bsize)) // the type of Bsize differs between systems
	}
}
