package meta

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"os"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
)

// TestAFirstStartThatWasKilledIsRepeated has only the database that etcd creates before its log.
func TestAFirstStartThatWasKilledIsRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		fill    func(*bolt.Tx) error // nil for an empty file
		damaged bool
	}{
		"an empty file": {},
		"no entries":    {fill: func(tx *bolt.Tx) error { _, err := tx.CreateBucket([]byte("key")); return err }},
		"entries whose log is lost": {damaged: true, fill: func(tx *bolt.Tx) error {
			b, err := tx.CreateBucket([]byte("meta"))
			if err != nil {
				return err
			}
			return b.Put([]byte("consistent_index"), binary.BigEndian.AppendUint64(nil, 7))
		}},
	} {
		f := filesIn(t.TempDir())
		err := os.MkdirAll(f.snap, 0o700)
		if err == nil {
			err = os.WriteFile(f.db, nil, 0o600)
		}
		if err == nil && c.fill != nil {
			var db *bolt.DB
			if db, err = bolt.Open(f.db, 0o600, nil); err == nil {
				err = errors.Join(db.Update(c.fill), db.Close())
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		err = inspect(f.dir)
		var damaged *DamagedError
		if errors.As(err, &damaged) != c.damaged || err != nil && !c.damaged {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := os.Stat(f.db); (err == nil) != c.damaged {
			t.Errorf("%s: the database: %v", name, err)
		}
	}
}

func TestAFirstStartThatWasKilledBeforeItsFirstEntryIsRepeated(t *testing.T) {
	f := filesIn(t.TempDir())
	if err := errors.Join(os.MkdirAll(f.snap, 0o700), os.WriteFile(f.db, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	log, err := wal.Create(zap.NewNop(), f.wal, []byte{8, 1, 16, 1}) // member 1 of cluster 1
	if err != nil {
		t.Fatal(err)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	e, err := startEmbedded(t.Context(), Config{Dir: f.dir, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	_, err = e.client.Put(t.Context(), "key", "value")
	if err := errors.Join(err, e.close()); err != nil {
		t.Fatal(err)
	}
}
