package switching

// The plan of a failover to a target.
var (
	SilentSince       = kind("", "The source has not answered since {{.Date}}.")
	AllHaveLeft       = kind("", "No topic is live on the source any more.")
	OthersHaveLeft    = kind("", "Nothing is left to fail over. Only the topics of --leave are still live on the source.")
	TargetLacks       = kind("", "The target lacks at least {{.Number `offset`}}: {{.First 3}}.")
	TargetLacksTopics = kind("", "The target lacks {{.Count `topic`}} that only the source has: {{.List}}.")
	MayTearOnTarget   = kind("", "Transactions can be incomplete in {{.List}}.")
	PassedInput       = kind("", "These groups may have passed input whose output the target lacks: {{if .Yes}}hawser cannot list them now{{else}}{{.List}}{{end}}. "+
		"If no repair delivers it, reset them, so that they repeat what they have read{{if not .Time.IsZero}} since {{.Date}}{{end}}.")
	OpensOnTarget   = kind("Open", "{{.Count `topic`}} for writes on {{.TheTarget}}")
	OpensAsOnTarget = kind("", "The source has lost records of these topics, or their new copy is unfinished, so they become writable with the "+
		"records that the target has: {{.List}}. "+
		"A repair delivers those that only hawser has.")
	StaysClosed       = kind("", "Cannot become writable on the target: {{.Sentence}}")
	LeavesGapOnTarget = kind("Leave", "a gap of {{.Number `offset`}}, {{.Why}}, so that jobs with their own offsets skip no new record. Its markers take "+
		"{{.MarkerSize}} for each replica, and about {{.Duration}}")
	LargestGap   = kind("", "at most {{.N}} in a partition")
	LeavesNoGap  = kind("Leave", "no gap in {{.Count `topic`}}, because it could harm readers: {{.List}}")
	HistoryNoGap = kind("", "These topics get no gap, because they have the configs of a schema history, which Debezium cannot read with one: "+
		"{{.First 20}}. If another job reads them with its own offsets, it can skip new records.")
	GapMayHarm   = kind("", "The gap is too short if the source has gone on accepting records. "+markersHarm+" For no gap, set failover.offset.gap=0.")
	GapBelowLag  = kind("", "The gap is below the known lag of these topics, so a job that stores its own offsets can skip new records: {{.First 20}}.")
	GapShortened = kind("", "The gap of these topics is shortened, because more markers would not fit into the target: {{.First 20}}.")
	GapDeclined  = kind("", "The link has failover.offset.gap=0, so a job that stores its own offsets can skip new records.")
	GapCosts     = kind("", "The gaps of all topics need {{.Number `transaction marker`}} on the target. They take {{.MarkerSize}} for each replica, and "+
		"the topics become writable about {{.Duration}} later. "+markersHarm)

	ChoosesNoState = kind("", "The link has a target, which cannot remove records. Fail over without --as-of.")
	ShouldPromote  = kind("SOURCE_ANSWERS", "The source answers, so you need not lose any record. Stop its producers, and run '{{.PromoteAll}}'.")
	TargetIsDown   = kind("TARGET_DOWN", "No topic can become writable until hawser can use the target. {{.Sentence}}")
	NoneCanOpen    = kind("TOPIC_REFUSED", "No topic can become writable on the target. {{.Sentence}}")
)

const markersHarm = "Share groups read slowly through a gap, and segmentio/kafka-go delivers its markers as records."
