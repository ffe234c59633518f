package migrate

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hawserio/hawser/meta"
)

func TestANewVolumeCountsAsEmpty(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := beginOnDisk(dir, meta.Migration{Cluster: "one"}); err != nil {
		t.Error(err)
	}
}
