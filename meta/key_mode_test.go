package meta

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheKeyFileAfterKubernetesHasSetItsGroup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, keyFile)
	made, err := makeKey(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, 0o660); err != nil {
		t.Fatal(err)
	}
	if key, err := readKey(dir); err != nil || !bytes.Equal(key, made) {
		t.Fatalf("a key file that the broker's own group can read: %v", err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the key file is not private again: %v, %v", info, err)
	}

	const strangers = 54321
	if os.Chown(path, -1, strangers) != nil {
		return // only root can give a file to a foreign group
	}
	if err := os.Chmod(path, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, err := readKey(dir); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Errorf("a key file that a foreign group can read: %v", err)
	}
}
