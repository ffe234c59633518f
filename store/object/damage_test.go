package object_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

func scrubNow(t *testing.T, st *object.Store) {
	t.Helper()
	st.StartScrub()
	for st.Scrubbed().Running {
		time.Sleep(time.Millisecond)
	}
	check(t, st.Scrubbed().Err)
}

// spoil deletes an object, changes a bit of it, or shortens it.
func spoil(rng *rand.Rand) func([]byte) []byte {
	return func(body []byte) []byte {
		switch rng.IntN(4) {
		case 0:
			return nil
		case 1:
			return body[:rng.IntN(len(body))]
		}
		body[rng.IntN(len(body))] ^= 1 << rng.IntN(8)
		return body
	}
}

func TestAnyDamagedObjectIsRepairedOrNamed(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	first := tier.Seed(t) - 1
	for round := range tier.Rounds(t, "HAWSER_DAMAGE_RUNS", 200, 3000) {
		seed := first + uint64(round)
		synctest.Test(t, func(t *testing.T) { damageOne(t, rand.New(rand.NewPCG(seed, 5)), seen) })
		if t.Failed() {
			t.Fatalf("with seed %d", seed)
		}
	}
	for _, what := range []string{"repaired image", "repaired wal", "named wal", "named run"} {
		if seen[what] == 0 {
			t.Errorf("the runs had no %s: %v", what, seen)
		}
	}
}

func damageOne(t *testing.T, rng *rand.Rand, seen map[string]int) {
	cloud := storetest.NewCloud()
	start := func() *object.Store {
		st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: layout.Life(lives.Add(1)), Interval: time.Millisecond,
			CacheDir: t.TempDir(), UpkeepInterval: time.Hour}, cloud, cloud)
		check(t, err)
		return st
	}
	st, want := start(), make([]string, 3)
	for i := range 6 {
		p, text := rng.IntN(len(want)), strings.Repeat(fmt.Sprint(rng.Uint64(), ";"), 1+rng.IntN(50))
		if rng.IntN(40) == 0 {
			text = strings.Repeat(text, 2_500_000/len(text))
		}
		write(t, st, partition(int32(p)), text)
		want[p] += text
		if i == 2 {
			check(t, st.Merge(t.Context(), func(tree *layout.Tree) (all []layout.ObjectID) {
				for id := range tree.NextObject {
					if o := tree.Object(id); o != nil && o.Live > 0 {
						all = append(all, id)
					}
				}
				return all
			}))
		}
	}
	cached := rng.IntN(3) == 0
	if !cached {
		check(t, st.Close())
	}
	keys := cloud.Keys()
	key := keys[rng.IntN(len(keys))]
	cloud.Damage(key, spoil(rng))
	if !cached {
		st = start()
	}
	scrubNow(t, st)
	kind, _, _ := strings.Cut(key, "/")
	seen["repaired "+kind] += int(st.Stats().Repaired)
	seen["named "+kind] += len(st.Damages())
	if cached { // what it has repaired must be enough for another machine
		st.Kill()
		_ = st.Close()
		st = start()
		scrubNow(t, st)
	}
	defer st.Close()
	for p, text := range want {
		var lost []layout.Span
		for _, d := range st.Damages() {
			if d.Key != key || cached && kind != "run" { // a merge does not fill the cache
				t.Errorf("%s is lost after %s was damaged", d.Key, key)
			}
			for _, f := range d.Files {
				if f.Dir == partition(int32(p)) {
					lost = f.Lost
				}
			}
		}
		holdsAllBut(t, st, int32(p), text, lost)
	}
}

// holdsAllBut checks that exactly the lost bytes of a file cannot be read.
func holdsAllBut(t *testing.T, st *object.Store, p int32, want string, lost []layout.Span) {
	t.Helper()
	if want == "" {
		return
	}
	f, err := st.Existing(partition(p)).Open("a.log")
	check(t, err)
	defer f.Close()
	at, end := int64(0), int64(len(want))
	for _, span := range append(slices.Clone(lost), layout.Span{From: end, To: end}) {
		got := make([]byte, span.From-at)
		if _, err := f.ReadAt(got, at); len(got) > 0 && (err != nil || !bytes.Equal(got, []byte(want[at:span.From]))) {
			t.Errorf("bytes %d to %d of partition %d are wrong: %v", at, span.From, p, err)
		}
		for _, edge := range []int64{span.From, span.To - 1} {
			if _, err := f.ReadAt(make([]byte, 1), edge); span.From < span.To && !errors.Is(err, store.ErrLost) {
				t.Errorf("the lost byte %d of partition %d is read with %v", edge, p, err)
			}
		}
		at = span.To
	}
}

func TestADamagedObjectStopsNoMergesAndCanBeRestored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		first := openSteps(t, cloud, "1", t.TempDir())
		text := writeMany(t, first) + writeMany(t, first)
		check(t, first.WriteImage(t.Context()))
		var key string
		first.View(func(tree *layout.Tree) { key = tree.Object(tree.Lookup(partition(1), "a.log").Extents[3].Object).Key })
		var saved []byte
		cloud.Damage(key, func(body []byte) []byte { saved = body; return nil })
		st := open(t, cloud)
		time.Sleep(time.Minute)
		if d := st.Damages(); len(d) != 1 || d[0].Problem != "missing" || len(st.Troubles()) > 0 || count(cloud, "run/") == 0 {
			t.Errorf("the damages are %v, the troubles %v, and the objects %v", d, st.Troubles(), cloud.Keys())
		}
		cloud.Damage(key, func([]byte) []byte { return saved })
		time.Sleep(time.Minute)
		if d := st.Damages(); len(d) > 0 {
			t.Errorf("after the object was restored, the damages are %v", d)
		}
		holds(t, st, partition(1), text)
	})
}
