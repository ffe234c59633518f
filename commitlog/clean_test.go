package commitlog_test

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// If new records counted as compacted, their keys would never be read. A tombstone among them would expire, and the older value of
// its key would stay.
func TestNewRecordsDoNotCountAsCompacted(t *testing.T) {
	for name, shorten := range map[string]func(*fixture){
		"emptied, opened and reset": func(f *fixture) {
			f.ok(f.log.SetStart(f.log.EndOffset()))
			f.reopen(small)
			f.ok(f.log.Reset(30))
		},
		"crash at the end of a truncation": func(f *fixture) {
			before, err := f.dir.ReadFile("log-cleaned")
			f.ok(err)
			f.ok(f.log.Truncate(30))
			f.log.Discard()
			f.ok(f.dir.WriteAtomic("log-cleaned", before))
			f.open(small)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f, _ := inMemory(t)
			f.open(small)
			f.fill(40, 1)
			f.sync()
			f.ok(f.log.BeginCleaning(90))
			f.ok(f.log.EndCleaning(90))
			shorten(f)
			f.fill(40, 2)
			f.reopen(small)
			if f.log.DirtyFrom() != 30 || f.log.CleanedTo() > 30 {
				t.Errorf("the records from 30 on are new, but the log is dirty from %d and compacted to %d", f.log.DirtyFrom(), f.log.CleanedTo())
			}
		})
	}
}

// fullDir is on a volume without space for a copy.
type fullDir struct{ store.Dir }

func (fullDir) RoomForCopy(int64) error { return store.ErrNoRoom }

func TestCompactionDoesNotFillTheVolume(t *testing.T) {
	f, _ := inMemory(t)
	f.dir = fullDir{f.dir}
	f.open(small)
	f.fill(20, 1)
	f.sync()
	_, err := f.log.Rewrite([]kafka.Offset{0}, unchanged)
	f.wantErr(err, store.ErrNoRoom)
	infos, err := f.dir.List()
	f.ok(err)
	for _, i := range infos {
		if strings.HasSuffix(i.Name, ".cleaned") {
			t.Errorf("%s is left", i.Name)
		}
	}
	f.fill(1, 1)
	f.holds(0, f.held...)
}
