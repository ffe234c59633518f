package switching

import "testing"

func TestTheEstimateOfABacklog(t *testing.T) {
	var b Backlog
	b.Add(0, 100, 5e6, 5e6) // keeps up
	b.Add(1e6, 0, 0, 0)     // has not had its turn
	if got := b.Estimate(); got != nil {
		t.Fatalf("without the size of a record: %+v", got)
	}
	b.Add(1e6, 1000, 3e6, 1e6)
	if got := b.Estimate(); got.Bytes != 2e9 || got.BytesPerSecond != 3e6 || *got.LeftMs != 1e6 {
		t.Errorf("got %+v, and %d ms", got, *got.LeftMs)
	}
	b.Add(1e6, 1000, 1e6, 3e6)
	if left := b.Estimate().LeftMs; left != nil {
		t.Errorf("a copy that gains nothing ends in %d ms", *left)
	}
}

func TestTheRateOfABacklogIncludesFinishedPartitions(t *testing.T) {
	var b Backlog
	b.Add(0, 0, 4e6, 1e6)
	b.Add(4e4, 1000, 1e6, 0)
	if got := b.Estimate(); got.BytesPerSecond != 4e6 || *got.LeftMs != 10_000 {
		t.Errorf("got %+v, and %d ms", got, *got.LeftMs)
	}
}
