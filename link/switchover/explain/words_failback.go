package explain

import sw "github.com/hawserio/hawser/link/state/switching"

// The plans of a failback, and of a cancellation.
var failbackWords = map[sw.Kind]words{
	sw.Returns:           {"", "The failback returns {{.Count `topic`}} to the source.{{if .N}} It copies about {{.Number `record`}}.{{end}}"},
	sw.SourceLiveAlready: {"", "The source is live already."},
	sw.SwitchingAlready:  {"", "The topics are switching to the source."},
	sw.Accepts:           {"Accept", "cluster {{.List}} as the source, in the place of cluster {{.Text}}"},
	sw.Continues:         {"Continue", "the copy of {{.Count `topic`}}: {{.List}}"},
	sw.KeepsOffsets:      {"Return", "{{.Count `topic`}} at the same offsets: {{.List}}"},
	sw.Creates:           {"Create", "{{.Count `topic`}} that the source lacks: {{.List}}"},
	sw.Recreates:         {"Recreate", "{{.Count `topic`}}: {{.List}}. That saves the records that only the source has, and DELETES its topics"},
	sw.Appends:           {"Append", "to {{.Count `topic`}}, at other offsets: {{.List}}"},
	sw.ChangesTopics:     {"Change", "the configs or partitions of {{.Count `topic`}}: {{.List}}"},
	sw.KeepsUnrelated: {"Keep", "up to {{.Number `record`}} that the source has in other topics of the same name: {{.List}}. Groups of this " +
		"cluster can skip them, and no repair offers them"},
	sw.KeepsUnmirrored: {"Keep", "up to {{.Number `unmirrored record`}} in {{.Count `topic`}}: {{.List}}. Consumer groups that have gone on here skip " +
		"them. Other readers get them, and also what was written again here"},
	sw.KeepsRepaired: {"Keep", "up to {{.Number `unmirrored record`}} in {{.Count `topic`}}: {{.List}}. The repair has dealt with them. A new reader of a " +
		"whole topic gets them, and also what was written again here, by a repair or by an application"},
	sw.Repairs: {"Repair", "{{.Number `key`}} of those in {{.Count `topic`}}, to the values of this cluster: {{.List}}. That undoes what " +
		"producers have written there since. Quarantine topics keep it for a repair"},
	sw.AppendsLost: {"Restore", "up to {{.Number `mirrored record`}} that the source has lost in {{.Count `topic`}}: {{.List}}"},
	sw.KeepsTransactions: {"Keep", "about {{.Number `record`}} of transactions that only the source has committed, in {{.Count `topic`}}: {{.List}}. " +
		"If applications have repeated them, a reader of the whole history sees duplicates"},
	sw.RemovesMembers: {"Remove", "the old members of {{.Count `group`}} on the source: {{.List}}. If they join again, the failback waits until they stop"},
	sw.Fills:          {"Fill", "up to {{.Number `unused offset`}}, such as those of the gap, with transaction markers. That takes about {{.Duration}}"},
	sw.Cleans: {"Clean", "{{.Count `topic`}} of the fillers that use up their holes: {{.List}}. For that, hawser turns on compaction and new " +
		"segments, and keeps consumers out if it can lock"},
	sw.Commits:        {"Commit", "the offsets of {{.Count `group`}}: {{.List}}"},
	sw.CreatesStreams: {"Create", "{{.Count `streams group`}} that the source lacks: {{.List}}"},
	sw.CreatesLog:     {"Create", "{{.Text}}"},
	sw.ChangesGroups:  {"Change", "the configs of {{.Count `group`}}: {{.List}}"},
	sw.Locks:          {"Lock", "the source's topics with ACLs until the switch"},
	sw.Leaves:         {"Leave", "{{.Count `topic`}} on this cluster: {{.List}}"},
	sw.LeavesOwn:      {"Leave", "{{.Count `topic`}} that only this cluster had before the outage: {{.List}}. 'hawser push create' copies a topic"},
	sw.Deletes:        {"Delete", "{{.Count `topic`}} on the source, with all records: {{.List}}"},
	sw.MirrorsDeleted: {"Mirror", "{{.Count `topic`}} again that you deleted here: {{.List}}. --delete NAME deletes one on the source instead"},
	sw.Grants:         {"Grant", "{{.Number `ACL`}} of {{.List}}"},
	sw.Revokes:        {"Revoke", "{{.Number `ACL`}} of {{.List}}"},
	sw.SetsQuotas:     {"Set", "{{.Count `client quota`}}: {{.List}}"},
	sw.Trusts:         {"Trust", "that you have changed {{.Count `user`}} on the source: {{.List}}"},
	sw.PausesFailback: {"Pause", "all writes for the switch. If the source does not have everything after {{.Duration}}, this cluster accepts writes " +
		"again"},
	sw.QuotedLine: {"", "{{.Text}}"},
	sw.CannotLock: {"", "Keep producers away from the source until the switch. Without an authorizer, it cannot be locked, and one foreign " +
		"record ends the copy of its topic."},
	sw.ClientsStay: {"", "Clients of the bootstrap address stay here while topics do. To move them, run 'hawser link switch --to source' afterwards."},
	sw.ACLsStay:    {"", "{{.Counted `ACL was` `ACLs were`}} created or deleted here, but {{.Text}}: {{.First 3}}."},
	sw.ACLsLost:    {"", "{{.Counted `ACL was` `ACLs were`}} deleted only on the source, and will be deleted here too: {{.First 3}}."},
	sw.ACLsKept:    {"", "These ACLs were deleted here, but stay on the source, because hawser uses them there: {{.First 3}}."},
	sw.AccessUnrecorded: {"", "The failover has not recorded the ACLs and users. If you have deleted ACLs or changed users here since, do the same on " +
		"the source."},
	sw.QuotasStay:         {"", "Client quotas were changed here, but {{.Text}}: {{.List}}."},
	sw.UsersUnknown:       {"", "The users of the source cannot be read, so check that your applications can log in there: {{.Sentence}}"},
	sw.UsersLacking:       {"", "The source still has no SCRAM credentials for {{.List}}. Unless they log in there in another way, they are locked out."},
	sw.Accepted:           {"", "The link has accepted cluster {{.List}} as its source."},
	sw.NotDeleted:         {"", "The source has refused a deletion. {{.Sentence}}"},
	sw.CreatedInSwitch:    {"", "These topics were created during the switch, and stay on this cluster: {{.List}}."},
	sw.TakesBack:          {"", "The failback returns {{.Number `topic`}} to this cluster."},
	sw.ReversingAlready:   {"", "The topics are being reversed."},
	sw.StandbyAlready:     {"", "This cluster is the standby, and the source is live. To swap them, run 'hawser link failover'."},
	sw.RestoresTopics:     {"Restore", "{{.Count `topic`}} from the other cluster: {{.List}}"},
	sw.Saves:              {"Save", "{{.Number `record`}} that only this cluster has, in quarantine topics"},
	sw.MirrorsNew:         {"Mirror", "{{.Count `topic`}} that only the other cluster has: {{.List}}"},
	sw.ReversesLater:      {"Reverse", "{{.Number `topic`}} when they have caught up. The other cluster then mirrors them"},
	sw.AccessOfTwo:        {"", "Passwords do not return. ACLs, quotas and group offsets return only as far as the link of this cluster syncs them."},
	sw.FailoverCanceled:   {"", "The failover is canceled. The source stays live, and its fences are lifted."},
	sw.FailbackCanceled:   {"", "The failback is canceled. This cluster stays live."},
	sw.TakeBackCanceled:   {"", "The topics stay mirror topics of the other cluster."},
	sw.NothingToCancel:    {"", "The link has no failover or failback to cancel."},
	sw.NoFailbackToCancel: {"", "The link has no failback to cancel."},
	sw.UndoesConfigs:      {"Restore", "the configs and ACLs of {{.Count `topic`}} on the source: {{.List}}. The copied records stay there"},
	sw.DeletesCopies:      {"Delete", "the copies of {{.Count `topic`}} instead, because consumers would get their fillers: {{.List}}"},
	sw.IncompleteCopies:   {"", "The source has only an incomplete copy of {{.List}}. The next failback creates these topics again."},
}
