package switching

// The way back of a pair. In the notes of a plan that replaces its links, the source is the Kafka that becomes live.
var (
	IsLiveAlready  = kind("", "{{.SourceName}} is live already.")
	NoPairOption   = kind("", "The standby is a Kafka, and hawser keeps it ready by itself, so the failback is only a switch. Leave out {{.List}}.")
	ReversalRuns   = kind("STANDBY_STARTING", "Hawser is still making {{.TargetName}} the standby after the last switch.")
	NotStandingYet = kind("NO_STANDBY", "{{.SourceName}} is no standby yet, so it lacks what {{.TargetName}} has got since the last switch. {{.Why}}")
	CannotBeLive   = kind("SOURCE_DOWN", "{{.SourceName}} does not answer, so hawser cannot make it live: {{.Sentence}}")
	OtherIsDown    = kind("SOURCE_DOWN", "{{.TargetName}} does not answer, so a switch without loss is not possible: {{.Sentence}}")
	LocksAreLeft   = kind("NO_STANDBY", "{{.SourceName}} still has the locks of an earlier link on {{.List}}, and hawser can take those over only "+
		"while {{.TargetName}} answers. To open it, run 'hawser link release' with its address.")

	SwitchIsGivenUp  = kind("", "{{.TargetName}} has not become live, so {{.SourceName}} still has every record.")
	LacksSinceSwitch = kind("", "{{.SourceName}} lacks all records that {{.TargetName}} has accepted{{if .Yes}} in {{.List}}{{end}} since {{.Date}}, and "+
		"the commits of groups and the other changes since then.")
	ReusesOffsets = kind("", "{{.SourceName}} leaves no gap{{if .Yes}} in {{.List}}{{end}}, so new records get offsets that {{.TargetName}} may have used. A job that stores its "+
		"own offsets could skip those records.")
	LiftsOldFence = kind("Lift", "the fence of {{.SourceName}}, so that it accepts writes again")
	LocksLater    = kind("Lock", "{{.TargetName}} as the standby when it answers. A topic in which it has used offsets of its own needs "+
		"{{.Do `REPAIR`}}, which saves its records and copies it again")
	StopsOtherProducers = kind("Stop", "the producers of {{.TargetName}}. Until it is locked, it accepts records that {{.SourceName}} does not get")
	RestartsOnOld       = kind("Restart", "all producers and consumers with bootstrap.servers={{.Clusters.Source.Address}}")

	ReversesFirst = kind("", "The last switch has left some topics on {{.SourceName}}, so that Kafka is no standby of the others yet. The way back has "+
		"two steps, and this is the first one. It stops no application. The same command then switches.")
	CopiesBack        = kind("Copy", "the new records and group offsets of {{.Count `topic`}} from {{.TargetName}} to {{.SourceName}}: {{.List}}")
	LeftHaveNoStandby = kind("NO_STANDBY", "These topics stay live on {{.TargetName}}, and have no standby until the others have returned there: "+
		"{{.List}}. Their copies on {{.SourceName}} keep hawser's DENY ACLs meanwhile. If {{.TargetName}} dies, switch to {{.SourceName}} again, which "+
		"opens those copies.")
	OpensLeft = kind("Open", "the outdated copies on {{.SourceName}} of the topics that had stayed on {{.TargetName}}: {{.List}}")

	StandbyTooSlow = kind("", "The standby could not be opened within {{.Duration}}.{{if .Cause}} {{.Why}}{{end}}")
)

// What the reversal waits for.
var (
	AwaitsOpening = kind("", "Hawser is finishing that switch.")
	AwaitsClosed  = kind("TOPIC_CLOSED", "The old Kafka becomes the standby only after all topics have opened on the live one, and these are closed: {{.List}}. "+
		"To open one as it is, run '{{.OnTopic `failover`}}'.")
	AwaitsFence   = kind("NOT_FENCED", "The old Kafka becomes the standby only after it is fenced{{if .Names}} for {{.List}}{{end}}.")
	AwaitsRepair  = kind("", "The old Kafka becomes the standby only after a repair has finished. {{.UseFirst `REPAIR`}}.")
	AwaitsResume  = kind("", "The old Kafka becomes the standby only after the link is resumed.")
	AwaitsCharge  = kind("", "Hawser does not reverse the link by itself, because it may not be in charge any more.")
	ReversalFails = kind("REVERSAL_FAILS", "The old Kafka cannot become the standby yet: {{.Sentence}} Hawser keeps trying.")

	PairReverses = kind("", "{{.SourceName}} is live. Hawser is making {{.TargetName}} its standby.")
	PairReopens  = kind("", "{{.SourceName}} becomes live again. Hawser is lifting its fence.")
	NoStandbyYet = kind("STANDBY_STARTING", "{{.TargetName}} becomes the standby.")
	FenceStays   = kind("FENCE_LEFT", "The source refuses writes until hawser has lifted its fence.")
)
