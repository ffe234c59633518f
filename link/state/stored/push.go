package stored

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// This file has what the rest of the broker must know about pushes and failbacks.

// StageOf returns the stage of a push, or "" for nil.
func StageOf(p *meta.Push) pushplan.Stage {
	if p == nil {
		return ""
	}
	return pushplan.Stage(p.Stage)
}

// Apply changes a copy of a record to its stage after an event. Nothing else changes a stage.
func Apply(p *meta.Push, e pushplan.Event, nowMs int64) error {
	next := StageOf(p).After(e)
	if next == "" && e != pushplan.OnAmended {
		return fmt.Errorf("BUG: stage %s has no event %q", p.Stage, e)
	}
	if next != "" && next != StageOf(p) {
		p.Stage = string(next)
		p.StageMs = nowMs
	}
	return nil
}

// Running reports whether a push exists, and has neither ended nor been canceled.
func Running(p *meta.Push) bool {
	return p != nil && !StageOf(p).Ended() && StageOf(p) != pushplan.Canceling
}

// Pushed reports whether a push that is no failback is complete.
func Pushed(p *meta.Push) bool { return StageOf(p) == pushplan.Complete && !p.Failback }

// HasOpened reports whether applications may use the target of a push: it is complete, or follows a complete one.
func HasOpened(p *meta.Push) bool { return Pushed(p) || p != nil && p.Merged().WasComplete }

// OpenedPushes lists those of a topic, in no order.
func OpenedPushes(img *meta.Image, topic kafka.TopicID) []*meta.Push {
	return pushesOf(img, topic, HasOpened)
}

// LockedOf returns what a running push keeps applications from on its target.
func LockedOf(p *meta.Push) aclplan.Locked {
	return aclplan.Locked{Topic: p.Target.Name, Principal: p.Principal, Unread: FillStep(p).Open() || p.Merged().HidesStart}
}

// FrozenFor reports whether partitions of a topic are frozen for its failback.
func FrozenFor(img *meta.Image, p *meta.Push) bool {
	states := img.Partitions[p.Topic]
	return states != nil && slices.ContainsFunc(states.List, func(entry meta.Partition) bool {
		return entry.Role == meta.RoleFrozen && entry.Frozen != nil && entry.Frozen.Reversal == p.Run.String()
	})
}

// FailingBack reports whether a STOPPED topic is read-only because of a failback.
func FailingBack(img *meta.Image, topic kafka.TopicID) bool {
	p := img.FailbackOf(topic)
	return p != nil && !StageOf(p).Ended() && (StageOf(p).ReadOnly() || FrozenFor(img, p))
}

// pushesOf lists the pushes of a topic that are wanted. wanted must refuse nil.
func pushesOf(img *meta.Image, topic kafka.TopicID, wanted func(*meta.Push) bool) (list []*meta.Push) {
	if len(img.Pushes) == 0 {
		return nil
	}
	for link := range img.Links {
		if p := img.Pushes[meta.PushID(link, topic)]; wanted(p) {
			list = append(list, p)
		}
	}
	return list
}

// Unpushed returns the first offset of a partition that a push still needs as it is, or NoOffset. All writers must agree on which offsets have a
// record, so compaction waits until those were compared (rule F3). Translated offsets are found by counting records, so that push needs them all.
func Unpushed(img *meta.Image, id kafka.PartitionID) kafka.Offset {
	lowest := kafka.NoOffset
	for _, p := range pushesOf(img, id.Topic, Running) {
		var from kafka.Offset
		if int(id.Partition) < len(p.Parts) {
			from = p.Parts[id.Partition].Local
			if pushplan.Method(p.Method) == pushplan.TranslateOffsets {
				from = p.Parts[id.Partition].From
			}
		}
		if lowest == kafka.NoOffset || from < lowest {
			lowest = from
		}
	}
	if rec := img.Mirrors[id.Topic]; lowest == kafka.NoOffset && awaitsSeamPush(img, rec) {
		return SeamEnd(rec.Seam, id.Partition)
	}
	return lowest
}

// Gap returns how many offsets a mirror topic leaves unused when it is stopped.
func Gap(img *meta.Image, topic kafka.TopicID) int64 {
	if rec := img.Mirrors[topic]; rec != nil {
		return rec.Gap
	}
	return 0
}

// Unused returns how many offsets in a range of a partition belong to the gap of its failover.
func Unused(img *meta.Image, tp kafka.TopicPartition, from, to kafka.Offset) int64 {
	states := img.Partitions[img.TopicIDs[tp.Topic]]
	if states == nil || int(tp.Partition) >= len(states.List) {
		return 0
	}
	entry := states.List[tp.Partition]
	if entry.Stop == nil || entry.Role == meta.RoleMirror { // a failback has filled it
		return 0
	}
	return int64(max(min(to, entry.Stop.GapEnd)-max(from, entry.Stop.Offset, entry.Stop.Returned), 0))
}

