package fetchplan

import (
	"fmt"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// Doubt is the reason to compare the history of a partition with its source.
type Doubt int

// The reasons.
const (
	// DoubtHistories: the end or the epochs of the source do not match the mirror.
	DoubtHistories Doubt = iota
	// DoubtRange: the source does not have the requested offset.
	DoubtRange
	// DoubtRewritten: the source has compacted or deleted the last batch of the mirror, so the batch cannot be compared.
	DoubtRewritten
	// DoubtContent: the source has a different batch at the same offset.
	DoubtContent
	// DoubtOpen: the mirror is caught up and has an open transaction, but the source has none.
	DoubtOpen
)

// Histories has the histories of the source and the mirror at one moment, for Align.
type Histories struct {
	Doubt       Doubt
	Source      kafka.TopicPartition
	Known       bool // the source has topic ids, and the id has not changed
	Generation  int64
	Empty       bool // the mirror has no batch
	Open        bool // the mirror may have an open transaction
	MirrorStart kafka.Offset
	MirrorEnd   kafka.Offset
	MirrorEpoch kafka.LeaderEpoch // of the last batch of the mirror
	LastBase    kafka.Offset      // base offset of this batch
	SourceStart kafka.Offset
	SourceEnd   kafka.Offset // high watermark of the source
	// SourceStable is the last stable offset of the source. It was read after SourceEnd, and only for DoubtOpen.
	SourceStable kafka.Offset
	SourceEpoch  kafka.LeaderEpoch
	Shared       kafka.Offset // exclusive end of the common history according to the epochs, at most MirrorEnd
	Forgotten    bool         // the source has no epoch as old as the last one of the mirror
	// Compacted: compaction may have removed records from the topic. Then the last batch does not prove anything about earlier ones.
	Compacted bool
	// Saves: the mirror saves what a truncation removes.
	Saves bool
	// Untold: the source does not report where its epochs end. Shared is then MirrorEnd, because nothing better is known.
	Untold bool
	// TruncatedUnder is the leader epoch of the source at the last truncation of the mirror, and TruncatedTo its offset.
	TruncatedUnder kafka.LeaderEpoch
	TruncatedTo    kafka.Offset
	// LastShared compares the batches of both sides just below Shared. It is set only if NeedsLastShared.
	LastShared Likeness
}

func (h Histories) epochWentBack() bool {
	return !h.Empty && h.SourceEpoch >= 0 && h.SourceEpoch < h.MirrorEpoch
}

// overlap reports whether both sides still have offsets that their epochs call common.
func (h Histories) overlap() bool { return h.Shared > max(h.MirrorStart, h.SourceStart) }

// NeedsLastShared reports whether Align needs LastShared. Without topic ids, only records can tell a source that lost its newest records from a
// new topic whose leader has changed (rule E6).
func (h Histories) NeedsLastShared() bool { return !h.Known && h.Shared < h.MirrorEnd && h.overlap() }

// diverged decides about a source whose epochs say that it has lost records of the mirror.
func (h Histories) diverged() Aligned {
	switch {
	case h.Known:
	case !h.overlap():
		return Aligned{Course: ShowFault, Twice: true, Fault: Truncated,
			Why: fmt.Errorf("source partition %s has no record in common with the mirror, and no topic id. It has lost its records, or the "+
				"topic was created again. The mirror keeps its records up to offset %d", h.Source, h.MirrorEnd)}
	case h.LastShared == OtherBatch, h.LastShared == CompactedBatch && !h.Compacted:
		return Aligned{Course: ShowFault, Fault: TopicIDChanged,
			Why: fmt.Errorf("source partition %s has a different batch than the mirror just below offset %d, where its leader epochs say that "+
				"both are equal. The topic seems to have been deleted and created again", h.Source, h.Shared)}
	}
	to := max(h.Shared, h.MirrorStart)
	if h.Saves {
		to = h.Shared // a source with an empty disk begins at 0 again, which is below the log start of most mirrors
	}
	return Aligned{Course: Truncate, To: to,
		Why: fmt.Errorf("source partition %s lost its newest records. In leader epoch %d, its log diverges from the mirror (epoch %d, end %d) at "+
			"offset %d", h.Source, h.SourceEpoch, h.MirrorEpoch, h.MirrorEnd, h.Shared)}
}

// reread reports whether everything after the last truncation was fetched from the current history of the source. This is so if the source still
// has the same leader epoch, because it raises its epoch when it loses records. A source that was emptied and copied again reports its earlier
// epochs as truncated, even if it has them again (rule E1).
func (h Histories) reread() bool {
	return h.Doubt != DoubtContent && h.TruncatedUnder == h.SourceEpoch && max(h.Shared, h.MirrorStart) >= h.TruncatedTo
}

// proven reports whether more than the epochs of the source shows that it has lost records. Before a truncation, the last batch of the mirror is
// compared with the source. Otherwise, a source with wrong epochs would make the mirror delete valid records. No proof is needed if the source
// has nothing at that offset. On a compacted topic, no proof is possible, because its remaining records depend on later ones, which the source
// may have lost.
func (h Histories) proven() bool {
	if plant.On("cut-unproven") {
		return true
	}
	return h.Compacted || h.Doubt == DoubtContent || h.Doubt == DoubtRewritten || h.SourceEnd <= h.LastBase || h.SourceStart > h.LastBase
}

// Ends has the end offsets of one copy of a partition.
type Ends struct {
	Stable, High, End kafka.Offset // all exclusive: last stable offset, high watermark and log end
}

// Orphans reports whether the mirror is caught up and has an open transaction while the source has none (see DoubtOpen). at is the offset of a
// fetch that returned no records.
func Orphans(at kafka.Offset, source, mirror Ends) bool {
	return source.Stable == at && source.High == at && mirror.End == at && mirror.High == at && mirror.Stable < at
}

// orphaned reports whether the marker of an open transaction of the mirror will never come (rule D5). If the last stable offset of the source is
// the end of the mirror, all earlier transactions have ended on the source. If their markers existed, the mirror would have them. So compaction
// removed the records of an aborted transaction after they were mirrored, and an unclean leader election removed its marker.
func (h Histories) orphaned() bool {
	if plant.On("orphaned-transaction-open") {
		return false
	}
	return h.Doubt == DoubtOpen && h.Open && h.SourceEnd == h.MirrorEnd && h.SourceStable == h.MirrorEnd
}

// Course is what to do with a partition after its histories were compared.
type Course int

// The courses.
const (
	Continue     Course = iota // the histories match
	CompareAgain               // the source may not be ready yet, so compare again
	Jump                       // continue at Aligned.To, because the source deleted the records before it; open transactions end
	Truncate                   // truncate to Aligned.To, because the source lost the later records
	ShowFault                  // show Aligned.Fault, because nothing explains the difference
)

// Aligned is a course with its reason.
type Aligned struct {
	Course Course
	To     kafka.Offset // Jump, Truncate
	Keep   bool         // for Jump: the source still has the older records, so they stay in any case
	Fault  Fault        // for ShowFault
	Twice  bool         // for ShowFault: only if the same is found twice in a row
	// Prove requires that the next fetch reads the last batch of the mirror again (rule E6). Matching epochs and ends can also belong to a new
	// topic that has grown since. It is not set if the source has nothing to compare.
	Prove bool
	// Unnamed is set for Continue if the next fetch must not send the epoch of the mirror's last batch, because the source does not know it or has
	// another end for it. With Reread, this applies until the next comparison. Otherwise, the source would report a divergence each time.
	Unnamed, Reread bool
	// Why is the reason for ShowFault and Truncate. For CompareAgain, it is an error only if it lasts.
	Why error
}

// Align compares both histories, and decides how mirroring of a partition continues. It implements all rules about divergence (rules E2 and E6),
// and has no side effects.
func Align(h Histories) Aligned {
	a := align(h)
	a.Unnamed = a.Course == Continue && (h.Forgotten || h.Untold || a.Reread || a.Unnamed)
	a.Prove = h.Doubt != DoubtRewritten && !h.Empty && h.SourceStart <= h.LastBase && h.LastBase < h.SourceEnd
	if plant.On("regrown-source-trusted") {
		a.Prove = false
	}
	return a
}

func align(h Histories) Aligned {
	switch {
	case h.SourceStart > h.SourceEnd:
		return Aligned{Course: CompareAgain} // the responses are from different moments, or invalid
	case h.SourceStart > h.MirrorEnd && plant.On("jump-unseen"):
		return Aligned{Course: CompareAgain}
	case h.SourceStart > h.MirrorEnd && (h.Known || !h.epochWentBack()): // without topic ids, only the epoch can show a new topic
		return Aligned{Course: Jump, To: h.SourceStart}
	case h.Empty && h.SourceEnd < h.MirrorEnd:
		return Aligned{Course: ShowFault, Twice: true, Fault: Truncated,
			Why: fmt.Errorf("source partition %s ends at %d, before the mirror's first offset %d", h.Source, h.SourceEnd, h.MirrorEnd)}
	case h.Empty:
		return Aligned{Course: Continue}
	case h.epochWentBack():
		return Aligned{Course: ShowFault, Twice: true, Fault: EpochWentBack,
			Why: fmt.Errorf("source partition %s is in leader epoch %d, but the mirror has batches of epoch %d. The source was restored from an "+
				"older state, or the topic was created again", h.Source, h.SourceEpoch, h.MirrorEpoch)}
	case h.SourceStart == h.MirrorEnd && h.Open:
		// The source has no record of the mirror any more, so nothing shows that the transaction is also open there. After an unclean leader
		// election, it can belong to the lost records, and its marker never comes.
		return Aligned{Course: Jump, To: h.MirrorEnd}
	case h.Forgotten && h.SourceStart >= h.MirrorEnd:
		return Aligned{Course: Continue}
	case h.Shared < h.MirrorEnd && plant.On("divergence-unseen"): // rule E2
		return Aligned{Course: Continue}
	case h.Shared < h.MirrorEnd && h.SourceEpoch > h.MirrorEpoch && h.reread():
		return Aligned{Course: Continue, Reread: true}
	case h.Shared < h.MirrorEnd && h.SourceEpoch > h.MirrorEpoch && !h.proven():
		return Aligned{Course: Continue, Unnamed: true} // the next fetch compares the last batch, and its result decides
	case h.Shared < h.MirrorEnd && h.SourceEpoch > h.MirrorEpoch:
		return h.diverged()
	case h.Shared < h.MirrorEnd:
		return Aligned{Course: ShowFault, Twice: true, Fault: Truncated,
			Why: fmt.Errorf("source partition %s ends at %d, before the mirror's end %d, and no leader epoch after %d explains that. The source "+
				"lost acknowledged records or was restored from an older state, or the topic was created again", h.Source, h.Shared, h.MirrorEnd,
				h.SourceEpoch)}
	case h.Doubt == DoubtContent && !h.Known:
		return Aligned{Course: ShowFault, Fault: TopicIDChanged,
			Why: fmt.Errorf("source partition %s has a different batch than the mirror just below offset %d, in the same leader epoch. The topic "+
				"seems to have been deleted and created again", h.Source, h.MirrorEnd)}
	case h.Doubt == DoubtContent:
		return Aligned{Course: ShowFault, Fault: Truncated,
			Why: fmt.Errorf("source partition %s has a different batch than the mirror just below offset %d, and its leader epochs do not "+
				"explain it", h.Source, h.MirrorEnd)}
	case h.SourceEnd < h.MirrorEnd: // a new leader, whose high watermark has not caught up yet
		return Aligned{Course: CompareAgain, Why: fmt.Errorf("source partition %s ends at %d, before the mirror's end %d, and its leader epochs "+
			"do not say that it lost anything", h.Source, h.SourceEnd, h.MirrorEnd)}
	case h.orphaned():
		return Aligned{Course: Jump, To: h.MirrorEnd, Keep: true}
	}
	return Aligned{Course: Continue}
}

// Epochs has the epochs of a mirror for FindShared.
type Epochs interface {
	Epochs() []kafka.EpochStart
	EpochEnd(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset)
}

// FindShared sets h.Shared, the end of the common history. It calls ask with the epochs of the mirror, from the last one down. ask returns the
// response of the source to OffsetForLeaderEpoch (KIP-101, KIP-279). A source may not have this API, and some services return 0 for each
// epoch. If an epoch ends below the log start of the source, the log of the source does not have it. Nothing below this log start is
// truncated, because the source could not send it again.
func FindShared(h *Histories, mirror Epochs, ask func(kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, error)) error {
	wanted := h.MirrorEpoch
	for range len(mirror.Epochs()) + 2 {
		epoch, end, err := ask(wanted)
		if kafka.CodeOf(err) == kafka.UnsupportedVersion {
			h.Untold, h.Shared = true, h.MirrorEnd
			return nil
		}
		if err != nil {
			return err
		}
		if epoch < 0 || end < h.SourceStart {
			h.Forgotten = true
			h.Shared = min(h.SourceStart, h.MirrorEnd)
			return nil
		}
		own, ownEnd := mirror.EpochEnd(epoch)
		switch {
		case own == epoch:
			h.Shared = min(end, ownEnd, h.MirrorEnd)
			return nil
		case own < 0:
			h.Shared = min(h.MirrorStart, end)
			return nil
		}
		wanted = own
	}
	return fmt.Errorf("the source's epochs do not decrease from %d", h.MirrorEpoch)
}
