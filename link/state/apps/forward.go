package apps

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
)

// Way is what happens to a write to a topic whose link forwards.
type Way uint8

// The ways.
const (
	WriteHere   Way = iota // the partition accepts or refuses it
	WriteSource            // it is forwarded
	WriteLater             // it waits, because the topic is about to move
)

// WayOf returns the way of a write in a state. suspended says that a promotion suspends writes.
func WayOf(state mirror.State, suspended bool) Way {
	switch {
	case state == mirror.Active, state == mirror.Paused, state == mirror.PendingStopped && !suspended:
		return WriteSource
	case state == mirror.PendingStopped, SideOfTopic(state, "") == NoSide:
		return WriteLater
	}
	return WriteHere
}

// Forwarded follows the offsets that the source gives to the forwarded batches of a partition. Offsets between them are records of producers
// that have not moved, and a promotion must wait for those (rule W3).
//
// Responses arrive in any order, and a busy partition always has batches on their way. So it works in rounds: the offsets that were known at the
// start of a round are judged when the batches from before it have ended.
type Forwarded struct {
	round            int
	running, earlier int // batches on their way, and those of them that began before this round
	// Forwarded batches have judged records in the offsets from from to mark, and later records from mark to end. Ends are exclusive.
	from, mark, end kafka.Offset
	judged, later   int64
	foreign         time.Time // when other records were last found; zero before the first batch
}

// Begin counts a batch that is on its way. End needs the result.
func (f *Forwarded) Begin() (round int) {
	f.running++
	return f.round
}

// Idle reports whether no batch is on its way.
func (f *Forwarded) Idle() bool { return f.running == 0 }

// End counts a batch that the source has stored at base. base is NoOffset after an error.
func (f *Forwarded) End(round int, base kafka.Offset, records int32, now time.Time) {
	if base >= 0 && f.foreign.IsZero() {
		f.from, f.mark, f.end, f.foreign = base, base, base, now // it is unknown who wrote before
	}
	switch {
	case base >= f.mark:
		f.end, f.later = max(f.end, base+kafka.Offset(records)), f.later+int64(records)
	case base >= f.from: // a duplicate has an older offset
		f.judged += int64(records)
	}
	f.running--
	if round != f.round {
		f.earlier--
	}
	for f.earlier == 0 && f.from < f.end {
		if int64(f.mark-f.from) > f.judged {
			f.foreign = now
		}
		f.from, f.mark, f.judged, f.later = f.mark, f.end, f.later, 0
		f.round, f.earlier = f.round+1, f.running
	}
}

// Foreign reports whether the source, which ends at sourceEnd, may have got other records after a time.
func (f *Forwarded) Foreign(sourceEnd kafka.Offset, since time.Time) bool {
	return f.foreign.IsZero() || f.foreign.After(since) || f.Idle() && sourceEnd > f.end
}

// Awaited is what is known of a mirror partition that a forwarded batch waits for.
type Awaited struct {
	Paused   bool
	Stored   time.Time // when the source confirmed the batch
	Heard    time.Time // when the source last stated its end
	Behind   time.Time // since when the mirror lacks a record; zero for none
	Patience time.Duration
}

// Late reports whether the mirror is paused or far behind, so that it will not have the batch soon (rule W4). Only time in which the source
// was alive counts. Otherwise, the last batches of a source that has died would be acknowledged, and lost in the failover.
func (a Awaited) Late() bool {
	since, alive := a.Stored, a.Stored
	if !a.Behind.IsZero() && a.Behind.Before(since) {
		since = a.Behind
	}
	if a.Heard.After(alive) {
		alive = a.Heard
	}
	return a.Paused || alive.Sub(since) > a.Patience
}
