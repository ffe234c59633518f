package meta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.uber.org/zap"
)

// DamagedError names the damaged file of the embedded etcd and what to do. etcd itself would panic, or would start and lose later
// changes.
type DamagedError struct {
	Dir  string // the directory of the metadata
	File string // the file, or the directory whose files do not match
	Err  error
	More string // a sentence about other solutions
}

// Error returns the complete message.
func (e *DamagedError) Error() string {
	text := fmt.Sprintf("the metadata is damaged: %s: %v. Nothing was changed. Restore the directory %s from a backup and start again. "+
		"Without a backup, move that directory away, keep it, and start once with --start-empty. This starts a new cluster "+
		"without topics, links and users. The files of the old partitions are moved aside, not deleted",
		e.File, e.Err, e.Dir)
	if e.More != "" {
		text += ". " + e.More
	}
	return text
}

// Unwrap returns the cause.
func (e *DamagedError) Unwrap() error { return e.Err }

// dbWalkMax is the maximum size of a database, in bytes, for checking every page before etcd opens it.
const dbWalkMax = 256 << 20

// files are the files of an embedded etcd.
type files struct{ dir, wal, snap, db string }

func filesIn(dir string) files {
	member := filepath.Join(dir, "etcd", "member")
	return files{dir: dir, wal: filepath.Join(member, "wal"), snap: filepath.Join(member, "snap"), db: filepath.Join(member, "snap", "db")}
}

func (f files) damaged(file string, err error) error {
	d := &DamagedError{Dir: f.dir, File: file, Err: err}
	if file == f.db && f.rebuilds() {
		d.More = "It may be enough to move only this file away, because the log in " + f.wal +
			" has all entries, and the file is created again from it"
	}
	return d
}

// rebuilds reports whether the log contains everything, because it was never shortened after a snapshot.
func (f files) rebuilds() bool {
	_, err := os.Stat(filepath.Join(f.wal, fmt.Sprintf("%016x-%016x.wal", 0, 0)))
	snaps, globErr := filepath.Glob(filepath.Join(f.snap, "*.snap"))
	return err == nil && globErr == nil && len(snaps) == 0
}

// inspect checks the files of an embedded etcd before it opens them. It returns a *DamagedError if they are damaged. An incomplete
// end of the log after a crash is not damage, because etcd truncates it.
func inspect(dir string) error {
	f := filesIn(dir)
	_, err := os.Stat(f.db)
	haveDB := err == nil
	logs, err := filepath.Glob(filepath.Join(f.wal, "*.wal"))
	if err != nil {
		return fmt.Errorf("list %s: %w", f.wal, err)
	}
	if len(logs) == 0 {
		if !haveDB {
			return nil // a new database
		}
		if f.isUnused() {
			return os.Remove(f.db)
		}
		return f.damaged(f.wal, errors.New("its log has no files, but the database exists"))
	}
	if haveDB {
		logs = append(logs, f.db)
	}
	if err := mayWrite(dir, logs); err != nil {
		return err
	}
	last, err := f.readLog()
	if err != nil {
		return err
	}
	if last == 0 {
		return f.removeUnused()
	}
	if !haveDB {
		if f.rebuilds() {
			return nil // etcd creates it again
		}
		return f.damaged(f.db, fs.ErrNotExist)
	}
	applied, err := f.readDB()
	if err != nil {
		return err
	}
	if applied > last {
		return f.damaged(f.wal, fmt.Errorf("its log ends at entry %d, but the database has entries up to %d. "+
			"New entries would be ignored and lost", last, applied))
	}
	return nil
}

// removeUnused handles a log without entries, which a killed first start can leave. The first entry adds the only member, so
// etcd would wait for a leader forever.
func (f files) removeUnused() error {
	if !f.isUnused() {
		return f.damaged(f.wal, errors.New("its log has no entries"))
	}
	if err := os.RemoveAll(f.wal); err != nil {
		return err
	}
	return os.Remove(f.db)
}

// mayWrite returns an error if this process cannot write to the files. That is not damage, but etcd would panic.
func mayWrite(dir string, files []string) error {
	for _, path := range files {
		file, err := os.OpenFile(path, os.O_RDWR, 0)
		if err == nil {
			err = file.Close()
		}
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
			return fmt.Errorf("%w. The user that runs the broker needs write access to every file in %s. "+
				"If the broker ran as another user before, change the owner with chown -R", err, dir)
		}
	}
	return nil
}

