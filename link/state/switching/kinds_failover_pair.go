package switching

// The switch of a pair.
var (
	PairKeepsWhole  = kind("", "The standby is a Kafka, and gets only whole transactions. Fail over without --keep-torn.")
	StandbyRefuses  = kind("TOPIC_REFUSED", "The topic cannot become writable on the target. {{.Sentence}}")
	StandbyDiverged = kind("TOPIC_REFUSED", "The standby has records that the source has lost or never had, and lacks all later ones, so a switch without loss "+
		"is not possible: {{.List}}.")
	StandbyNotReady     = kind("TOPIC_REFUSED", "The standby is not ready for {{.List}}. {{.Sentence}}")
	StandbyAwaitsRepair = kind("STANDBY_OVERLAP", "The standby needs a new copy of {{.List}}, which only a repair can begin. {{.UseFirst `REPAIR`}}.")
	PurgeTooLarge       = kind("", "The standby keeps purged records of {{.List}}, and hawser has no room to save them. To delete them, "+
		"{{.Use `FOLLOW_TOPICS` .OnlyTopic}}.")
	OldTopicTooLarge = kind("", "The standby keeps {{.List}} from before the deletion, and hawser has no room to save those records. To restore them, "+
		"{{.Use `REPAIR_TOPICS` .OnlyTopic}}. To delete them, {{.Use `FOLLOW_TOPICS` .OnlyTopic}}.")
	KeepsOwnTopics = kind("STANDBY_OWN_TOPIC", "The second Kafka had these topics of its own, so the link does not copy them to the first one: {{.List}}. "+
		"If they belong to the link, acknowledge STANDBY_OWN_TOPIC with 'hawser link check'.")
	StandbyKeepsMembers = kind("STANDBY_IN_USE", "These groups still have members on the standby, so they cannot get their offsets there: {{.List}}. "+
		"Stop those consumers, and repeat the command.")
	StandbyLosesMembers = kind("", "Hawser removes the old members of {{.List}} on the standby, and waits whether they return.")
	TearsWithClosed     = kind("", "Transactions that have also written to a topic that stays closed are incomplete until it opens: {{.List}}.")
	TearsWithDiverged   = kind("", "The standby has got no records of some topics since they began to differ from the source. So a transaction that has used "+
		"one of them can be incomplete, and a group can have passed input whose output is missing there: {{.List}}.")
	MayKeepDeletedKeys = kind("DELETIONS_MAY_BE_MISSING", "The standby has missed tombstones, so keys that the source has deleted can be back in {{.List}}. "+
		"No repair deletes them again.")
	GapUnknown        = kind("", "Hawser cannot calculate the gap now, and tries again before the topics open. {{.Sentence}}")
	OutputStaysClosed = kind("", "A group that writes to a topic that stays closed can have passed input whose output the target lacks: {{.List}}.")

	StandbyCatchingUp   = kind("", "The target is catching up with {{.Count `topic`}}: {{.List}}.")
	StandbyLacksRecords = kind("", "Hawser gives the target the last records and group offsets of {{.List}}.")
)

const firstCopyUnfinished = "its first copy is not finished. To open it as it is, give it 'hawser mirror failover' afterwards"
