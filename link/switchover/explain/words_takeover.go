package explain

import (
	"fmt"

	"github.com/hawserio/hawser/link/state/plan"
	sw "github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/rest/api"
)

const compareBoth = "To see how many records only one cluster has, run '{{.OnTopic `truncate-and-restore` `--link` .LinkName `--dry-run`}}'. " +
	"Stop the producers of the cluster whose records you give up, and restore the topics there."

// Topics that accept writes on both of two hawser clusters.
var takeoverWords = map[sw.Kind]words{
	sw.IsOvertaken:  {"", "The other cluster{{.SourceLabel}} is live: it has taken over {{.Count `topic`}} from this one{{.HereLabel}}."},
	sw.HasOvertaken: {"", "It has taken over {{.Count `topic`}} from the other cluster{{.SourceLabel}}."},
	sw.IsContested:  {"", "{{.Counted `topic accepts` `topics accept`}} writes both here{{.HereLabel}} and on the other cluster{{.SourceLabel}}."},
	sw.Overtaken: {"TAKEN_OVER", "The other cluster{{.SourceLabel}} took over {{.List}} last, but producers can still write here. Stop the " +
		"applications here, or move them there. {{.Do `FAIL_BACK`}} on this cluster copies its records, and takes the topics back."},
	sw.Overtakes: {"OLD_SOURCE_OPEN", "This cluster took over {{.List}} last, but producers can still write on the other cluster{{.SourceLabel}}. " +
		"Keep them away from it. To return, {{.FailBackThere}}."},
	sw.BothForced:      {"BOTH_FORCED_OPEN", "Both clusters were forced open for {{.List}}, so neither is the live one. " + compareBoth},
	sw.TakeoverUnknown: {"LIVE_UNKNOWN", "Hawser cannot tell which cluster took over {{.List}} last. " + compareBoth},
	sw.NotFencedSingly: {"NOT_FENCED", "The source is not fenced, because commands for single topics set no fence. Keep producers away from it. " +
		"To fence it, {{.Use `FAIL_OVER`}}."},
}

// Restore is a restore that may be on the wrong cluster. Here is how many records it removes, and There how many offsets the other cluster has
// beyond the common records. Total is the number that the command must confirm.
type Restore struct {
	Topic, Link        string
	Clusters           api.LinkClusters
	Last               plan.Takeover
	Here, There, Total int64
}

func (r Restore) String() string {
	here, there := apposed(r.Clusters.Here), apposed(r.Clusters.Source)
	text := fmt.Sprintf("Hawser cannot tell which cluster took over topic '%s' last.", r.Topic)
	switch r.Last {
	case plan.TakenHere:
		text = fmt.Sprintf("This cluster is the live one for topic '%s': it took the topic over last. A restore belongs on the other cluster.", r.Topic)
	case plan.TakenByBoth:
		text = fmt.Sprintf("Both clusters were forced open for topic '%s'.", r.Topic)
	}
	return text + fmt.Sprintf(" Here%s, a restore removes %s, and makes the topic read-only. The other cluster%s has up to %s that this one lacks. "+
		"To restore here anyway, stop the producers, and use 'hawser mirror truncate-and-restore' with --confirm-truncated=%d (confirm_truncated in REST).",
		here, Count(int(r.Here), "record"), there, Count(int(r.There), "record"), r.Total)
}
