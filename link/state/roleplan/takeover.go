package roleplan

import "github.com/hawserio/hawser/kafka"

// Takeover says which of two hawser clusters took a topic over last. That one is live, and a restore belongs on the other one.
type Takeover uint8

// The results, as seen from this cluster.
const (
	TakeoverUnknown Takeover = iota
	TakenHere
	TakenThere
	TakenByBoth // a failover has opened each side of the same reversal
)

// TermsMax is how many partitions of a topic are compared. One with records is enough.
const TermsMax = 32

// Term is the time since a partition last stopped mirroring.
type Term struct {
	// Began is the leader epoch that the stop has created, which is above all that the cluster knew (rule E1). It is 0 without a stop.
	Began kafka.LeaderEpoch
	// Copied is the epoch of the last batch that was mirrored before.
	Copied kafka.LeaderEpoch
}

// Copy is what a cluster has stored about the roles of its copy of a topic. It has no times, because the clocks of two clusters prove nothing.
// The zero value is a mirror topic.
type Copy struct {
	Open  bool   // it accepts writes
	Terms []Term // by partition; nil if it has never stopped mirroring the other copy
	// Followed says that its last reversal or restore has left it a mirror topic, and that the other cluster has not restored from it since.
	Followed bool
	// OpenedIn is its last reversal, if the completion of that, or a failover in the middle of it, has opened the topic.
	OpenedIn string
}

// Original is a topic that has never mirrored the other copy.
var Original = Copy{Open: true}

// LastTakeover compares the copies of both clusters. With the copies exchanged, it names the same cluster. there is nil if the other cluster has
// not answered.
//
// A cluster takes a topic over by ending its mirroring. So if both accept writes, the last one to take over is the last one that mirrored.
func LastTakeover(here Copy, there *Copy) Takeover {
	if there == nil {
		if here.Terms == nil && here.OpenedIn == "" {
			return TakenThere // if any cluster has
		}
		return TakeoverUnknown
	}
	if !here.Open || !there.Open {
		return oneOf(here.Open, there.Open)
	}
	if here.OpenedIn != "" && here.OpenedIn == there.OpenedIn {
		return TakenByBoth
	}
	for _, found := range []Takeover{
		oneOf(here.Terms != nil, there.Terms != nil),
		oneOf(here.copiedTermOf(*there), there.copiedTermOf(here)),
		oneOf(here.Followed, there.Followed), // a topic without new records has only this
	} {
		if found != TakeoverUnknown {
			return found
		}
	}
	return TakeoverUnknown
}

func oneOf(here, there bool) Takeover {
	switch {
	case here == there:
		return TakeoverUnknown
	case here:
		return TakenHere
	}
	return TakenThere
}

// copiedTermOf reports whether c has mirrored a record that the other copy has accepted since its last stop.
func (c Copy) copiedTermOf(other Copy) bool {
	for p := range min(len(c.Terms), len(other.Terms)) {
		if began := other.Terms[p].Began; began > 0 && c.Terms[p].Copied >= began {
			return true
		}
	}
	return false
}

// NeedsConfirmation reports whether a restore on this cluster must name the number of records that it removes. On the live cluster, it also
// takes the topic from its producers.
func (t Takeover) NeedsConfirmation(records int64) bool {
	return t == TakenHere || t != TakenThere && records > 0
}

// Pair is a topic of this cluster that one of the two clusters has mirrored from the other.
type Pair struct {
	Last Takeover
	// Contested says that it accepts writes on both clusters.
	Contested bool
	// OfOtherLink says that this cluster has mirrored it over a second link, which was deleted since.
	OfOtherLink bool
}
