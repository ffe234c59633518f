package explain

import (
	"github.com/hawserio/hawser/link/state/loss"
	sw "github.com/hawserio/hawser/link/state/switching"
)

const (
	// The command that deletes the last copy comes last.
	undoDeletion = "{{if not .Time.IsZero}} To undo a deletion, {{.Use `REPAIR_TOPICS` .OnlyTopic}}. If it was meant, " +
		"{{.Do `FOLLOW_TOPICS` .OnlyTopic}} deletes the copy now.{{end}}"
	keptTopics = "This cluster keeps {{.Records}} in {{.Some .Damage.Quarantines}} {{.Kept}}" + undoDeletion
)

// A source that answers, but is damaged.
var damageWords = map[sw.Kind]words{
	sw.IsDamaged: {"", "The source{{.SourceLabel}} answers, but {{if .Yes}}lacks what only this cluster{{.HereLabel}} has now{{else}}does not work " +
		"completely. Correct that there, or fail over{{end}}."},
	sw.LostRecords: {string(loss.RecordsLost), "The source has lost {{.Records}} of {{.List}}. They stay in {{.Some .Damage.Quarantines}} until " +
		"{{.Do `REPAIR`}} gives them to the live cluster, or you give them up."},
	sw.DeletedMost: {string(loss.MassDeletion), "The source has deleted most of its topics, records or ACLs at once. Nothing expires meanwhile. " +
		"{{.Do `FAIL_OVER`}} would continue with them here."},
	sw.LostOffsets: {string(loss.OffsetsLost), "The source has lost offsets of groups, so their consumers there start as auto.offset.reset says. " +
		"Stop them, because their next commits replace the offsets that this cluster keeps. {{.Do `FAIL_OVER`}} would continue with those here."},
	sw.HaltedPartitions: {string(loss.PartitionHalted), "The source has lost {{.Records}} of {{.List}}, too many for a second copy. Mirroring of " +
		"{{.Partitions}} continues when the topic was compared with the source and set aside."},
	sw.ReplacedTopics: {string(loss.TopicReplaced), "The source has deleted {{.List}}, and created it again. " + keptTopics},
	sw.DeletedTopics:  {string(loss.TopicDeleted), "The source has deleted {{.Count `topic`}}: {{.List}}. " + keptTopics},
	sw.DeletedRecords: {string(loss.RecordsDeleted), "The source {{if .Damage.Records}}has deleted {{.Records}}{{else}}removes records{{end}} of " +
		"{{.List}} before their time{{with .Configs}}, by {{.}}{{end}}. Within their old retention, this cluster keeps them {{.Kept}}" + undoDeletion},
	sw.RemovedACLs:  {string(loss.ACLsRemoved), "The source has removed {{.ACLs}}. {{.Do `PLAN_FOLLOW`}} lists them {{.Kept}}"},
	sw.ACLSyncWaits: {string(loss.SyncWaits), "ACL sync waits until the loss is repaired or given up. The source lacks {{.ACLs}}, still in effect here."},
	sw.LacksLeaders: {string(loss.NoLeader), "The source has no leader for {{.Partitions}} of {{.List}}."},
	sw.LacksReplicas: {string(loss.UnderMinISR), "The source has fewer replicas than min.insync.replicas for {{.Partitions}} of {{.List}}. It refuses " +
		"acks=all there, and may hide other records from the link."},
	sw.LacksController: {string(loss.NoController), "The source has no controller, so it can neither elect leaders nor store a fence."},

	sw.KeepsDeleted: {"Keep", "{{if .Damage.Records}}{{.Records}}{{else}}the records{{end}} that the source deletes early in {{.List}}" +
		"{{with .Configs}}, and the configs from before {{.}}{{end}}"},
	sw.HidesDeleted: {"Hide", "{{.Records}} that the source has deleted early in {{.List}}. {{.Do `REPAIR_TOPICS` .OnlyTopic}} can bring " +
		"them back"},
	sw.BringsBack:          {"Restore", "{{.Count `topic`}} from quarantine, with configs and group offsets: {{.List}}"},
	sw.SetsSuccessorsAside: {"Keep", "the newer topics with these names in quarantine: {{.List}}"},
	sw.RewindsReturning:    {"Rewind", "the restored topics to {{.Date}}. Their later records go to quarantine topics"},
	sw.KeepsLost:           {"Keep", "{{.Records}} that the source has lost in {{.List}}, instead of its newer ones"},
	sw.KeepsACLs:           {"Keep", "{{.ACLs}}, which the source lacks"},
	sw.RestoresACLs:        {"Restore", "{{.ACLs}}, which the source has removed: {{.SomeACLs}}"},
}

func (v view) Some(names []string) string { return List(names) }
func (v view) Records() string            { return loss.Records(v.Damage.Records) }
func (v view) Configs() string            { return loss.Configs(v.Damage.Configs) }
func (v view) Partitions() string         { return Count(v.Damage.Partitions, "partition") }

func (v view) ACLs() string {
	return Count(len(v.Damage.ACLs), "ACL") + " of " + List(v.Damage.Principals)
}

func (v view) SomeACLs() string {
	var list []string
	for _, a := range v.Damage.ACLs {
		list = append(list, a.String())
	}
	return List(list)
}

// Kept ends a sentence with the time for which this cluster keeps something.
func (v view) Kept() string {
	if v.Time.IsZero() {
		return "until you decide."
	}
	text := "until " + v.Date() + " at least."
	if len(v.Damage.Short) > 0 {
		text += " For lack of space, those of " + List(v.Damage.Short) + " go early."
	}
	if len(v.Damage.Waiting) > 0 {
		text += " Those of " + List(v.Damage.Waiting) + " stay until you decide."
	}
	return text
}

// OnlyTopic is empty if the note has several. A person must choose among them.
func (v view) OnlyTopic() string {
	if len(v.Names) != 1 {
		return ""
	}
	return v.Name()
}
