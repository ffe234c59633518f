package broker

import "syscall"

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
