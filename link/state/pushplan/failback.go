package pushplan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Survey is what the leader of a partition has found on both clusters, before anything is written. Ends are exclusive.
type Survey struct {
	Start, End kafka.Offset // of this cluster
	// HasFreed says that Start is a buffer start, so that the source has older records. IsFull says that the buffer has no room for newer ones.
	HasFreed    bool `json:",omitempty"`
	IsFull      bool `json:",omitempty"`
	CleanedTo   kafka.Offset
	Truncations int64
	// Stop is where mirroring stopped, and Own where this cluster's records can begin: after the gap, if the failover left one.
	Stop, Own kafka.Offset
	Written   bool // this cluster has had records of its own since
	Recovered bool // it has mirrored records that the target has deleted before their retention time

	Target Bounds // zero if the target lacks the partition
	// Diverged says how the target's records below Stop differ, and Committed where it has records of a transaction that the failover aborted.
	Diverged  string
	Committed kafka.Offset // NoOffset for none
	Checked   kafka.Offset // where that comparison began
	// Lost is how many offsets below Stop the target has lost. It lacks them, or an earlier failback has written them again.
	Lost kafka.Offset
	// Quiet is an offset from which this cluster has no record up to Own. It is 0 unless the target has unmirrored transactions.
	Quiet kafka.Offset
	Tail  kafka.Offset // the target's first record from Stop on that this cluster does not have; NoOffset for none

	// The target has this cluster's records below Local, at its offsets below Same. Matched says that an earlier push wrote some of them.
	Local, Same kafka.Offset
	Matched     bool
	Conflict    string // why the target's later offsets cannot be this cluster's; empty if they can

	// Holes estimates the runs of offsets without a record that the target lacks, and EarlierHoles those that it has already.
	Holes, EarlierHoles int64
	// Empty estimates the offsets in all those runs. Fill says which of them could get fillers, in a compacted topic.
	Empty    int64
	Fill     FillPart
	Unfilled HoleCount `json:",omitzero"`  // those after Fill.To
	Bytes    int64     `json:",omitempty"` // of the partition here

	Unmirrored Unmirrored
	Copy       bool // the target is not a known topic, but begins with records of this one
	Restarted  bool // the target has lost all that an earlier push with translated offsets has written
	// Marked says that readers can have stored the end of the gap, so the source must reach it even without records.
	Marked bool `json:",omitempty"`
}

// PushFacts is what decides how a topic gets to the target.
type PushFacts struct {
	Topic    string // on the target
	Failback bool
	Asked    Method // empty: the same offsets
	Prepare  bool   // records may still be written before the failback is finished
	Exists   bool   // the target has a topic of this name
	// Known says that it is the topic which was mirrored, or which an earlier push wrote to.
	Known bool
	// TombstonesExpired says that the topic is compacted, and that the failover is longer ago than delete.retention.ms.
	TombstonesExpired bool
	// Windowed says that the topic keeps what its source deletes. Removed has the partitions that its failover has truncated.
	Windowed, AcceptDifference bool
	Removed                    []bool
	// ShownStarts has the offsets below which this cluster hides the records that the source has deleted, by partition.
	ShownStarts []kafka.Offset
	// PurgedTo has the purges of this cluster that the failback repeats, by partition. NoPurge says why the source would refuse that, if it would.
	PurgedTo []kafka.Offset
	NoPurge  string
	// Follows says that neither the window nor the failover was a recovery, so the topic may return to what the source has.
	Follows bool
	// Rescued says that the link has kept records because their deletion looked like a mistake. That is a recovery in any case.
	Rescued bool
	// Whole says that all topics of the link return together, so their state and groups can follow this cluster (rule F13).
	Whole bool
	// StoppedMs is the time of the failover, and NowMs that of the survey.
	StoppedMs, NowMs int64
	// PassedLock says that the source has got records of another writer during this failback.
	PassedLock bool
	// LiveWins asks for the values of this cluster for the keys of unmirrored records. Widens says that the target has fewer partitions.
	LiveWins, Widens bool
	// KeepsPolicy says that the target's topic is compacted and was not created by a push. It refuses fillers, also below the log start.
	KeepsPolicy bool
	Continued   bool // as in meta.PushDetails
	// Earlier has the partitions of an earlier push to this topic that translated offsets.
	Earlier []PushPart
	Parts   []Survey
}

