// Package board makes one row for each topic of a move or migration, and one for each group. The status, 'hawser mirror list', the console and the
// metrics all show these rows, so they cannot disagree. Figures has only their numbers, which the status of every link takes. It has no clock and
// no I/O.
//
// Invariants:
//   - Each fact carries its time. A lag from facts older than Fresh is unknown, and never the last known number.
//   - A state from older answers of the source has their age beside it, so that the topics of a slow source can still move.
//   - A fact is unknown only if the cluster that it comes from is silent. What the target is known to lack stays until it is settled.
//   - The rows only inform. A promotion asks both clusters for itself.
//
// For example, orders has caught up, and the check has found 3 s ago that the group billing reads it on the source. Its row is IN_USE, and names
// billing. If the source then stops answering, the row of orders becomes UNKNOWN, and that of billing has only what the target says.
package board

import (
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// Fresh is the age up to which a fact counts as the present state. Hawser promises 15 s, of which the rest is for the way to the screen.
	Fresh = 13 * time.Second
	// caughtUpMax is the RPO up to which a topic has caught up, although it lacks the newest records.
	caughtUpMax = 10 * time.Second
	// RPOMax is the RPO from which a topic counts as behind, as in the alert rules.
	RPOMax = time.Minute
	// promptMax is how old the stated end of a source gets while its fetches return without a delay: it dates from the beginning of one fetch, and
	// holds until the end of the next. Each waits 500 ms by default.
	promptMax = time.Second
	// recordsApart is for how long after a record its producer still counts as running at the time of a check.
	recordsApart = time.Second
	// syncMax is how long after their fetch records can still be missing from the figures of the target.
	syncMax = time.Second
	// lateSlack is by how much TargetCopy.Late can be too high, because it is measured only every few seconds.
	lateSlack = 5 * time.Second
	// namesMax limits the names in one row.
	namesMax = 20
	// lagMost keeps a sum of lags in range, because the end of a source comes from outside.
	lagMost = 1 << 60
)

// Facts is what hawser knows of a link.
type Facts struct {
	Now    time.Time
	Topics []Topic
	// SourceAnswers is false if the last test of the connection has failed, or the link is paused.
	SourceAnswers bool
	// Readers has the groups of each topic, as a check has found them that began at ReadersAt. It lacks the topics that were not checked.
	Readers   map[string]promoteplan.Readers
	ReadersAt time.Time
	// Target is nil if the topics move to this cluster.
	Target *moveplan.TargetState
	// Quiet is how long a topic must have got no record. Forwards says that producers need not stop, because a promotion redirects them.
	Quiet    time.Duration
	Forwards bool
	// Error is the code of an error that keeps all topics from moving, if there is one.
	Error string
}

// Stage says how far the commands of the operator have taken a topic.
type Stage int

// The stages.
const (
	Mirrored     Stage = iota
	OnlyOnSource       // it has no mirror topic
	Promoting          // it is still mirrored, until its promotion has the last records
	Opening            // mirroring has stopped, and the target does not accept writes yet
	Moved
	Returning // from the target to the source
	Astray    // mirroring has stopped, but the topic is not on its way to the present target
)

// StageOf returns the stage of a mirror topic that is not returning. destination is that of its link.
func StageOf(place stored.Place, state mirror.State, destination stored.Cluster) Stage {
	switch {
	case state == mirror.PendingStopped, state == mirror.Stopping:
		return Promoting
	case state.Live():
		return Mirrored
	case place.Switches(stored.Target):
		return Opening
	case place.Switches(stored.Nowhere), destination == stored.Target && place.Live != stored.Target:
		return Astray
	}
	return Moved
}

// Topic is the facts of one topic.
type Topic struct {
	Name   string
	Place  stored.Place
	Stage  Stage
	Mirror Mirror
	// Error is the code of an error about this topic, if there is one.
	Error         string
	InTransaction bool
	// LacksLeader says that a partition has no leader on the source. Only the rows of a pair need it.
	LacksLeader bool
	// WasCopied says that its first copy to the target has ended. For a moment after a restart, its RPO is unknown all the same.
	WasCopied bool
	// OfRegistry says that a schema registry keeps its schemas in it.
	OfRegistry bool
	// ReturnWaitsFor is one of the api.WaitsFor values, if it is returning.
	ReturnWaitsFor string
	// ReturnedAt is when the failback began that has brought it back to the source. It is zero if none has.
	ReturnedAt time.Time
	Loss       Loss
}

// LateRecords are those that a mirror topic has got in the last seconds, and that may have waited on the source. It is zero if there are none.
type LateRecords struct {
	Since     time.Time // the source has got them after this time
	FetchedAt time.Time
}

// With adds the late records of a partition. Both times are zero if it has had none.
func (l LateRecords) With(since, fetchedAt, now time.Time) LateRecords {
	if now.Sub(fetchedAt) > Fresh {
		return l
	}
	if l.Since.IsZero() || since.Before(l.Since) {
		l.Since = since
	}
	if fetchedAt.After(l.FetchedAt) {
		l.FetchedAt = fetchedAt
	}
	return l
}

// Mirror is what the last answers of the source say about a mirror topic.
type Mirror struct {
	// At is the time of the oldest of those answers, or zero if a partition has had none. Overdue says that a newer one is late, and Failing that
	// a partition gets errors instead.
	At               time.Time
	Overdue, Failing bool
	// Lag is how many offsets it lacked then, and Fetched the sum of its log ends.
	Lag, Fetched int64
	// QuietFor is for how long the topic had got no record then, as far as hawser has watched it. GrewAfter is the last time after which the
	// source is known to have got one, or zero.
	QuietFor  time.Duration
	GrewAfter time.Time
	Late      LateRecords
	// RPO is the time since it last had all records. It is nil during the first copy.
	RPO *time.Duration
	// Left estimates the time until it has caught up, or is nil.
	Left *time.Duration
}

// Board is the rows of a link.
type Board struct {
	Topics []api.TopicRow // in the order of Facts.Topics
	Groups []api.GroupRow // by name
	// Target adds up the topics that have not moved. It is nil for a link without a target.
	Target *api.TargetFlow
}

// Make returns the rows, without their texts.
func Make(f Facts) Board {
	if plant.On("old-groups-look-fresh") && len(f.Readers) > 0 {
		f.ReadersAt = f.Now
	}
	figures := Figures(f)
	b := Board{Groups: f.groupRows(), Target: figures.Target}
	for _, t := range f.Topics {
		b.Topics = append(b.Topics, f.withState(t, figures.Topics[t.Name].TopicRow))
	}
	if b.Target != nil {
		b.Target.FirstCopyOffsets = f.firstCopies(b.Topics)
	}
	return b
}

// shownAge returns the age of a fact in ms, or 0 if it is fresh.
func (f Facts) shownAge(at time.Time) int64 {
	if age := f.Now.Sub(at); age > Fresh && !at.IsZero() {
		return age.Milliseconds()
	}
	return 0
}

func firstNames(names []string) []string {
	return append([]string{}, names[:min(len(names), namesMax)]...)
}
