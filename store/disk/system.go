package disk

import (
	"os"
	"syscall"
)

// The calls that decide what a power failure leaves. The crash tests replace them.
var (
	writeAt  = (*os.File).WriteAt
	syncData = dataSync
	syncAll  = (*os.File).Sync
)

func writeSynced(f *os.File, p []byte, at int64) error {
	if _, err := writeAt(f, p, at); err != nil {
		return err
	}
	return syncData(f)
}

// Lock is a file with a lock.
type Lock struct{ *os.File }

// Close unlocks first. A child process that is just starting has a copy of the descriptor, which would keep the lock after the file is closed.
func (l *Lock) Close() error {
	_ = syscall.Flock(int(l.Fd()), syscall.LOCK_UN) // it fails only for a closed file, which Close reports
	return l.File.Close()
}

// LockFile locks a file until it is closed or the process ends. The error is EWOULDBLOCK if another process has the lock. All systems that
// hawser is built for have flock.
func LockFile(path string) (*Lock, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, err
	}
	return &Lock{f}, nil
}
