package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func emptyBatch(first int64, last, records int32) []byte {
	b := kmsg.RecordBatch{FirstOffset: first, LastOffsetDelta: last - int32(first), NumRecords: records, Magic: 2, Length: 49}
	return b.AppendTo(nil)
}

func TestEmptyBatchesLeadToTheEnd(t *testing.T) {
	two := append(emptyBatch(100, 149, 0), emptyBatch(150, 199, 0)...)
	for _, c := range []struct {
		name    string
		batches []byte
		from    int64
		read    bool
		want    int64
	}{
		{"nothing", nil, 100, true, 100},
		{"an empty batch", emptyBatch(199, 199, 0), 100, true, 200},
		{"two", two, 100, false, 200},
		{"records behind an empty one", append(emptyBatch(100, 149, 0), emptyBatch(150, 199, 3)...), 100, true, 150},
		{"the end of a batch that was read", emptyBatch(90, 109, 5), 100, true, 110},
		{"a batch that was not read yet", emptyBatch(90, 109, 5), 100, false, 100},
		{"half a batch", two[:80], 100, true, 150},
		{"no batch", make([]byte, 100), 100, true, 100},
	} {
		if got := behindEmpty(c.batches, nil, c.from, c.read); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}
