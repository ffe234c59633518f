package writer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// checkedBelow is how many offsets below the stop point are compared, to see that the source still has the history that was mirrored.
const checkedBelow = 64

// Surveyed is a topic whose partitions are compared with the target's, before anything is written.
type Surveyed struct {
	Target    meta.PushTarget // with the ID and the number of partitions that it has now
	Failback  bool
	Known     bool // as in pushplan.PushFacts
	Translate bool
	Compacted bool
	Continued bool  // Earlier says where MatchQuery has ended
	StoodBy   bool  // the target has gone on deleting and compacting what an earlier failback has written
	Keyed     bool  // the keys of unmirrored records matter
	ExpiredMs int64 // retention.ms lets records up to this timestamp be deleted
	StoppedMs int64 // as in pushplan.PushFacts
	// SkipsHistory lets MatchQuery begin at this cluster's log start, because a move has compared the older records (rule F31).
	SkipsHistory bool `json:",omitempty"`
	// OfStandby lets MatchQuery accept the records that a standby keeps (rule B7). It then waits for a mirror topic that ends before its standby,
	// unless that HasCaughtUp.
	OfStandby, HasCaughtUp bool `json:",omitempty"`
	// OnlyOnSource and OnlyOnTarget are those of meta.Mirror.
	OnlyOnSource, OnlyOnTarget []meta.KeptRange `json:",omitempty"`
	// Earlier has the partitions of an earlier push of the same kind, whose comparison need not be repeated.
	Earlier []meta.PushPart
	// Attempt is a random number that names the survey, so that a later call can wait for it. Replaces is that of one which is no longer needed.
	Attempt, Replaces uint64 `json:",omitempty"`
}

type SurveyAsked struct {
	Login  logins.Login
	Topics map[kafka.TopicID]Surveyed
	// Patience is the time after which the call no longer waits for partitions that a quota throttles; 0 for no limit.
	Patience time.Duration `json:",omitempty"`
}

type SurveyResult struct {
	Survey  pushplan.Survey
	Problem mirror.Problem
	Spoiled bool
	// Throttle names a quota if the survey has not ended yet. The other fields are empty then.
	Throttle string `json:",omitempty"`
}

// SurveyQuery compares both logs before anything is written.
var SurveyQuery = leaders.Query[*Leader, SurveyAsked, SurveyResult]{Name: "push.survey",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in SurveyAsked) ([]SurveyResult, error) {
		list := l.surveys.join(ctx, led, in, func(ctx context.Context, begun []*partSurvey) { l.survey(ctx, begun, in) })
		failure := l.surveys.await(ctx, list, in.Patience)
		return l.surveys.take(list, failure), nil
	}}

// survey gives each partition its result. It tries twice, because a leader may have moved, and a command has no later round.
func (l *Leader) survey(ctx context.Context, list []*partSurvey, in SurveyAsked) {
	began := l.Broker.Now()
	enough := func() bool { return l.Broker.Now().Sub(began) > searchTime }
	for _, isLastTry := range []bool{false, true} {
		waves := source.Waves{Seated: func(i int, lane *source.Contact) { l.surveys.noteSeated(list[i], lane) }}
		failed := inWaves(ctx, l, list, waves, func(part *partSurvey, open dial) *partSurvey {
			l.surveys.noteAwaitsRetry(part, false)
			s := &surveyor{ctx: part.ctx, Surveyed: in.Topics[part.ID.Topic], partition: part.ID.Partition}
			err := s.run(part.Led, open, in.Login)
			if err == nil && !s.Translate {
				err = s.countHoles(func() pushplan.FillLimits { return l.fillLimits(part.ID.Topic) }, enough)
			}
			switch {
			case err == nil:
				l.surveys.noteEnded(part, SurveyResult{Survey: s.found})
			case isLastTry, errcode.IsFinal(err), part.ctx.Err() != nil:
				l.surveys.noteEnded(part, SurveyResult{Problem: errcode.Problem(err), Spoiled: errcode.IsFinal(err)})
			default:
				l.surveys.noteAwaitsRetry(part, true)
				return part
			}
			return nil
		})
		list = slices.DeleteFunc(failed, func(part *partSurvey) bool { return part == nil })
	}
}

type surveyor struct {
	Surveyed
	ctx       context.Context
	partition int32
	log       log
	remote    source.Partition
	found     pushplan.Survey
	gap       kafka.Offset // where the last gap begins
}

// bounds asks again if a batch may have landed between its requests. That would look like an open transaction, or would not be compared.
func (s *surveyor) bounds() (pushplan.Bounds, error) {
	at, err := s.remote.Bounds()
	if err != nil || at.Stable >= at.End {
		return at, err
	}
	later, err := s.remote.Bounds()
	at.Stable = min(later.Stable, at.End)
	at.High = min(later.High, at.End)
	return at, err
}

