package fetchplan

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// Minted is an epoch of a log: its first offset, and the cluster that created the epoch. The cluster is "" if it is only known that the
// records were copied.
type Minted struct {
	Start   kafka.Offset
	Epoch   kafka.LeaderEpoch
	Cluster string
}

// LogFacts has the facts about one copy of a partition.
type LogFacts struct {
	Start, End   kafka.Offset
	CleanedTo    kafka.Offset        // exclusive end of the records that compaction has used as newer values
	Stop         kafka.Offset        // the stored stop point, NoOffset for none
	Epochs       []Minted            // rising
	Fingerprints []kafka.Fingerprint // the last ones below the truncation; read after Common has returned its offset
}

// Cut is what a restore does to one partition.
type Cut struct {
	To   kafka.Offset // exclusive end of the remaining records; NoOffset empties the partition, to copy it again from the log start of the other cluster
	Tail kafka.Offset // records from here on go to the quarantine topic
	// Groups is the lowest offset at which the histories may diverge. Groups with higher offsets are set back to it. Otherwise, they would
	// miss records of the other cluster (rule T8). It is below Tail if this log has lost the records between.
	Groups kafka.Offset
	Why    string // why the partition is emptied; otherwise ""
}

// Full reports whether the partition is copied again from the start.
func (c Cut) Full() bool { return c.To == kafka.NoOffset }

// Lineage returns the epochs of a log with the clusters that created them. entries is the stored lineage, rising. An entry with NoEpoch
// means that the following records were copied from its cluster. first is the cluster that created the epochs below the first entry. peer
// is the other cluster. Records that were copied from it count as its own.
func Lineage(epochs []kafka.EpochStart, entries []Minted, first, peer string) []Minted {
	list := make([]Minted, 0, len(epochs))
	for _, e := range epochs {
		m := Minted{Start: e.Start, Epoch: e.Epoch, Cluster: first}
		for _, entry := range entries {
			if entry.Start > e.Start {
				break
			}
			m.Cluster = entry.Cluster
			if entry.Epoch == kafka.NoEpoch && entry.Cluster == peer {
				m.Cluster = ""
			}
		}
		list = append(list, m)
	}
	return list
}

// Common returns the end of the longest common prefix of two logs according to their lineages, at most the later one of the stored stop
// points, because each of them was proven when it was stored (rule T4). It returns NoOffset if there is nothing to compare. A later log
// start is no difference.
func Common(mine, peer LogFacts) kafka.Offset {
	from, to := max(mine.Start, peer.Start), min(mine.End, peer.End)
	if from > to {
		return kafka.NoOffset
	}
	bounds := []kafka.Offset{from}
	for _, list := range [][]Minted{mine.Epochs, peer.Epochs} {
		for _, m := range list {
			if m.Start > from && m.Start < to {
				bounds = append(bounds, m.Start)
			}
		}
	}
	slices.Sort(bounds)
	if plant.On("lineage-ignored") {
		bounds = nil
	}
	end := to
	for _, at := range bounds {
		if at < to && !sameEpoch(epochAt(mine.Epochs, at), epochAt(peer.Epochs, at)) {
			end = at
			break
		}
	}
	if bound := max(mine.Stop, peer.Stop); bound != kafka.NoOffset {
		end = min(end, bound)
	}
	return end
}

// epochAt returns the epoch of the batch with this offset, or of the batch before it.
func epochAt(list []Minted, at kafka.Offset) Minted {
	found := Minted{Epoch: kafka.NoEpoch}
	for _, m := range list {
		if m.Start > at {
			break
		}
		found = m
	}
	return found
}

func sameEpoch(a, b Minted) bool {
	return a.Epoch == b.Epoch && (a.Cluster == b.Cluster || a.Cluster == "" || b.Cluster == "")
}

