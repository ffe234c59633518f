// Package switching decides every failover and failback of a whole link, and says where a link stands. Read turns stored records into a State.
// Decide plans a command, Step takes the next step, and Judge returns the status. They have no clock and no I/O: where they lack a fact, they
// return the Action that finds it. Package protect runs them, and package explain turns their notes into sentences.
package switching

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/purpose"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Settings is what the configs of a link mean for a switch.
type Settings struct {
	Prefix                             string
	Paused, TwoWay, Forwards, Protects bool
	HasAdmin                           bool // it has stored credentials that may change the source
	// HasAddress says that it offers a bootstrap address. MovesClients is also true if it only redirects clients.
	HasAddress, MovesClients bool
	PinsClients              bool // to one cluster, wherever the topics are
	SyncsTransactions        bool
	Gap                      int64
	HasGap                   bool          // the operator has set it, perhaps to 0
	Quiet                    time.Duration // promote.quiet.ms
	Hold                     time.Duration // of compaction after a failover
	HoldBytes                int64

	// Only the status reads Purpose. Lacks is what the link lacks of a standby. Manual says that no filters choose its topics.
	Purpose purpose.Row
	Lacks   []Lack
	Manual  bool

	// MayStrand reports whether the operator has accepted that only the source has some records of a topic.
	MayStrand func(topic string) bool
	// MayBeUncounted reports whether the operator has accepted that their number is unknown. That does not cover records that are found later.
	MayBeUncounted func(topic string) bool
	// SplitOff reports whether the operator has accepted that a topic stays on this cluster for good.
	SplitOff func(topic string) bool
	// Selects reports whether the link would mirror a topic of the source with this name.
	Selects func(sourceTopic string) bool
	// OwnTopics is the result of stored.OwnTopics.
	OwnTopics []string
	// Unneeded reports whether nobody misses a topic that only the source has.
	Unneeded func(topic string) bool
	// MaySkip reports whether the operator has accepted that a group skips records which are not mirrored.
	MaySkip func(group string) bool
}

// Records is all that is stored about a link.
type Records struct {
	Image    *meta.Image
	Link     *meta.Link
	Settings Settings
	Clusters api.LinkClusters
	// Arrived says that a failover is running, and an earlier one of this outage has finished.
	Arrived bool
	// Awaited has the topics of a deleted link that this one replaces. Plain has the topics of users without a mirror record.
	Awaited, Plain []*meta.Topic
	// GapFloor is the smallest gap of a failover now, and MarkedFloor that of the topics in Marked.
	GapFloor, MarkedFloor int64
	Marked                []string
	// UnmarkedTables has the compacted topics whose end offsets stay before their gaps.
	UnmarkedTables []string
	// Began returns when the outage began whose first topic stopped at this time, in Unix ms.
	Began func(stoppedMs int64) int64
}

// Topic is a present or former mirror topic of the link.
type Topic struct {
	stored.Mirror
	Name     string
	Side     apps.Side // whether it has left the source. Place says where to
	Place    stored.Place
	Failback *meta.Push  // the last one, or nil
	Fence    *meta.Fence // or nil
}

// mirrors reports whether the topic has not become a regular topic.
func (t Topic) mirrors() bool { return t.State.Live() }

func (t Topic) returns() bool { return stored.Running(t.Failback) }

func (t Topic) isHere() bool { return t.Side == apps.SideHere }

// State is where a link is.
type State struct {
	Records
	Now    time.Time
	Record meta.Switchover // empty if the link has none
	Step   pushplan.Step
	// Topics switch together. It lacks those in SplitOff, which have moved for good, and those in LeftOut, which stay mirror topics. All are sorted.
	Topics, SplitOff, LeftOut []Topic
	Fences                    []*meta.Fence // sorted; also those of deleted topics
}

// Read returns the state of a link.
func Read(r Records, now time.Time) State {
	img := r.Image
	id := r.Link.ID
	s := State{Records: r, Now: now, Record: meta.Switchover{Link: id}, Step: stored.StepOf(img, id)}
	if rec := img.Switchovers[id]; rec != nil {
		s.Record = *rec
	}
	for _, m := range stored.Mirrors(img, id) {
		t := Topic{Mirror: m, Name: m.Topic.Name, Side: stored.SideOf(img, m.Rec), Place: stored.PlaceOf(img, id, m.Topic.Name),
			Failback: img.FailbackOf(m.Topic.ID), Fence: img.Fences[meta.FenceID(id, m.Rec.SourceTopic)]}
		switch {
		case !t.mirrors() && r.Settings.SplitOff(t.Name):
			s.SplitOff = append(s.SplitOff, t)
		case stored.LeftOut(img, m.Rec):
			s.LeftOut = append(s.LeftOut, t)
		default:
			s.Topics = append(s.Topics, t)
		}
	}
	for _, f := range img.Fences {
		if f.Link == id && f.Name != meta.AllTopics {
			s.Fences = append(s.Fences, f)
		}
	}
	slices.SortFunc(s.Fences, func(a, b *meta.Fence) int { return strings.Compare(a.Name, b.Name) })
	return s
}

