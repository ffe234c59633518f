package link

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A lag of 0 says that all is here. Where the source has not been heard, nobody knows that.
func TestLagIsNotZeroWhileTheSourceIsSilent(t *testing.T) {
	for _, c := range []struct {
		name   string
		status fetcher.Status
		want   int64
	}{
		{"level", fetcher.Status{SourceEnd: 10}, 0},
		{"caught up when last heard", fetcher.Status{SourceEnd: 10, Silent: true}, LagUnknown},
		{"behind when last heard", fetcher.Status{SourceEnd: 10, LagRecords: 4, Silent: true}, LagUnknown},
		{"never heard", fetcher.Status{SourceEnd: -1, LagRecords: -1}, LagUnknown},
	} {
		m := stored.Mirror{State: mirror.Active, Rec: &meta.Mirror{}, Topic: &meta.Topic{Partitions: 1}}
		if got := lags(&meta.Image{}, m, view{parts: []partView{{status: c.status}}}, time.Now())[0].Records; got != c.want {
			t.Errorf("%s: lag %d, want %d", c.name, got, c.want)
		}
	}
}
