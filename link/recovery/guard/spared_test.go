package guard

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/meta"
)

// An application deletes one record each hour, for a month.
func TestEachDeletionGetsItsOwnTime(t *testing.T) {
	const hours = 7 * 24
	const hold = hours * time.Hour
	var s *meta.Spared
	var start kafka.Offset
	for hour := kafka.Offset(1); hour < 30*24; hour++ {
		nowMs := int64(hour) * time.Hour.Milliseconds()
		s = nextSpared(s, []meta.Mark{{Offset: hour}}, nil, loss.Verdict{Hold: true}, nowMs, hold)
		if nowMs >= s.UntilMs {
			r := expired(*s, nowMs, hold)
			s = r.rest
			start = r.starts[0].Offset
		}
		if kept := hour - start; kept < min(hour, hours) || kept > hours+hours/trimsMax || len(s.Earlier) > trimsMax+1 {
			t.Fatalf("in hour %d, the deletions of %d hours are kept, in %+v", hour, kept, s)
		}
	}
}
