package switching

// The status of a pair. Its summary names both Kafkas by their addresses.
var (
	PairStandsBy = kind("", "{{.SourceName}} is live. {{.TargetName}} stands by with {{.Number `topic`}}, and is {{.Duration}} behind."+
		"{{if .Yes}} That does not count the records that wait for an open transaction.{{end}}")
	PairIsNotReady = kind("", "{{.SourceName}} is live. {{.TargetName}} stands by{{if .Span}}, and is up to {{.Duration}} behind. It{{else}}, but{{end}} "+
		"is not ready to take over.")
	PairLacksStandby = kind("", "{{.SourceName}} is live. Hawser cannot use its standby {{.TargetName}}.")
	PairIsDamaged    = kind("", "{{.SourceName}} is live, but {{if .Yes}}has lost data{{else}}does not work completely{{end}}. {{.TargetName}} stands by.")
	PairIsDown       = kind("", "{{.SourceName}} has not answered{{if .Span}} for {{.Duration}}{{end}}. Hawser cannot tell a dead Kafka from a cut line. "+
		"{{if .Yes}}It cannot use the standby {{.TargetName}} either.{{else}}If your applications cannot reach it either, fail over to {{.TargetName}}.{{end}}")
	PairFailsOver  = kind("", "{{.TargetName}} takes over from {{.SourceName}}. {{.N}} of {{.Count `topic`}} accept writes there.")
	PairFailedOver = kind("", "{{.TargetName}} is live, and has no standby.")
	PairLacks      = kind("", "{{.TargetName}} lacks {{.Text}}.")
	PairIsFenced   = kind("", "{{.SourceName}} is fenced{{if .Yes}} for {{.Number `topic`}}{{end}}.")
	PairWillFence  = kind("", "Hawser fences {{.SourceName}} when it answers{{if not .N}}, if it has an authorizer{{end}}.")
	PairWayHome    = kind("", "To make {{.TargetName}} live again, stop the applications, and {{.Use `FAIL_OVER`}}.")
	PairHasEnded   = kind("", "Hawser no longer keeps {{.TargetName}} as the standby of {{.SourceName}}.")

	StandbyFails = kind("TARGET_DOWN", "The link cannot use the standby{{.TargetLabel}}: {{.Sentence}} No failover is possible until it can. "+
		"Hawser keeps trying.")
	OnlyOldKafkaAnswers = kind("TARGET_DOWN", "This failover goes on when {{.TargetName}} is back. {{.SourceName}} answers, so you can make that Kafka "+
		"live instead.")
	StandbyMayBeLive      = kind("", "{{.Sentence}}")
	LiveKafkaIsSilent     = kind("TARGET_DOWN", "The live Kafka{{.TargetLabel}} does not answer, and it has no standby.")
	LiveKafkaRefusesLogin = kind("AUTHENTICATION_ERROR", "Hawser cannot log in to the live Kafka, so it can neither repair nor protect it: {{.Sentence}}")
	StandbyLacksACLs      = kind("TARGET_PROBLEM", "The ACLs cannot be copied to the standby, so applications could be refused there: {{.Sentence}}")
	StandbyIsUnlocked     = kind("STANDBY_UNLOCKED", "Hawser cannot lock a topic on the standby, so producers may be able to write to it. {{.Sentence}}")
	PurgeIsUndone         = kind("UNDONE_ON_STANDBY", "The standby had lost old records of {{.List}}, so hawser has copied such a topic again. If a topic "+
		"needs no standby, exclude it in --auto-mirror of 'hawser link update', and then delete its mirror topic.")
	RetentionIsUndone = kind("UNDONE_ON_STANDBY", "Somebody has shortened the retention of {{.List}} on the standby, and hawser has set it back. "+
		"Change it on the live Kafka instead.")
	SampleDiffers = kind("STANDBY_DIFFERS", "A sample of old records differs in topic {{.Name}}: {{.Text}}. If the live Kafka is right, delete the topic "+
		"on the standby, so that hawser copies it again.")
	StandbyInUse = kind("STANDBY_IN_USE", "These groups have members on the standby: {{.List}}. Those get each record a second time, and keep the "+
		"group's offsets from being copied. Stop them, or give them the address of the live Kafka.")

	FirstCopyToStandby = kind("STANDBY_BEHIND", "The first copy of {{.Count `topic`}} is not finished: {{.List}}.{{if .Span}} At the measured rates, "+
		"the rest takes about {{.Duration}}.{{end}}")
	TopicsBehindOnStandby = kind("STANDBY_BEHIND", "The standby has not caught up with {{.Count `topic`}} within the last minute: {{.List}}.")
	TooManyCommits        = kind("TOO_MANY_COMMITS", "A partition gets more commits than hawser can copy, so the standby falls further behind with "+
		"{{.List}}. Let the producers commit less often, or use more partitions.{{if .Yes}} It also helps to run '{{.AgentForTarget}}' beside the standby.{{end}}")
	LeftOutOfCuts = kind("STANDBY_INCOMPLETE", "The standby goes on without {{.List}}, which hawser has not been able to mirror in time. "+
		"After a failover, transactions could be torn, and groups could have passed input whose output is missing.")
	CutsFail = kind("STANDBY_INCOMPLETE", "Hawser cannot tell which transactions are whole, so the standby gets neither transactions nor group "+
		"offsets. {{if .Text}}{{.Sentence}}{{else}}Its first look at them has not ended.{{end}}")
	GroupOffsetsWait = kind("GROUP_OFFSETS_WAIT", "The group offsets on the standby are {{.Duration}} old, because they wait until it has all records "+
		"that were written before them. If hawser is lost now, consumers repeat what they have read since. A failover copies newer offsets.")
	StandbyMayLackRecords = kind("RECORDS_MAY_BE_MISSING", "The live Kafka{{.TargetLabel}} can lack the last records that the source had of {{.List}}. "+
		"Hawser counts them when it can read the source. If that is gone for good, {{.Use `ACKNOWLEDGE` `RECORDS_MAY_BE_MISSING`}}.")
	StandbyMayTear = kind("TRANSACTION_LOG_HIDDEN", "The live Kafka does not show {{.List}}. So the standby gets each partition's committed records "+
		"by themselves, and transactions can be torn after an emergency failover.")
	TransactionSyncIsOff = kind("TRANSACTIONS_MAY_TEAR", "An emergency failover can tear the transactions of {{.List}}. To keep them whole, set "+
		"transaction.sync.enable=true.")
)
