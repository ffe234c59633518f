package commitlog_test

import (
	"bytes"
	"testing"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store/storetest"
)

func TestALargeSegmentInABucketNeedsFewIndexEntries(t *testing.T) {
	const count, size = 1000, 8 << 10
	f := &fixture{T: t, dir: dirOf(t, storetest.NewJournal())}
	f.open(commitlog.Config{})
	var all []batch.Batch
	for i := range int64(count) {
		all = append(all, build(t, kafka.Offset(3*i), 2, 1, 1000*i, size)) // with gaps
		f.append(all[i])
	}
	for range 2 {
		for i, b := range all {
			for _, from := range []kafka.Offset{max(b.BaseOffset()-1, 0), b.LastOffset()} {
				if !bytes.Equal(f.read(from, 3*count, 1, true), b) {
					t.Fatalf("a read from offset %d gets another batch", from)
				}
			}
			if found, err := f.log.OffsetForTime(1000*int64(i), 3*count); found.Offset != b.BaseOffset() {
				t.Fatalf("the time of batch %d leads to offset %d: %v", i, found.Offset, err)
			}
		}
		f.reopen(commitlog.Config{})
	}
	index, err := f.dir.ReadFile("00000000000000000000.index")
	if entries := len(index) / 8; err != nil || entries > count/5 {
		t.Errorf("the index has %d entries: %v", entries, err)
	}
}
