package promoteplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// PromoteFacts has the facts about a mirror topic that is being promoted.
type PromoteFacts struct {
	Topic            string
	Blocked          *mirror.Problem  // why the source cannot be asked, so that nothing else is known
	Judged           fetchplan.Judged // faults of its partitions
	CaughtUp         bool             // the source had no more records and no open transaction, with its current leader epoch
	DataText         string           // what was missing
	Written          []int32          // the partitions that have got records within promote.quiet.ms
	SourcePartitions int32            // 0 if unknown
	MirrorPartitions int32
	ConfigProblems   []mirror.Problem // errors of the config sync
	ConfigsChanged   bool             // configs were just synced, so check again
	OffsetsWanted    bool             // consumer.offset.sync.enable
	OffsetsDone      bool             // a sync has ended that began after the data had caught up
	OffsetProblems   []mirror.Problem // errors of that sync for this topic
	Target           mirror.Problem   // why the target of its link could not open it in a moment
}

// PromoteObstacles returns what the promotion still waits for. If there is nothing, the mirror can be
// stopped. The data must catch up first, then configs and offsets are compared (rule G2).
func PromoteObstacles(f PromoteFacts) []mirror.Problem {
	if f.Blocked != nil {
		return []mirror.Problem{*f.Blocked}
	}
	var list []mirror.Problem
	if f.Judged.Judgement != fetchplan.Well {
		list = append(list, f.Judged.Problem)
	}
	if plant.On("promote-unchecked") {
		f.CaughtUp = true
	}
	if !f.CaughtUp {
		text := cmp.Or(f.DataText, "the mirror topic has not caught up with its source")
		list = append(list, mirror.Problem{Code: string(mirror.LagNotZero), Text: text})
	}
	if len(f.Written) > 0 {
		list = append(list, StillWritten(f.Written))
	}
	list = append(list, f.ConfigProblems...)
	if f.SourcePartitions > 0 && f.SourcePartitions != f.MirrorPartitions {
		code := string(mirror.LagNotZero)
		if f.SourcePartitions < f.MirrorPartitions {
			code = string(mirror.SourcePartitionsDecreased)
		}
		list = append(list, mirror.Problem{Code: code, Text: fmt.Sprintf("the source topic has %d partitions, the mirror %d", f.SourcePartitions,
			f.MirrorPartitions)})
	}
	if f.ConfigsChanged {
		list = append(list, mirror.Problem{Code: string(mirror.LagNotZero), Text: "configs of the source topic have just been synced"})
	}
	list = append(list, f.OffsetProblems...)
	if f.Target.Code != "" {
		list = append(list, f.Target)
	}
	if f.OffsetsWanted && !f.OffsetsDone && len(list) == 0 {
		list = append(list, mirror.Problem{Code: string(mirror.LagNotZero), Text: "group offsets are being synced"})
	}
	return list
}

// StillWritten is the obstacle of a promotion whose source has got records lately. A producer that writes now and then has lag 0 in between.
func StillWritten(partitions []int32) mirror.Problem {
	const shown = 10
	which := fmt.Sprint(partitions[:min(len(partitions), shown)]) + brief.More(len(partitions), shown)
	return mirror.Problem{Code: string(mirror.LagNotZero),
		Text: "the partitions " + which + " of the source have not been quiet for promote.quiet.ms yet. Stop its producers"}
}

// Readers are the groups of a source topic, sorted. Idle ones have only positions, as stopped applications and Flink have.
type Readers struct {
	Running, Idle []string
	// Unknown has a sentence for each group that counts as running only because a cluster does not show its members.
	Unknown []string
	// Arrived and Arriving split the idle consumer groups of a mirror topic by whether their offsets are synced.
	Arrived, Arriving []string
	// Continued are idle on the source, and have read on in this cluster. Idle lacks them.
	Continued []string
	// Only a link with a target has the other fields. Recreated says that Positions are in another topic than the one that has moved.
	Positions []offsetplan.GroupPosition
	Recreated bool
	Target    offsetplan.TargetGroups
}

func (r *Readers) noteUnknown(name string, g offsetplan.TargetGroup, side string) {
	if g.Unknown != "" {
		r.Unknown = append(slices.Clip(r.Unknown), fmt.Sprintf("Group '%s' counts as running on the %s, because %s.", name, side, g.Unknown))
	}
}

// Repairable returns the late commits that a repair copies: those that take a group forward which runs on neither cluster (rule G10).
func (r Readers) Repairable() []offsetplan.GroupOffset {
	return slices.DeleteFunc(slices.Clone(r.Target.Late), func(o offsetplan.GroupOffset) bool { return !o.Raises || !slices.Contains(r.Idle, o.Group) })
}

// FindReaders returns the readers of each topic. positions has an entry for each group.
func FindReaders(positions map[string][]offsetplan.Commit, members map[string]offsetplan.TargetGroup) map[string]Readers {
	all := map[string]Readers{}
	for _, name := range slices.Sorted(maps.Keys(positions)) {
		g := members[name]
		topics := slices.Clone(g.Topics)
		if len(topics) == 0 { // also during a rebalance
			for _, c := range positions[name] {
				topics = append(topics, c.TopicPartition.Topic)
			}
		}
		slices.Sort(topics)
		for _, topic := range slices.Compact(topics) {
			r := all[topic]
			r.noteUnknown(name, g, "source")
			if g.Active {
				r.Running = append(r.Running, name)
			} else {
				r.Idle = append(r.Idle, name)
			}
			all[topic] = r
		}
	}
	return all
}

// Untraced returns a sentence about the groups that may run, and of which neither topics nor offsets are known, or "". They stop no topic, because
// every running group of a hidden topic looks like that.
func Untraced(positions map[string][]offsetplan.Commit, members map[string]offsetplan.TargetGroup) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(members)), func(name string) bool { return members[name].Unknown == "" || len(positions[name]) > 0 })
	if len(names) == 0 {
		return ""
	}
	return "The source does not show which topics these groups read: " + brief.List(names, 5) + ". Make sure that they read none that you promote, or " +
		"give hawser's user DESCRIBE on all their topics."
}

// OnTarget sorts the idle groups by what Target says, and by their members there. Nobody has to start a group that runs, but one whose offsets are
// still due stays in Arriving. stopped says that the topic has left its source, and opened that it has opened on the target.
func (r Readers) OnTarget(members map[string]offsetplan.TargetGroup, stopped, opened bool) Readers {
	r.Target.KnowsMembers = members != nil
	for _, group := range r.Running {
		if there := members[group]; there.Active && there.Unknown == "" {
			r.Target.OnBoth = append(r.Target.OnBoth, group)
		}
	}
	idle := r.Idle
	r.Idle, r.Arrived, r.Arriving = nil, nil, nil
	for _, group := range idle {
		runs := members[group].Active
		if members[group].Hidden {
			r.Target.Hidden = append(r.Target.Hidden, group)
		}
		if !opened {
			r.noteUnknown(group, members[group], "target")
		}
		if runs {
			r.Target.Running = append(r.Target.Running, group)
		} else {
			r.Idle = append(r.Idle, group)
		}
		switch {
		case opened, stopped && runs, slices.Contains(r.Target.Lost, group), slices.Contains(r.Target.Dated, group):
		case !r.Target.Compared, slices.Contains(r.Target.Behind, group):
			r.Arriving = append(r.Arriving, group)
		case !runs && !slices.Contains(r.Target.Unplaced, group):
			r.Arrived = append(r.Arrived, group)
		}
	}
	return r
}