// FindTruncation decides what a restore does to a partition, so that mine becomes a prefix of peer. common is the result of Common, and
// the fingerprints are of batches below it. The truncation is at most at a batch boundary that both logs have (rule T4). If the common history
// cannot be proven, or if compaction has used the truncated records, the partition is copied again (rules T2, T5). unseen means that
// compaction on the other cluster may have removed tombstones that this log never had (rule T3).
func FindTruncation(mine, peer LogFacts, common kafka.Offset, unseen bool) Cut {
	full := func(tail, groups kafka.Offset, why string) Cut {
		return Cut{kafka.NoOffset, max(tail, mine.Start), groups, why}
	}
	if plant.On("cleaner-trusted") {
		mine.CleanedTo, unseen = 0, false // rule T2
	}
	switch {
	case mine.Start == mine.End && mine.End <= peer.Start:
		return full(mine.End, min(mine.End, surelyCommon(mine, peer)), "the partition is empty")
	case common == kafka.NoOffset:
		return full(mine.Start, min(mine.Start, surelyCommon(mine, peer)),
			fmt.Sprintf("the partition has offsets [%d, %d), and the other cluster has [%d, %d), so nothing can be compared",
				mine.Start, mine.End, peer.Start, peer.End))
	case common < peer.Start:
		return full(common, common, fmt.Sprintf("the other cluster starts at offset %d, above the common records", peer.Start))
	case mine.Start > common || mine.Start == common && mine.Start > peer.Start:
		return full(common, min(common, surelyCommon(mine, peer)), fmt.Sprintf("the partition starts at offset %d, above the common records", mine.Start))
	case mine.CleanedTo > common && mine.End > common:
		return full(common, common, fmt.Sprintf("compaction has removed records because of newer ones up to offset %d, which are truncated", mine.CleanedTo))
	case unseen:
		return full(common, common, "the other cluster may have removed tombstones that this cluster never had")
	}
	to, compared, same := FingerprintsAgree(mine, peer, common)
	switch {
	case !same:
		return full(mine.Start, 0, fmt.Sprintf("batches below offset %d are different, although their epochs are the same", common))
	case compared == 0 && common > max(mine.Start, peer.Start):
		return full(common, common, fmt.Sprintf("no batch below offset %d can be compared", common))
	case compared == 0 && common == peer.Start && peer.Start > mine.Start:
		return full(common, common, fmt.Sprintf("the other cluster starts at offset %d, so nothing below can be compared", peer.Start))
	case mine.CleanedTo > to && mine.End > to:
		return full(to, to, fmt.Sprintf("compaction has removed records because of newer ones up to offset %d, which are truncated", mine.CleanedTo))
	}
	if plant.On("groups-at-the-end") { // rule T8
		return Cut{To: to, Tail: to, Groups: mine.End}
	}
	return Cut{To: to, Tail: to, Groups: to}
}

// surelyCommon returns an offset below which two histories are certainly the same, although no batches can be compared. It is where the
// mirror stopped, and at most the end of the shorter log. Of two stored stop points, the later one can be from after the divergence.
func surelyCommon(mine, peer LogFacts) kafka.Offset {
	if plant.On("groups-at-the-tail") { // rule T8
		return mine.Start
	}
	if mine.Stop == kafka.NoOffset && peer.Stop == kafka.NoOffset {
		return 0 // neither cluster has copied the partition: it was added on both
	}
	end := min(mine.End, peer.End)
	for _, stop := range []kafka.Offset{mine.Stop, peer.Stop} {
		if stop != kafka.NoOffset {
			end = min(end, stop)
		}
	}
	// The stop point can be from mirroring a third cluster. Epochs only rise, so the deleted records of this log had no higher one.
	if first := epochAt(mine.Epochs, mine.Start).Epoch; first != kafka.NoEpoch {
		if i := slices.IndexFunc(peer.Epochs, func(m Minted) bool { return m.Epoch > first }); i >= 0 {
			end = min(end, peer.Epochs[i].Start)
		}
	}
	return end
}

// FingerprintsAgree compares the batches below the truncation of which both logs have fingerprints. to is the highest end of a batch that both have, at most
// common.
func FingerprintsAgree(mine, peer LogFacts, common kafka.Offset) (to kafka.Offset, compared int, same bool) {
	floor := max(mine.Start, peer.Start, lowest(mine.Fingerprints), lowest(peer.Fingerprints))
	below := common
	var ours []kafka.Fingerprint
	for _, m := range mine.Fingerprints {
		switch {
		case m.Base < floor:
		case m.Next > common:
			below = min(below, m.Base) // it reaches past the truncation, so it is removed
		default:
			ours = append(ours, m)
		}
	}
	theirs := map[kafka.Offset]kafka.Fingerprint{}
	for _, m := range peer.Fingerprints {
		if m.Base >= floor && m.Base < below {
			theirs[m.Base] = m
		}
	}
	to = below
	for _, m := range ours {
		other, is := theirs[m.Base]
		if !is || other.Epoch != m.Epoch || other.CRC != m.CRC {
			return 0, compared, false
		}
		compared++
		to = below
		if m.Next != kafka.NoOffset {
			to = min(m.Next, below)
		}
	}
	return to, compared, compared == len(theirs)
}

// FingerprintsFrom returns the fingerprints of batches that begin at or above an offset.
func FingerprintsFrom(fingerprints []kafka.Fingerprint, at kafka.Offset) []kafka.Fingerprint {
	for i, m := range fingerprints {
		if m.Base >= at {
			return fingerprints[i:]
		}
	}
	return nil
}

func lowest(fingerprints []kafka.Fingerprint) kafka.Offset {
	if len(fingerprints) == 0 {
		return 0
	}
	return fingerprints[0].Base
}
