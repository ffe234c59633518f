package explain

import (
	"fmt"

	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/rest/api"
)

// Restore is a restore that may be on the wrong cluster. Here is how many records it removes, and There how many offsets the other cluster has
// beyond the common records. Total is the number that the command must confirm.
type Restore struct {
	Topic, Link        string
	Clusters           api.LinkClusters
	Last               roleplan.Takeover
	Here, There, Total int64
}

func (r Restore) String() string {
	here, there := apposed(r.Clusters.Here), apposed(r.Clusters.Source)
	text := fmt.Sprintf("Hawser cannot tell which cluster took over topic '%s' last.", r.Topic)
	switch r.Last {
	case roleplan.TakenHere:
		text = fmt.Sprintf("This cluster is the live one for topic '%s': it took the topic over last. A restore belongs on the other cluster.", r.Topic)
	case roleplan.TakenByBoth:
		text = fmt.Sprintf("Both clusters were forced to accept writes for topic '%s'.", r.Topic)
	}
	return text + fmt.Sprintf(" On this cluster%s, a restore removes %s, and makes the topic read-only. The other cluster%s has up to %s that this one lacks. "+
		"To restore this cluster anyway, stop the producers, and use 'hawser mirror truncate-and-restore' with --confirm-truncated=%d (confirm_truncated in REST).",
		here, Count(int(r.Here), "record"), there, Count(int(r.There), "record"), r.Total)
}
