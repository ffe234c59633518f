package guard

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

func TestALargerDeletionGetsItsOwnTime(t *testing.T) {
	const hold = 72 * time.Hour
	end := time.UnixMilli(0).Add(hold)
	now := end.Add(-time.Minute)
	m := stored.Mirror{Topic: &meta.Topic{}, Rec: &meta.Mirror{Spared: &meta.Spared{Severe: true, Records: 100}}}
	for records, want := range map[int64]time.Time{100: end, 110: end, 5000: now.Add(hold)} {
		s := nextSpared(m, nil, nil, loss.Verdict{Hold: true, Severe: true, Records: records}, now, hold)
		if s.UntilMs != want.UnixMilli() {
			t.Errorf("%d records stay until %v, want %v", records, time.UnixMilli(s.UntilMs), want)
		}
	}
}
