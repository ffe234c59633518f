package restored

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// namesShown is how many topics a message names.
	namesShown = 10
	// soon is the time in which the loss of all records of a topic is reported as such.
	soon = 24 * time.Hour
)

// action is a kind of item, and its text without names.
type action struct{ kind, text string }

// actions has the topics of each action.
type actions map[action][]string

func (a actions) add(kind, text string, topics ...string) {
	a[action{kind, text}] = append(a[action{kind, text}], topics...)
}

func (a actions) items(link string) []api.RestoreItem {
	list := []api.RestoreItem{}
	for one, topics := range a {
		slices.Sort(topics)
		if link != "" {
			one.text = "link " + link + ": " + one.text
		}
		if len(topics) > 0 {
			one.text += ": " + brief.List(topics, namesShown)
		}
		list = append(list, api.RestoreItem{Kind: one.kind, LinkName: link, Topics: topics, Message: one.text})
	}
	slices.SortFunc(list, func(a, b api.RestoreItem) int { return cmp.Compare(a.Message, b.Message) })
	return list
}

// Waiting lists what a restored cluster does after its confirmation.
func Waiting(img *meta.Image) []api.RestoreItem {
	list := []api.RestoreItem{}
	if !img.Restore.Unconfirmed() {
		return list
	}
	for _, name := range slices.Sorted(maps.Keys(img.LinkIDs)) {
		if l := img.LinkByName(name); img.Restore.Waits(l.ID) && !stored.IsHidden(l) {
			list = append(list, actionsOf(img, l).items(name)...)
		}
	}
	return append(list, api.RestoreItem{Kind: api.WaitsBackups, Message: "make scheduled backups and delete older ones, if that is set up"})
}

// actionsOf returns what a link does beyond this cluster.
func actionsOf(img *meta.Image, l *meta.Link) actions {
	all := actions{}
	for _, f := range img.Fences {
		switch {
		case f.Link != l.ID, f.Name == meta.AllTopics:
		case aclplan.FenceState(f.State) == aclplan.FenceLifting:
			all.add(api.WaitsFence, "lift the fence on the source", f.Name)
		default:
			all.add(api.WaitsFence, "deny writes on the source (fence)", f.Name)
		}
	}
	for _, p := range img.Pushes {
		switch {
		case p.Link != l.ID || !changesTarget(p):
		case p.Failback:
			all.add(api.WaitsFailback, "continue the failback, from stage "+p.Stage, p.Target.Name)
		default:
			all.add(api.WaitsPush, "continue the push, from stage "+p.Stage, p.Target.Name)
		}
	}
	for name, ret := range l.Returns { // they stand for their hidden links
		if stored.ReturnRuns(ret) {
			all.add(api.WaitsPush, "continue the failback from the target", name)
		}
	}
	if s := img.Switchovers[l.ID]; s != nil && goesOn(s) {
		all.add(api.WaitsFailback, "continue the failover or failback of the whole link, from step "+s.Step)
	}
	for _, m := range stored.Mirrors(img, l.ID) {
		if stored.RestoredRoleChange(img, m) {
			all.add(api.WaitsRoleChange, "continue the reversal or truncate-and-restore", m.Topic.Name)
		}
		if stored.RestoredPromotion(img, m) {
			all.add(api.WaitsRoleChange, "continue the promotion", m.Topic.Name)
		}
		if settings.Forwards(l) && !m.State.Live() && m.Rec.StateMs <= img.Restore.AtMs {
			all.add(api.WaitsForwarding, "store writes on this cluster, without forwarding (stop the producers first if the topic has failed back since)", m.Topic.Name)
		}
	}
	if settings.Forwards(l) {
		all.add(api.WaitsForwarding, "forward writes to the source")
	}
	if clients.SideOf(l) == apps.SideHere {
		all.add(api.WaitsClients, "send clients to this cluster")
	} else if settings.ClientsOf(l.Configs).Moves() {
		all.add(api.WaitsClients, "send clients to the source")
	}
	if settings.IsTrue(l.Configs[settings.KeySchemaSync]) || l.Schemas != nil && len(l.Schemas.Borrowed) > 0 {
		all.add(api.WaitsSchemas, "sync schemas, and set the modes of the schema registries")
	}
	if settings.ConnectionOf(l.Configs) == protocol.Outbound && (settings.ModeOf(l.Configs) == protocol.Source || settings.Bidirectional(l)) {
		all.add(api.WaitsConnections, "open connections for the other cluster, if its link is INBOUND")
	}
	return all
}

// goesOn reports whether a switchover would still give commands that change the other cluster.
func goesOn(s *meta.Switchover) bool {
	step := pushplan.Step(s.Step)
	return step.Open() && (step != pushplan.StepHere || s.Fence)
}

// changesTarget reports whether a push still has something to do on the other cluster.
func changesTarget(p *meta.Push) bool {
	return !stored.StageOf(p).Ended() && stored.StageOf(p) != pushplan.Replacing
}

// Expiring lists the restored records that are deleted again once they are no longer kept. defaults are the broker's defaults for topics.
func Expiring(img *meta.Image, defaults map[string]string, now time.Time) []api.RestoreItem {
	all, r := actions{}, img.Restore
	if r == nil {
		return all.items("")
	}
	ageMs := max(now.UnixMilli(), r.KeepUntilMs) + soon.Milliseconds() - cmp.Or(r.TakenMs, r.AtMs)
	for id, topic := range img.Topics {
		if kafka.IsInternal(topic.Name) || stored.IsHiddenTopic(img, id) {
			continue
		}
		v, rec := config.Topic.Values(topic.Configs, defaults), img.Mirrors[id]
		if slices.Contains(v.List("cleanup.policy"), "compact") {
			all.add("COMPACTION", "replaced values and tombstones, by compaction", topic.Name)
		}
		if rec != nil && stored.NewMirror(rec, topic).State.Live() && link.SourceRetains(img, id) {
			all.add("SOURCE", "records that the source has deleted", topic.Name)
			continue
		}
		if !slices.Contains(v.List("cleanup.policy"), "delete") {
			continue
		}
		if ms := v.Int("retention.ms"); ms > ageMs {
			all.add("RETENTION_MS", "records that are older than retention.ms", topic.Name)
		} else if ms >= 0 {
			all.add("RETENTION_MS_ALL", "all restored records within a day, by retention.ms", topic.Name)
		}
		if v.Int("retention.bytes") >= 0 {
			all.add("RETENTION_BYTES", "records beyond retention.bytes", topic.Name)
		}
	}
	for _, d := range img.Deletions {
		if d.Kept != nil {
			all.add("DELETED_TOPIC", "deleted topics, unless you undelete them", d.Name)
		}
	}
	return all.items("")
}

// RefuseWrite returns an error that producers retry, if a waiting link would have to decide where the records of a topic belong.
func RefuseWrite(img *meta.Image, topic kafka.TopicID) error {
	if img.Restore == nil {
		return nil
	}
	rec := img.Mirrors[topic]
	if rec == nil || !img.Restore.Waits(rec.Link) || img.Links[rec.Link] == nil {
		return nil
	}
	l, live := img.Links[rec.Link], stored.NewMirror(rec, nil).State.Live()
	// Clients of these links connect to this cluster wherever their topics are, so they would write to an outdated copy.
	if (settings.Forwards(l) || l.Configs[settings.KeyRedirect] != "") && (live || rec.StateMs <= img.Restore.AtMs) {
		return kafka.Errorf(kafka.NotEnoughReplicas, "The topic accepts no writes yet: %s.", meta.RestoreWaits)
	}
	return nil
}
