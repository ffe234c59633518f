package broker

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hawserio/hawser/store/disk"
	"github.com/hawserio/hawser/store/object/metalog"
)

// ownerFile records that a data directory has taken over a bucket. Without it, two brokers that are restarted automatically would take the
// bucket from each other forever. The safety of the records does not depend on it.
type ownerFile struct {
	Store     string `json:"store"`
	Directory string `json:"directory"` // a random id
	Life      int64  `json:"life"`      // of the last start in this directory, or 0
	path      string
}

// readOwnerFile returns a new one if the directory has not used this bucket.
func readOwnerFile(dir, store string) (*ownerFile, error) {
	f := &ownerFile{path: filepath.Join(dir, "bucket-owner.json")}
	text, err := os.ReadFile(f.path)
	if err == nil {
		err = json.Unmarshal(text, f)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w. If no other broker uses the bucket, delete this file", f.path, err)
	}
	if f.Store != store {
		f.Store, f.Directory, f.Life = store, rand.Text(), 0
	}
	return f, nil
}

// check returns an error if another directory has taken over since this one did.
func (f *ownerFile) check(latest metalog.Owner) error {
	if f.Life == 0 || latest.Life < f.Life || latest.Directory == f.Directory {
		return nil
	}
	return fmt.Errorf("%w: %s. To take the bucket back and stop that broker, delete %s and start again", metalog.ErrTakenOver, latest.Name, f.path)
}

// write durably records that this directory is about to replace an owner.
func (f *ownerFile) write(previous metalog.Owner) error {
	f.Life = previous.Life + 1
	text, err := json.Marshal(f)
	if err == nil {
		err = disk.WriteAtomic(f.path, text)
	}
	if err != nil {
		return fmt.Errorf("record the owner of the bucket: %w", err)
	}
	return nil
}