// RefuseMoved returns an error if a topic has stopped for the target of its link. Producers do not retry after it.
func RefuseMoved(img *meta.Image, topic kafka.TopicID) error {
	if rec := img.Mirrors[topic]; rec != nil && rec.Move != nil && img.Topics[topic] != nil && !plant.On("moved-copy-accepts-writes") {
		return kafka.Errorf(kafka.InvalidRequest, "%s", WhereMoved(img, rec))
	}
	return nil
}

// RefuseWrite returns an error if a failback keeps a topic read-only. Producers retry after it, until they are moved to the source.
func RefuseWrite(img *meta.Image, topic kafka.TopicID, code kafka.ErrorCode) error {
	if p := img.FailbackOf(topic); StageOf(p).ReadOnly() {
		return kafka.Errorf(code, "Topic '%s' is returning to its source, and is read-only now.", p.Target.Name)
	}
	if rec := img.Mirrors[topic]; rec != nil && goesAside(img, rec) {
		return kafka.Errorf(code, "The source has deleted topic '%s', and its failover is being undone.", rec.SourceTopic)
	}
	return nil
}

// UndoesAlarm reports whether the failback of a link is that of a false alarm.
func UndoesAlarm(img *meta.Image, link kafka.TopicID) bool {
	s := img.Switchovers[link]
	return s != nil && s.Return != nil && s.Return.FalseAlarm
}

// goesAside reports whether the switch of a false alarm runs, and has left out a topic of its failover because the source has deleted it (rule H8).
func goesAside(img *meta.Image, rec *meta.Mirror) bool {
	s, step := img.Switchovers[rec.Link], StepOf(img, rec.Link)
	switches := step == pushplan.StepSwitching || step == pushplan.StepOpening
	if !switches || !UndoesAlarm(img, rec.Link) || img.Topics[rec.Topic] == nil {
		return false
	}
	return !rec.Promoted && rec.StateMs >= s.FailoverMs && slices.Contains(s.Return.Leave, img.Topics[rec.Topic].Name)
}

// ReturnedEarly reports whether the failback of a topic is complete, while one that has run beside it still takes records to the source. A
// transaction that reads the first topic and writes the second would arrive there without its offsets (rule F5).
func ReturnedEarly(img *meta.Image, topic kafka.TopicID) bool {
	own := img.FailbackOf(topic)
	if StageOf(own) != pushplan.Complete {
		return false
	}
	for _, p := range img.Pushes {
		if p.Failback && p.Link == own.Link && p.Finish && p.SinceMs <= own.StageMs && Running(p) && !StageOf(p).HoldsCommits() {
			return true
		}
	}
	return false
}

// WithoutLocks returns a list of ACLs of a link's other cluster without hawser's locks, fences and undos.
func WithoutLocks(img *meta.Image, link kafka.TopicID, list []aclplan.ACL) []aclplan.ACL {
	locks := Locks(img, link)
	return slices.DeleteFunc(slices.Clone(list), func(a aclplan.ACL) bool { return locks[a] || a.OfUndo() })
}

// Locks returns the ACLs that the pushes and fences of any link have created on the other cluster of a link, or are about to create.
func Locks(img *meta.Image, link kafka.TopicID) map[aclplan.ACL]bool {
	locks := map[aclplan.ACL]bool{}
	add := func(of kafka.TopicID, list []meta.ACL) {
		if own, other := img.Links[link], img.Links[of]; of == link || own != nil && other != nil && own.RemoteClusterID == other.RemoteClusterID {
			for _, a := range list {
				locks[PlanACL(&a)] = true
			}
		}
	}
	for _, p := range img.Pushes {
		add(p.Link, p.Target.Lock)
	}
	for _, f := range img.Fences {
		add(f.Link, f.ACLs)
		add(f.Link, f.Patterns)
	}
	for _, w := range WaitingOn(img, link) {
		add(link, w.Lock)
	}
	for _, t := range img.Topics {
		if a := t.Aside; a != nil && a.Temporary != nil && a.Temporary.Lock != nil {
			add(a.Link, []meta.ACL{*a.Temporary.Lock})
		}
	}
	return locks
}

// CheckNoPushes returns an error if a link has pushes that have not ended.
func CheckNoPushes(img *meta.Image, link *meta.Link) error {
	var names []string
	for _, p := range img.Pushes {
		if p.Link == link.ID && !StageOf(p).Ended() {
			names = append(names, p.Target.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("Cluster link '%s' cannot be deleted: %d of its pushes or failbacks have not ended, such as that of topic '%s'.",
		link.Name, len(names), slices.Min(names))
}

// PlanACL converts a stored ACL.
func PlanACL(a *meta.ACL) aclplan.ACL {
	return aclplan.ACL{
		ResourceType: a.ResourceType, Resource: a.Resource, PatternType: a.PatternType,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.Permission,
	}
}

// MetaACL converts an ACL for storing. link is the link that has copied it to this cluster, or zero.
func MetaACL(a aclplan.ACL, link kafka.TopicID) *meta.ACL {
	return &meta.ACL{
		ResourceType: a.ResourceType, Resource: a.Resource, PatternType: a.PatternType,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation, Permission: a.Permission, Link: link,
	}
}
