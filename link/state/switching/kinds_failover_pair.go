package switching

// The switch of a pair.
var (
	PairKeepsWhole  = kind("", "The standby is a Kafka, and gets only whole transactions. Fail over without --keep-torn.")
	StandbyRefuses  = kind("TOPIC_REFUSED", "The topic cannot become writable on the target. {{.Sentence}}")
	StandbyDiverged = kind("TOPIC_REFUSED", "The standby has records that the source has lost or never had, and lacks all later ones, so a switch without loss "+
		"is not possible: {{.List}}.")
	StandbyNotReady     = kind("TOPIC_REFUSED", "The standby is not ready for {{.List}}. {{.Sentence}}")
	StandbyAwaitsRepair = kind("STANDBY_OVERLAP", "The standby needs a new copy of {{.List}}, which only a repair can begin. {{.UseFirst `REPAIR`}}.")
	StandbyHasOwn       = kind("TOPIC_REFUSED", "The standby has topics of its own that the link selects: {{.List}}. The link would copy them to the source, "+
		"and lock them at the failback. Exclude them in --auto-mirror of 'hawser link update'. If they belong to the link, "+
		"acknowledge STANDBY_OWN_TOPIC with 'hawser link check'.")
	TearsWithClosed   = kind("", "Transactions that have also written to a topic that stays closed are incomplete until it opens: {{.List}}.")
	TearsWithDiverged = kind("", "The standby has got no records of some topics since they began to differ from the source. So a transaction that has used "+
		"one of them can be incomplete, and a group can have passed input whose output is missing there: {{.List}}.")
	GapUnknown        = kind("", "Hawser cannot calculate the gap now, and tries again before the topics open. {{.Sentence}}")
	OutputStaysClosed = kind("", "A group that writes to a topic that stays closed can have passed input whose output the target lacks: {{.List}}.")

	StandbyCatchingUp   = kind("", "The target is catching up with {{.Count `topic`}}: {{.List}}.")
	StandbyLacksRecords = kind("", "Hawser gives the target the last records and group offsets of {{.List}}.")
)

const firstCopyUnfinished = "its first copy is not finished. To open it as it is, give it 'hawser mirror failover' afterwards"
