package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/plant"
)

// PromoteFacts has the facts about a mirror topic that is being promoted.
type PromoteFacts struct {
	Topic            string
	Blocked          *Problem // why the source cannot be asked, so that nothing else is known
	Judged           Judged   // faults of its partitions
	CaughtUp         bool     // the source had no more records and no open transaction, with its current leader epoch
	DataText         string   // what was missing
	Written          []int32  // the partitions that have got records within promote.quiet.ms
	SourcePartitions int32    // 0 if unknown
	MirrorPartitions int32
	ConfigProblems   []Problem // errors of the config sync
	ConfigsChanged   bool      // configs were just synced, so check again
	OffsetsWanted    bool      // consumer.offset.sync.enable
	OffsetsDone      bool      // a sync has ended that began after the data had caught up
	OffsetProblems   []Problem // errors of that sync for this topic
	Target           Problem   // why the target of its link could not open it in a moment
}

// PromoteObstacles returns what the promotion still waits for. If there is nothing, the mirror can be
// stopped. The data must catch up first, then configs and offsets are compared (rule G2).
func PromoteObstacles(f PromoteFacts) []Problem {
	if f.Blocked != nil {
		return []Problem{*f.Blocked}
	}
	var list []Problem
	if f.Judged.Judgement != Well {
		list = append(list, f.Judged.Problem)
	}
	if plant.On("promote-unchecked") {
		f.CaughtUp = true
	}
	if !f.CaughtUp {
		text := f.DataText
		if text == "" {
			text = "the mirror topic has not caught up with its source"
		}
		list = append(list, Problem{codeLag, text})
	}
	if len(f.Written) > 0 {
		list = append(list, StillWritten(f.Written))
	}
	list = append(list, f.ConfigProblems...)
	if f.SourcePartitions > 0 && f.SourcePartitions != f.MirrorPartitions {
		code := codeLag
		if f.SourcePartitions < f.MirrorPartitions {
			code = codePartitionsFewer
		}
		list = append(list, Problem{code, fmt.Sprintf("the source topic has %d partitions, the mirror %d", f.SourcePartitions,
			f.MirrorPartitions)})
	}
	if f.ConfigsChanged {
		list = append(list, Problem{codeLag, "configs of the source topic have just been synced"})
	}
	list = append(list, f.OffsetProblems...)
	if f.Target.Code != "" {
		list = append(list, f.Target)
	}
	if f.OffsetsWanted && !f.OffsetsDone && len(list) == 0 {
		list = append(list, Problem{codeLag, "group offsets are being synced"})
	}
	return list
}

// StillWritten is the obstacle of a promotion whose source has got records lately. A producer that writes now and then has lag 0 in between.
func StillWritten(partitions []int32) Problem {
	const shown = 10
	which := fmt.Sprint(partitions[:min(len(partitions), shown)]) + brief.More(len(partitions), shown)
	return Problem{codeLag, "the partitions " + which + " of the source have not been quiet for promote.quiet.ms yet. Stop its producers"}
}

// Readers are the groups of a source topic, sorted. Idle ones have only positions, as stopped applications and Flink have.
type Readers struct {
	Running, Idle []string
	// Arrived and Arriving split the idle consumer groups of a mirror topic by whether their offsets are synced.
	Arrived, Arriving []string
	// Only a link with a target has the other fields. Recreated says that Positions are in another topic than the one that has moved.
	Positions []GroupPosition
	Recreated bool
	Target    TargetGroups
}

// FindReaders returns the readers of each topic. positions has an entry for each group.
func FindReaders(positions map[string][]Commit, members map[string]TargetGroup) map[string]Readers {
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