// PushPlan is how a topic gets to the target.
type PushPlan struct {
	Method   Method
	Parts    []PushPart
	Obstacle obstacle.Obstacle // why it cannot
	// Markers and Fillers are how many offsets must be used up before the first record. Later gaps are not counted.
	Markers, Fillers int64
	// Trips estimates the round trips that markers cost the slowest partition. Partitions share them.
	Trips int64
}

// UseFillers changes the estimates for a topic whose holes get fillers.
func (p *PushPlan) UseFillers(parts []Survey) {
	p.Trips = 0
	for _, s := range parts {
		p.Trips = max(p.Trips, 2*s.Markers(true).Runs)
	}
}

// PlanPush decides how a topic gets to the target, and where each partition begins.
func PlanPush(f PushFacts) PushPlan {
	p := PushPlan{Method: cmp.Or(f.Asked, SameOffsets)}
	needsCopy := f.Prepare || f.ChangesSource() || f.endsBeforeGap()
	if f.Failback && f.Asked == "" && (!needsCopy || f.stayedOnSource()) {
		f.LiveWins = false
		p.Method = MirrorAgain
	}
	p.Obstacle = f.refusal(p.Method)
	if p.Obstacle.Blocks() {
		p.Obstacle.Remedies = slices.DeleteFunc(p.Obstacle.Remedies, func(r obstacle.Remedy) bool { return !f.helps(r, p.Method, p.Obstacle.Code) })
		return p
	}
	for n, s := range f.Parts {
		part := f.part(p.Method, n, s)
		part.Truncations, part.Tail = s.Truncations, s.Tail
		if !p.Method.Writes() || p.Method == Recreate {
			part.Tail = kafka.NoOffset
		}
		if s.CleanedTo > part.Cut { // compaction has used records that are replaced (rule T2)
			part.Cut = kafka.NoOffset
		}
		p.Parts = append(p.Parts, part)
		var markers int64
		switch {
		case p.Method == Recreate, p.Method == SameOffsets && !f.Failback && !f.KeepsPolicy:
			p.Fillers += int64(max(s.Start-part.Target, 0))
		case p.Method == SameOffsets:
			markers = int64(max(max(s.Start, min(s.Own, s.End))-max(s.Target.End, s.Stop), 0))
		}
		p.Markers += markers
		if p.Method == Recreate {
			s.Holes += s.EarlierHoles
		}
		if p.Method == Recreate || p.Method == SameOffsets { // the writer waits before and after each run of markers
			p.Trips = max(p.Trips, 2*s.Holes+(markers+MarkersAtOnce-1)/MarkersAtOnce)
		}
	}
	return p
}

// ChangesSource reports whether the source needs something from this cluster, or has another state than the applications had here.
func (f PushFacts) ChangesSource() bool {
	return f.LiveWins && f.Unmirrored().Keys > 0 || slices.ContainsFunc(f.Parts, func(s Survey) bool {
		return s.Written || s.intact() < s.Stop || s.Committed != kafka.NoOffset && !f.Whole
	})
}

// endsBeforeGap reports whether readers may have stored an end offset of this cluster that the source has not reached.
func (f PushFacts) endsBeforeGap() bool {
	return slices.ContainsFunc(f.Parts, func(s Survey) bool { return s.Marked && s.Target.End < s.End })
}

// stayedOnSource reports whether the only writer of a topic has gone on there since the failover of the whole link. It may be a part of that
// cluster, which no lock stops (rule L4). Transactions and keys may be the state of an application, which must follow this cluster. So
// their writer must still be running.
func (f PushFacts) stayedOnSource() bool {
	u := f.Unmirrored()
	runs := f.PassedLock || slices.ContainsFunc(f.Parts, func(s Survey) bool { return s.Unmirrored.DueMs > f.NowMs })
	service := topicplan.MayBeService(f.Topic) || runs && !topicplan.IsStreamsState(f.Topic)
	f.LiveWins = !service
	if !f.Whole || !f.Known || !f.Follows || f.Rescued || f.Widens || f.ChangesSource() || len(u.Schemas) > 0 || len(u.Producers) > 0 && !service {
		return false
	}
	return runs && service || slices.ContainsFunc(f.Parts, func(s Survey) bool {
		return s.Unmirrored.NewestMs > f.StoppedMs || s.Unmirrored.Records > 0 && s.Conflict != ""
	})
}

// intact returns the offset below which the target still has the mirrored batches.
func (s Survey) intact() kafka.Offset { return min(s.Stop-s.Lost, s.Target.End) }

