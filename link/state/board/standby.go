package board

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/rest/api"
)

// The topics of a pair do not move one by one, so its status has rows only for those that the standby is behind with. Suppose that a partition of
// credits has no leader, and transactions write to credits and debits. Then credits waits for that partition, and debits waits for credits.

// Behind returns the rows of a pair, without their texts. f.Target must not be nil.
func Behind(f Facts, figures Measures) (rows []api.TopicRow) {
	for _, t := range f.Topics {
		if row := f.withWait(t, figures.Topics[t.Name].TopicRow); len(row.WaitsFor) > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

func (f Facts) withWait(t Topic, row api.TopicRow) api.TopicRow {
	var wait moveplan.StandbyWait
	if f.Target.Standing != nil {
		wait = f.Target.Standing.Waits[t.Name]
	}
	waits := func(state, what string) api.TopicRow {
		row.State, row.WaitsFor = state, []string{what}
		return row
	}
	c := f.Target.Topics[t.Name]
	isRecent := row.RPOMs != nil && *row.RPOMs <= caughtUpMax.Milliseconds()
	mirrorLags := t.Mirror.RPO == nil || *t.Mirror.RPO > caughtUpMax
	switch {
	case row.Missing != nil && t.Stage == Moved:
		return waits(api.TopicMoved, api.WaitsForRepair)
	case row.Missing != nil && t.isMirrored():
		return waits(api.TopicUnknown, api.WaitsForSource)
	case !t.isMirrored(), !f.SourceAnswers, f.Target.IsDown(), c.IsOpen: // one error is about all topics, or there is nothing to copy
		return row
	case isRecent && wait.OpenFor > caughtUpMax:
		row.OpenMs = wait.OpenFor.Milliseconds()
		return waits(api.TopicCopying, api.WaitsForTransaction)
	case isRecent:
		return row
	case t.LacksLeader:
		row.Partition = partitionOf(wait.Lagging)
		return waits(api.TopicCopying, api.WaitsForLeader)
	case wait.TooManyCommits:
		return waits(api.TopicCopying, api.WaitsForCommits)
	case t.Error != "":
		row.Code = t.Error
		return waits(api.TopicBlocked, api.WaitsForError)
	case f.targetIsSilent(t):
		return waits(api.TopicUnknown, api.WaitsForTarget)
	case !t.WasCopied:
		return waits(api.TopicCopying, api.WaitsForFirstCopy)
	case mirrorLags:
		row.Partition = partitionOf(wait.Lagging)
	case wait.Other.Topic != "" && wait.Other.Topic != t.Name:
		row.OtherTopic = wait.Other.Topic
		return waits(api.TopicCopying, api.WaitsForOtherTopic)
	}
	return waits(api.TopicCopying, api.WaitsForRecords)
}

func partitionOf(tp kafka.TopicPartition) *int32 {
	if tp.Topic == "" {
		return nil
	}
	return &tp.Partition
}

// withoutOverlap corrects the RPO of a pair. Its standby waits for the same partition as the mirror topic, so the sum of both halves of the way
// would count that time twice.
func withoutOverlap(row api.TopicRow, mirrored *time.Duration, c moveplan.TargetCopy) api.TopicRow {
	if row.RPOMs != nil && mirrored != nil && c.Late != nil {
		row.RPOMs = new(min(*row.RPOMs, max(*mirrored, *c.Late+c.Age).Milliseconds()))
	}
	return row
}
