package push

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/writer"
	"github.com/hawserio/hawser/meta"
)

// addFindings adds what the target of a move lacks of a topic.
func (r *Runner) addFindings(img *meta.Image, topic string, c *plan.TargetCopy) {
	rec := img.Pushes[meta.PushID(r.id, img.TopicIDs[topic])]
	if text := missedText(rec); text != "" && !writer.Acknowledged(img, rec, plan.RecordsMissed) {
		c.Warnings = append(slices.Clip(c.Warnings), text+" To accept that, run "+writer.Acknowledge(img, rec, plan.RecordsMissed)+".")
	}
}

// missedText names the records that the source has deleted before they were copied.
func missedText(rec *meta.Push) string {
	const shown = 3
	var sum int64
	var places []string
	for p, one := range rec.Merged().Missed {
		if one.Count > 0 {
			sum, places = sum+one.Count, append(places, fmt.Sprintf("offset %d of partition %d", one.Below, p))
		}
	}
	if sum == 0 {
		return ""
	}
	return fmt.Sprintf("The source has deleted records before they were copied: up to %d, below %s. Readers on the target miss them.", sum,
		brief.List(places, shown))
}
