package delivery

import (
	"cmp"
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// Break is a moment at which the live log of a partition went on without its records from Cut on.
type Break struct {
	AtMs int64
	Cut  kafka.Offset
	Owed bool // a repair has yet to take those records
}

// Piece is the records of a break below an offset that no earlier piece has.
type Piece struct {
	Break int
	To    kafka.Offset
	AgeMs int64 // when the first break happened at which they existed
	// Later is the lowest cut of all later breaks. From there on, the live log has other records than it had after this one.
	Later kafka.Offset
}

// Pieces returns the owed records of breaks in the order in which they were written. The breaks are sorted by time. A later one that cuts
// deeper has records from before an earlier one, and from after it.
func Pieces(breaks []Break) (list []Piece) {
	lowest := func(some []Break) kafka.Offset {
		cut := kafka.Offset(math.MaxInt64)
		for _, b := range some {
			cut = min(cut, b.Cut)
		}
		return cut
	}
	for i, b := range breaks {
		for k, earlier := range breaks[:i+1] {
			if to := lowest(breaks[k:i]); b.Owed && earlier.Owed && to > b.Cut {
				list = append(list, Piece{Break: i, To: to, AgeMs: earlier.AtMs, Later: lowest(breaks[i+1:])})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b Piece) int {
		return cmp.Or(cmp.Compare(a.AgeMs, b.AgeMs), cmp.Compare(a.To, b.To), cmp.Compare(a.Break, b.Break))
	})
	return list
}

// Fate says what has become of the group offsets that a lost transaction has committed.
type Fate int

// The fates.
const (
	FateUnknown    Fate = iota // it may have committed none
	CommitSurvived             // its input is not read again
	CommitLost                 // its application writes it again
	CommitLikely               // a commit has survived whose time is that of the transaction
)

// OffsetsTransaction is a transaction in __consumer_offsets that was not aborted. Times are Unix ms, by the clock of the coordinator.
type OffsetsTransaction struct {
	Epoch   int16 // of its producer
	BeganMs int64
	EndedMs int64 // 0 while it is open
	// Whole says that compaction has removed nothing after it.
	Whole bool
	// OwnEpoch says that its marker has raised the producer epoch, as Kafka does since 4.0. So the epoch tells the transaction.
	OwnEpoch bool
}

// Ending is a COMMIT marker in a topic.
type Ending struct {
	AtMs  int64
	Epoch int16 // of its producer, or -1 if it is unknown
}

// epochMs is how far apart the markers of one epoch can be. A source that has lost the end of its transaction log can use an epoch again, but only
// after a restart.
const epochMs = 10 * apartMs

func (t OffsetsTransaction) endsWith(e Ending) bool {
	return t.OwnEpoch && t.Epoch+1 == e.Epoch && max(t.EndedMs-e.AtMs, e.AtMs-t.EndedMs) <= epochMs
}

// The markers of one transaction are usually written within sameMs, and always within apartMs, also by the clocks of two brokers.
const (
	sameMs  = 100
	apartMs = 1000
)

// FateOf judges the lost transaction number i of a producer. markers has its lost COMMIT markers, and kept what the source still has of it.
// Both are sorted. Without epochs of their own, transactions have no identity across partitions, so those that are too close in time stay unknown.
func FateOf(markers []Ending, i int, epoch int16, kept []OffsetsTransaction) Fate {
	if slices.ContainsFunc(kept, func(t OffsetsTransaction) bool { return t.endsWith(markers[i]) }) {
		return CommitSurvived
	}
	at := markers[i].AtMs
	last := markers[len(markers)-1].AtMs
	n, _ := slices.BinarySearchFunc(kept, last+apartMs, func(t OffsetsTransaction, ms int64) int { return cmp.Compare(t.BeganMs, ms) })
	if n == 0 || kept[n-1].EndedMs == 0 {
		return FateUnknown
	}
	newest := kept[n-1] // a log loses only its end, so all before it have survived
	alone := (i == 0 || markers[i-1].AtMs < at-apartMs) && (n == 1 || kept[n-2].EndedMs < at-apartMs)
	switch {
	case newest.Whole && (newest.EndedMs < at-apartMs || newest.OwnEpoch && markers[i].Epoch > epoch && newest.Epoch < epoch):
		return CommitLost
	case newest.Epoch < epoch:
		return FateUnknown
	case newest.BeganMs > at+apartMs:
		return CommitSurvived
	case alone && newest.BeganMs <= at+sameMs && newest.EndedMs >= at-sameMs:
		return CommitLikely
	}
	return FateUnknown
}

// Orphaned reports whether a partition has a COMMIT marker whose transaction __consumer_offsets lacks. markers has those of one producer, and
// kept its transactions. Both are sorted. byTime says that only sameMs has told some of them apart.
func Orphaned(markers []Ending, kept []OffsetsTransaction) (orphaned, byTime bool) {
	var lastMs int64
	for _, e := range markers {
		i := slices.IndexFunc(kept, func(t OffsetsTransaction) bool { return t.endsWith(e) })
		if i < 0 {
			i = slices.IndexFunc(kept, func(t OffsetsTransaction) bool { return t.EndedMs >= e.AtMs-sameMs })
			if i < 0 || kept[i].EndedMs > e.AtMs+sameMs || kept[i].OwnEpoch && e.Epoch >= 0 {
				return true, false
			}
			byTime = byTime || e.AtMs-lastMs <= apartMs // so close that it could as well be the next transaction
		}
		lastMs = e.AtMs
		kept = kept[i+1:]
	}
	return false, byTime
}
