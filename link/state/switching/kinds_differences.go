package switching

// What applications find on one cluster, but not on the other.
var (
	DropsGroups = kind("Delete", "the offsets of {{.Count `group`}} that the source no longer has: {{.First 20}}")
	GroupsStay  = kind("", "The source lacks the offsets of some groups, and may have lost them, so this cluster keeps them. If a group was deleted in order "+
		"to start again, run its command: {{.First 20}}.")
	GroupsGoBack   = kind("", "These groups continue where the source may have lost records, so they can get some twice: {{.First 20}}.")
	GroupsDoubtful = kind("", "These groups keep commits with an old leader epoch. Some clients always commit one. Otherwise, "+
		"the source has lost records, and they skip newer ones: {{.First 20}}.")
	GroupsBeyond = kind("", "These groups have committed beyond the end of the source, so it may have lost records. They continue at the end, and "+
		"skip any newer ones: {{.First 20}}.")
	GroupsUnsynced = kind("", "The link does not sync these groups, so they do not continue where they are on the source: {{.First 20}}. To sync "+
		"them, first run '{{.Run `update` `--sync-groups` `*`}}'.")
	TablesIncomplete = kind("", "These compacted topics begin later than their sources, so they lack older keys: {{.List}}. To get those, first mirror "+
		"them again from the earliest offset.")
	ConfigsDiffer = kind("", "These configs stay different, because the link does not sync them: {{.List}}. 'hawser topic update' changes them "+
		"afterwards.")
	PositionsOutside = kind("", "These programs keep state outside of Kafka, which can be ahead of the mirrored records: {{.First 20}}. "+
		"docs/failover.md#state-outside-of-kafka has the remedies.")
	DropsGroupsThere = kind("Delete", "the offsets of {{.Count `group`}} on the source, as on this cluster, unless the source has later commits: "+
		"{{.First 20}}")
)
