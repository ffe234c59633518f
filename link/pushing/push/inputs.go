package push

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
)

// A transaction can commit the offsets of its input. If a failback removes its records, those offsets must not stay, or the application never
// writes the records again. The source's log does not say which groups belong to a transaction, so all of them go back (rule F7).

// rereadInputs does for the failbacks of one command what lastDrop does for later ones. In a whole link, any change of the source counts.
func rereadInputs(list []candidate) {
	if slices.ContainsFunc(list, func(c candidate) bool {
		return stored.DropsTransactions(c.rec) || c.facts.Whole && c.plan.Method.Writes() && c.facts.ChangesSource()
	}) {
		for _, c := range list {
			c.rec.Merge.OwnOffsets = true
		}
	}
}

// skippedInputs names the groups that are past their input on topics which have returned, if a failback removes transactions.
func (e *execution) skippedInputs(a *assessment) (none obstacle.Obstacle) {
	if !stored.DropsTransactions(a.rec) || a.rec.Target.Deleted {
		return none
	}
	var list []string
	for _, rec := range stored.PushesOver(a.img, e.id) {
		if !stored.Decided(rec) || rec.Topic == a.topic.ID || rec.SinceMs < a.img.Mirrors[a.topic.ID].StateMs {
			continue
		}
		for _, c := range rec.Merged().Behind {
			list = append(list, fmt.Sprintf("'%s' on %s-%d to offset %d", c.Group, rec.Target.Name, c.Partition, c.Offset))
		}
	}
	if len(list) == 0 {
		return none
	}
	return obstacle.New(obstacle.TearsTransactions, "Topic '%s' has unmirrored transactions, and other topics have returned with the group offsets of the source. An "+
		"exactly-once application would not write the removed or overwritten records again. Fail back with another method, or first set its group back on the "+
		"source: %s.", a.topic.Name, brief.List(list, carry.BehindMax)).With(obstacle.AcceptDifference)
}
