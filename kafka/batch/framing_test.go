package batch

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy"
)

// The strict decoder of the library reads only what Java reads.
func TestS2IsRejectedExactlyWhenJavaCannotReadIt(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var rejected, accepted int
	for range 200 {
		var plain []byte
		for range 1 + random.IntN(8) {
			part := make([]byte, 1+random.IntN(1<<random.IntN(17)))
			for i := range part {
				part[i] = byte(random.Uint32())
			}
			plain = append(plain, bytes.Repeat(part, 1+random.IntN(3))...)
		}
		for _, block := range [][]byte{snappy.Encode(nil, plain), s2.Encode(nil, plain)} { //nolint:staticcheck // S2 is deprecated, but such blocks can still arrive
			_, strict := snappy.DecodeStrict(nil, block)
			got := rejectS2(block)
			if (got == nil) != (strict == nil) {
				t.Fatalf("a block of %d bytes: got %v, but the strict decoder returns %v", len(block), got, strict)
			}
			if got == nil {
				accepted++
			} else {
				rejected++
			}
			for cut := range min(len(block), 16) {
				_ = rejectS2(block[:cut]) // must not panic
			}
		}
	}
	if rejected < 50 || accepted < 200 {
		t.Errorf("%d blocks were rejected and %d accepted", rejected, accepted)
	}
}
