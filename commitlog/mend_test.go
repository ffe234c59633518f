package commitlog_test

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

// TestMendingLosesOnlyWhatWasNamed deletes one object of a log in a bucket. Each batch has one offset.
func TestMendingLosesOnlyWhatWasNamed(t *testing.T) {
	t.Parallel()
	first := tier.Seed(t) - 1
	for round := range tier.Rounds(t, "HAWSER_DAMAGE_RUNS", 60, 3000) {
		seed := first + uint64(round)
		synctest.Test(t, func(t *testing.T) { mendOne(t, rand.New(rand.NewPCG(seed, 9))) })
		if t.Failed() {
			t.Fatalf("with seed %d", seed)
		}
	}
}

func mendOne(t *testing.T, rng *rand.Rand) {
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cloud, id, cfg := storetest.NewCloud(), kafka.PartitionID{Topic: kafka.TopicID{1}}, commitlog.Config{SegmentBytes: 3000 << rng.IntN(4), IndexInterval: 500}
	start := func(life layout.Life) (*object.Store, store.Dir) {
		st, err := object.Open(t.Context(), object.Config{Stream: "1", Life: life, CacheDir: t.TempDir(), UpkeepInterval: time.Hour}, cloud, cloud)
		ok(err)
		t.Cleanup(func() { _ = st.Close() })
		dir, err := st.Dir(id)
		ok(err)
		return st, dir
	}
	st, dir := start(1)
	log, _, err := commitlog.Open(dir, cfg)
	ok(err)
	written := map[kafka.Offset]batch.Batch{}
	add := func(log *commitlog.Log, epoch kafka.LeaderEpoch) kafka.Offset {
		at := log.EndOffset()
		b, err := batch.Build(batch.Spec{BaseOffset: at, LeaderEpoch: epoch, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1},
			[]batch.Record{{Offset: at, Timestamp: 1000, Value: bytes.Repeat([]byte{2}, rng.IntN(600))}})
		ok(err)
		written[at] = b
		ok(log.Append(batch.Batches(b), time.Now()))
		return at
	}
	var lost []kafka.Offset
	var key string
	flushes := 1 + rng.IntN(8)
	for victim, n := rng.IntN(flushes), 0; n < flushes; n++ {
		var offsets []kafka.Offset
		for range 1 + rng.IntN(6) {
			offsets = append(offsets, add(log, kafka.LeaderEpoch(n)))
		}
		_, err := log.Sync()
		ok(err)
		if n == victim {
			lost = offsets
			key = objectWith(cloud, written[offsets[0]])
			lost = slices.DeleteFunc(lost, func(o kafka.Offset) bool { return objectWith(cloud, written[o]) != key })
		}
	}
	end := log.EndOffset()
	if rng.IntN(2) == 0 {
		ok(log.Close())
	} else {
		log.Discard()
		end = kafka.NoOffset
	}
	ok(st.Close())
	cloud.Damage(key, func([]byte) []byte { return nil })

	st, dir = start(2)
	for st.StartScrub(); st.Scrubbed().Running; {
		time.Sleep(time.Millisecond)
	}
	var named []commitlog.Gap
	for _, f := range st.Damages()[0].Files {
		for _, span := range f.Lost {
			gaps, err := commitlog.Gaps(dir, f.Name, store.Range(span))
			ok(err)
			named = append(named, gaps...)
		}
	}
	for at := range written {
		if slices.ContainsFunc(named, func(g commitlog.Gap) bool { return g.From <= at && (at < g.To || g.To == kafka.NoOffset) }) != slices.Contains(lost, at) {
			t.Fatalf("the gaps are %v, but %v are lost", named, lost)
		}
	}
	if log, _, err = commitlog.Open(dir, cfg); err == nil {
		if _, err := log.Read(lost[0], log.EndOffset(), 1<<20, true); !errors.Is(err, store.ErrLost) {
			t.Errorf("the first lost offset is read with %v", err)
		}
		ok(log.Close())
	}
	segments, err := commitlog.PlanMending(dir, end)
	ok(err)
	for _, m := range segments {
		ok(m.Do(cfg))
	}
	log, _, err = commitlog.Open(dir, cfg)
	ok(err)
	defer log.Discard()
	if before := kafka.Offset(len(written)); add(log, 100) < before {
		t.Errorf("the log continues below %d", before)
	}
	maps.DeleteFunc(written, func(at kafka.Offset, _ batch.Batch) bool { return slices.Contains(lost, at) })
	for at, want := range written {
		slice, err := log.Read(at, at+1, 1, true)
		ok(err)
		got, err := slice.Bytes()
		slice.Close()
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("offset %d has changed: %v", at, err)
		}
	}
	ok(log.Scan(0, false, func(b batch.Batch) error { return b.CheckCRC() }))
}

func objectWith(cloud *storetest.Cloud, b batch.Batch) (found string) {
	for _, key := range cloud.Keys() {
		cloud.Damage(key, func(body []byte) []byte {
			if strings.HasPrefix(key, "wal/") && bytes.Contains(body, b) {
				found = key
			}
			return body
		})
	}
	return found
}
