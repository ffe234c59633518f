package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/disk"
)

// markerName is a file in a data directory into which a cluster is being moved.
const markerName = "migration.json"

// checkFree refuses a directory that holds anything but the same migration, unfinished.
func checkFree(dir string, want meta.Migration) (continued bool, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("look at the data directory: %w", err)
	}
	// A new volume has the first, and a kill while the marker is written leaves the second.
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "lost+found" || e.Name() == disk.TempName(markerName) })
	begun, err := unfinished(dir)
	switch {
	case err != nil:
		return false, err
	case begun != nil && *begun == want:
		return true, nil
	case begun != nil:
		return false, fmt.Errorf("%s has an unfinished migration of cluster %s from %s. Continue that one, or use an empty directory", dir, begun.Cluster, begun.Store)
	case len(entries) > 0:
		return false, fmt.Errorf("%s is not empty. Use an empty directory. If an earlier migration into it has finished, start the broker", dir)
	}
	return false, nil
}

// beginOnDisk marks a free directory.
func beginOnDisk(dir string, want meta.Migration) error {
	if continued, err := checkFree(dir, want); err != nil || continued {
		return err
	}
	text, err := json.Marshal(want)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return fmt.Errorf("make data directory: %w", err)
	}
	// If a power failure lost the marker, a broker would start with a part of the data.
	if err := disk.WriteAtomic(filepath.Join(dir, markerName), text); err != nil {
		return fmt.Errorf("begin the migration: %w", err)
	}
	return nil
}

func endOnDisk(dir string) error {
	// If a power failure brought the marker back, a repeated migration would overwrite what the broker has written since.
	if err := disk.Remove(filepath.Join(dir, markerName)); err != nil {
		return fmt.Errorf("end the migration: %w", err)
	}
	return nil
}

// unfinished reads the marker, nil if there is none.
func unfinished(dir string) (*meta.Migration, error) {
	text, err := os.ReadFile(filepath.Join(dir, markerName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	begun := new(meta.Migration)
	if err == nil {
		err = json.Unmarshal(text, begun)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s in the data directory: %w", markerName, err)
	}
	return begun, nil
}

// CheckFinished refuses a data directory of which only a part has arrived.
func CheckFinished(dir string) error {
	begun, err := unfinished(dir)
	if err != nil || begun == nil {
		return err
	}
	if begun.Recovery {
		return fmt.Errorf("the restore of %s to %s has not finished. Run the same 'hawser backup restore' command again", begun.Store, dir)
	}
	return fmt.Errorf("the migration of cluster %s from %s to %s has not finished. Run the same 'hawser migrate' command again. It continues where "+
		"it stopped", begun.Cluster, begun.Store, dir)
}

// countAside counts the directories that a broker has set aside. They are for people to look at, and no broker reads them.
func countAside(dir string) int {
	entries, _ := os.ReadDir(filepath.Join(dir, "data", "set-aside")) // as a rule there is none
	return len(entries)
}
