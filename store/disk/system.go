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

// LockFile locks a file until it is closed or the process ends. The error is EWOULDBLOCK if another process has the lock. All systems that
// hawser is built for have flock.
func LockFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}