func (s Survey) lacksMirrored() bool { return s.Diverged != "" || s.intact() < s.Stop }

// Passes returns the offsets that a group skips if it has read all mirrored records of a partition. They have transactions that only the source
// has, which their applications write again. to is 0 if there are none.
func (s Survey) Passes() (from, to kafka.Offset) {
	to = min(s.Same, s.Own)
	if len(s.Unmirrored.Producers) == 0 || s.Quiet >= to {
		return 0, 0
	}
	return s.Quiet, to
}

// MayLackTombstones reports whether compaction may have removed deletions that the source does not know.
func (f PushFacts) MayLackTombstones() bool {
	return f.TombstonesExpired && slices.ContainsFunc(f.Parts, func(s Survey) bool {
		return s.CleanedTo > s.Own || s.Target.End < min(s.Stop, s.CleanedTo)
	})
}

// helps reports whether a remedy removes the obstacle of a method. Another method must be accepted, at least after a wait.
func (f PushFacts) helps(r obstacle.Remedy, method Method, code obstacle.Code) bool {
	if r == obstacle.AcceptDifference {
		f.AcceptDifference = true
		return f.refusal(method).Code != code
	}
	method, is := map[obstacle.Remedy]Method{obstacle.TranslateOffsets: TranslateOffsets, obstacle.DiscardWrites: DiscardWrites}[r]
	if !is {
		return true
	}
	left := f.refusal(method)
	return !left.Blocks() || left.Offers(obstacle.Wait)
}

// refusal returns the obstacle of a method, with the remedies that may help.
func (f PushFacts) refusal(method Method) obstacle.Obstacle {
	switch {
	case method == Recreate:
		return obstacle.Obstacle{}
	case !f.Exists && method == DiscardWrites:
		return obstacle.New(obstacle.TopicReplaced, "Topic '%s' does not exist on the source, so there is nothing to mirror.", f.Topic).With(obstacle.Recreate)
	case method == DiscardWrites && f.Whole && (!f.Known || slices.ContainsFunc(f.Parts, Survey.lacksMirrored)):
		return obstacle.New(obstacle.TopicReplaced, "The source has lost records of topic '%s' that this cluster has mirrored.", f.Topic)
	case f.undoesRecovery().Blocks():
		return f.undoesRecovery()
	case method == DiscardWrites && f.Widens && !f.AcceptDifference:
		return obstacle.New(obstacle.MorePartitions, "Topic '%s' has more partitions on this cluster than on the source. To leave the source as it is, delete the "+
			"topic on this cluster, and mirror it again. Adding them there would change the partition of each key.", f.Topic).With(obstacle.AcceptDifference)
	case method == DiscardWrites:
		return obstacle.Obstacle{}
	case f.undoesPurge(method).Blocks():
		return f.undoesPurge(method)
	case f.twoHistories(method).Blocks():
		return f.twoHistories(method)
	case f.Failback && !f.Known && method != TranslateOffsets:
		return obstacle.New(obstacle.TopicReplaced, "Topic '%s' was deleted on the source since it was mirrored.", f.Topic).
			With(obstacle.TranslateOffsets, obstacle.Recreate)
	case method == SameOffsets && f.MayLackTombstones():
		return obstacle.New(obstacle.TombstonesExpired, "Topic '%s' is compacted, and was failed over longer ago than delete.retention.ms. Tombstones "+
			"that were written on this cluster may be gone. Their keys stay on the source, unless its topic is created again.", f.Topic).
			With(obstacle.TranslateOffsets, obstacle.Recreate)
	}
	for n, s := range f.Parts {
		if s.Target.Stable < s.Target.High && (method.Writes() || s.Target.Stable < s.Stop) {
			return obstacle.New(obstacle.OpenTransaction, "Partition %d of topic '%s' has an open transaction on the other cluster, from offset %d on. "+
				"Stop its producer, and wait until it has ended. %s.", n, f.Topic, s.Target.Stable,
				IfHanging(f.Topic, int32(n), s.Target.Stable)).With(obstacle.Wait)
		}
		switch why := f.difference(method, s); {
		case why == "" || method == TranslateOffsets:
		case f.Continued:
			return obstacle.New(obstacle.OffsetsDiffer, "Topic '%s' cannot be continued. In partition %d, %s. Run the command again.", f.Topic, n, why)
		case f.Failback:
			return obstacle.New(obstacle.OffsetsDiffer, "Topic '%s' cannot return at the same offsets. In partition %d, %s.", f.Topic, n, why).
				With(obstacle.AcceptDifference, obstacle.TranslateOffsets, obstacle.Recreate, obstacle.DiscardWrites)
		default:
			return obstacle.New(obstacle.OffsetsDiffer, "Topic '%s' cannot be pushed at the same offsets. In partition %d, %s. Delete the topic on "+
				"the target to keep them.", f.Topic, n, why).With(obstacle.TranslateOffsets).InvitingDeletion()
		}
	}
	return obstacle.Obstacle{}
}

