package switching

import "github.com/hawserio/hawser/link/state/loss"

// A source that answers, but is damaged. In the notes about single kinds of damage, Yes says that the link has a Kafka as its standby.
var (
	IsDamaged = kind("", "The source{{.SourceLabel}} answers, but {{if .Yes}}lacks what only this cluster{{.HereLabel}} has now{{else}}does not work "+
		"completely. Correct that there, or fail over{{end}}.")
	LostRecords = kind(string(loss.RecordsLost), "The source has lost {{.Records}} of {{.List}}. They stay in {{.Some .Damage.Quarantines}} until "+
		"{{.Do `REPAIR`}} gives them to the live cluster, or you give them up.")
	DeletedMost = kind(string(loss.MassDeletion), "The source has deleted most of its topics, records or ACLs at once. Nothing expires meanwhile. "+
		"{{.Do `FAIL_OVER`}} would continue with them on {{if .Yes}}the standby{{else}}this cluster{{end}}.")
	LostOffsets = kind(string(loss.OffsetsLost), "The source has lost offsets of groups, so their consumers there start as auto.offset.reset says. "+
		"This cluster keeps those groups where they were, and {{.Do `FAIL_OVER`}} would continue from there.")
	HaltedPartitions = kind(string(loss.PartitionHalted), "The source has lost {{.Records}} of {{.List}}, too many for a second copy. Mirroring of "+
		"{{.Partitions}} continues when the topic was compared with the source and set aside.")
	ReplacedTopics = kind(string(loss.TopicReplaced), "The source has deleted {{.List}}, and created it again. "+keptTopics)
	DeletedTopics  = kind(string(loss.TopicDeleted), "The source has deleted {{.Count `topic`}}: {{.List}}. "+
		"{{if .Yes}}The standby keeps {{if .OnlyTopic}}it{{else}}them{{end}} locked. {{end}}"+keptTopics)
	// After a reversal, the Kafka that has deleted them can be the standby.
	DeletedOnStandby = kind(string(loss.TopicDeleted), "One Kafka has deleted {{.Count `topic`}} while it was live: {{.List}}. The other Kafka keeps "+
		"{{if .OnlyTopic}}it{{else}}them{{end}} locked. "+keptTopics)
	DeletedRecords = kind(string(loss.RecordsDeleted), "The source {{if .Damage.Records}}has deleted {{.Records}}{{else}}removes records{{end}} of "+
		"{{.List}} before their time{{with .Configs}}, by {{.}}{{end}}. Within their old retention, "+
		"{{if .Yes}}the standby{{else}}this cluster{{end}} keeps them {{.Kept}}"+undoDeletion)
	PurgedOnBoth = kind(string(loss.RecordsDeleted), "One Kafka has removed records of {{.List}} before their time, and a switch has repeated that "+
		"on the other Kafka. "+keptTopics)
	RemovedACLs  = kind(string(loss.ACLsRemoved), "The source has removed {{.ACLs}}. {{.Do `PLAN_FOLLOW`}} lists them {{.Kept}}")
	ACLSyncWaits = kind(string(loss.SyncWaits), "ACL sync waits until the loss is repaired or given up. The source lacks {{.ACLs}}, still in effect on "+
		"{{if .Yes}}the standby{{else}}this cluster{{end}}.")
	LacksLeaders  = kind(string(loss.NoLeader), "The source has no leader for {{.Partitions}} of {{.List}}.")
	LacksReplicas = kind(string(loss.UnderMinISR), "The source has fewer replicas than min.insync.replicas for {{.Partitions}} of {{.List}}. It refuses "+
		"acks=all there, and may hide other records from the link.")
	LacksController = kind(string(loss.NoController), "The source has no controller, so it can neither elect leaders nor store a fence.")

	KeepsDeleted = kind("Keep", "{{if .Damage.Records}}{{.Records}}{{else}}the records{{end}} that the source deletes early in {{.List}}"+
		"{{with .Configs}}, and the configs from before {{.}}{{end}}")
	HidesDeleted = kind("Hide", "{{.Records}} that the source has deleted early in {{.List}}. {{.Do `REPAIR_TOPICS` .OnlyTopic}} can "+
		"restore them")
	BringsBack          = kind("Restore", "{{.Count `topic`}} from quarantine, with configs and group offsets: {{.List}}")
	SetsSuccessorsAside = kind("Keep", "the newer topics with these names in quarantine: {{.List}}")
	RewindsReturning    = kind("Rewind", "the restored topics to {{.Date}}. Their later records go to quarantine topics")
	KeepsLost           = kind("Keep", "{{.Records}} that the source has lost in {{.List}}, instead of its newer ones")
	KeepsACLs           = kind("Keep", "{{.ACLs}}, which the source lacks")
	RestoresACLs        = kind("Restore", "{{.ACLs}}, which the source has removed: {{.SomeACLs}}")
)

// The deletions that have not reached the standby of a pair.
var (
	RevivesPurged   = kind("Restore", "{{.Records}} that the source has deleted early in {{.List}}. Consumers can read them again")
	KeepsOldConfigs = kind("Keep", "{{.Configs}} in {{.List}}, because the present configs of the source remove more records")
	KeepsLocked     = kind("Keep", "{{.Count `topic`}} locked that the source has deleted: {{.List}}")
	OpensDeleted    = kind("Restore", "{{.Count `topic`}} that the source has lost in a mass deletion: {{.List}}")
	SavesPurged     = kind("Save", "the purged records of {{.List}} in quarantine, from where {{.Do `REPAIR_TOPICS` .OnlyTopic}} can restore them"+
		"{{if .Yes}}. A topic that needs more than {{.Duration}} for that opens with its purged records and older configs{{end}}")
	RepeatsPurge    = kind("Delete", "{{.Records}} of {{.List}} on the standby, which the source has deleted early")
	RepeatsConfigs  = kind("Set", "{{.Configs}} in {{.List}} on the standby, as on the source")
	SavingPurged    = kind("", "Hawser saves the purged records of {{.List}} before it deletes them on the standby. {{.Sentence}}")
	RepeatsDeletion = kind("Delete", "{{.Count `topic`}} on the standby that the source has deleted: {{.List}}. "+
		"{{.Do `REPAIR_TOPICS` .OnlyTopic}} can restore the records from quarantine"+
		"{{if .Yes}}. A topic stays locked instead if hawser has no room for its older records{{end}}")
	DeletingTopics   = kind("", "The source has deleted {{.List}}. Hawser saves the records, and then repeats that deletion on the standby.")
	OpenedWithPurged = kind("", "These topics have opened with records or configs that the old Kafka had given up: {{.List}}. If the purge or the "+
		"change was meant, repeat it on the live Kafka.")
)

const (
	// The command that deletes the last copy comes last.
	undoDeletion = "{{if not .Time.IsZero}} To undo a deletion, {{.Use `REPAIR_TOPICS` .OnlyTopic}}. If it was meant, and you want to delete " +
		"the copy now, {{.Use `FOLLOW_TOPICS` .OnlyTopic}}.{{end}}"
	keptTopics = "{{if .Damage.IsPartial}}The older records are only on the Kafka that still has the topic. This cluster keeps the newer " +
		"ones{{else}}This cluster keeps {{.Records}}{{end}} in {{.Some .Damage.Quarantines}} {{.Kept}}" + undoDeletion
)
