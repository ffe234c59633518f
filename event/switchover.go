package event

import (
	"fmt"
	"log/slog"
)

// LinkSwitched means that the failover or failback of a whole link has reached another step.
type LinkSwitched struct {
	Link, From, To string
	// Standby names the Kafka that becomes live. It is empty if this cluster is the standby.
	Standby string
}

// stepTexts has the steps of link/state/pushplan in words.
var stepTexts = map[string]string{
	"FENCING":   "is failing over, and waits for the last records of its source",
	"PROMOTING": "is failing over, and makes its topics writable",
	"STOPPING":  "is failing over, and makes its topics writable with the records that it has",
	"HERE":      "has failed over. This cluster is live",
	"COPYING":   "copies its topics to the source for a failback. This cluster is live",
	"SWITCHING": "is failing back. Its topics are read-only",
	"OPENING":   "is failing back, and makes the source writable",
	"RESTORING": "is failing back, and restores its topics from the other cluster",
	"REVERSING": "is failing back, and takes its topics from the other cluster",
	"ENDED":     "has ended its failover or failback",
}

// stepTextsOfPair are the same in both directions.
var stepTextsOfPair = map[string]string{
	"FENCING":   "is switching to %s, and waits for the last records of the live Kafka",
	"PROMOTING": "is switching to %s, and makes the topics writable there",
	"STOPPING":  "is switching to %s, and makes the topics writable there with the records that it has",
	"HERE":      "has switched. %s is live",
}

func (e LinkSwitched) String() string {
	if text, known := stepTextsOfPair[e.To]; known && e.Standby != "" {
		return fmt.Sprintf("Link %s "+text+".", e.Link, e.Standby)
	}
	if text, known := stepTexts[e.To]; known {
		return fmt.Sprintf("Link %s %s.", e.Link, text)
	}
	return fmt.Sprintf("The switchover of link %s has reached the step %s.", e.Link, e.To)
}

// Line implements Event.
func (e LinkSwitched) Line() Line {
	return line("link_switched", slog.LevelInfo).of(e.Link, "").with(slog.String("from", e.From), slog.String("to", e.To))
}
