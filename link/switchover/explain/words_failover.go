package explain

import sw "github.com/hawserio/hawser/link/state/switching"

// The plan of a failover.
var failoverWords = map[sw.Kind]words{
	sw.StillLive:      {"", "This cluster is still live. The switch to the source is given up, and all topics accept writes."},
	sw.LiveAlready:    {"", "This cluster is live already."},
	sw.OpeningAlready: {"", "The failover is decided, and the topics are being opened."},
	sw.MovedOneByOne:  {"", "Commands for single topics have failed over all topics already."},
	sw.LosesNothing: {"", "The source answers, and all of its logs can be read to their ends, so no record is lost" +
		"{{if .Names}} in the mirrored topics{{end}}{{if .Yes}} if its producers stay stopped{{end}}."},
	sw.LosesSome:          {"", "The source answers. Only {{.Count `topic`}} can lose records: {{.List}}."},
	sw.SourceUnusable:     {"", "The link cannot use its source."},
	sw.SourceSilent:       {"", "The source does not answer."},
	sw.AtRiskSinceOpening: {"", "Records that the source has accepted since it was opened may be lost."},
	sw.NothingMirrors:     {"", "No topic mirrors the source any more."},
	sw.Fences:             {"Fence", "the source with ACLs. Its producers then get errors of authorization"},
	sw.FencesLater:        {"Fence", "the source with ACLs once it can be reached{{if not .Yes}}, if it has an authorizer{{end}}"},
	sw.Pauses:             {"Pause", "all writes for at most {{.Duration}}. If the topics cannot open by then, hawser lifts the fence"},
	sw.Promotes:           {"Promote", "{{.Count `topic`}}, with the last records and group offsets"},
	sw.Reverses:           {"Reverse", "{{.Count `topic`}}. The other cluster then mirrors them"},
	sw.Opens:              {"Open", "{{.Count `topic`}} for writes"},
	sw.OpensFailed:        {"Open", "{{.Count `topic`}} that the source has lost, or whose mirroring has failed: {{.List}}"},
	sw.OpensUnstoppable: {"Open", "{{.Count `topic`}} whose writers a fence may not stop: {{.List}}. Their later records " +
		"stay on the source"},
	sw.OpensDamaged: {"Open", "{{.Count `topic`}} with a gap, because the source cannot give all records of {{.Number `partition`}}: {{.List}}. " +
		"Groups can repeat their last work"},
	sw.Rewinds: {"Rewind", "{{.Count `topic`}} and the group offsets to {{.Date}}. That moves the records of {{.Number `offset`}} to quarantine " +
		"topics"},
	sw.KeepsWhole: {"Keep", "transactions whole{{if .Names}}, except as the warning says{{end}}{{if .Yes}}. That moves the records of {{.Number `offset`}} to quarantine topics{{end}}"},
	sw.LeftClientsMove: {"", "The link's bootstrap address will lead here, where these topics stay read-only: {{.List}}. Give their clients the " +
		"addresses of the source."},
	sw.KeepsMirroring: {"Leave", "{{.Count `topic`}} on the source, without a fence: {{.List}}"},
	sw.MirrorsFirst:   {"Mirror", "{{.Count `topic`}} first: {{.List}}"},
	sw.Misses:         {"Miss", "{{.Count `topic`}} that only the source has: {{.List}}. Producers cannot create them here"},
	sw.Restarts: {"Restart", "all producers{{if .Names}}, and the consumers of {{.Count `group`}} ({{.List}}),{{else}} and consumers{{end}} with " +
		"{{.Address}}. Running clients do not leave a Kafka that is alive"},
	sw.RestartsOfTwo: {"Restart", "the clients of the other cluster with {{.Address}}, unless its link redirects them"},
	sw.RestartsAll:   {"Restart", "all producers and consumers with {{.HereAddress}}{{if .Names}}. These groups were active: {{.First 20}}{{end}}"},
	sw.SendsClients:  {"Send", "the clients of the link's bootstrap address here. Restart those that the status then shows as missing or left behind, with {{.HereAddress}}"},
	sw.OpensRegistry: {"Open", "the schema registry {{.Text}} for new schemas. Give applications its URL"},
	sw.CannotFence: {"", "The source cannot be fenced. {{.Why}} Stop its producers: the switch waits until they are quiet, and their later records " +
		"stay there."},
	sw.FenceDeclined:       {"", "The failover had --no-fence."},
	sw.NoAuthorizer:        {"", "It has no authorizer."},
	sw.NoController:        {"", "Its controller does not answer. Hawser sets the fence when the controller is back."},
	sw.FenceDenied:         {"", "A fence needs credentials with ALTER and DESCRIBE on that cluster (--admin-config)."},
	sw.FenceLoginFails:     {"", "Hawser cannot use its credentials for a fence: {{.Sentence}}"},
	sw.FenceNeedsPrincipal: {"", "{{.Sentence}} Name the link's user with --principal."},
	sw.SourceMayLive:       {"", "The source may still be live: {{.Sentence}} Make sure that no producer writes there."},
	sw.NoGap: {"", "The link has no failover.offset.gap. If the source has unmirrored records, a failback must create their topics again or " +
		"change offsets."},
	sw.MayTear:           {"", "The last transactions of {{.List}} can be committed in only some partitions. {{.Why}}"},
	sw.TornAsked:         {"", "The failover has --keep-torn."},
	sw.NoTransactionSync: {"", "The link has no transaction.sync.enable, so exactly-once applications can repeat their last output."},
	sw.NoTransactionLog: {"", "The link has no copy of the source's internal topics, so the failover removes no transaction. Exactly-once " +
		"applications can repeat their last output."},
	sw.Unproven:     {"", "Hawser cannot prove that every transaction stays whole. {{.Text}}"},
	sw.TornAfterAll: {"", "Transactions could not be kept whole after all: {{.Sentence}}"},
	sw.StaysPresent: {"", "Hawser has no state of that time for {{.Count `topic`}}. These keep all of their records: {{.List}}."},
	sw.MissesTooMany: {"", "Hawser keeps producers from creating only the first {{.Number `missing topic`}}. Turn off auto.create.topics.enable on " +
		"this cluster."},
	sw.RegistryBehind: {"", "That registry may lack the newest schemas. {{.Sentence}}"},
	sw.RegistryClosed: {"", "Schema sync is off, so the registry {{.Text}} may stay in the mode IMPORT, which refuses producers. To open it, set " +
		"schema.sync.enable=true."},
	sw.GroupsAhead: {"", "These groups are {{.Number `offset`}} further here than on the source, and keep that position: {{.List}}. If that was " +
		"only a test, their consumers skip those records. Then reset the offsets on this cluster before they start."},
	sw.AheadUnknown:  {"", "Hawser cannot tell whether groups have read further here than on the source. {{.Sentence}}"},
	sw.CheckHasFound: {"", "The last check of the link has found {{.List}}. 'hawser link check' says what that costs."},
	sw.NotStored:     {"", "The topics fail over without a fence and a report. {{.Sentence}}"},
}
