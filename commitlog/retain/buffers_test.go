package retain

import (
	"slices"
	"testing"
)

func TestWhatBuffersFree(t *testing.T) {
	const limit = 1600 // freeing begins above 1500, and ends at 1400
	for name, row := range map[string]struct {
		buffers []Buffer
		want    []Freeing
	}{
		"below the limit": {[]Buffer{{Bytes: 1500, Freeable: 1500, Old: 1500}}, []Freeing{{}}},
		"a small topic stays whole": {
			[]Buffer{{Bytes: 100, Freeable: 100, Old: 100}, {Bytes: 1500, Freeable: 1000}}, []Freeing{{}, {200, true}}},
		"old records go before recent ones": {
			[]Buffer{{Bytes: 900, Freeable: 900}, {Bytes: 700, Freeable: 700, Old: 300}}, []Freeing{{}, {200, false}}},
		"a small topic goes last": {
			[]Buffer{{Bytes: 100, Freeable: 100, Old: 100}, {Bytes: 1500, Held: 1350, Freeable: 150}}, []Freeing{{50, false}, {150, true}}},
		"held records stay": {[]Buffer{{Bytes: 2000, Held: 2000}}, []Freeing{{}}},
	} {
		if got := Free(limit, row.buffers); !slices.Equal(got, row.want) {
			t.Errorf("%s: got %v, want %v", name, got, row.want)
		}
	}
}

func TestStuckBuffersLeaveRoomForOthers(t *testing.T) {
	const limit = 1 << 20
	for _, isBehind := range []bool{false, true} {
		var held int64
		for n := range 8 { // each one fetches until it has no room
			b := Buffer{IsBehind: isBehind}
			for room := Room(limit, held, b); room > 0; room = Room(limit, held, b) {
				b.Held, held = b.Held+room, held+room
			}
			if b.Held == 0 || b.Held > limit/2 || n == 0 && b.Held < limit/3 {
				t.Errorf("behind %v: buffer %d holds %d bytes", isBehind, n, b.Held)
			}
		}
		if held > limit || isBehind && held > limit/4*3 {
			t.Errorf("behind %v: the buffers hold %d bytes", isBehind, held)
		}
	}
}
