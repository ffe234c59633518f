package pushplan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/obstacle"
)

// Records that were purged while this cluster was live must not return from the source. So the failback of a whole link repeats the purge there,
// and is refused if it cannot (rule K5). Only DeleteRecords counts as a purge: what retention has deleted here stays on the source.

// PurgeThere returns the offset below which the source must delete its records, after this cluster has purged those below purgedTo. It is not
// complete if the source has purged records at other offsets too.
func PurgeThere(method Method, part PushPart, purgedTo kafka.Offset) (to kafka.Offset, isComplete bool) {
	if method.KeepsOffsets() {
		return purgedTo, true
	}
	hasPushedSome := method == TranslateOffsets && min(purgedTo, part.Local) > part.From
	return max(min(purgedTo, part.Kept), 0), !hasPushedSome // from Kept on, an offset means another record there
}

// NoPurge says why a topic would refuse DeleteRecords. It is empty if it would not.
func NoPurge(t Target) string {
	policy := t.Configs[configplan.CleanupPolicy]
	switch {
	case slices.Contains(t.Denied, "DELETE"):
		return "the credentials lack DELETE on the topic"
	case policy != "" && !strings.Contains(policy, "delete"):
		return "the topic has cleanup.policy=" + policy
	}
	return ""
}

// PurgeTranslated is the reason for a purge that PurgeThere cannot complete.
const PurgeTranslated = "an earlier copy has given them other offsets"

// PurgeUndone is the obstacle of a purge that the source cannot repeat.
func PurgeUndone(topic string, partition int, purgedTo kafka.Offset, why string) obstacle.Obstacle {
	where := fmt.Sprintf("partition %d below offset %d", partition, purgedTo)
	return obstacle.New(obstacle.UndoesDeletion, "Records of topic '%s' were purged on this cluster, such as those of %s, and would return from "+
		"the source. Hawser cannot purge them there, because %s.", topic, where, why).With(obstacle.AcceptDifference, obstacle.Recreate)
}

// PurgesThere returns the log start that the failback gives a partition of the source, or 0 if it purges nothing there.
func (f PushFacts) PurgesThere(method Method, n int) kafka.Offset {
	if n >= len(f.PurgedTo) || !f.Known || method == Recreate {
		return 0
	}
	to, _ := PurgeThere(method, f.part(method, n, f.Parts[n]), f.PurgedTo[n])
	if there := f.Parts[n].Target; min(to, there.End) > there.Start {
		return to
	}
	return 0
}

func (f PushFacts) undoesPurge(method Method) (none obstacle.Obstacle) {
	for n := 0; n < min(len(f.Parts), len(f.PurgedTo)) && !f.AcceptDifference; n++ {
		if f.NoPurge != "" && f.PurgesThere(method, n) > 0 {
			return PurgeUndone(f.Topic, n, f.PurgedTo[n], f.NoPurge)
		}
		if n >= len(f.Earlier) {
			continue
		}
		if _, isComplete := PurgeThere(TranslateOffsets, f.Earlier[n], f.PurgedTo[n]); !isComplete {
			return PurgeUndone(f.Topic, n, f.PurgedTo[n], PurgeTranslated)
		}
	}
	return none
}
