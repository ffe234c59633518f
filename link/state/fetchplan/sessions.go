package fetchplan

import (
	"math"
	"time"
)

// Kafka visits every partition of a fetch session for each fetch, however few have changed. So a large link keeps only its busy partitions in
// the main session, and spreads the quiet ones over others. See docs/adr/0077-sessions-for-quiet-partitions.md.

const (
	// splitAbove is the number of partitions up to which one session has them all.
	splitAbove = 256
	// QuietSessionsMost limits the sessions for quiet partitions on one source broker. Its cache has 1,000 for all followers and consumers.
	QuietSessionsMost = 32
	// A small session has about SmallSession partitions, and a large one largeSession.
	SmallSession, largeSession = 96, 1536
	// In small sessions, each batch gets a fetch of its own. Above quietRateMost batches a second, few large sessions that pause cost less.
	quietRateMost = 240
	// unpausedRateMost replaces it up to pausedAbove partitions. The alternative there is a large session without pauses, which costs the source as much.
	unpausedRateMost = 1200
	// surveysAgree is how many surveys in a row must ask for the other size, because the change moves most partitions.
	surveysAgree = 3

	// Sessions pause from pausedAbove partitions on, by pauseEach for each further one.
	pausedAbove = 2000
	pauseEach   = 80 * time.Microsecond
	pauseMost   = 200 * time.Millisecond
	// The main session pauses for busyPauseLeast, and busyPauseEach for each of its own partitions, if that is shorter.
	busyPauseLeast = 5 * time.Millisecond
	busyPauseEach  = 60 * time.Microsecond
	// pausesSkipped is how many quick responses a session can have before it pauses.
	pausesSkipped = 4
)

// Sessions says how the partitions of one source broker are fetched. The zero value is one session without pauses.
type Sessions struct {
	Partitions int
	Quiet      int  // sessions for quiet partitions, numbered from 1. The main session has the number 0
	Crowded    bool // the quiet partitions together get too many batches for a fetch each
	against    int  // surveys in a row that contradict Crowded
}

// Next returns the sessions after a survey. quietRate is the batches per second of all quiet partitions, and most limits Quiet.
func (s Sessions) Next(partitions int, quietRate float64, most int) Sessions {
	most = min(most, QuietSessionsMost)
	if partitions <= splitAbove*3/4 || partitions <= splitAbove && s.Quiet == 0 || most < 1 {
		return Sessions{Partitions: partitions}
	}
	next := s
	next.Partitions = partitions
	want := min((partitions+SmallSession-1)/SmallSession, most)
	load := quietRate / quietRateMost
	if partitions <= pausedAbove {
		load = quietRate / unpausedRateMost
	}
	next.against++
	if s.Crowded && load > 0.7 || !s.Crowded && load <= 1 {
		next.against = 0
	}
	if next.against >= surveysAgree {
		next.Crowded, next.against = !s.Crowded, 0
	}
	switch {
	case next.Crowded && partitions <= pausedAbove: // without pauses, each session would keep a thread of the source busy
		want = 0
	case next.Crowded:
		want = min((partitions+largeSession-1)/largeSession, most)
	}
	near := 4*s.Quiet >= 3*want && 3*s.Quiet <= 4*want
	if !near || want == most || s.Quiet > most {
		next.Quiet = want
	}
	return next
}

// Of returns the session of a partition that has caught up. topicHash spreads the topics. Neighbors stay together, because Kafka checks the
// ACLs of each topic in each fetch.
func (s Sessions) Of(topicHash uint32, partition int32, busy bool) int {
	const neighbors = 16
	if busy || s.Quiet == 0 {
		return 0
	}
	return 1 + int((topicHash+uint32(partition/neighbors))%uint32(s.Quiet))
}

// OfCommits is Of for the copy of the offsets topic. It gets many small batches that no consumer waits for, so it is busy only under heavy traffic.
func (s Sessions) OfCommits(topicHash uint32, partition int32, busy bool) int {
	if s.Crowded || s.Quiet == 0 {
		return s.Of(topicHash, partition, busy)
	}
	return s.Quiet + 1
}

// Pause returns how long a session with so many partitions waits between a response and its next fetch, if its responses come quickly.
func (s Sessions) Pause(session, partitions int) time.Duration {
	pause := min(time.Duration(max(s.Partitions-pausedAbove, 0))*pauseEach, pauseMost)
	if session == 0 {
		return min(pause, busyPauseLeast+time.Duration(partitions)*busyPauseEach)
	}
	return pause
}

// Haste is by how much the last responses of a session have come sooner than one in each pause.
type Haste time.Duration

// After counts a response that has taken so long, and reports whether the session must pause. So single batches never wait.
func (h Haste) After(took, pause time.Duration) (next Haste, pauses bool) {
	most := pausesSkipped * pause
	sum := min(max(time.Duration(h)+pause-took, 0), most)
	return Haste(sum), pause > 0 && sum == most
}

const (
	// activityFades is the time in which a batch loses two thirds of its weight.
	activityFades = 5 * time.Second
	// A partition is busy from busyFrom recent batches on, which is about one a second, and until it has fewer than busyUntil.
	busyFrom, busyUntil = 5.0, 1.0
)

// Activity counts the recent batches of a partition.
type Activity struct {
	batches float32
	Busy    bool
}

// Add counts the batches of a response, and returns how many it has counted. It counts few, because a backlog says nothing about producers.
func (a *Activity) Add(batches int) int {
	batches = min(batches, 3)
	a.batches = min(a.batches+float32(batches), 10*busyFrom) // so that it is quiet again within half a minute
	return batches
}

// Fading returns the factor for Review after some time.
func Fading(elapsed time.Duration) float32 {
	return float32(math.Exp(-elapsed.Seconds() / activityFades.Seconds()))
}

// Review decides whether the partition is busy, and lets its batches fade.
func (a *Activity) Review(fading float32) {
	a.Busy = a.batches >= busyFrom || a.Busy && a.batches >= busyUntil
	a.batches *= fading
}
