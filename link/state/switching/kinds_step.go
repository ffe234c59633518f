package switching

// Why a step waits, or was given up.
var (
	Quoted       = kind("", "{{.Sentence}}")
	CatchingUp   = kind("", "{{.Counted `topic is` `topics are`}} catching up: {{.List}}.")
	NoLeaderHere = kind("", "Partitions of these topics have no leader on this cluster: {{.List}}.")
	FencePending = kind("", "The fence is not in effect yet for {{.List}}. {{.Sentence}}")
	FenceRefused = kind("", "The source has refused the fence. {{.Sentence}}")
	TopicGone    = kind("", "The source has lost these topics since the plan, or their mirroring has failed: {{.List}}.")
	EndsUnknown  = kind("", "The source cannot give the last records of {{.List}}. {{.Sentence}}")
	StillWritten = kind("", "The source has not been quiet for promote.quiet.ms in {{.List}}. Stop the producers of these topics. A fence does not "+
		"stop super users.")
	RecordsLeft        = kind("", "Hawser waits for the last records of {{.List}}.")
	TransactionOpen    = kind("", "A transaction is open on the source in {{.List}}. It ends when its producer stops, or at its timeout.{{if .Cause}} {{.Why}}{{end}}")
	OfTransactionalIDs = kind("", "Look for the producer of {{.List}}.")
	SyncTooSlow        = kind("", "One sync of all groups and configs takes more than half of the pause of {{.Duration}}.")
	TookTooLong        = kind("", "The last records and group offsets were not copied within {{.Duration}}.")
	EndedByFailover    = kind("", "A failover has ended it.")
	FailbackEnded      = kind("", "The failback has ended for {{.List}}, so no topic switches.")
	TopicDidNotFinish  = kind("", "Topic '{{.Name}}' could not finish. {{.Text}}")
	TopicsTooSlow      = kind("", "{{.List}} had not finished after {{.Duration}}.")
	AccessPending      = kind("", "Not all brokers of the source have the ACLs and quotas yet. {{.Sentence}}")
	FenceLifting       = kind("", "The fence on {{.List}} is not lifted yet. {{.Sentence}}")
)
