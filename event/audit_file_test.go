package event_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/event"
)

// auditLog is an audit log whose file is full after a few entries.
type auditLog struct {
	t      *testing.T
	file   event.AuditFile
	log    *event.Audit
	warned []string
	next   int
}

func newAuditLog(t *testing.T, keep int) *auditLog {
	a := &auditLog{t: t}
	a.file = event.AuditFile{Path: filepath.Join(t.TempDir(), "audit.log"), MaxBytes: 1000, Keep: keep,
		Warn: func(err error) { a.warned = append(a.warned, err.Error()) }}
	a.open()
	return a
}

func (a *auditLog) open() {
	a.t.Helper()
	log, err := event.OpenAudit(a.file)
	if err != nil {
		a.t.Fatal(err)
	}
	a.log = log
	a.t.Cleanup(func() { _ = log.Close() })
}

// record writes n numbered entries of about 200 bytes.
func (a *auditLog) record(n int) {
	a.t.Helper()
	for range n {
		if err := a.log.Record(event.AuditEntry{Verb: fmt.Sprint(a.next), Err: strings.Repeat("x", 100)}); err != nil {
			a.t.Fatal(err)
		}
		a.next++
	}
}

// entries returns the numbers of all entries in a file, or nil if it does not exist.
func (a *auditLog) entries(suffix string) []string {
	a.t.Helper()
	raw, err := os.ReadFile(a.file.Path + suffix)
	if err != nil {
		return nil
	}
	if len(raw) > 1000 {
		a.t.Errorf("audit.log%s has %d bytes", suffix, len(raw))
	}
	var verbs []string
	for _, line := range strings.Split(strings.TrimSuffix(string(raw), "\n"), "\n") {
		var o event.AuditEntry
		if err := json.Unmarshal([]byte(line), &o); err != nil {
			a.t.Fatalf("%q: %v", line, err)
		}
		verbs = append(verbs, o.Verb)
	}
	return verbs
}

func TestFullAuditLogIsRenamed(t *testing.T) {
	a := newAuditLog(t, 2)
	a.record(1)
	each := 0 // number of entries in a full file
	for a.entries(".1") == nil {
		a.record(1)
		each = len(a.entries(".1"))
	}
	a.record(3 * each)
	newest, old, oldest := a.entries(""), a.entries(".1"), a.entries(".2")
	all := slices.Concat(oldest, old, newest)
	for i, verb := range all {
		if want := fmt.Sprint(a.next - len(all) + i); verb != want {
			t.Fatalf("the files hold the entries %v", all)
		}
	}
	if len(old) != each || len(oldest) != each || a.entries(".3") != nil {
		t.Errorf("%d entries in a full file, and then %d, %d and %d", each, len(old), len(oldest), len(a.entries(".3")))
	}
	if info, _ := os.Stat(a.file.Path); info.Mode().Perm() != 0o600 {
		t.Errorf("the new file has the mode %v", info.Mode())
	}
}

// A crash during a rotation leaves a gap in the file numbers. No file is deleted before there are
// too many.
func TestInterruptedRotationIsFinished(t *testing.T) {
	a := newAuditLog(t, 3)
	for _, name := range []string{".1", ".3"} {
		if err := os.WriteFile(a.file.Path+name, []byte(`{"verb":"old`+name+`"}`+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for a.record(1); a.entries(".2") == nil; {
		a.record(1)
	}
	if got := a.entries(".2"); len(got) != 1 || got[0] != "old.1" {
		t.Errorf("audit.log.2 holds %v", got)
	}
	if got := a.entries(".3"); len(got) != 1 || got[0] != "old.3" {
		t.Errorf("audit.log.3 holds %v", got)
	}
	// The crash was before the new file was created.
	if err := os.Remove(a.file.Path); err != nil {
		t.Fatal(err)
	}
	a.open()
	a.record(1)
	if got := a.entries(""); len(got) != 1 {
		t.Errorf("the new file holds %v", got)
	}
}

func TestNoEntryIsLostIfTheLogCannotBeRenamed(t *testing.T) {
	a := newAuditLog(t, 1)
	if err := os.MkdirAll(filepath.Join(a.file.Path+".1", "x"), 0o700); err != nil { // a directory prevents the renaming
		t.Fatal(err)
	}
	a.record(12)
	raw, err := os.ReadFile(a.file.Path)
	if err != nil || strings.Count(string(raw), "\n") != 12 {
		t.Errorf("the file holds %d entries, %v", strings.Count(string(raw), "\n"), err)
	}
	if len(a.warned) == 0 || len(a.warned) > 8 || !strings.Contains(a.warned[0], "rotate audit log") {
		t.Errorf("warned %d times: %v", len(a.warned), a.warned)
	}
}

// Other programs can copy and truncate the file.
func TestAuditLogCanBeTruncatedByOtherPrograms(t *testing.T) {
	a := newAuditLog(t, 1)
	for range 4 {
		a.record(3)
		if err := os.Truncate(a.file.Path, 0); err != nil {
			t.Fatal(err)
		}
	}
	a.record(1)
	if a.entries(".1") != nil || len(a.entries("")) != 1 {
		t.Errorf("the files hold %v and %v", a.entries(".1"), a.entries(""))
	}
}
