package life

import (
	"fmt"
	"testing"

	"github.com/hawserio/hawser/meta"
)

// Offset sync sets groups back to a loss, but cannot store all of their commits. A failback without records must replace those all the same.
func TestAFailbackReplacesUnlistedCommitsOnLostRecords(t *testing.T) {
	for name, c := range map[string]struct {
		groups   int
		isStored bool
	}{
		"the list is full":        {groups: meta.DatedCommitsMax + 10, isStored: true},
		"the list was not stored": {groups: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, 0, func(w *world) {
				w.script("kafka create t 1", "kafka write t a=1 b=1", "mirror", "kafka write t c=1 d=1 e=1")
				for n := range c.groups {
					w.do("kafka commit t g%d 5", n)
				}
				w.script("pass 20s", "kafka lose t 2", "pass 20s", "kafka write t n=1 n=2 n=3 n=4", "pass 20s", "hawser mirror failover t --wait")
				if !c.isStored {
					without := *w.image().Mirrors[w.image().TopicIDs["t"]]
					without.DatedCommits = nil
					w.put(meta.PutMirror(&without))
				}
				w.script("pass 5s", "hawser mirror failback t --yes --wait")
				for n := range c.groups {
					if got := w.kafka.Committed(fmt.Sprint("g", n))[w.partition("t")]; got != 2 {
						w.t.Fatalf("group g%d has offset %d, and skips records", n, got)
					}
				}
			})
		})
	}
}
