package disk

import (
	"errors"
	"math"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// dataSync calls fdatasync, which syncs the bytes and the size, but not the times.
func dataSync(f *os.File) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var syncErr error
	err = conn.Control(func(fd uintptr) {
		for {
			syncErr = unix.Fdatasync(int(fd))
			if !errors.Is(syncErr, unix.EINTR) {
				return
			}
		}
	})
	return errors.Join(err, syncErr)
}

// startWriteback calls sync_file_range without waiting. A file system without this call writes the bytes later.
func startWriteback(f *os.File, from, to int64) {
	conn, err := f.SyscallConn()
	if err != nil {
		return
	}
	_ = conn.Control(func(fd uintptr) {
		_ = unix.SyncFileRange(int(fd), from, to-from, unix.SYNC_FILE_RANGE_WRITE)
	})
}

// uncache calls posix_fadvise. The system keeps pages that it cannot release.
func uncache(f *os.File, from, to int64) {
	conn, err := f.SyscallConn()
	if err != nil {
		return
	}
	_ = conn.Control(func(fd uintptr) {
		_ = unix.Fadvise(int(fd), from, to-from, unix.FADV_DONTNEED)
	})
}

// pageInUse reports whether the system refuses to release the page at this position of a synced file, as it does while a socket
// refers to the page.
func pageInUse(f *os.File, at int64) bool {
	const blockMax = 4 << 20 // the system releases a block of pages only as a whole
	uncache(f, max(at-blockMax, 0), at+blockMax)
	size := os.Getpagesize()
	page, err := unix.Mmap(int(f.Fd()), at-at%int64(size), size, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return true
	}
	defer func() { _ = unix.Munmap(page) }()
	var cached byte
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&page[0])), uintptr(size), uintptr(unsafe.Pointer(&cached)))
	return errno != 0 || cached&1 != 0
}

// volumeSpace returns the size of the volume with dir, and the bytes that this process can still use.
func volumeSpace(dir string) (total, free int64, err error) {
	var v unix.Statfs_t
	if err := unix.Statfs(dir, &v); err != nil {
		return 0, 0, err
	}
	return int64(v.Blocks) * v.Bsize, int64(v.Bavail) * v.Bsize, nil
}

// volumeNames returns how many files the volume with dir can have in total (0 for no limit), and how many more.
func volumeNames(dir string) (total, free int64, err error) {
	var v unix.Statfs_t
	if err := unix.Statfs(dir, &v); err != nil {
		return 0, 0, err
	}
	return int64(min(v.Files, math.MaxInt64)), int64(min(v.Ffree, math.MaxInt64)), nil
}

// openFilesMax returns how many files this process can have open.
func openFilesMax() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return 256
	}
	return int(min(limit.Cur, math.MaxInt32))
}