// readLog checks the complete log and returns the number of its last entry.
func (f files) readLog() (last uint64, err error) {
	at := f.wal
	defer func() {
		if p := recover(); p != nil {
			last, err = 0, f.damaged(at, fmt.Errorf("it cannot be read: %v", p))
		}
	}()
	lg := zap.NewNop()
	known, err := wal.ValidSnapshotEntries(lg, f.wal)
	if err != nil {
		return 0, f.damaged(f.logFile(err), err)
	}
	from := &walpb.Snapshot{}
	switch saved, err := snap.New(lg, f.snap).LoadNewestAvailable(known); {
	case err == nil:
		from.Index, from.Term = saved.Metadata.Index, saved.Metadata.Term
		last = saved.Metadata.GetIndex()
	case !errors.Is(err, snap.ErrNoSnapshot):
		return 0, f.damaged(f.snap, err)
	}
	w, err := wal.OpenForRead(lg, f.wal, from)
	if err != nil {
		return 0, f.damaged(f.logFile(err), err)
	}
	defer func() { _ = w.Close() }() // it was only read
	_, state, entries, err := w.ReadAll()
	if err != nil {
		return 0, f.damaged(f.logFile(err), err)
	}
	if n := len(entries); n > 0 {
		last = entries[n-1].GetIndex()
	}
	if commit := state.GetCommit(); commit > last {
		return 0, f.damaged(at, fmt.Errorf("its log ends at entry %d, but entries up to %d were committed", last, commit))
	}
	return last, nil
}

// logFile returns the file of the log that an error names, or the directory of the log.
func (f files) logFile(err error) string {
	logs, globErr := filepath.Glob(filepath.Join(f.wal, "*.wal"))
	if globErr != nil {
		return f.wal
	}
	for _, name := range logs {
		if strings.Contains(err.Error(), filepath.Base(name)) || len(logs) == 1 {
			return name
		}
	}
	return f.wal
}

// isUnused reports whether the database never held an entry. A first start that was killed leaves one without a log.
func (f files) isUnused() bool {
	if info, err := os.Stat(f.db); err != nil || info.Size() == 0 {
		return err == nil
	}
	applied, err := f.readDB()
	return err == nil && applied == 0
}

// readDB checks the database and returns the number of its last entry.
func (f files) readDB() (applied uint64, err error) {
	// A page after the end of the file causes a fault, which must become an error here and not end the process.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			applied, err = 0, f.damaged(f.db, fmt.Errorf("it cannot be read: %v", p))
		}
	}()
	info, err := os.Stat(f.db)
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", f.db, err)
	}
	if info.Size() == 0 {
		if f.rebuilds() {
			return 0, nil // never written: etcd creates it from the log
		}
		return 0, f.damaged(f.db, errors.New("it is empty"))
	}
	db, err := bolt.Open(f.db, 0o600, &bolt.Options{ReadOnly: true, Timeout: time.Second})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return 0, fmt.Errorf("open %s: another process has it open: %w", f.db, err)
	}
	if err != nil {
		return 0, f.damaged(f.db, err)
	}
	defer func() { _ = db.Close() }() // it was only read
	err = db.View(func(tx *bolt.Tx) error {
		if tx.Size() > info.Size() {
			return fmt.Errorf("it has %d bytes of %d", info.Size(), tx.Size())
		}
		if b := tx.Bucket([]byte("meta")); b != nil {
			if v := b.Get([]byte("consistent_index")); len(v) == 8 {
				applied = binary.BigEndian.Uint64(v)
			}
		}
		if info.Size() > dbWalkMax {
			return nil
		}
		if err := tx.ForEach(func(_ []byte, b *bolt.Bucket) error { return walk(b) }); err != nil {
			return err
		}
		return f.checkPages(tx)
	})
	if err != nil {
		return 0, f.damaged(f.db, err)
	}
	return applied, nil
}

// checkPages checks what etcd reads when it opens the database, and where it would panic.
func (f files) checkPages(tx *bolt.Tx) error {
	file, err := os.Open(f.db)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	size := int64(tx.DB().Info().PageSize)
	t := pageTree{file: file, pageSize: size, pages: uint64(tx.Size() / size), seen: map[uint64]bool{}}
	return t.checkBucket(tx.Cursor().Bucket())
}

// walk reads every page of a bucket.
func walk(b *bolt.Bucket) error {
	sum := byte(0)
	return b.ForEach(func(k, v []byte) error {
		if v == nil {
			if inner := b.Bucket(k); inner != nil {
				return walk(inner)
			}
		}
		for _, part := range [2][]byte{k, v} { // a value can extend over missing pages
			for i := 0; i < len(part); i += 512 {
				sum += part[i]
			}
		}
		return nil
	})
}
