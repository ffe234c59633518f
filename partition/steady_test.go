package partition

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/storetest"
)

// On a disk, the syncs of one moment share a write.
func TestManyQuietPartitionsAreSyncedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, delay = 300, 10
		st := storetest.NewMemory()
		b := newBedOver(t, meta.RoleMirror, partitions, st)
		b.Owner.syncer.delay = delay * time.Millisecond
		var mu sync.Mutex
		moments := map[int64]bool{}
		st.Hook(func(op storetest.Op) error {
			mu.Lock()
			defer mu.Unlock()
			if op.Kind == "sync" {
				moments[time.Now().UnixNano()] = true
			}
			return nil
		})
		for n := range int32(partitions) {
			b.must(b.mirror(n, made{}.build(t)))
			time.Sleep(time.Millisecond)
			synctest.Wait()
			if n >= delay && b.p(n-delay).Offsets().HighWatermark != 1 {
				t.Fatalf("partition %d waits longer than the delay", n-delay)
			}
		}
		b.must(b.Owner.Close())
		if len(moments) > partitions/delay+quietSyncs+2 {
			t.Errorf("syncs began at %d moments", len(moments))
		}
	})
}

func TestAResponseIsSyncedOnceAndWithoutDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 5
		b := newBedOver(t, meta.RoleMirror, partitions, storetest.NewMemory())
		b.Owner.syncer.delay = time.Hour
		for n := range int32(partitions) {
			more := n < partitions-1
			b.must(b.p(n).AppendMirrored(t.Context(), Mirrored{Generation: b.p(n).Offsets().Generation, Batches: join(made{}.build(t)), More: more}))
			synctest.Wait()
			for earlier := range n + 1 {
				if synced := b.p(earlier).Offsets().HighWatermark == 1; synced == more {
					t.Errorf("after append %d, partition %d is synced: %v", n, earlier, synced)
				}
			}
		}
		b.must(b.Owner.Close())
	})
}

// Records and commits each come as often as the delay allows a sync. Together, they would need twice as many.
func TestUnhurriedAppendsDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rounds, delay = 5 * quietSyncs, 10 * time.Millisecond
		b := newBedOver(t, meta.RoleMirror, 2, storetest.NewMemory())
		b.Owner.syncer.delay = delay
		records, commits := b.p(0), b.p(1)
		mirror := func(p *Partition, then time.Duration) (synced kafka.Offset) {
			at := p.Offsets()
			b.must(p.AppendMirrored(t.Context(), Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: join(made{base: at.LogEnd}.build(t)),
				Unhurried: p == commits}))
			synctest.Wait()
			synced = p.Offsets().HighWatermark
			time.Sleep(then)
			synctest.Wait()
			return synced
		}
		for n := range kafka.Offset(rounds) {
			mirror(commits, delay/2)
			if mirror(records, delay/2) != n+1 || commits.Offsets().HighWatermark != n+1 {
				t.Fatalf("record %d has waited, or has not shared its sync with the commit before it", n)
			}
		}
		mirror(commits, delay)
		if commits.Offsets().HighWatermark != rounds+1 {
			t.Error("a commit without later records waits longer than the delay")
		}
		b.must(b.Owner.Close())
	})
}

func TestAMirrorWithAWindowHasASnapshotNearItsEnd(t *testing.T) {
	b := newBedOver(t, meta.RoleMirror, 1, storetest.NewMemory())
	b.Config.Kept = func(kafka.PartitionID) (Kept, bool) { return Kept{}, true }
	b.reopen()
	p := b.p(0)
	mirror := func(behind int64, want ...kafka.Offset) {
		t.Helper()
		at := p.Offsets()
		large := made{base: at.LogEnd, values: []string{strings.Repeat("x", nearBytes)}}.build(t)
		b.must(p.AppendMirrored(t.Context(), Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: join(large), Behind: behind}))
		p.syncOnce()
		if got, err := p.snapshots(); !slices.Equal(got, want) {
			t.Fatalf("the snapshots end at %v, want %v: %v", got, want, err)
		}
	}
	mirror(0)
	mirror(farBehind)
	mirror(0, 2)
	mirror(0, 2)
	b.nowMs += nearEvery.Milliseconds()
	b.syncsLater(p)
	b.must(b.mirror(0, made{base: 4}.build(t)))
	b.must(b.RewindMirrors(t.Context(), map[kafka.PartitionID]kafka.Offset{p.ID(): 3}))
	mirror(0, 2) // the one that was still to be written describes a removed batch
}

// slowSharer has files whose syncs take a second.
type (
	slowSharer struct{ store.Store }
	slowDir    struct{ store.Dir }
)

func (slowSharer) SharedBelow() int64 { return 1000 }

func (s slowSharer) Dir(id kafka.PartitionID) (store.Dir, error) {
	dir, err := s.Store.Dir(id)
	return slowDir{dir}, err
}

func (d slowDir) Settle() error {
	time.Sleep(time.Second)
	return d.Dir.Settle()
}

func TestMoreSmallSyncsRunAtOnceThanLargeOnes(t *testing.T) {
	const partitions = 100
	for size, want := range map[int]kafka.Offset{1: partitions, 1000: syncWorkers / 2} {
		synctest.Test(t, func(t *testing.T) {
			b := newBedOver(t, meta.RoleMirror, partitions, slowSharer{storetest.NewMemory()})
			for n := range int32(partitions) {
				b.must(b.mirror(n, made{values: []string{strings.Repeat("x", size)}}.build(t)))
			}
			time.Sleep(1500 * time.Millisecond)
			var synced kafka.Offset
			for n := range int32(partitions) {
				synced += b.p(n).Offsets().HighWatermark
			}
			if synced != want {
				t.Errorf("%d records of %d bytes were synced at once, want %d", synced, size, want)
			}
			b.must(b.Owner.Close())
		})
	}
}