func (s State) nowMs() int64 { return s.Now.UnixMilli() }

func (s State) since(ms int64) time.Duration { return s.Now.Sub(time.UnixMilli(ms)) }

// terms returns those of the failover. One of feature level 3 has stored none.
func (s State) terms() meta.Terms {
	if s.Record.Terms == nil {
		return meta.Terms{PauseMs: s.defaultPause().Milliseconds()}
	}
	return *s.Record.Terms
}

// defaultPause outlasts the default timeout of transactions.
func (s State) defaultPause() time.Duration { return max(time.Minute, 2*s.Settings.Quiet) }

// stopsProducers reports whether the promotion itself takes the source from its producers, as a reversal and forwarding do.
func (s State) stopsProducers() bool { return s.Settings.TwoWay || s.Settings.Forwards }

// restoreWaits reports whether this cluster was restored from a backup, and must not change the source yet.
func (s State) restoreWaits() bool { return s.Image.Restore.Waits(s.Link.ID) }

// successor returns an empty record that can replace the stored one.
func (s State) successor() meta.Switchover {
	return meta.Switchover{Link: s.Link.ID, Step: s.Record.Step, StepMs: s.Record.StepMs, Emergencies: s.Record.Emergencies}
}

func (s State) failbackOf(topic string) *meta.Push {
	return s.Image.FailbackOf(s.Image.TopicIDs[topic])
}

// away is the topics that a failback is about. All lists are sorted.
type away struct {
	old     []string // have a mirror record, or had one over a deleted link
	created []string // during the outage
	staying []string // were created during the outage, but do not belong to the link
	own     []string // were created here before, and never had a source
	deleted []string // here, during the outage
	sinceMs int64
}

func (a away) returning() []string { return union(a.old, a.created) }

func (s State) away(leave []string) away {
	a := away{sinceMs: math.MaxInt64}
	if s.Step.Open() && s.Record.FailoverMs != 0 {
		a.sinceMs = s.Record.FailoverMs
	}
	stopped := func(name string, ms int64) {
		if !slices.Contains(leave, name) {
			a.old = append(a.old, name)
			a.sinceMs = min(a.sinceMs, ms)
		}
	}
	for _, t := range those(s.Topics, not(Topic.mirrors)) {
		stopped(t.Name, t.Rec.StateMs)
	}
	for _, t := range s.Awaited {
		stopped(t.Name, t.Origin.StoppedMs)
	}
	beganMs := s.Began(a.sinceMs)
	for _, t := range s.Plain {
		name, prefixed := strings.CutPrefix(t.Name, s.Settings.Prefix)
		switch {
		case t.Origin != nil || slices.Contains(leave, t.Name):
		case t.CreatedMs < beganMs:
			a.own = append(a.own, t.Name)
		case !prefixed || name == "" || !s.Settings.Selects(name):
			a.staying = append(a.staying, t.Name)
		default:
			a.created = append(a.created, t.Name)
		}
	}
	for _, h := range s.Image.Histories {
		if h.Stop != nil && h.Stop.Outage == s.Link.ID && s.Image.TopicByName(h.Name) == nil {
			a.deleted = append(a.deleted, h.Name)
		}
	}
	for _, list := range []*[]string{&a.old, &a.created, &a.staying, &a.own, &a.deleted} {
		*list = union(*list, nil)
	}
	return a
}

// writable lists the topics of users that accept writes here, whichever link they have come from.
func (s State) writable() (list []string) {
	for _, t := range s.Plain {
		list = append(list, t.Name)
	}
	for id, rec := range s.Image.Mirrors {
		if t := s.Image.Topics[id]; t != nil && stored.NewMirror(rec, t).State == mirror.Stopped && !kafka.IsInternal(t.Name) {
			list = append(list, t.Name)
		}
	}
	return slices.DeleteFunc(union(list, nil), s.Settings.SplitOff)
}
