package explain

import sw "github.com/hawserio/hawser/link/state/switching"

// Why a step waits, or was given up.
var stepWords = map[sw.Kind]words{
	sw.Quoted:       {"", "{{.Sentence}}"},
	sw.CatchingUp:   {"", "{{.Counted `topic is` `topics are`}} catching up: {{.List}}."},
	sw.NoLeaderHere: {"", "Partitions of these topics have no leader on this cluster: {{.List}}."},
	sw.FencePending: {"", "The fence is not in effect yet for {{.List}}. {{.Sentence}}"},
	sw.FenceRefused: {"", "The source has refused the fence. {{.Sentence}}"},
	sw.TopicGone:    {"", "The source has lost these topics since the plan, or their mirroring has failed: {{.List}}."},
	sw.EndsUnknown:  {"", "The source cannot give the last records of {{.List}}. {{.Sentence}}"},
	sw.StillWritten: {"", "The source has not been quiet for promote.quiet.ms in {{.List}}. Stop the producers of these topics. A fence does not " +
		"stop super users."},
	sw.RecordsLeft:       {"", "Hawser waits for the last records of {{.List}}."},
	sw.TransactionOpen:   {"", "A transaction is open on the source in {{.List}}. It ends when its producer stops, or at its timeout."},
	sw.SyncTooSlow:       {"", "One sync of all groups and configs takes more than half of the pause of {{.Duration}}."},
	sw.TookTooLong:       {"", "The last records and group offsets were not copied within {{.Duration}}."},
	sw.EndedByFailover:   {"", "A failover has ended it."},
	sw.FailbackEnded:     {"", "The failback has ended for {{.List}}, so no topic switches."},
	sw.TopicDidNotFinish: {"", "Topic '{{.Name}}' could not finish. {{.Text}}"},
	sw.TopicsTooSlow:     {"", "{{.List}} had not finished after {{.Duration}}."},
	sw.AccessPending:     {"", "Not all brokers of the source have the ACLs and quotas yet. {{.Sentence}}"},
	sw.FenceLifting:      {"", "The fence on {{.List}} is not lifted yet. {{.Sentence}}"},
}
