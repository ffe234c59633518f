package object_test

import (
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

func partition(n int32) kafka.PartitionID {
	return kafka.PartitionID{Topic: kafka.TopicID{1}, Partition: n}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write adds to a file of a partition, durably.
func write(t testing.TB, st *object.Store, id kafka.PartitionID, text string) {
	t.Helper()
	dir, err := st.Dir(id)
	check(t, err)
	f, err := dir.Open("a.log")
	if errors.Is(err, store.ErrNotExist) {
		f, err = dir.Create("a.log")
	}
	check(t, err)
	check(t, f.Append([]byte(text)))
	check(t, f.Close())
	check(t, dir.Settle())
}

func holds(t testing.TB, st *object.Store, id kafka.PartitionID, want string) {
	t.Helper()
	dir, err := st.Dir(id)
	check(t, err)
	if got, err := dir.ReadFile("a.log"); err != nil || string(got) != want {
		t.Fatalf("%s holds %.40q, %v, want %.40q", id, got, err, want)
	}
}

// TestPartitionsMoveBetweenBrokers moves a partition there and back, by way of JSON.
func TestPartitionsMoveBetweenBrokers(t *testing.T) {
	cloud := storetest.NewCloud()
	a, b := openNode(t, cloud, "1"), openNode(t, cloud, "2")
	text := strings.Repeat("x", 10_000)
	write(t, a, partition(1), text)
	write(t, a, partition(2), "stays")
	given, err := a.HandOver(t.Context(), []kafka.PartitionID{partition(1)})
	check(t, err)
	dir, err := a.Dir(partition(1))
	check(t, err)
	if err := dir.WriteAtomic("a.log", nil); err == nil {
		t.Fatal("a directory that was handed over was changed")
	}
	stored, err := json.Marshal(given)
	check(t, err)
	var from object.Handover
	check(t, json.Unmarshal(stored, &from))
	for range 2 { // it may be repeated
		check(t, b.Adopt(t.Context(), from, []kafka.PartitionID{partition(1)}))
	}
	check(t, a.Drop(t.Context(), []kafka.PartitionID{partition(1)}))
	write(t, b, partition(1), "more")
	holds(t, b, partition(1), text+"more")
	holds(t, a, partition(2), "stays")
	back, err := b.HandOver(t.Context(), []kafka.PartitionID{partition(1)})
	check(t, err)
	check(t, a.Adopt(t.Context(), back, []kafka.PartitionID{partition(1)}))
	check(t, b.Drop(t.Context(), []kafka.PartitionID{partition(1)}))
	write(t, a, partition(1), "!")
	holds(t, a, partition(1), text+"more!")
}

// TestABrokersPartitionsAreTakenOver has one broker take over another, which does not know yet that it is thought to be gone.
func TestABrokersPartitionsAreTakenOver(t *testing.T) {
	cloud := storetest.NewCloud()
	a, b := openNode(t, cloud, "1"), openNode(t, cloud, "2")
	ids := []kafka.PartitionID{partition(1), partition(2)}
	write(t, a, ids[0], "one")
	write(t, a, ids[1], "two")
	seen := layout.Life(lives.Add(1))
	from, err := b.Sealed(t.Context(), "1", seen)
	check(t, err)
	dir, err := a.Dir(ids[0])
	check(t, err)
	if err := errors.Join(dir.WriteAtomic("a.log", nil), dir.Settle()); !errors.Is(err, store.ErrSuperseded) {
		t.Fatalf("the broker that was taken over writes: %v", err)
	}
	check(t, b.Adopt(t.Context(), from, ids))
	check(t, b.Retire(t.Context(), "1", seen))
	holds(t, b, ids[0], "one")
	holds(t, b, ids[1], "two")
	again := openNode(t, cloud, "1")
	if left, err := again.Partitions(); err != nil || len(left) > 0 {
		t.Fatalf("the broker comes back with %v, %v", left, err)
	}
	if _, err := b.Sealed(t.Context(), "1", seen); !errors.Is(err, layout.ErrLaterLife) {
		t.Fatalf("a broker that came back was ended: %v", err)
	}
	if err := b.Adopt(t.Context(), from, ids); !errors.Is(err, layout.ErrLaterLife) {
		t.Fatalf("partitions were adopted that their broker may have changed since: %v", err)
	}
}

// TestAThousandPartitionsAreTakenOverInSeconds has a broker write for long, with answers that take 20 ms when another one takes over. The
// journal's images bound what that one has to read.
func TestAThousandPartitionsAreTakenOverInSeconds(t *testing.T) {
	tier.Long(t, "it needs much CPU time")
	cloud := storetest.NewCloud()
	a, b := openNode(t, cloud, "1"), openNode(t, cloud, "2")
	ids := make([]kafka.PartitionID, 1000)
	files := make([]store.File, len(ids))
	for i := range ids {
		ids[i] = partition(int32(i))
		dir, err := a.NewDir(ids[i])
		check(t, err)
		files[i], err = dir.Create("a.log")
		check(t, err)
	}
	check(t, a.SyncNames())
	const rounds = 1000
	for range rounds {
		for _, f := range files {
			check(t, f.Append([]byte("0123456789")))
		}
		check(t, a.Settle(ids[999]))
	}
	var requests atomic.Int64
	cloud.SetFault(func(string, string) storetest.Fault {
		requests.Add(1)
		time.Sleep(20 * time.Millisecond)
		return storetest.NoFault
	})
	begun := time.Now()
	from, err := b.Sealed(t.Context(), "1", layout.Life(lives.Add(1)))
	check(t, err)
	check(t, b.Adopt(t.Context(), from, ids))
	took := time.Since(begun)
	t.Logf("1,000 partitions after %d flushes: %v, %d requests", rounds, took, requests.Load())
	if took > 10*time.Second {
		tier.TooSlow(t, "taking over took %v", took)
	}
	if requests.Load() > 1000 {
		t.Errorf("taking over took %d requests", requests.Load())
	}
	cloud.SetFault(nil)
	holds(t, b, ids[999], strings.Repeat("0123456789", rounds))
}

// An empty directory in the place of a missing one would let the next leader begin at offset 0, and not report the missing files.
func TestAHandOverCreatesNoDirectory(t *testing.T) {
	cloud := storetest.NewCloud()
	a, b := openNode(t, cloud, "1"), openNode(t, cloud, "2")
	write(t, a, partition(1), "one")
	ids := []kafka.PartitionID{partition(1), partition(2)}
	given, err := a.HandOver(t.Context(), ids)
	check(t, err)
	check(t, b.Adopt(t.Context(), given, ids))
	if got, err := b.Partitions(); err != nil || len(got) != 1 {
		t.Errorf("the directories are %v, %v, want only %v", got, err, ids[0])
	}
}
