package writer

import "testing"

func TestOnlySmallUnjoinedBatchesShareAConnection(t *testing.T) {
	for last, want := range map[sent]int{
		{}:                                  0,
		{bytes: 4 << 20}:                    0,
		{bytes: 4 << 20, unjoined: 8}:       0,
		{bytes: 4 << 20, unjoined: 128}:     2,
		{bytes: 4 << 20, unjoined: 100_000}: seatsMax,
	} {
		if got := last.seatsEach(); got != want {
			t.Errorf("after %+v, %d partitions share a connection, want %d", last, got, want)
		}
	}
}
