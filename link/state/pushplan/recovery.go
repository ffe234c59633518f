package pushplan

import (
	"fmt"
	"strings"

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

// undoesPurge names the records that were purged on this cluster, and that the failback would give back to the applications (rule K5).
func (f PushFacts) undoesPurge() (none obstacle.Obstacle) {
	var purged []string
	for n, s := range f.Parts {
		if s.PurgedTo > 0 {
			purged = append(purged, fmt.Sprintf("partition %d below offset %d", n, s.PurgedTo))
		}
	}
	if len(purged) == 0 || f.AcceptDifference {
		return none
	}
	return obstacle.New(obstacle.UndoesDeletion, "Records of topic '%s' were purged on this cluster, and would return from the source: %s. If the "+
		"purge was meant, repeat it there with kafka-delete-records.sh.", f.Topic, strings.Join(purged, ", ")).With(obstacle.AcceptDifference, obstacle.Recreate)
}

// shownFrom returns the log start of a partition for clients. They lose nothing if the source lacks the records below it.
func (f PushFacts) shownFrom(n int) kafka.Offset {
	if n < len(f.ShownStarts) {
		return max(f.Parts[n].Start, f.ShownStarts[n])
	}
	return f.Parts[n].Start
}
