package explain

import (
	"github.com/hawserio/hawser/link/state/loss"
	sw "github.com/hawserio/hawser/link/state/switching"
)

// A source that answers, but is damaged.
var damageWords = map[sw.Kind]words{
	sw.IsDamaged: {"", "The source answers, but {{if .Yes}}lacks what only this cluster has now. A failover keeps that{{else}}does not work " +
		"completely. You can repair it, or fail over{{end}}."},
	sw.LostRecords: {string(loss.RecordsLost), "The source has lost {{.Records}} of {{.List}}. They stay in {{.Some .Damage.Quarantines}} until you " +
		"delete them, also in a failover. 'hawser mirror replay --link {{.Link}}' appends them to the live topics, and says how to include " +
		"compacted ones."},
	sw.HaltedPartitions: {string(loss.PartitionHalted), "The source has lost {{.Records}} of {{.List}}, too many for a second copy. So mirroring has " +
		"stopped in {{.Partitions}}, to keep them there until you decide."},
	sw.ReplacedTopics: {string(loss.TopicReplaced), "The source has restored {{.List}}, or created it again. This cluster keeps {{.Records}} of the " +
		"earlier state until you decide, and mirrors no new ones."},
	sw.DeletedTopics: {string(loss.TopicDeleted), "The source has deleted {{.Count `topic`}}: {{.List}}. This cluster keeps {{.Records}} until you " +
		"decide.{{.Unread}}"},
	sw.DeletedRecords: {string(loss.RecordsDeleted), "The source {{if .Damage.Records}}has deleted {{.Records}}{{else}}removes records{{end}} of " +
		"{{.List}} before their time{{with .Configs}}, by {{.}}{{end}}. This cluster keeps them until {{.Date}}{{if .Damage.Crowded}} for lack of " +
		"space{{end}}, within their old retention.{{.Unread}}"},
	sw.RemovedACLs: {string(loss.ACLsRemoved), "The source has removed {{.ACLs}}. {{if .Damage.Severe}}A failover until {{.Date}} restores them." +
		"{{else}}Until {{.Date}}, '{{.Run `follow` `--dry-run`}}' lists them.{{end}}"},
	sw.ACLSyncWaits: {string(loss.SyncWaits), "ACL sync waits, because the source looks rebuilt or restored. It lacks {{.ACLs}}, still in effect here."},
	sw.LacksLeaders: {string(loss.NoLeader), "The source has no leader for {{.Partitions}} of {{.List}}."},
	sw.LacksReplicas: {string(loss.UnderMinISR), "The source has fewer replicas than min.insync.replicas for {{.Partitions}} of {{.List}}. It refuses " +
		"acks=all there, and may hide other records from the link."},
	sw.LacksController: {string(loss.NoController), "The source has no controller, so it can neither elect leaders nor store a fence."},

	sw.KeepsDeleted: {"Keep", "{{if .Damage.Records}}{{.Records}}{{else}}the records{{end}} that the source deletes early in {{.List}}" +
		"{{with .Configs}}, and the configs from before {{.}}{{end}}"},
	sw.KeepsLost:    {"Keep", "{{.Records}} that the source has lost in {{.List}}, instead of its newer ones"},
	sw.KeepsACLs:    {"Keep", "{{.ACLs}}, which the source lacks"},
	sw.RestoresACLs: {"Restore", "{{.ACLs}}, which the source has removed: {{.SomeACLs}}"},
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

func (v view) Unread() string {
	if len(v.Damage.Groups) == 0 {
		return ""
	}
	return " " + Counted(len(v.Damage.Groups), "group has", "groups have") + " not read them all: " + List(v.Damage.Groups) + "."
}
