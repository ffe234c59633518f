package explain

import sw "github.com/hawserio/hawser/link/state/switching"

// What applications find on one cluster, but not on the other.
var differenceWords = map[sw.Kind]words{
	sw.DropsGroups: {"Delete", "the offsets of {{.Count `group`}} that the source no longer has: {{.First 20}}"},
	sw.GroupsStay: {"", "The source lacks the offsets of some groups, and may have lost them, so they stay here. If a group was deleted in order " +
		"to start again, run its command: {{.First 20}}."},
	sw.GroupsGoBack: {"", "These groups continue where the source has lost records, so they can get some twice: {{.First 20}}."},
	sw.GroupsDoubtful: {"", "These groups keep commits with an old leader epoch. Some clients always commit one. Otherwise, " +
		"the source has lost records, and they skip newer ones: {{.First 20}}."},
	sw.GroupsBeyond: {"", "These groups have committed beyond the end of the source, so it may have lost records. They continue at the end, and " +
		"skip any newer ones: {{.First 20}}."},
	sw.GroupsUnsynced: {"", "The link does not sync these groups, so they do not continue where they are on the source: {{.First 20}}. To sync " +
		"them, first run '{{.Run `update` `--sync-groups` `*`}}'."},
	sw.TablesIncomplete: {"", "These compacted topics begin later than their sources, so they lack older keys: {{.List}}. To get those, first mirror " +
		"them again from the earliest offset."},
	sw.ConfigsDiffer: {"", "These configs stay different, because the link does not sync them: {{.List}}. 'hawser topic update' changes them " +
		"afterwards."},
	sw.PositionsOutside: {"", "These programs keep state outside of Kafka, which can be ahead of the mirrored records: {{.First 20}}. " +
		"docs/failover.md#state-outside-of-kafka has the remedies."},
	sw.KeepsGroupsThere: {"", "These groups were deleted only on this cluster, so they continue from their old offsets on the source: {{.First 20}}. " +
		"Delete them there too if they must start again."},
}
