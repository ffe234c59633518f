package partition

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/store"
)

// TestWritesWaitWhileTooMuchIsUnsynced appends up to the limit, and then one byte more.
func TestWritesWaitWhileTooMuchIsUnsynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSyncer(Config{Workers: 1, UnsyncedMax: 64 << 20}, nil)
		defer s.close()
		if err := s.reserve(t.Context(), 32<<20); err != nil {
			t.Fatal(err)
		}
		if err := s.reserve(t.Context(), 32<<20); err != nil {
			t.Fatal(err)
		}
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.reserve(soon, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("one byte above the limit: %v", err)
		}
		time.AfterFunc(time.Second, func() { s.release(1) })
		if err := s.reserve(t.Context(), 1); err != nil {
			t.Errorf("after a sync: %v", err)
		}
		s.release(64 << 20)
	})
}

func TestEachUploadMakesRoomWhileASyncStillWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var buffer store.Buffer
		s := newSyncer(Config{Workers: 1, UnsyncedMax: 100}, nil)
		s.buffer = &buffer
		defer s.close()
		fits := func(n int) bool {
			soon, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return s.reserve(soon, n) == nil
		}
		if !fits(100) || fits(1) {
			t.Fatal("reserved bytes must count before the store has them")
		}
		buffer.Add(100)
		s.appended(&Partition{dirty: dirtiness{running: true}}, 100, soon, appendHint{})
		if fits(1) {
			t.Fatal("there is room before an upload has ended")
		}
		time.AfterFunc(time.Second, func() { buffer.Remove(30) })
		if !fits(30) || fits(1) || s.total() != 100 {
			t.Errorf("an upload of 30 bytes must make room for as many. %d are unsynced", s.total())
		}
	})
}
