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

func TestAMigrationContinuesIfItWasKilledWhileWritingItsMarker(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "migration.json.tmp"), []byte(`{"clu`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := beginOnDisk(dir, meta.Migration{Cluster: "one"}); err != nil {
		t.Fatal(err)
	}
	if CheckFinished(dir) == nil {
		t.Error("a broker could start during the migration")
	}
	if err := endOnDisk(dir); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the migration left %v: %v", left, err)
	}
}
