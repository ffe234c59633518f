package standing

import (
	"testing"
	"time"
)

func TestTheLinkRestsOnlyAfterSeveralSlowCuts(t *testing.T) {
	t.Parallel()
	var recent pace
	for i, c := range []struct{ tookMs, restMs int64 }{
		{20, 980}, {600, 400}, {20, 980}, {2000, 180}, {2000, 180}, {2000, 18_000}, {30_000, 18_000}, {30_000, 18_000}, {30_000, 60_000}, {20, 980},
	} {
		if got := recent.restAfter(time.Duration(c.tookMs) * time.Millisecond); got != time.Duration(c.restMs)*time.Millisecond {
			t.Errorf("after cut %d, the link rests %v, want %d ms", i, got, c.restMs)
		}
	}
}
