//go:build !linux

package disk

import (
	"errors"
	"os"
)

// dataSync has no faster form on this system.
func dataSync(f *os.File) error { return f.Sync() }

// startWriteback has no equivalent on this system.
func startWriteback(*os.File, int64, int64) {}

// uncache has no equivalent on this system.
func uncache(*os.File, int64, int64) {}

// pageInUse is false, because hawser uses sendfile only on Linux.
func pageInUse(*os.File, int64) bool { return false }

// volumeSpace is unknown on this system.
func volumeSpace(string) (total, free int64, err error) { return 0, 0, errors.ErrUnsupported }

// openFilesMax is unknown on this system.
func openFilesMax() int { return 256 }

// volumeNames is unknown on this system.
func volumeNames(string) (total, free int64, err error) { return 0, 0, errors.ErrUnsupported }
