package object_test

import (
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

// notesBed is a store without a budget to speak of, whose flushes are committed only if a note fails.
type notesBed struct {
	*testing.T
	cloud, fast *storetest.Cloud
	st          *object.Store
	dir         store.Quick
	file        store.File
	written     string
}

func withNotesBed(t *testing.T, test func(*notesBed)) {
	synctest.Test(t, func(t *testing.T) {
		b := &notesBed{T: t, cloud: storetest.NewCloud(), fast: storetest.NewCloud()}
		b.st = b.mustOpen("1", "fast")
		b.st.SetNoteRate(1)
		dir, err := b.st.Dir(partition(1))
		check(t, err)
		b.file, err = dir.Create("a.log")
		check(t, errors.Join(err, dir.Settle()))
		b.dir = dir.(store.Quick)
		test(b)
	})
}

func (b *notesBed) buckets(url string) object.FastBuckets {
	return object.FastBuckets{URL: url, Connect: func(string) (object.FastBucket, error) { return b.fast, nil }}
}

func (b *notesBed) open(stream, url string) (*object.Store, error) {
	cfg := object.Config{Stream: stream, Life: layout.Life(lives.Add(1)), CacheDir: b.TempDir(), FastAcks: url != "", Fast: b.buckets(url)}
	return object.OpenSteps(b.Context(), cfg, b.cloud, b.cloud, rand.Text)
}

func (b *notesBed) mustOpen(stream, url string) *object.Store {
	st, err := b.open(stream, url)
	check(b.T, err)
	b.Cleanup(st.Kill)
	st.ProbeFastBucket(b.Context())
	return st
}

// begin appends a batch, and returns the upload of its note.
func (b *notesBed) begin(letter string) (upload func()) {
	text := strings.Repeat(letter, 16<<10)
	check(b.T, b.file.Append([]byte(text)))
	b.written += text
	b.dir.Expedite()
	b.st.WriteNote()
	return b.st.TakeNote()
}

func (b *notesBed) acknowledge(letter string) {
	b.begin(letter)()
	check(b.T, b.dir.SettleQuickly(nil))
}

// survives starts the broker again, without fast acknowledgements and without the URL.
func (b *notesBed) survives(want string) {
	b.Helper()
	got, err := b.mustOpen("1", "").Existing(partition(1)).ReadFile("a.log")
	if string(got) != want || err != nil {
		b.Errorf("the file has %d bytes, which are not the %d expected ones: %v", len(got), len(want), err)
	}
}

func refuseAll(string, string) storetest.Fault { return storetest.Refused }

func TestANoteCountsOnlyAfterEarlierOnes(t *testing.T) {
	for _, first := range []string{"hangs", "fails", "arrives"} {
		withNotesBed(t, func(b *notesBed) {
			slow := b.begin("a")
			b.begin("b")()
			b.st.WriteNote()
			want := ""
			switch first {
			case "fails":
				b.fast.SetFault(refuseAll)
				slow()
				b.fast.SetFault(nil)
			case "arrives":
				slow()
				want = b.written
			}
			b.st.WriteNote()
			if last, durable := b.st.ChangesIn(partition(1)); (last == durable) != (want != "") {
				b.Errorf("the first note %s, and %d of %d changes are durable", first, durable, last)
			}
			b.survives(want)
		})
	}
}

func TestNotesStayUntilAFlushHasThem(t *testing.T) {
	withNotesBed(t, func(b *notesBed) {
		other := b.mustOpen("2", "fast")
		tidy := func(st *object.Store) {
			for range 2 {
				check(b.T, errors.Join(st.Sweep(b.Context()), st.Delete(b.Context())))
				time.Sleep(time.Hour)
			}
		}
		b.acknowledge("a")
		tidy(b.st)
		b.fast.SetFault(refuseAll)
		_, err := other.Sealed(b.Context(), "1", layout.Life(lives.Add(1)))
		if !errors.Is(err, store.ErrAway) || !strings.Contains(err.Error(), "--accept-loss") {
			b.Fatalf("a takeover without the fast bucket: %v", err)
		}
		b.fast.SetFault(nil)
		tidy(other)
		b.survives(b.written)
		tidy(other)
		if keys := b.fast.Keys(); len(keys) > 0 {
			b.Errorf("the fast bucket still has %v", keys)
		}
	})
}

func TestNotesAvoidAFastBucketThatFails(t *testing.T) {
	withNotesBed(t, func(b *notesBed) {
		b.fast.SetFault(refuseAll)
		b.acknowledge("a") // by its flush
		b.fast.SetFault(func(op, _ string) storetest.Fault {
			if op == "get" {
				return storetest.Refused
			}
			return storetest.NoFault
		})
		b.st.ProbeFastBucket(b.Context())
		b.acknowledge("b")
		failed := b.st.Stats().FastBucketFails
		b.fast.SetFault(nil)
		b.st.ProbeFastBucket(b.Context())
		b.acknowledge("c")
		if !failed || count(b.cloud, layout.NotePrefix) != 1 || len(b.fast.Keys()) != 1 {
			b.Errorf("failure shown: %v. The buckets have %v and %v", failed, b.cloud.Keys(), b.fast.Keys())
		}
		b.survives(b.written)
	})
}

func TestADamagedNoteLosesOnlyItselfAndLaterOnes(t *testing.T) {
	withNotesBed(t, func(b *notesBed) {
		b.acknowledge("a")
		intact := b.written
		b.acknowledge("b")
		b.acknowledge("c")
		for _, key := range b.fast.Keys() {
			b.fast.Damage(key, func(body []byte) []byte { return []byte(strings.Replace(string(body), "bbbb", "bbxb", 1)) })
		}
		if _, err := b.open("1", ""); !errors.Is(err, store.ErrLost) {
			b.Fatalf("a start with a damaged note: %v", err)
		}
		at, err := b.cloud.Seal(b.Context(), "1", layout.Life(lives.Add(1)))
		check(b.T, err)
		at.Notes, _ = b.buckets("").ReadNotes(b.Context(), b.cloud, at.Notes, at.Last())
		if _, data, err := layout.LastFlush(at, 1); string(data) != intact {
			b.Errorf("a recovery keeps %d bytes: %v", len(data), err)
		}
	})
}

// flush replaces all notes.
func (b *notesBed) flush() {
	b.st.CloseFlush()
	b.st.CommitFlush()
}

// deleteNotes returns how many notes are left in each bucket after one attempt to delete them.
func (b *notesBed) deleteNotes() (ordinary, fast int) {
	b.flush()
	b.st.Delete(b.Context()) // their delay begins
	time.Sleep(time.Hour)
	b.st.Delete(b.Context())
	return count(b.cloud, layout.NotePrefix), len(b.fast.Keys())
}

func TestFailedDeletionsOfNotesDoNotHoldUpOthers(t *testing.T) {
	withNotesBed(t, func(b *notesBed) {
		for range 6 {
			b.acknowledge("a")
		}
		b.fast.SetFault(refuseAll)
		b.st.ProbeFastBucket(b.Context())
		b.acknowledge("b")
		before := count(b.cloud, layout.NotePrefix)
		if ordinary, fast := b.deleteNotes(); before != 1 || ordinary != 0 || fast != 6 {
			b.Errorf("while the fast bucket fails with %d notes, %d of %d stay in the other one", fast, ordinary, before)
		}
		requests := 0
		b.fast.SetFault(func(string, string) storetest.Fault {
			requests++
			if requests%2 == 0 {
				return storetest.Refused
			}
			return storetest.NoFault
		})
		if _, fast := b.deleteNotes(); fast > 0 {
			b.Errorf("%d notes stay in a bucket that refuses some requests", fast)
		}
	})
}

func TestAStopEmptiesTheFastBucket(t *testing.T) {
	withNotesBed(t, func(b *notesBed) {
		b.acknowledge("a")
		b.flush()
		before := len(b.fast.Keys())
		check(b.T, b.st.Close())
		if keys := b.fast.Keys(); before == 0 || len(keys) > 0 {
			b.Errorf("of %d notes, the fast bucket still has %v", before, keys)
		}
		b.survives(b.written)
	})
}
