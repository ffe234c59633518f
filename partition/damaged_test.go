package partition

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// damage changes a byte of each segment file of partition 0. part is the position within the file, from 0 to 1. The owner must
// be closed.
func (b *bed) damage(root string, part float64) {
	b.t.Helper()
	b.must(b.Owner.Close())
	files, err := filepath.Glob(filepath.Join(root, "*", "*.log"))
	b.must(err)
	if len(files) != 1 {
		b.t.Fatalf("segments %v", files)
	}
	raw, err := os.ReadFile(files[0])
	b.must(err)
	raw[int(float64(len(raw)-1)*part)] ^= 0x10
	b.must(os.WriteFile(files[0], raw, 0o600))
	sealed, err := filepath.Glob(filepath.Join(root, "*", "log*"))
	b.must(err)
	for _, name := range sealed { // remove the files that make a scan unnecessary
		if filepath.Base(name) != "log-synced" {
			b.must(os.Remove(name))
		}
	}
	b.open()
}

func TestCopyReplacesADamagedMirrorPartition(t *testing.T) {
	root := t.TempDir()
	b := newBedOver(t, meta.RoleMirror, 1, openDisk(t, root))
	was, _ := tombstoned(t)
	b.mustMirror(0, was...)
	b.damage(root, 0.55)
	if err := b.p(0).Err(); !errors.Is(err, ErrDamaged) || kafka.CodeOf(err) != kafka.KafkaStorageError {
		t.Fatalf("the partition is %v, want it to be damaged", err)
	}
	b.beginCopy(copyID)
	if err := b.SwapCopy(t.Context(), kafka.PartitionID{Topic: b.topic.ID}, kafka.TopicID{15: 9}); !errors.Is(err, ErrCopyNotReady) {
		t.Errorf("a copy that is not there took the place: %v", err)
	}
	// The source now begins at offset 40. Only the damaged log has the batches below it.
	salvaged, err := b.SalvageInto(t.Context(), kafka.PartitionID{Topic: b.topic.ID}, copyID, 40)
	b.must(err)
	if salvaged != 4 {
		t.Errorf("%d batches were salvaged, want 4", salvaged)
	}
	b.copyTo(copyID, was[4:]...)
	epoch := b.p(0).Entry().Epoch
	b.must(b.swap(copyID))
	for range 2 {
		wantOffsets(t, b.p(0), 0, 91, 91, 91)
		all, _ := b.readAll(0, 0, kafka.ReadUncommitted)
		if got := valuesOf(t, all); len(got) != 10 || got[9] != "value 9" {
			t.Errorf("the partition has %q", got)
		}
		if now := b.p(0).Entry(); now.Epoch <= epoch || now.Left != nil {
			t.Errorf("epoch %d, was %d; left %v", now.Epoch, epoch, now.Left)
		}
		b.must(b.swap(copyID)) // it can be repeated
		b.reopen()
	}
	if dirs, _ := filepath.Glob(filepath.Join(root, "*-0")); len(dirs) != 1 {
		t.Errorf("directories %v, want one", dirs)
	}
	b.mustMirror(0, made{base: 100, epoch: 3}.build(t))
}

// A transaction that a gap has aborted must not be open again in the copy, where the next marker of its producer would commit it.
func TestSalvageKeepsTheGaps(t *testing.T) {
	root := t.TempDir()
	b := newBedOver(t, meta.RoleMirror, 1, openDisk(t, root))
	b.mustMirror(0, made{id: foreignID(1), txn: true}.build(t))
	b.must(errOf(b.p(0).JumpTo(t.Context(), 1, 10, true)))
	b.mustMirror(0, made{base: 10}.build(t), made{base: 11}.build(t))
	b.damage(root, 1)
	b.beginCopy(copyID)
	b.must(errOf(b.SalvageInto(t.Context(), kafka.PartitionID{Topic: b.topic.ID}, copyID, 11)))
	b.copyTo(copyID, made{base: 11}.build(t))
	b.must(b.swap(copyID))
	wantOffsets(t, b.p(0), 0, 12, 12, 12)
}
