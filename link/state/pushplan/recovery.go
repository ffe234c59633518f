package pushplan

import (
	"fmt"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/obstacle"
)

// undoesRecovery says how a failback would undo what the failover has recovered or removed (rule K5).
func (f PushFacts) undoesRecovery() (none obstacle.Obstacle) {
	if plant.On("failback-undoes-recovery") {
		return none
	}
	if f.AcceptDifference || !f.Known {
		return none
	}
	for n, s := range f.Parts {
		var why string
		keepsDeleted := f.Rescued || f.Windowed && !f.Follows
		switch {
		case !f.Follows && n < len(f.Removed) && f.Removed[n] && s.Target.End > s.Stop:
			why = fmt.Sprintf("the failover has removed the records from offset %d on, but the source has not", s.Stop)
		case s.Recovered && keepsDeleted && f.shownFrom(n) < min(s.Target.Start, s.Stop):
			why = fmt.Sprintf("the source has deleted the records from offset %d to %d, which this cluster has kept", f.shownFrom(n),
				min(s.Target.Start, s.Stop)-1)
		default:
			continue
		}
		return obstacle.New(obstacle.UndoesRecovery, "A failback of topic '%s' would undo its recovery. In partition %d, %s. The topic would "+
			"return to what the source has.", f.Topic, n, why).With(obstacle.AcceptDifference, obstacle.Recreate)
	}
	return none
}

// shownFrom returns the log start of a partition for clients. They lose nothing if the source lacks the records below it.
func (f PushFacts) shownFrom(n int) kafka.Offset {
	if n < len(f.ShownStarts) {
		return max(f.Parts[n].Start, f.ShownStarts[n])
	}
	return f.Parts[n].Start
}
