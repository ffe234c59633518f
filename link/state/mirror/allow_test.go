package mirror

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

var commandNames = [numCommands]string{Pause: "pause, resume", Promote: "promote", Failover: "failover", Rewind: "failover to a state ¹",
	Reverse: "reverse", Freeze: "reverse there ²", Restore: "restore", Hold: "restore there ²", Failback: "failback",
	Fence: "fence, unfence", Push: "push", Grow: "add partitions", Delete: "delete"}

func TestEveryActivityDecidesAndExplainsEveryCommand(t *testing.T) {
	for activity, row := range permits {
		text := explanations[activity]
		if c := slices.Index(row[:], 0); c >= 0 {
			t.Errorf("a topic that %s: nobody decided about command %d", text.is, c)
		}
		if text.is == "" || slices.Contains(row[:], not) != (text.remedy != "") || slices.Contains(row[:], wrn) != (text.warning != "") {
			t.Errorf("the texts of activity %d do not match its row: %+v", activity, text)
		}
	}
}

// In an outage, nothing that a mirror topic takes part in may keep it read-only.
func TestNoActivityPreventsAFailover(t *testing.T) {
	var all Activities
	for activity := range numActivities {
		if activity != Staging && activity != Quarantine {
			all.Add(activity, "")
		}
	}
	if err := all.Allow(Failover); err != nil {
		t.Error(err)
	}
}

// allowed draws the table of activities for docs/states.md.
func allowed() string {
	var b strings.Builder
	b.WriteString("## What a topic allows\n\nSeveral rows can apply to one topic. An empty cell means that the row does not prevent the command, ")
	b.WriteString("though [the state](#what-an-event-does) can. `--dry-run` shows refusals and warnings.\n\n")
	fmt.Fprintf(&b, "| The topic | %s |\n|---%s|\n", strings.Join(commandNames[:], " | "), strings.Repeat("|---", int(numCommands)))
	for activity, row := range permits {
		b.WriteString("| " + strings.NewReplacer("the restore DETAIL", "a restore", " over cluster link DETAIL", "").Replace(explanations[activity].is))
		for _, p := range row {
			b.WriteString(" |" + map[permit]string{wrn: " warns", not: " no"}[p])
		}
		b.WriteString(" |\n")
	}
	b.WriteString("\n¹ With `--as-of` or `--at-offset`. ² The command runs on the other cluster, and needs this topic.\n\n")
	return b.String()
}
