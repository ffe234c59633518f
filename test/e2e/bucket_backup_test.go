//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestBucket_BackupAsDocumented follows "Copy with other tools" in docs/backups.md. The broker keeps its data directory, whose cache is
// newer than the backup.
func TestBucket_BackupAsDocumented(t *testing.T) {
	t.Parallel()
	etcd, s3 := startEtcd(t), startS3(t)
	h := StartHawser(t, bucketArgs(etcd, s3)...)
	CreateTopic(t, Client(t, h.Kafka), "some", 1, 1, nil)
	write(t, Client(t, h.Kafka), "some", 0, 2, "before")
	live, backup := []string{etcd.args[1], s3.args[len(s3.args)-1]}, []string{filepath.Join(t.TempDir(), "etcd"), filepath.Join(t.TempDir(), "s3")}
	copyWhileStopped := func(from, to []string) {
		h.Stop()
		fatal(t, etcd.process.end(syscall.SIGKILL, 10*time.Second))
		fatal(t, s3.process.end(syscall.SIGKILL, 10*time.Second))
		for i := range from {
			fatal(t, os.RemoveAll(to[i]))
			fatal(t, exec.CommandContext(t.Context(), "cp", "-a", from[i], to[i]).Run()) // the store keeps metadata in extended attributes
		}
		etcd.Start()
		s3.Start()
		h.Start()
	}
	copyWhileStopped(live, backup)
	write(t, Client(t, h.Kafka), "some", 0, 2, "lost")
	copyWhileStopped(backup, live)
	write(t, Client(t, h.Kafka), "some", 0, 1, "after")
	if got, want := values(t, h.Kafka, "some", kgo.ReadUncommitted(), 3), []string{"before", "before", "after"}; !slices.Equal(got, want) {
		t.Errorf("the topic has %q, want %q", got, want)
	}
}