func (s *surveyor) run(part leaders.Led, open dial, login logins.Login) (err error) {
	if s.log, err = logOf(part.MirrorPartition); err != nil {
		return errcode.Local(err)
	}
	if err := s.readOurs(); err != nil || s.partition >= s.Target.Partitions {
		return err
	}
	if s.remote, err = open(login, s.Target, s.partition, true); err != nil {
		return err
	}
	s.remote = cancelable{s.remote, s.ctx}
	s.log = rationed{s.log, s.remote}
	if s.found.Target, err = s.bounds(); err != nil {
		return err
	}
	if !s.Known {
		return s.checkCopy()
	}
	if deleted := min(s.found.Target.Start, s.found.Stop); deleted > s.found.Start {
		last, err := s.log.HeaderAt(deleted - 1)
		if err != nil {
			return errcode.Local(err)
		}
		s.found.Recovered = last != nil && last.MaxTimestamp() > s.ExpiredMs
	}
	if err := s.compare(); err != nil || !s.Failback {
		return err
	}
	if s.Keyed {
		s.remote = &keeping{Partition: s.remote}
	}
	return cmp.Or(s.readUnmirrored(), s.findQuiet())
}

// cancelable lets a survey that was dropped leave the quota to the others on its connection.
type cancelable struct {
	source.Partition
	ctx context.Context
}

func (c cancelable) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	if err := c.ctx.Err(); err != nil {
		return nil, nil, err
	}
	return c.Partition.Fetch(from, isolation)
}

// keeping counts all fetched bytes as memory in use, because their keys are kept.
type keeping struct {
	source.Partition
	bytes int
}

func (k *keeping) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	read, aborted, err := k.Partition.Fetch(from, isolation)
	k.bytes += len(read)
	k.Hold(k.bytes)
	return read, aborted, err
}

func (s *surveyor) compare() error {
	if s.Continued {
		return s.checkMatched()
	}
	if s.Translate && int(s.partition) < len(s.Earlier) {
		earlier := &original{s.log, pushplan.PushPart(s.Earlier[s.partition]), pushplan.TranslateOffsets, s.Compacted}
		lost, err := earlier.lostMirrored(s.ctx, s.remote, s.found.Target)
		if err != nil {
			return err
		}
		s.found.Restarted = lost && s.Failback || s.found.Target.End < earlier.part.Base
		if !s.found.Restarted {
			return cmp.Or(s.continueTranslated(s.Earlier[s.partition]), s.passShifted())
		}
	}
	if err := s.checkBelow(); err != nil || s.found.Diverged != "" || s.found.Target.End < s.found.Stop {
		return err
	}
	return cmp.Or(s.checkAbove(), s.passShifted())
}

// checkCopy looks whether a topic that no record knows begins with this cluster's records, at the same offsets or at others.
func (s *surveyor) checkCopy() error {
	f := &s.found
	first, err := theirs(s.remote, f.Target.Start, f.Target.Start, f.Target.Stable).First()
	if err != nil || first == kafka.NoOffset {
		return err
	}
	shared := min(max(first, f.Start), f.Target.Stable)
	for _, v := range []compare.Visible{s.both(shared, min(shared+checkedBelow, f.Target.Stable)),
		{Dense: true, Ours: ours(s.ctx, s.log, f.Start, f.End), Theirs: theirs(s.remote, f.Target.Start, first, first+1)}} {
		found, err := v.Run()
		if err != nil {
			return err
		}
		f.Copy = f.Copy || found.Records > 0
	}
	return nil
}

func (s *surveyor) readOurs() error {
	at, entry := s.log.Offsets(), s.log.Entry()
	s.found = pushplan.Survey{Start: at.BufferStart(), End: at.HighWatermark, CleanedTo: s.log.CleanedTo(), Truncations: entry.Truncations,
		Committed: kafka.NoOffset, Tail: kafka.NoOffset, HasFreed: at.FreedTo > 0, IsFull: at.Buffer.IsFull}
	if !s.Failback {
		return nil
	}
	if entry.Stop != nil {
		s.found.Stop, s.found.Own = entry.Stop.Offset, max(entry.Stop.Offset, entry.Stop.GapEnd)
		s.gap = max(entry.Stop.Offset, entry.Stop.Returned)
		s.found.Marked = entry.Stop.Marked && entry.Stop.GapEnd > 0
	}
	// A push into this cluster ignores the gap, and a failback that changes offsets leaves records before a second one.
	inGap, err := ours(s.ctx, s.log, s.gap, s.found.Own).First()
	if err != nil {
		return err
	}
	if inGap != kafka.NoOffset {
		s.found.Own = inGap
	}
	first, err := ours(s.ctx, s.log, s.found.Stop, at.LastStable).First()
	// Retention and compaction can have removed all of them, and a transaction may still commit.
	s.found.Written = first != kafka.NoOffset || at.LastStable < at.LogEnd || max(at.LogStart, s.found.CleanedTo) > s.found.Own
	return err
}

func (s *surveyor) both(from, to kafka.Offset) compare.Visible {
	return compare.Visible{Ours: ours(s.ctx, s.log, from, to), Theirs: theirs(s.remote, s.found.Target.Start, from, to)}
}

