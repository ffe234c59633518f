package writer

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/compare"
)

func TestUnmirroredKeysAreLimited(t *testing.T) {
	const inBatch = 1000
	page := func(from kafka.Offset) (compare.Page, error) {
		var records []batch.Record
		for at := from; at < from+inBatch; at++ {
			records = append(records, batch.Record{Offset: at, Key: fmt.Append(nil, at)})
		}
		b, err := batch.Build(batch.Spec{BaseOffset: from}, records)
		return compare.Page{Batches: []batch.Batch{b}, Next: from + inBatch}, err
	}
	// The batch that passes the limit is still read.
	for keys, partial := range map[kafka.Offset]bool{100_000: false, 100_000 + 2*inBatch: true} {
		u := newUnmirrored(true)
		if err := u.read(compare.Range{To: keys, Read: page}, nil); err != nil || u.Partial != partial {
			t.Errorf("of %d keys, %d were read, partial %v: %v", keys, u.Keys, u.Partial, err)
		}
	}
}
