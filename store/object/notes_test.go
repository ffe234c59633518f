package object_test

import (
	"crypto/rand"
	"testing"

	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

func TestANoteAcrossTwoFlushesAddsOnlyWhatTheCommittedOneLacks(t *testing.T) {
	cloud := storetest.NewCloud()
	open := func(life layout.Life) (*object.Store, store.Dir) {
		st, err := object.OpenSteps(t.Context(), object.Config{Stream: "1", Life: life, CacheDir: t.TempDir(), FastAcks: true}, cloud, cloud, rand.Text)
		check(t, err)
		t.Cleanup(st.Kill)
		st.SetNoteRate(1 << 20)
		dir, err := st.Dir(partition(1))
		check(t, err)
		return st, dir
	}
	st, dir := open(1)
	f, err := dir.Create("a.log")
	check(t, err)
	check(t, dir.Settle())
	check(t, f.Append([]byte("first;")))
	st.CloseFlush()
	check(t, f.Append([]byte("second;")))
	check(t, dir.(store.Quick).SettleQuickly(nil))
	st.CommitFlush()
	st.Kill()
	_, dir = open(2)
	if got, err := dir.ReadFile("a.log"); string(got) != "first;second;" {
		t.Errorf("the file has %q: %v", got, err)
	}
}
