package switching

import "github.com/hawserio/hawser/link/state/obstacle"

// Mistakes in a command, and the obstacles of plans.
var (
	LeavesUnknown  = kind("", "Topic '{{.Name}}' of --leave does not mirror the source of this link.")
	RewindsLive    = kind("", "This cluster is live already, and --as-of can take only mirror topics back in time.")
	LeavesAll      = kind("", "No topic would fail over, because --leave names all of them.")
	NamesUnknown   = kind("", "Topic '{{.Name}}' was neither failed over nor created during the outage.")
	DeletesUnknown = kind("", "Topic '{{.Name}}' of --delete was not deleted on this cluster during the outage.")
	NamesTwice     = kind("", "A topic can be in only one of --recreate, --translate-offsets and --leave.")
	LeavesCopied   = kind("", "Topic '{{.Name}}' is being copied to the source. To leave it on this cluster, first run '{{.OnTopic `failback` `--cancel`}}'.")
	OptionsOfTwo   = kind("", "A bidirectional link restores and reverses its topics, so it takes only --prepare and --leave.")
	PlanChanged    = kind("PLAN_CHANGED", "This plan loses or destroys more than the plan that you have confirmed. Read it, and repeat the command.")
	ModeChanged    = kind("PLAN_CHANGED", "The source {{if .Yes}}answers again{{else}}does not answer any more{{end}}, so this is not the plan that you have "+
		"confirmed. Read it, and repeat the command.")
	NoTopics          = kind("NO_TOPICS", "The link has no mirror topics.")
	NoTopicsOfTwo     = kind("NO_TOPICS", "This cluster has no mirror topics of the link. Run the command on the cluster that is to become live.")
	NoPlannedFailover = kind("SOURCE_DOWN", "The source does not answer, so a switch without loss is not possible: {{.Sentence}}")
	NotWithoutLoss    = kind("TOPIC_REFUSED", "The source may not give the last records of {{.List}}, so a switch without loss is not possible.")
	NamesInUse        = kind("TOPIC_NOT_MIRRORED", "These topics are no copies of the source's topics with their names, so applications would miss their "+
		"records: {{.List}}. If nobody uses them on this cluster, delete them. If they are meant to differ, "+
		"{{.Use `ACKNOWLEDGE` (print `TOPIC_NOT_MIRRORED:` .Name)}}.")
	SkipsUnread = kind("UNREAD_NOT_MIRRORED", "These groups would skip {{.Number `offset`}} from before the start of the mirror topics: {{.List}}. "+
		"Let them catch up on the source.")
	FenceUnknown       = kind("NOT_COMPARED", "The source has not said whether it can be fenced: {{.Sentence}}")
	NoAnswer           = kind("SOURCE_DOWN", "The source does not answer: {{.Sentence}}")
	OtherSilent        = kind("SOURCE_DOWN", "The other cluster does not answer: {{.Sentence}}")
	CannotCompare      = kind("NOT_COMPARED", "The source cannot be compared with this cluster: {{.Sentence}}")
	TopicRefused       = kind("TOPIC_REFUSED", "{{.Sentence}}")
	CannotWrite        = kind("CANNOT_WRITE", "This cluster cannot store new records, so it does not fence the source. Repair its storage. {{.Sentence}}")
	LinkPaused         = kind("LINK_PAUSED", "The link is paused, so it cannot catch up.")
	TopicsPaused       = kind("TOPIC_PAUSED", "These topics are paused, so they cannot catch up: {{.List}}.")
	FailbackFinishing  = kind("RETURNING", "A failback is about to finish.")
	StillFailingOver   = kind("FAILING_OVER", "The link is still failing over.")
	RestoreUnconfirmed = kind("RESTORE_NOT_CONFIRMED", "The link cannot change its source: {{.Text}}.")
	RPOExceeded        = kind("RPO_EXCEEDED", "The RPO is {{.Duration}}, and --max-rpo allows {{.Millis}}. The RPO includes the time since the source last "+
		"answered.")
	NoCheckpoint    = kind("NO_EARLIER_STATE", "No topic can go back to that time. 'hawser mirror describe' shows the recovery window of a topic.")
	NoEarlierState  = kind("NO_EARLIER_STATE", "The topics cannot go back to that time. {{.Sentence}}")
	TooLateToCancel = kind("SWITCHED", "It is too late to cancel, because topics may accept writes on their new cluster. Let the switch finish. If the "+
		"source is gone, run 'hawser link failover --accept-loss'.")
	RunOnOldSource = kind("WRONG_CLUSTER", "This cluster has taken over. Between two hawser clusters, run 'hawser link failback' on the old source.")
	LeadsHere      = kind("WRONG_CLUSTER", "The address of the source leads to this cluster, or to one without an ID. Check bootstrap.servers of the "+
		"link.")
	MirrorsOldCluster = kind("WRONG_CLUSTER", "Cluster {{.Text}} answers at the address of the source, but these topics still mirror the old cluster: "+
		"{{.List}}. Fail the link over first.")
	OtherCluster  = kind("NEEDS_CLUSTER_ID", "Cluster {{.List}} answers at the address of the source, which was cluster {{.Text}}.")
	NeedsMethod   = kind("NEEDS_METHOD", "{{.Sentence}}")
	CreatedOnBoth = kind("NEEDS_METHOD", "These topics were created on this cluster during the outage, and the source has others with their names: {{.List}}.")
	NamesTaken    = kind("NEEDS_METHOD", "The new cluster has other topics with these names: {{.List}}.")
	FalseAlarm    = kind("FALSE_ALARM", "No record was written on this cluster since the failover, but the source has new ones in {{.Count `topic`}}: {{.List}}. A "+
		"failback would give the source the older state of this cluster.")
	KeysAwaitRepair = kind("RECORDS_STRANDED", "Only the source has the last values of some keys in {{.Count `topic`}}: {{.List}}. A failback would "+
		"overwrite them with older ones, so {{.Use `REPAIR`}} first.")
	LoginRefused     = kind("NEEDS_CREDENTIALS", "The source refuses the credentials: {{.Sentence}}")
	LacksPermissions = kind("NEEDS_CREDENTIALS", "The credentials lack permissions on the source: {{.Text}}.")
	DeletedReturn    = kind(string(obstacle.UndoesDeletion), "You have deleted {{.Count `topic`}} on this cluster that would return from the source: "+
		"{{.List}}. --delete NAME deletes one there too.")
	MayNotDelete     = kind("NEEDS_CREDENTIALS", "The credentials may not delete these topics on the source: {{.List}}.")
	MayNotReadAccess = kind("NEEDS_CREDENTIALS", "The credentials may not read the ACLs and quotas of the source. They need DESCRIBE and DESCRIBE_CONFIGS "+
		"on the cluster.")
	MayNotChangeACLs   = kind("NEEDS_CREDENTIALS", "The credentials may not change the ACLs of the source.")
	MayNotChangeQuotas = kind("NEEDS_CREDENTIALS", "The credentials may not change the client quotas of the source.")
	NeedsPasswords     = kind("NEEDS_PASSWORDS", "Hawser cannot copy passwords, and the source lacks the changes of {{.Count `user`}}: {{.First 50}}. "+
		"Create, change or delete them there.{{if .Yes}} The switch then needs --passwords-set.{{end}}")
	SchemasBlocked = kind("SCHEMAS_PENDING", "The schemas must return before the records, but {{.Text}}.")
)