// IfHanging says how to end a transaction that its coordinator no longer knows.
func IfHanging(topic string, partition int32, start kafka.Offset) string {
	return fmt.Sprintf("If 'kafka-transactions.sh find-hanging' lists it, its marker is lost, and only 'kafka-transactions.sh abort --topic %s "+
		"--partition %d --start-offset %d' ends it", topic, partition, start)
}

// difference says why an offset of the partition would have two meanings. It is empty if none would.
func (f PushFacts) difference(method Method, s Survey) string {
	switch {
	case !f.Known && s.Target.End > 0:
		return fmt.Sprintf("the target has used the offsets below %d already", s.Target.End)
	case s.Target.End < min(s.Stop, s.Start) && s.Diverged == "":
		return fmt.Sprintf("the source ends at offset %d, and this cluster no longer has the records before offset %d", s.Target.End, s.Start)
	case s.Diverged != "":
		return s.Diverged
	case s.Committed != kafka.NoOffset && !f.Whole && !f.AcceptDifference && !plant.On("committed-transaction-unseen"):
		return fmt.Sprintf("the source has committed a transaction that the failover aborted. Its first record is at offset %d", s.Committed)
	case method == MirrorAgain || s.Conflict == "":
		return ""
	case f.Failback && s.Own > s.Stop && !s.Matched:
		return fmt.Sprintf("the source has outgrown the gap of the failover. The gap ends at offset %d, and the source at %d", s.Own, s.Target.End)
	case f.Failback && !s.Matched:
		return fmt.Sprintf("the source has used the offsets %d to %d after mirroring stopped, and the failover left no gap", s.Stop, s.Target.End-1)
	}
	return s.Conflict
}

func (f PushFacts) part(method Method, n int, s Survey) PushPart {
	shared := f.Known && s.Diverged == "" && s.Target.End >= s.Stop // the histories are the same up to Stop
	cut := kafka.NoOffset
	if shared {
		cut = s.intact()
	}
	switch method {
	case Recreate:
		return PushPart{Cut: kafka.NoOffset}
	case MirrorAgain, DiscardWrites:
		if !shared {
			return PushPart{Kept: kafka.NoOffset, Cut: cut}
		}
		if s.Committed != kafka.NoOffset {
			return PushPart{Kept: s.Stop, Floor: s.Committed, Cut: cut}
		}
		return PushPart{Kept: s.Stop, Floor: s.Stop, Cut: cut}
	case SameOffsets:
		floor := s.intact()
		if s.Committed != kafka.NoOffset {
			floor = min(floor, s.Committed)
		}
		return PushPart{Kept: s.Stop, Floor: floor, From: s.Local, Base: s.Same, Cut: cut, Local: s.Local, Target: s.Same}
	}
	first := max(s.Local, s.Start)
	part := PushPart{Kept: s.Stop, Floor: s.Stop, From: first, Base: s.Target.End, Cut: cut, Local: first, Target: s.Target.End}
	switch {
	case !f.Known:
		part.Kept, part.Floor = kafka.NoOffset, s.Target.Start
	case n < len(f.Earlier) && !s.Restarted:
		e := f.Earlier[n]
		part.Kept, part.Floor, part.Cut = e.Kept, e.Floor, e.Cut
		if s.Same == s.Target.End && s.CleanedTo <= e.From { // nobody has written since, and the earlier records can still be counted
			part.From, part.Base = e.From, e.Base
		}
	case s.Matched || !shared:
		part.Kept, part.Floor = s.Same, s.Same
	}
	return part
}

// SavedFrom is the first offset of the source that must be saved before its topic is deleted. It can include records that this cluster has too.
func (f PushFacts) SavedFrom(s Survey) kafka.Offset {
	from := s.Stop
	switch {
	case !f.Known, s.Diverged != "", s.Target.Start < s.Start:
		from = s.Target.Start
	case s.Committed != kafka.NoOffset:
		from = s.Checked
	}
	return min(max(from, s.Target.Start), s.Target.End)
}
