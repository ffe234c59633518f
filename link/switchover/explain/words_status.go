package explain

import sw "github.com/hawserio/hawser/link/state/switching"

// The status of a link, and its causes.
var statusWords = map[sw.Kind]words{
	sw.LeavesUnselected: {"", "Its filters leave out {{.Number `topic`}}."},
	sw.IsProtected:      {"", "The source{{.SourceLabel}} is live. This cluster{{.HereLabel}} mirrors {{.Number `topic`}}, with an RPO of {{.Duration}}."},
	sw.IsNotProtected: {"", "The source{{.SourceLabel}} is live, but applications could not continue here. This cluster{{.HereLabel}} mirrors " +
		"{{.Number `topic`}}."},
	sw.IsDown: {"", "The source{{.SourceLabel}} has not answered{{if .Span}} for {{.Duration}}{{end}}. Hawser cannot tell a dead source from a cut line. " +
		"If your applications cannot reach it either, fail over to this cluster{{.HereLabel}}."},
	sw.IsFailingOver:  {"", "{{.N}} of {{.Count `topic`}} accept writes here{{.HereLabel}}."},
	sw.IsFailedOver:   {"", "This cluster{{.HereLabel}} is live, with {{.Number `topic`}} and no standby."},
	sw.IsFenced:       {"", "The source is fenced{{if .Yes}} for {{.N}} of them{{end}}."},
	sw.CompactionHeld: {"", "Compaction waits until {{.Date}}, or until a partition has grown by {{.Size}}."},
	sw.ComparesSource: {"", "The source answers again. Hawser compares the two clusters, and names the next step in a few seconds."},
	sw.IsSplit:        {"", "{{.N}} of {{.Count `topic`}} accept writes here{{.HereLabel}}, and the others on the source{{.SourceLabel}}."},
	sw.IsCopying:      {"", "This cluster{{.HereLabel}} is live. The source{{.SourceLabel}} has caught up with {{.N}} of {{.Count `topic`}}."},
	sw.IsPrepared:     {"", "This cluster{{.HereLabel}} is live. The source{{.SourceLabel}} keeps up with its {{.Number `topic`}}."},
	sw.IsSwitching:    {"", "The topics are read-only. Complete on the source{{.SourceLabel}}: {{.N}} of {{len .Names}}."},
	sw.IsOpening:      {"", "The source{{.SourceLabel}} is live again. Topics that mirror it: {{.N}} of {{len .Names}}."},
	sw.IsRestoring:    {"", "The other cluster{{.SourceLabel}} is live. {{.N}} of {{.Count `topic`}} follow it."},
	sw.IsReversing:    {"", "{{.N}} of {{.Count `topic`}} accept writes here{{.HereLabel}} again."},
	sw.IsAloneOfTwo:   {"", "This cluster{{.HereLabel}} is live, with {{.Number `topic`}} and no complete standby."},
	sw.IsLiveOfTwo:    {"", "This cluster{{.HereLabel}} is live. The other cluster{{.SourceLabel}} mirrors its {{.Number `topic`}}."},
	sw.IsDeserted:     {"", "The other cluster{{.SourceLabel}} mirrors no topic of this one{{.HereLabel}}."},
	sw.AtRisk:         {"AT_RISK", "Records that the source has accepted since {{.Date}} may be lost."},
	sw.RiskUnknown: {"AT_RISK", "It is unknown which records would be lost, because some topics have not caught up since they were created or this " +
		"broker started."},
	sw.Down:           {"SOURCE_DOWN", "{{.Silence}}."},
	sw.DownInFailover: {"SOURCE_DOWN", "{{.Silence}}, so a switch without loss cannot finish. {{.Why}}"},
	sw.DownInOutage:   {"SOURCE_DOWN", "{{.Silence}}. When it is back, '{{.Run `status`}}' names the next step."},
	sw.DownInCopy:     {"SOURCE_DOWN", "{{.Silence}}. The copy continues when it answers."},
	sw.LostInOpening:  {"SOURCE_LOST_RECORDS", "The failback cannot end, because only this cluster still has all records of {{.List}}."},
	sw.DownInOpening:  {"SOURCE_DOWN", "{{.Silence}}, so no cluster accepts writes. The failback continues when it answers."},
	sw.OtherUnknown:   {"SOURCE_DOWN", "The other cluster has not said which topics it mirrors. {{.Text}}"},
	sw.LinkFails:      {"", "The link cannot use its source: {{.Text}}"},
	sw.Throttled: {"SOURCE_THROTTLES", "A quota of the source delays the link. If the link falls behind, raise request_percentage or " +
		"consumer_byte_rate of its user there."},
	sw.LogsHidden:    {"TRANSACTION_LOG_HIDDEN", "The source does not show {{.List}}. So an emergency failover cannot keep the last transactions whole."},
	sw.NotChecked:    {"CHECK_RUNNING", "The link has not compared both clusters yet."},
	sw.CheckingAgain: {"CHECK_RUNNING", "The link is comparing both clusters again."},
	sw.Found:         {"", "{{if .Names}}{{.List}}: {{end}}{{.Text}} {{.Why}}"},
	sw.FoundAlike:    {"", "The check has similar findings for {{.List}}."},
	sw.FoundMore:     {"MORE", "The check has more errors: {{.List}}."},
	sw.NotMirrored:   {"TOPIC_NOT_MIRRORED", "{{.Text}}"},
	sw.TopicProblem:  {"TOPIC_PROBLEM", "{{.Text}}"},
	sw.Behind:        {"MIRROR_BEHIND", "{{.Counted `topic has` `topics have`}} not caught up within the last minute: {{.List}}."},
	sw.OnlyOnSource:  {"TOPIC_NOT_MIRRORED", "Only the source has {{.Count `topic`}}: {{.List}}."},
	sw.OtherLacks: {"TOPIC_NOT_MIRRORED", "The other cluster does not mirror {{.List}}.{{if .Yes}} To return, " +
		"{{.FailBackThere}}.{{end}}"},
	sw.OtherMayBeLive:  {"TOPIC_NOT_MIRRORED", "If it has failed over, stop the applications here, and take the topics back with the next command."},
	sw.OtherNotChecked: {"NOT_CHECKED", "Only the other cluster knows its lag and its logins. Run this command there too."},
	sw.ReturnOnOther:   {"FAILED_OVER", "To return, {{.FailBackThere}}."},
	sw.StillMirrored:   {"LEFT_OUT", "The failover has left {{.Count `topic`}} on the source: {{.List}}. 'hawser mirror failover' opens a single topic."},
	sw.SplitTopics: {"SPLIT", "These accept writes here, and have no standby: {{.List}}. If they have moved for good, " +
		"{{.Use `ACKNOWLEDGE` (print `SPLIT:` .Name)}}."},
	sw.Waiting:         {"WAITING", "{{.Why}}"},
	sw.Blocked:         {"BLOCKED", "{{.Why}}"},
	sw.SwitchUndone:    {"SWITCH_UNDONE", "The last switch was given up, and the topics accept writes here again: {{.Text}}"},
	sw.FailoverGivenUp: {"SWITCH_UNDONE", "The last failover was given up, and the source stays live. {{.Text}}"},
	sw.FenceLeft:       {"FENCE_LEFT", "A fence still denies writes to {{.List}} on the source. {{.Sentence}}"},
	sw.NotFenced:       {"NOT_FENCED", "The source is not fenced, so keep producers away from it. {{.Text}}"},
	sw.NotFencedYet: {"NOT_FENCED", "The source is not fenced yet, so keep producers away from it. {{if .Yes}}Hawser fences it when it answers" +
		"{{if not .N}}, if it has an authorizer{{end}}.{{else}}{{.Sentence}}{{end}}"},
	sw.NotLocked: {"NOT_FENCED", "The source is not locked, so keep producers away from it. One foreign record ends the copy of its topic."},
	sw.Rewound:   {"RECORDS_REWOUND", "The records that --as-of has removed are in {{.List}}. A repair leaves them there."},
	sw.Stranded:  {"RECORDS_STRANDED", "Only the source has up to {{.Number `record`}} of {{.List}}. To get them, {{.Use `REPAIR`}}."},
	sw.CompactionResumed: {"COMPACTION_RESUMED", "Compaction runs again since {{.Date}}. A failback of compacted topics can take longer, or need " +
		"--recreate."},
	sw.UsersChanged:    {"NEEDS_PASSWORDS", "Make the changes of these users on the source too, and then add --passwords-set: {{.List}}."},
	sw.SchemasPending:  {"SCHEMAS_PENDING", "{{.Text}} {{.Why}}"},
	sw.SchemaSyncFails: {"TASK_IN_ERROR", "SchemaSync: {{.Sentence}}"},
}
