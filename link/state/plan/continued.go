package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// This file decides about the ACLs, configs and groups of a topic that a move continues (rules F31 and F32).

// LockFacts has the ACLs that apply to such a topic.
type LockFacts struct {
	Topic, Principal string
	Target, Source   []ACL
	// MayBeOpen says that the target may allow everybody where it has no ACL.
	MayBeOpen bool
}

// FoundLock is what an earlier move may have left.
type FoundLock struct {
	// Closed says that no application can write to the topic, in the way of a move.
	Closed bool
	// Complete goes at the promotion. Others stay.
	Complete, Others []ACL
}

// FindLock returns the entries that equal those of a lock, and that the source lacks.
func FindLock(f LockFacts) (found FoundLock) {
	pass, _ := Lock(nil, f.Topic, f.Principal)
	if pass == nil {
		return found
	}
	extra := WithoutACLs(f.Target, f.Source)
	writers, stopsWriters := f.denies(aclWrite, extra)
	readers, stopsReaders := f.denies(aclRead, extra)
	var allows []ACL
	// Beside copied ACLs, an ALLOW for hawser keeps its access, and is no lock.
	hasFormOfLock := len(f.Target) == 1 || slices.Contains(extra, ReadAll(f.Topic))
	passLocks := f.MayBeOpen && slices.Contains(extra, pass[0]) && hasFormOfLock
	for _, a := range append(pass, ReadAll(f.Topic)) {
		if passLocks && slices.Contains(extra, a) {
			allows = append(allows, a)
		}
	}
	// An ALLOW for only this topic waits for the promotion, and so needs no DENY.
	withheld := len(f.Target) > 0 && slices.ContainsFunc(WithoutACLs(f.Source, f.Target), func(a ACL) bool {
		return a.LetsWrite(f.Topic) && a.Principal != f.Principal
	})
	closesAlone := len(allows) > 0 && len(allows) == len(f.Target)
	hasSignOfMove := len(writers) > 0 || withheld || closesAlone
	found.Closed = stopsWriters && hasSignOfMove
	if found.Closed {
		found.Complete = slices.Concat(writers, allows)
	}
	if found.Closed && stopsReaders {
		found.Complete = append(found.Complete, readers...)
	}
	found.Others = WithoutACLs(slices.Concat(writers, readers, allows), found.Complete)
	return found
}

// denies returns those of some entries with which a lock stops an operation, and whether the target stops everybody.
func (f LockFacts) denies(operation string, among []ACL) (list []ACL, stopsAll bool) {
	for _, allow := range slices.Concat(f.Target, f.Source) {
		needed, _ := lockFor(operation, []ACL{allow}, f.Topic, f.Principal)
		if len(needed) > 0 && slices.Contains(among, needed[0]) && !slices.Contains(list, needed[0]) {
			list = append(list, needed[0])
		}
	}
	lacking, whyNot := lockFor(operation, f.Target, f.Topic, f.Principal)
	return list, len(lacking) == 0 && whyNot == ""
}

// Leftovers lists the configs of a target's topic that have the value of a copy, and not that of the original. Kafka accepts the original's
// values in this order, and no retention applies to a table in between.
func (o OriginalConfigs) Leftovers(there Target) (names []string) {
	for _, temporary := range []map[string]string{CopyConfigs(o.Values, o.Values, true), CopyConfigs(o.Values, o.Values, false), FillConfigs(Cleaning, nil)} {
		for name, value := range temporary {
			now, isSet := there.Set[name]
			isSubstitute := isRetention(name) && (now == nearlyEndlessMs || now == nearlyEndlessBytes)
			isTemporary := SameValue(now, value) || isSubstitute
			copyChangesIt := name != cleanupPolicy || Compacts(o.Values[name])
			isSetByCopy := isSet && isTemporary && copyChangesIt
			if original, known := o.Values[name]; isSetByCopy && known && !SameValue(now, original) {
				names = append(names, name)
			}
		}
	}
	rank := map[string]int{cleanupPolicy: -2, "min.compaction.lag.ms": -1}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank[a]-rank[b], cmp.Compare(a, b)) })
	return slices.Compact(names)
}

// AwaitsCleaner reports whether a copy has ended while the cleaner removed its fillers. Followers can still have them when the leader has none.
func (o OriginalConfigs) AwaitsCleaner(there Target) bool {
	return Compacts(o.Values[cleanupPolicy]) && slices.Contains(o.Leftovers(there), segmentMs)
}

// Unequal lists the other configs that differ.
func (o OriginalConfigs) Unequal(there Target) []string {
	left := o.Leftovers(there)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o.Values)), func(name string) bool {
		now, known := there.Configs[name]
		return !known || SameValue(now, o.Values[name]) || slices.Contains(left, name)
	})
}

// GroupSide is one partition of a group on one cluster.
type GroupSide struct {
	State ranges.Snapshot
	Group TargetGroup
}

// reads reports whether a member is assigned a partition. Without such details, a group reads all partitions of its topics.
func (g TargetGroup) reads(tp kafka.TopicPartition) bool {
	if slices.ContainsFunc(g.Assigned, func(one kafka.TopicPartition) bool { return one.Topic == tp.Topic }) {
		return slices.Contains(g.Assigned, tp)
	}
	return slices.Contains(g.Topics, tp.Topic)
}

func (g TargetGroup) hidesAssignment() bool { return g.Hidden || g.Active && len(g.Topics) == 0 }

// Winner is whose position a group keeps.
type Winner int

// The winners.
const (
	SourceIsRead Winner = iota
	TargetIsRead
	SourceIsAhead
	TargetIsAhead // or both are equal
	BothAreRead
	ReadersUnknown
)

// ChooseSide decides about a group that has a position on both clusters. The push must remember seed, unless it is nil: by itself, it lets the
// higher position win, after it has raised that of the source to its log start.
func ChooseSide(tp kafka.TopicPartition, start kafka.Offset, source, target GroupSide) (_ Winner, seed *CopiedOffset) {
	from, there := source.State.Progress(), target.State.Progress()
	c := &CopiedOffset{Partition: tp.Partition, Offset: source.State.Start, Finished: source.State.Finished(), Replaces: kafka.NoOffset,
		Share: source.Group.Share, Source: &from}
	switch onSource, onTarget := source.Group.reads(tp), target.Group.reads(tp); {
	case onSource && onTarget:
		return BothAreRead, nil
	case from != there && (source.Group.hidesAssignment() || target.Group.hidesAssignment()):
		return ReadersUnknown, nil
	case onSource && from < there:
		c.Replaces, c.Due = there, true
		return SourceIsRead, c
	case onSource:
		return SourceIsRead, nil
	case !onTarget && there < from:
		return SourceIsAhead, nil
	}
	if there < max(from, start) {
		c.Moved, seed = true, c
	}
	if target.Group.reads(tp) {
		return TargetIsRead, seed
	}
	return TargetIsAhead, seed
}
