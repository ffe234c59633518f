package disk

import "os"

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