// firstAborted returns the first offset of the transactions that the failover has aborted, or the stop point.
func (s *surveyor) firstAborted() (kafka.Offset, error) {
	first := s.found.Stop
	if first < s.found.Start || first >= s.log.Offsets().LastStable {
		return first, nil
	}
	_, aborted, err := s.log.Committed(first, pageBytes, nil) // their markers are there
	for _, a := range aborted {
		first = min(first, a.FirstOffset)
	}
	return first, err
}

// checkBelow compares the last mirrored records. A transaction that the failover aborted can have committed on the source: both logs then have a
// marker at the same offset, but not the same visible records.
func (s *surveyor) checkBelow() error {
	f := &s.found
	aborted, err := s.firstAborted()
	if err != nil {
		return errcode.Local(err)
	}
	shared, to := max(f.Start, f.Target.Start), min(f.Stop, f.Target.Stable)
	f.Checked = max(min(aborted-1, to-checkedBelow), shared)
	last := &noting{Partition: s.remote, at: to - 1}
	s.remote = last
	below := func(from kafka.Offset) (compare.Agreement, error) {
		v := s.both(min(from, to), to)
		v.Accept = func(kind compare.Mismatch, at kafka.Offset) bool {
			switch {
			case kind == compare.OnlyOurs:
				return s.Compacted
			case at >= aborted && f.Committed == kafka.NoOffset && at >= f.CleanedTo:
				f.Committed = at
			}
			return at >= aborted || at < f.CleanedTo
		}
		return v.Run()
	}
	found, err := below(f.Checked)
	if err == nil && s.Translate && (found.Mismatch != 0 || f.Target.End < f.Stop) {
		found, err = below(shared) // all records from the first difference on must be pushed
	}
	if d := found.Difference("source"); found.Mismatch != 0 {
		f.Diverged = fmt.Sprintf("%s at offset %d, which was mirrored", d.Why, d.Offset)
	}
	f.Local, f.Same = found.Ours, found.Theirs
	s.remote = last.Partition
	if err != nil || f.Diverged != "" {
		return err
	}
	return cmp.Or(s.findLost(last.header), s.findCommitted(shared, to))
}

// checkAbove finds out how much of the target's log after the gap is a copy of this cluster's.
func (s *surveyor) checkAbove() (err error) {
	f := &s.found
	from := min(f.Target.End, f.Own)
	if !s.Failback {
		from = min(f.Target.End, f.Start) // an earlier push has left fillers below
	}
	if from, err = s.checkReturned(from); err != nil {
		return err
	}
	if f.Tail, err = theirs(s.remote, f.Target.Start, s.gap, min(f.Own, f.Target.Stable)).First(); err != nil {
		return err
	}
	if int(s.partition) < len(s.Earlier) {
		e := s.Earlier[s.partition]
		if to, is := s.log.Entry().TruncatedTo(e.Truncations); (!is || to >= e.Local) && e.Local > max(from, s.gap) && e.Local <= f.Target.End {
			reused, err := usedByOthers(s.remote, f.Target, e.Local-1)
			if err != nil {
				return err
			}
			if !reused {
				from, f.Matched = e.Local, true
			}
		}
	}
	v := s.both(from, max(from, f.Target.Stable))
	if s.StoodBy && int(s.partition) < len(s.Earlier) {
		v = s.afterStandby(from)
	}
	found, err := v.Run()
	if err != nil {
		return err
	}
	if s.Failback && found.Mismatch != 0 && found.Theirs < f.Target.Start { // the source may have deleted the beginning of a copy
		rest, err := s.both(f.Target.Start, max(f.Target.Start, f.Target.Stable)).Run()
		if err != nil {
			return err
		}
		if rest.Records > 0 {
			found = rest
		}
	}
	stable := max(s.log.Offsets().LastStable, f.Own) // a partition without new records ends before its gap
	f.Matched = f.Matched || found.Records > 0
	f.Local, f.Same = min(found.Ours, stable), min(found.Theirs, stable)
	switch d := found.Difference("other cluster"); {
	case found.Mismatch != 0:
		f.Conflict = fmt.Sprintf("%s at offset %d", d.Why, d.Offset)
		if f.Tail == kafka.NoOffset && found.Mismatch != compare.OnlyOurs {
			f.Tail = d.Offset
		}
	case f.Target.End > stable:
		f.Conflict = fmt.Sprintf("the other cluster has used the offsets up to %d, but this cluster only those up to %d", f.Target.End, stable)
	}
	return nil
}

// checkReturned lowers from to the first record before the last gap that an interrupted failback has pushed, but the source has lost since.
func (s *surveyor) checkReturned(from kafka.Offset) (kafka.Offset, error) {
	f := &s.found
	to := min(s.gap, f.Target.Stable)
	var found compare.Agreement
	for _, first := range []kafka.Offset{to - checkedBelow, f.Stop} {
		v := s.both(min(max(first, f.Stop, f.Start, f.Target.Start), to), to)
		v.Accept = func(kind compare.Mismatch, _ kafka.Offset) bool { return kind == compare.OnlyTheirs || s.Compacted }
		var err error
		if found, err = v.Run(); err != nil || found.Mismatch == 0 && found.Records > 0 {
			return from, err
		}
	}
	if found.Mismatch == 0 {
		return from, nil
	}
	f.Matched = true
	return found.Ours, nil
}
