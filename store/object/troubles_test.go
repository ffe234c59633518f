package object_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

// TestAnOutageWithoutProducersIsReported has only a read and the search for unused objects fail. The report ends soon after the outage.
func TestAnOutageWithoutProducersIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cloud := storetest.NewCloud()
		st, err := object.Open(t.Context(), object.Config{Life: 1, CacheDir: t.TempDir()}, cloud, cloud)
		check(t, err)
		dir, err := st.Dir(partition(1))
		check(t, err)
		check(t, errors.Join(dir.WriteAtomic("a", make([]byte, 100_000)), st.Close()))
		st, err = object.Open(t.Context(), object.Config{Life: 2, CacheDir: t.TempDir()}, cloud, cloud)
		check(t, err)
		defer st.Close()
		dir, err = st.Dir(partition(1))
		check(t, err)

		cloud.SetFault(func(string, string) storetest.Fault { return storetest.Refused })
		time.Sleep(time.Hour)
		_, err = dir.ReadFile("a")
		troubles := strings.Join(st.Troubles(), "\n")
		if !errors.Is(err, store.ErrAway) || !strings.Contains(troubles, "read records: 503") || !strings.Contains(troubles, "unused objects: 503") {
			t.Errorf("the read returns %v, and the store reports %q", err, troubles)
		}
		cloud.SetFault(nil)
		time.Sleep(time.Minute)
		if troubles := st.Troubles(); len(troubles) > 0 {
			t.Errorf("1 minute after the outage, the store reports %q", troubles)
		}
	})
}
