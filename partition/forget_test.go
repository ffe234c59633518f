package partition

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

func TestIdleProducersAreForgotten(t *testing.T) {
	const plain, committed, aborted, open, last = 1, 2, 3, 4, 5
	for _, c := range []struct {
		lastMs int64
		entry  meta.Partition
		want   string
	}{
		{1000, meta.Partition{Role: meta.RoleMirror}, "[1 2 3 4 5]"},
		{1001, meta.Partition{Role: meta.RoleMirror}, "[2 3 4 5]"},
		{7001, meta.Partition{Role: meta.RoleMirror}, "[4 5]"},
		{7001, meta.Partition{Role: meta.RoleOpen}, "[3 4 5]"},
		{7001, meta.Partition{Role: meta.RoleOpen, Stop: &meta.StopPoint{AwayMs: 7000}}, "[1 2 3 4 5]"},
	} {
		state := newProducers()
		state.touch(plain, 0, 0)
		for _, id := range []kafka.ProducerID{committed, aborted} {
			state.touch(id, 0, 0).coordinatorEpoch = 0
		}
		state.byID[committed].committed = true
		state.touch(open, 0, 0).txnStart = 7
		state.touch(last, 0, c.lastMs)
		state.forgetIdle(ProducerAges{Plain: time.Second, Transactional: 7 * time.Second}, c.entry, 9)
		if got := fmt.Sprint(slices.Sorted(maps.Keys(state.byID))); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
