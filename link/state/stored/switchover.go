package stored

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// StepOf returns the step of a link's switchover, or "" if it has none.
func StepOf(img *meta.Image, link kafka.TopicID) pushplan.Step {
	if s := img.Switchovers[link]; s != nil {
		return pushplan.Step(s.Step)
	}
	return ""
}

// LeavesDamage reports whether a failover runs from a source that answers, but cannot give all its records.
func LeavesDamage(img *meta.Image, link kafka.TopicID) bool {
	s := img.Switchovers[link]
	return s != nil && s.Terms != nil && s.Terms.Damaged && StepOf(img, link).Open()
}

// HasLeftSource reports whether a failover of the whole link has made this cluster the live one, and the link does not follow its source.
func HasLeftSource(img *meta.Image, link kafka.TopicID) bool {
	return StepOf(img, link).LeftSource() && !img.Switchovers[link].SyncResumed
}

// SideOf returns where a topic with a mirror record accepts writes. Plans, statuses, the record of an outage and clients all ask here.
func SideOf(img *meta.Image, rec *meta.Mirror) apps.Side {
	return apps.SideOfTopic(NewMirror(rec, nil).State, StageOf(img.FailbackOf(rec.Topic)))
}

// LeftOut reports whether a topic does not switch with its link: it belongs to the source cluster itself, or the failover has left it there.
func LeftOut(img *meta.Image, rec *meta.Mirror) bool {
	if StaysOnSource(img, rec.Link, rec.SourceTopic) {
		return true
	}
	s := img.Switchovers[rec.Link]
	if s == nil || s.Terms == nil || img.Topics[rec.Topic] == nil || !NewMirror(rec, nil).State.Steady() {
		return false
	}
	_, is := slices.BinarySearch(s.Terms.Leave, img.Topics[rec.Topic].Name)
	return is
}

// Policy is how the failback of a whole link, and the push to the standby of a pair, differ from other failbacks and pushes.
type Policy struct {
	Together   bool // the link decides when it finishes, opens the source, or ends (rule F11)
	Standby    bool // it keeps the source ready to take over (rule F16)
	Releasable bool // the source can be made live without this cluster (rule F15)
	Leads      bool // groups and state follow this cluster, unless only the source has a writer (rules F13 and L4)
	Rebuilds   bool // the source gets back the topics and DENYs that it has lost (rule L3)
	Creates    bool // as in meta.PushWhole
	Final      bool // it writes only what no failover could remove (rule B1)
}

// PolicyOf returns the policy of a push. A topic that the operator lets return by itself stays in the undo of its link.
func PolicyOf(p *meta.Push) Policy {
	if p.Whole == nil {
		return Policy{Releasable: p.Standby.Undo != ""}
	}
	if !p.Failback {
		return Policy{Together: true, Standby: true, Releasable: true, Final: true}
	}
	return Policy{Together: true, Standby: true, Releasable: true, Leads: true, Rebuilds: true, Creates: p.Whole.Creates}
}

// Handed reports whether a failback has done all that comes before the source is opened.
func Handed(p *meta.Push) bool {
	if StageOf(p) == pushplan.HandingOver {
		return PolicyOf(p).Together && p.Whole.HandedMs == p.StageMs
	}
	return StageOf(p).HoldsCommits() || StageOf(p) == pushplan.Complete
}

// MayOpen reports whether a push may open its target. Those of a whole link wait for the decision about all of them.
func MayOpen(img *meta.Image, p *meta.Push) bool {
	decided := pushplan.StepOpening
	if PolicyOf(p).Final {
		decided = pushplan.StepHere // the end of the failover
	}
	return !PolicyOf(p).Together || StepOf(img, Owner(p)) == decided
}

// RefuseAutoCreate returns an error if a client must not create a topic by using it. An empty topic would hide that its records are missing.
func RefuseAutoCreate(img *meta.Image, topic string) error {
	for id, s := range img.Switchovers {
		if _, is := slices.BinarySearch(s.Missing, topic); is && pushplan.Step(s.Step).Open() && img.Links[id] != nil {
			return kafka.Errorf(kafka.UnknownTopicOrPartition, "Topic '%s' was not mirrored before the failover of link '%s', so only its source "+
				"has it. To begin with an empty topic, create it with 'hawser topic create'.", topic, img.Links[id].Name)
		}
	}
	return nil
}

// UsesLogin reports whether a return, a push or a fence of a link still needs the credentials with this name.
func UsesLogin(img *meta.Image, link kafka.TopicID, name string) bool {
	for _, ret := range cmp.Or(img.Links[link], &meta.Link{}).Returns {
		if ReturnRuns(ret) && (ret.Login == name || ret.Fence != nil && ret.Fence.Login == name) {
			return true
		}
	}
	for _, p := range img.Pushes {
		if p.Link == link && p.Login == name && !StageOf(p).Ended() {
			return true
		}
	}
	for _, f := range img.Fences {
		if f.Link == link && f.Login == name {
			return true
		}
	}
	return false
}

// Discarded returns a push that has ended without undoing anything on its target. Its runner still opens the topic and removes staged records.
func Discarded(p *meta.Push, nowMs int64) *meta.Push {
	next := *p
	_ = Apply(&next, pushplan.OnDiscarded, nowMs) // callers leave out a push that has ended or is REPLACING
	next.Target.Lock, next.Target.Changed, next.Target.Deleted = nil, nil, false
	return &next
}

// Released reports whether the source of a link was made live without this cluster (rule F15).
func Released(img *meta.Image, link kafka.TopicID) bool {
	return StepOf(img, link).Open() && img.Switchovers[link].ReleasedMs != 0
}

// StandsBy reports whether the source of a failback can delete and compact records while it is written to. Translated offsets are found by
// counting records, so they need all. The standby of a pair has an undo too, but it removes records as the target of a move does.
func StandsBy(p *meta.Push) bool {
	return p.Failback && p.Standby.Undo != "" && MethodOf(p).KeepsOffsets()
}

// LinkFence returns the fence of a whole link, or nil.
func LinkFence(img *meta.Image, link kafka.TopicID) *meta.Fence {
	return img.Fences[meta.FenceID(link, meta.AllTopics)]
}
