package stored

import (
	"fmt"
	"strings"

	"github.com/hawserio/hawser/meta"
)

// LiveMark names the time since the last switch of a link, for files that move it. live is its live side. Each step of a switch changes the
// mark, also one that gives up, and so do commands for single topics. A counter would begin again on a link that is created again.
func LiveMark(img *meta.Image, link *meta.Link, live string) string {
	sinceMs := link.CreatedMs
	if s := img.Switchovers[link.ID]; s != nil {
		sinceMs = max(sinceMs, s.StepMs)
	}
	for _, m := range img.Mirrors {
		if m.Link == link.ID && m.LastStop != nil {
			sinceMs = max(sinceMs, m.LastStop.AtMs)
		}
	}
	for _, p := range img.Pushes {
		if p.Link == link.ID && p.Failback {
			sinceMs = max(sinceMs, p.SinceMs)
		}
	}
	return fmt.Sprintf("%s-%d", strings.ToLower(live), sinceMs)
}
