package explain

import sw "github.com/hawserio/hawser/link/state/switching"

// Mistakes in a command, and the obstacles of plans.
var obstacleWords = map[sw.Kind]words{
	sw.LeavesUnknown:  {"", "Topic '{{.Name}}' of --leave does not mirror the source of this link."},
	sw.RewindsLive:    {"", "This cluster is live already, and --as-of can take only mirror topics back in time."},
	sw.LeavesAll:      {"", "No topic would fail over, because --leave names all of them."},
	sw.NamesUnknown:   {"", "Topic '{{.Name}}' was neither failed over nor created during the outage."},
	sw.DeletesUnknown: {"", "Topic '{{.Name}}' of --delete was not deleted here during the outage."},
	sw.NamesTwice:     {"", "A topic can be in only one of --recreate, --translate-offsets and --leave."},
	sw.LeavesCopied:   {"", "Topic '{{.Name}}' is being copied to the source. To leave it here, first run '{{.OnTopic `failback` `--cancel`}}'."},
	sw.OptionsOfTwo:   {"", "A bidirectional link restores and reverses its topics, so it takes only --prepare and --leave."},
	sw.PlanChanged:    {"PLAN_CHANGED", "This plan loses or destroys more than the plan that you have confirmed. Read it, and repeat the command."},
	sw.ModeChanged: {"PLAN_CHANGED", "The source {{if .Yes}}answers again{{else}}does not answer any more{{end}}, so this is not the plan that you have " +
		"confirmed. Read it, and repeat the command."},
	sw.NoTopics:          {"NO_TOPICS", "The link has no mirror topics."},
	sw.NoTopicsOfTwo:     {"NO_TOPICS", "The link has no mirror topics here. Run the command on the cluster that is to become live."},
	sw.NoPlannedFailover: {"SOURCE_DOWN", "The source does not answer, so a switch without loss is not possible: {{.Sentence}}"},
	sw.NotWithoutLoss:    {"TOPIC_REFUSED", "The source may not give the last records of {{.List}}, so a switch without loss is not possible."},
	sw.NamesInUse: {"TOPIC_NOT_MIRRORED", "These topics are no copies of the source's topics with their names, so applications would miss their " +
		"records: {{.List}}. If nobody uses them here, delete them. If they are meant to differ, " +
		"{{.Use `ACKNOWLEDGE` (print `TOPIC_NOT_MIRRORED:` .Name)}}."},
	sw.SkipsUnread: {"UNREAD_NOT_MIRRORED", "These groups would skip {{.Number `offset`}} from before the start of the mirror topics: {{.List}}. " +
		"Let them catch up on the source."},
	sw.FenceUnknown:       {"NOT_COMPARED", "The source has not said whether it can be fenced: {{.Sentence}}"},
	sw.NoAnswer:           {"SOURCE_DOWN", "The source does not answer: {{.Sentence}}"},
	sw.OtherSilent:        {"SOURCE_DOWN", "The other cluster does not answer: {{.Sentence}}"},
	sw.CannotCompare:      {"NOT_COMPARED", "The source cannot be compared with this cluster: {{.Sentence}}"},
	sw.TopicRefused:       {"TOPIC_REFUSED", "{{.Sentence}}"},
	sw.CannotWrite:        {"CANNOT_WRITE", "This cluster cannot store new records, so it does not fence the source. Repair its storage. {{.Sentence}}"},
	sw.LinkPaused:         {"LINK_PAUSED", "The link is paused, so it cannot catch up."},
	sw.TopicsPaused:       {"TOPIC_PAUSED", "These topics are paused, so they cannot catch up: {{.List}}."},
	sw.FailbackFinishing:  {"RETURNING", "A failback is about to finish."},
	sw.StillFailingOver:   {"FAILING_OVER", "The link is still failing over."},
	sw.RestoreUnconfirmed: {"RESTORE_NOT_CONFIRMED", "The link cannot change its source: {{.Text}}."},
	sw.RPOExceeded: {"RPO_EXCEEDED", "The RPO is {{.Duration}}, and --max-rpo allows {{.Millis}}. The RPO includes the time since the source last " +
		"answered."},
	sw.NoCheckpoint:   {"NO_EARLIER_STATE", "No topic can go back to that time. 'hawser mirror describe' shows the recovery window of a topic."},
	sw.NoEarlierState: {"NO_EARLIER_STATE", "The topics cannot go back to that time. {{.Sentence}}"},
	sw.TooLateToCancel: {"SWITCHED", "It is too late to cancel, because topics may accept writes on their new cluster. Let the switch finish. If the " +
		"source is gone, run 'hawser link failover --accept-loss'."},
	sw.RunOnOldSource: {"WRONG_CLUSTER", "This cluster has taken over. Between two hawser clusters, run 'hawser link failback' on the old source."},
	sw.LeadsHere: {"WRONG_CLUSTER", "The address of the source leads to this cluster, or to one without an ID. Check bootstrap.servers of the " +
		"link."},
	sw.MirrorsOldCluster: {"WRONG_CLUSTER", "Cluster {{.Text}} answers at the address of the source, but these topics still mirror the old cluster: " +
		"{{.List}}. Fail the link over first."},
	sw.OtherCluster:  {"NEEDS_CLUSTER_ID", "Cluster {{.List}} answers at the address of the source, which was cluster {{.Text}}."},
	sw.NeedsMethod:   {"NEEDS_METHOD", "{{.Sentence}}"},
	sw.CreatedOnBoth: {"NEEDS_METHOD", "These topics were created here during the outage, and the source has others with their names: {{.List}}."},
	sw.NamesTaken:    {"NEEDS_METHOD", "The new cluster has other topics with these names: {{.List}}."},
	sw.FalseAlarm: {"FALSE_ALARM", "No record was written here since the failover, but the source has new ones in {{.Count `topic`}}: {{.List}}. A " +
		"failback would give the source the older state of this cluster."},
	sw.LoginRefused:     {"NEEDS_CREDENTIALS", "The source refuses the credentials: {{.Sentence}}"},
	sw.LacksPermissions: {"NEEDS_CREDENTIALS", "The credentials lack permissions on the source: {{.Text}}."},
	sw.MayNotDelete:     {"NEEDS_CREDENTIALS", "The credentials may not delete these topics on the source: {{.List}}."},
	sw.MayNotReadAccess: {"NEEDS_CREDENTIALS", "The credentials may not read the ACLs and quotas of the source. They need DESCRIBE and DESCRIBE_CONFIGS " +
		"on the cluster."},
	sw.MayNotChangeACLs:   {"NEEDS_CREDENTIALS", "The credentials may not change the ACLs of the source."},
	sw.MayNotChangeQuotas: {"NEEDS_CREDENTIALS", "The credentials may not change the client quotas of the source."},
	sw.NeedsPasswords: {"NEEDS_PASSWORDS", "Hawser cannot copy passwords, and the source lacks the changes of {{.Count `user`}}: {{.First 50}}. " +
		"Create, change or delete them there.{{if .Yes}} The switch then needs --passwords-set.{{end}}"},
	sw.SchemasBlocked: {"SCHEMAS_PENDING", "The schemas must return before the records, but {{.Text}}."},
}
