package commitlog_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

func TestTruncationReadsOnlyNearTheCut(t *testing.T) {
	f, _ := inMemory(t)
	counted := &countingDir{Dir: f.dir}
	f.dir = counted
	f.open(commitlog.Config{SegmentBytes: 1 << 30, IndexInterval: 4096})
	f.ok(f.log.Truncate(f.fill(4000, 1) / 2))
	if read := counted.read.Load(); read > 16<<10 {
		t.Errorf("%d bytes were read", read)
	}
}

// The times are out of order, so that the largest one can be anywhere.
func TestATruncatedLogHasTheIndexesOfOneThatWasNeverLonger(t *testing.T) {
	cfg, random := commitlog.Config{SegmentBytes: 1 << 20, IndexInterval: 300}, rand.New(rand.NewPCG(1, 2))
	var removed, later []batch.Batch
	for n := range int64(40) {
		removed = append(removed, build(t, kafka.Offset(2*n), 2, 1, n+random.Int64N(20), random.IntN(100)))
		later = append(later, build(t, kafka.Offset(2*n), 2, 1, n+random.Int64N(20), random.IntN(100)))
	}
	for offset := range kafka.Offset(80) {
		indexes := func(first []batch.Batch) []byte {
			f, _ := inMemory(t)
			f.open(cfg)
			f.append(first...)
			if offset%3 == 0 {
				f.reopen(cfg)
			}
			f.ok(f.log.Truncate(offset))
			f.append(later[offset/2:]...)
			f.ok(f.log.Close())
			offsets, err := f.dir.ReadFile("00000000000000000000.index")
			f.ok(err)
			times, err := f.dir.ReadFile("00000000000000000000.timeindex")
			f.ok(err)
			return append(offsets, times...)
		}
		if !bytes.Equal(indexes(removed), indexes(removed[:offset/2])) {
			t.Errorf("the indexes differ after a truncation to %d", offset)
		}
	}
}
