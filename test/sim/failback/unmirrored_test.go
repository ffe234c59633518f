package failback

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/push"
)

// A canceled failback leaves markers and records on the source.
func TestOnlyTheRecordsOfTheSourceCountAsUnmirrored(t *testing.T) {
	large := strings.Repeat("x="+strings.Repeat("8", 900<<10)+" ", 8) // more than a survey reads
	for name, c := range map[string]struct {
		method        plan.Method
		before, after string // the canceled failback
		onlyMarkers   bool
		want          int
	}{
		"none":             {},
		"markers":          {before: "x=8 x=9", onlyMarkers: true, want: 2},
		"records":          {before: "x=8 x=9", want: 2},
		"written since":    {before: "x=8 x=9", after: "y=1", want: 3},
		"only since":       {after: "y=1", want: 1},
		"translated":       {method: plan.TranslateOffsets, before: "x=8 x=9", want: 2},
		"too many to read": {before: large, want: 8},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, nil, "a=1", func(w *world) {
				w.there(c.before)
				w.here("a=2 a=3")
				if c.onlyMarkers {
					for _, m := range plan.Markers(w.first().end, 0, 10, 1, 0) {
						w.first().mark(m, batch.Commit)
					}
				} else {
					w.does(push.Command{Method: c.method, Prepare: true}, plan.Copying)
					w.cancel()
				}
				w.there(c.after)
				whole := &push.Whole{Methods: map[string]plan.Method{w.name: c.method}}
				w.says(push.Command{Whole: whole, ValidateOnly: true}, "Assessed:true", fmt.Sprintf("Unmirrored:%d ", c.want))
			})
		})
	}
}
