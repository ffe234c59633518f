package switching

// What the operator must do around a switch, and what it can lose.
var (
	StopsSourceProducers = kind("Stop", "the producers of {{if .Clusters.TargetIsStandby}}{{.SourceName}}{{else}}the source{{.SourceLabel}}{{end}}. "+
		"{{if .Yes}}Until it is fenced{{else}}It is not fenced, so "+
		"whenever it runs{{end}}, it accepts records that {{if .HasTarget}}{{.TheTarget}}{{else}}this cluster{{end}} does not get")
	StopsHere = kind("Stop", "{{if .Yes}}all consumers and then all producers{{else}}the applications that you must restart{{end}} on this "+
		"cluster{{.HereLabel}} before the switch. Afterwards, it refuses their writes")
	StopsStale        = kind("Stop", "the applications that still use this cluster{{.HereLabel}}, before you confirm")
	RepairsLater      = kind("Run", "{{.Do `REPAIR`}} when the source answers. That delivers the unmirrored records that it still has")
	MarksForSpark     = kind("List", "the compacted topics that Spark reads in the link config failover.offset.gap.marked.topics, before you confirm: {{.List}}")
	UnmirroredSkipped = kind("", "Only the source has up to {{.Number `unmirrored record`}} in {{.Count `topic`}}: {{.List}}. Consumer groups get them "+
		"only from a repair. A reader of the whole history gets repaired records twice.")
	WrittenLater = kind("", "Records that producers write to the source after the switch. They stay there.")
)
