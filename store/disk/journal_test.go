package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// journaled returns a run whose files use the journal, and a function that carries out steps and returns the files that they have synced.
func journaled(t *testing.T) (*crashRun, func(steps string) string) {
	r := newCrashRun(t, 1)
	r.checks = func() bool { return false }
	r.start()
	t.Cleanup(r.kill)
	var synced []string
	before := r.before
	r.before = func(op, path string) error {
		if op == "sync" {
			synced = append(synced, filepath.Base(path))
		}
		return before(op, path)
	}
	do := func(steps string) string {
		t.Helper()
		synced = nil
		for step := range strings.FieldsSeq(steps) {
			must(t, r.step(step))
		}
		r.check(steps)
		slices.Sort(synced)
		return strings.Join(synced, " ")
	}
	do(strings.Join(crashBegin, " "))
	return r, do
}

func TestWhichFilesAreSynced(t *testing.T) {
	_, do := journaled(t)
	for _, c := range [][2]string{
		{"append:0 append:1 append:2 sync:0 sync:1 sync:2", "journal-a"},
		{"sync:0", ""},
		{"bulk:0 sync:0", "0.log"},
		{"upkeep", "1.log 2.log journal-a"},
		{"upkeep upkeep", "journal-a journal-b"},
		{"upkeep", ""},
		{"write:0 write:0", "0.log journal-b"},
	} {
		if got := do(c[0]); got != c[1] {
			t.Errorf("%s syncs %q, want %q", c[0], got, c[1])
		}
	}
}

func TestDeletedRecordsLeaveTheJournal(t *testing.T) {
	r, do := journaled(t)
	record := r.files[2].bytes[len(r.files[2].bytes)-100:]
	for i, steps := range []string{"delete:2", "upkeep upkeep upkeep"} {
		do(steps)
		content, err := os.ReadFile(filepath.Join(r.root, journalNames[0]))
		if found := bytes.Contains(content, record); err != nil || found != (i == 0) {
			t.Errorf("after %s, the record is there: %v (%v)", steps, found, err)
		}
	}
}

func TestTheJournalGivesWayOnAFullVolume(t *testing.T) {
	r, do := journaled(t)
	r.st.room.Store(0)
	r.st.space = func(string) (total, free int64, err error) { return 1 << 30, roomKept, nil }
	do("write:0 write:0 write:0 remove:1 upkeep")
	if hasJournal(r.root) {
		t.Error("the journal takes the reserved space")
	}
	r.st.space = volumeSpace
	if got := do("upkeep") + "; " + do("write:0"); !strings.HasSuffix(got, "; journal-a") {
		t.Errorf("with space again, the syncs are %s", got)
	}
}

func TestAFailedFileKeepsTheJournalUntilItIsDeleted(t *testing.T) {
	r, do := journaled(t)
	r.fault = func(_, path string) error { return map[string]error{"2.log": syscall.EIO}[filepath.Base(path)] }
	do("upkeep")
	r.fault = nil
	do("upkeep upkeep write:0 cut:1")
	if !hasJournal(r.root) {
		t.Error("the journal is gone")
	}
	if err := r.files[2].f.Append([]byte("x")); !errors.Is(err, store.ErrFailed) {
		t.Errorf("an append returns %v", err)
	}
	r.checks = func() bool { return true }
	do("delete:2 upkeep")
	if hasJournal(r.root) {
		t.Error("the journal stays")
	}
}

func TestTheNameOfAHalfRemovedDirectoryGetsNoOldBytes(t *testing.T) {
	r, do := journaled(t)
	r.checks = func() bool { return true }
	r.fault = func(string, string) error { return syscall.EIO }
	if err := r.step("delete:2"); err == nil {
		t.Fatal("the removal has not failed")
	}
	r.fault = nil
	r.files[2].broken = false
	do("write:2 write:2")
}

func TestADirectoryThatWasRemovedByHandGetsNoOldBytes(t *testing.T) {
	for _, steps := range []string{"write:2 write:2", "bulk:2 bulk:2 sync:2"} {
		t.Run(steps, func(t *testing.T) {
			r, do := journaled(t)
			f := r.files[2]
			must(t, r.wholeDir(f, func() error { return errors.Join(os.RemoveAll(r.st.path(f.id)), syncDir(r.root)) }))
			r.checks = func() bool { return true }
			do(steps)
		})
	}
}

