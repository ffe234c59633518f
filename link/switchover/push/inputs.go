package push

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
)

// A transaction can commit the offsets of its input. If a failback removes its records, those offsets must not stay, or the application never
// writes the records again. The source's log does not say which groups belong to a transaction, so all of them go back (rule F7).

// dropsTransactions reports whether a failback removes committed transactions from the source.
func dropsTransactions(rec *meta.Push) bool {
	return methodOf(rec) == plan.Recreate && len(rec.Merged().Producers) > 0
}

// lastDrop returns when the last such failback of a link began, in Unix ms, or 0.
func lastDrop(img *meta.Image, link kafka.TopicID) (atMs int64) {
	for _, rec := range img.Pushes {
		if rec.Link == link && dropsTransactions(rec) && counts(rec) {
			atMs = max(atMs, rec.SinceMs)
		}
	}
	return atMs
}

// rereadInputs does for the failbacks of one command what lastDrop does for later ones.
func rereadInputs(list []candidate) {
	if slices.ContainsFunc(list, func(c candidate) bool { return dropsTransactions(c.rec) }) {
		for _, c := range list {
			c.rec.Merge.OwnOffsets = true
		}
	}
}

// behindMax is how many offsets a failback stores for the message of skippedInputs.
const behindMax = 20

// noteInput notes an offset of this cluster if the group has read further on the source, and nothing else takes it back.
func (p *groupPlan) noteInput(here meta.PushCommit, s plan.OffsetStates) {
	rereads := s.Own
	s.Own = false
	if s.Separate || s.There <= s.Here || plan.MergeOffset(s) != plan.Keep {
		return
	}
	p.input = true
	if !rereads && len(p.behind) < behindMax {
		p.behind = append(p.behind, here)
	}
}

// skippedInputs names the groups that are past their input on topics which have returned, if a failback removes transactions.
func (e *execution) skippedInputs(a *assessment) (none obstacle.Obstacle) {
	if !dropsTransactions(a.rec) || a.rec.Target.Deleted {
		return none
	}
	var list []string
	for _, rec := range e.records(a.img) {
		if !counts(rec) || rec.Topic == a.topic.ID || rec.SinceMs < a.img.Mirrors[a.topic.ID].StateMs {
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
		"exactly-once application would not write the removed records again. Fail back with another method, or first set its group back on the "+
		"source: %s.", a.topic.Name, brief.List(list, behindMax)).With(obstacle.AcceptDifference)
}
