package switching

// Topics that accept writes on both of two hawser clusters.
var (
	IsOvertaken  = kind("", "The other cluster{{.SourceLabel}} is live: it has taken over {{.Count `topic`}} from this one{{.HereLabel}}.")
	HasOvertaken = kind("", "It has taken over {{.Count `topic`}} from the other cluster{{.SourceLabel}}.")
	IsContested  = kind("", "{{.Counted `topic accepts` `topics accept`}} writes both on this cluster{{.HereLabel}} and on the other cluster{{.SourceLabel}}.")
	Overtaken    = kind("TAKEN_OVER", "The other cluster{{.SourceLabel}} took over {{.List}} last, but producers can still write to this cluster. Stop the "+
		"applications that use it, or move them to the other cluster. {{.Do `FAIL_BACK`}} on this cluster copies its records, and takes the topics back.")
	Overtakes = kind("OLD_SOURCE_OPEN", "This cluster took over {{.List}} last, but producers can still write on the other cluster{{.SourceLabel}}. "+
		"Keep them away from it. To return, {{.FailBackThere}}.")
	BothForced      = kind("BOTH_FORCED_OPEN", "Both clusters were forced to accept writes for {{.List}}, so neither is the live one. "+compareBoth)
	TakeoverUnknown = kind("LIVE_UNKNOWN", "Hawser cannot tell which cluster took over {{.List}} last. "+compareBoth)
	NotFencedSingly = kind("NOT_FENCED", "The source is not fenced, so keep producers away from it. To fence it, {{.Use `FAIL_OVER`}}.")
)

const compareBoth = "To see how many records only one cluster has, run '{{.OnTopic `truncate-and-restore` `--link` .LinkName `--dry-run`}}'. " +
	"Stop the producers of the cluster whose records you give up, and restore the topics there."