// The journal stays after a failed sync. A failover must still truncate the other partitions, also on a full volume.
func TestAFailedFileAndAFullVolumeLetOthersBeCut(t *testing.T) {
	r, do := journaled(t)
	r.fault = func(_, path string) error { return map[string]error{"2.log": syscall.EIO}[filepath.Base(path)] }
	do("upkeep")
	r.fault = nil
	r.st.room.Store(0)
	r.st.space = func(string) (total, free int64, err error) { return 1 << 30, roomKept, nil }
	r.checks = func() bool { return true }
	do("cut:0 remove:1 write:0 delete:2 upkeep")
}

// Versions without a journal open only format 1.
func TestOnlyACrashLeavesTheNewFormat(t *testing.T) {
	r, _ := journaled(t)
	for _, want := range []int{formatJournal, formatPlain} {
		image := t.TempDir()
		r.cutPower(image)
		if format, err := readFormat(image); format != want {
			t.Errorf("format %d, want %d: %v", format, want, err)
		}
		r.st.Close()
	}
}

func TestADamagedJournalIsRefused(t *testing.T) {
	flip := func(at int) func(string) error {
		return func(path string) error {
			content, err := os.ReadFile(path)
			content[at] ^= 1
			return errors.Join(err, os.WriteFile(path, content, 0o644))
		}
	}
	r, do := journaled(t)
	cancellation := int(r.st.journal.used)
	do("cut:0")
	for name, harm := range map[string]func(string) error{
		"removed": os.Remove, "emptied": func(path string) error { return os.Truncate(path, 0) },
		"head": flip(5), "salt": flip(block), "size": flip(block + 12), "record": flip(block + 100), "cancellation": flip(cancellation + 20),
	} {
		image := t.TempDir()
		r.cutPower(image)
		must(t, harm(filepath.Join(image, journalNames[0])))
		for range 2 {
			if _, err := Open(image); err == nil || !strings.Contains(err.Error(), "journal-a") || !strings.Contains(err.Error(), `"hawser store format 1"`) {
				t.Fatalf("%s: %v", name, err)
			}
		}
		must(t, os.WriteFile(filepath.Join(image, formatName), formatLine(formatPlain), 0o644))
		st, err := Open(image)
		must(t, err)
		must(t, st.Close())
	}
}

// Each file has one goroutine that appends and one that syncs, while a small journal is retired again and again.
func TestAppendsSyncsAndUpkeepAtOnce(t *testing.T) {
	v := newVolume(t, 1)
	st, err := Open(v.root)
	must(t, err)
	defer st.Close()
	st.journal.limit = 16 * block
	dir, err := st.Dir(kafka.PartitionID{Topic: kafka.TopicID{1}})
	must(t, err)
	var all sync.WaitGroup
	for n := range 4 {
		f, err := dir.Create(fmt.Sprint(n))
		must(t, errors.Join(err, dir.SyncDir()))
		defer f.Close()
		appended := make(chan int64, 2)
		all.Go(func() {
			defer close(appended)
			for range 200 {
				if err := f.Append(bytes.Repeat([]byte{1}, 300)); err != nil {
					t.Error(err)
				}
				appended <- f.Size()
			}
		})
		all.Go(func() {
			for size := range appended {
				err := f.Sync()
				if err == nil && size%3000 == 0 {
					err = v.survives(f.(*File).name, bytes.Repeat([]byte{1}, int(size)))
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

func (v *volume) survives(name string, want []byte) error {
	image := v.t.TempDir()
	v.mu.Lock()
	v.cutPower(image)
	v.mu.Unlock()
	if err := replay(image); err != nil {
		return err
	}
	if found, _ := os.ReadFile(filepath.Join(image, name)); !bytes.HasPrefix(found, want) {
		return fmt.Errorf("%s has lost some of its %d synced bytes", name, len(want))
	}
	return nil
}

func FuzzJournalFrame(f *testing.F) {
	f.Add(appendEntry(nil, kafka.PartitionID{Topic: kafka.TopicID{1}}.String()+"/a.log", 5, []byte("bytes")))
	f.Add(appendEntry(nil, "../a.log", 0, []byte("bytes")))
	f.Fuzz(func(t *testing.T, entries []byte) {
		l := leftover{pieces: map[string][]piece{}}
		l.addFrame(&journalFile{f: os.Stdin}, append(make([]byte, frameHead), entries...), 0)
		for name, pieces := range l.pieces {
			if last := pieces[len(pieces)-1]; !filepath.IsLocal(name) || last.from+last.size > int64(frameHead+len(entries)) {
				t.Errorf("%q has the piece %+v", name, last)
			}
		}
	})
}
