package mirror

import (
	"fmt"
	"strings"
	"testing"
)

// usualPaths are the arrows of the diagram in docs/states.md. The table decides where each one ends.
var usualPaths = []struct {
	from  State
	event Event
	label string
}{
	{Active, FailoverAsked, "failover, promote"},
	{Stopping, Opened, "partitions are writable"},
	{Stopped, FailedBack, "failback"},
	{Active, ReverseAsked, "reverse"},
	{PendingSynchronize, Drained, "no lag"},
	{Stopped, FreezeAsked, "reverse on the other cluster"},
	{HandedOver, PeerCompleted, "other topic is STOPPED"},
	{Stopped, RestoreAsked, "truncate-and-restore"},
	{PendingSetup, CutsStored, "logs are compared"},
	{PendingRestore, Restored, "truncated and fetched"},
	{Active, PauseAsked, "pause"},
	{Paused, ResumeAsked, "resume"},
	{Active, SourceFailed, "error"},
	{Failed, ResumeProven, "resume"},
}

// diagram draws the statuses that users see.
func diagram(t *testing.T) string {
	var b strings.Builder
	b.WriteString("## Usual paths\n\n```mermaid\nstateDiagram-v2\n  [*] --> ACTIVE: create\n")
	for _, path := range usualPaths {
		c := table[path.from][path.event]
		if c.verdict != move || c.here {
			t.Errorf("the diagram has an arrow for %v in %v, which changes no state", path.event, path.from)
		}
		fmt.Fprintf(&b, "  %s --> %s: %s\n", shown[path.from], shown[c.next], path.label)
	}
	b.WriteString("```\n\nA failover is also possible in the other statuses. [What an event does](#what-an-event-does) lists every path.\n\n")
	return b.String()
}
