package writer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/plant"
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

// Before a move continues a topic that no record knows, the leaders compare all of it (rule F31). They only read.

const (
	// MatchKept is how long a leader remembers a comparison that nobody asks for. So a command need not repeat the work of its dry run.
	MatchKept = 10 * time.Minute
	// MatchPause is the longest usual time between two rounds of a standby's comparison.
	MatchPause = 10 * RoundTime
)

// Match is how far that comparison is in one partition.
type Match struct {
	Done        bool
	Target      pushplan.Bounds
	Start       kafka.Offset // of this cluster
	HasFreed    bool         `json:",omitempty"` // so the older records were compared before
	Next        kafka.Offset // the records below it were compared
	Truncations int64
	// Equal says that both have a record in common, and Some that the target has any.
	Equal, Some bool
	// Refusal says why the partition cannot be continued. Passes says that waiting can help.
	Refusal string
	Passes  bool
	Problem mirror.Problem
	// OwnFrom is the offset from which a refused partition can have records of its own. Own has those that a standby may keep.
	OwnFrom kafka.Offset `json:",omitempty"`
	Own     OwnRecords   `json:",omitzero"`
	// MissedTombstone says that the refusal is about a key that the source has deleted. That is no sign that the logs ever differed.
	MissedTombstone bool `json:",omitempty"`
}

// matching is the comparison of one partition between rounds.
type matching struct {
	mu      sync.Mutex // held during a round
	prefix  compare.Prefix
	of      matchedLogs
	isDone  bool
	own     OwnRecords
	askedAt time.Time // guarded by matches.mu
}

// matchedLogs must stay the same during a comparison. A target that grows has a writer.
type matchedLogs struct {
	target, home kafka.TopicID
	end          kafka.Offset
	truncations  int64
	table        bool
	isAhead      bool // the target ends after this cluster
}

type matches struct {
	mu    sync.Mutex // guards parts
	parts map[kafka.PartitionID]*matching
}

func (ms *matches) of(id kafka.PartitionID, now time.Time) *matching {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.parts == nil {
		ms.parts = map[kafka.PartitionID]*matching{}
	}
	if ms.parts[id] == nil {
		ms.parts[id] = &matching{}
	}
	ms.parts[id].askedAt = now
	return ms.parts[id]
}

func (ms *matches) forget(now time.Time) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	maps.DeleteFunc(ms.parts, func(_ kafka.PartitionID, m *matching) bool { return now.Sub(m.askedAt) > MatchKept })
}

// MatchQuery compares for one round. It uses Target, Compacted, SkipsHistory and the kept records of each topic.
var MatchQuery = leaders.Query[*Leader, SurveyAsked, Match]{Name: "push.match",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in SurveyAsked) ([]Match, error) {
		now := l.Broker.Now()
		l.matches.forget(now)
		waves := l.roundWaves(ctx, now.Add(RoundTime), 0)
		return inWaves(ctx, l, led, waves, func(part leaders.Led, open dial) Match {
			m := l.matches.of(part.ID, now)
			if !m.mu.TryLock() { // another command is at it
				return Match{}
			}
			defer m.mu.Unlock()
			r := matchRound{matching: m, Surveyed: in.Topics[part.ID.Topic], enough: waves.Over}
			r.kept = keptIn(r.OnlyOnSource, r.OnlyOnTarget, part.ID.Partition)
			if err := r.run(ctx, part, open, in.Login); err != nil && !errors.Is(err, source.ErrNoTurn) {
				return Match{Problem: errcode.Problem(err)}
			}
			return r.found
		}), nil
	}}

type matchRound struct {
	*matching
	Surveyed
	enough func() bool
	kept   keptRecords
	found  Match
}

func (r *matchRound) run(ctx context.Context, part leaders.Led, open dial, login logins.Login) error {
	own, err := logOf(part.MirrorPartition)
	if err != nil {
		return errcode.Local(err)
	}
	f, entry := &r.found, own.Entry()
	f.Truncations, f.Done = entry.Truncations, part.ID.Partition >= r.Target.Partitions
	f.Start, f.HasFreed = own.Offsets().BufferStart(), own.Offsets().FreedTo > 0
	if f.Done {
		return nil
	}
	remote, err := open(login, r.Target, part.ID.Partition, true)
	if err != nil {
		return err
	}
	if f.Target, err = (&surveyor{remote: remote}).bounds(); err != nil {
		return err
	}
	end := own.Offsets().LastStable
	logs := matchedLogs{r.Target.ID, entry.Home, f.Target.End, entry.Truncations, r.Compacted, f.Target.End > end}
	isGrowing := !r.isDone && r.prefix.Next > 0 && r.of.target == logs.target && r.of.end < logs.end
	if r.of != logs {
		r.of, r.prefix, r.isDone, r.own = logs, compare.Prefix{Table: r.Compacted}, false, OwnRecords{}
	}
	switch {
	case logs.isAhead && !r.OfStandby:
		f.Refusal = fmt.Sprintf(endsLater, f.Target.End, end)
	case logs.isAhead && !r.HasCaughtUp:
		own.KeepWhole(MatchPause, f.Target.End) // a full buffer gets room only after this comparison
		return nil
	case f.Target.Stable < f.Target.High:
		f.Refusal, f.Passes = fmt.Sprintf("the target has an open transaction from offset %d on. Stop its producer, and wait until it has ended. %s",
			f.Target.Stable, pushplan.IfHanging(r.Target.Name, part.ID.Partition, f.Target.Stable)), true
	case isGrowing, !f.Target.AtRest():
		f.Refusal, f.Passes = "the target still gets records. Stop its producers, and any other hawser", true
	default:
		return r.compare(ctx, rationed{own, remote}, remote)
	}
	f.Done = true
	return nil
}

func (r *matchRound) compare(ctx context.Context, own log, remote source.Partition) (err error) {
	f, p, at := &r.found, &r.prefix, own.Offsets()
	start, skipsHistory := at.BufferStart(), r.SkipsHistory || f.HasFreed
	if skipsHistory {
		from := start
		if r.OfStandby && wasPurged(own, from) { // the one record before the seam
			from++
		}
		p.Next = max(p.Next, min(from, f.Target.End))
	}
	if plant.On("continued-unread") {
		p.Next = max(p.Next, f.Target.End-1)
	}
	if !r.isDone {
		var unread error
		end := max(min(f.Target.End, at.LastStable), f.Target.Start)
		r.isDone, err = p.Continue(compare.Logs{Ours: ours(ctx, own, start, at.LastStable), IsFiller: looksLikeFiller, Enough: r.enough,
			Theirs: theirs(remote, f.Target.Start, f.Target.Start, end), IsKept: r.isKept(own, &unread)})
		if r.isDone && p.Flaw == 0 && r.own.To > 0 {
			unread = r.describeOwn(ctx, own, remote)
		}
		if unread != nil {
			*p, r.isDone, r.own = compare.Prefix{Table: p.Table}, false, OwnRecords{}
			return unread
		}
	}
	f.Own = r.own
	isOvertaken := p.Flaw != 0 && p.At >= start && p.At < own.Offsets().BufferStart()
	f.Done, f.Next, f.Equal, f.Some = r.isDone && !isOvertaken, max(p.Next, f.Target.Start), p.Records > 0, p.Some
	switch {
	case p.Flaw != 0:
		if f.Done {
			f.Refusal, f.OwnFrom = fmt.Sprintf(flawTexts[p.Flaw], p.At), p.At
			f.MissedTombstone = p.Flaw == compare.StaleValue && !r.of.isAhead
		}
		if p.Table { // its flaws are not found in the order of their offsets
			f.OwnFrom = f.Target.Start
			if skipsHistory {
				f.OwnFrom = min(p.At, start+1)
			}
		}
		*p, r.isDone = compare.Prefix{Table: p.Table}, false // retention, the cleaner or a new record can remove the flaw
	case r.isDone && r.of.isAhead:
		f.Refusal, f.OwnFrom = fmt.Sprintf(endsLater, f.Target.End, at.LastStable), max(f.Target.Start, min(at.LastStable, p.Next))
		*p, r.isDone = compare.Prefix{Table: p.Table}, false
	case r.isDone:
		*p = compare.Prefix{Next: p.Next, Records: p.Records, Some: p.Some} // without its keys
	}
	return err
}

// wasPurged reports whether the source has deleted an offset, perhaps before it was mirrored. A restart forgets the log start of the source, but
// the gap that such a deletion has left here is stored.
func wasPurged(own log, at kafka.Offset) bool {
	return at < own.SourceStart() || slices.ContainsFunc(own.Entry().Jumps, func(j meta.Jump) bool { return j.From <= at && at < j.To })
}

const endsLater = "the target ends at offset %d, and the source at %d"

var flawTexts = map[compare.Flaw]string{
	compare.OwnRecord:     "the target has a record of its own at offset %d",
	compare.MissingRecord: "the target lacks the record of the source at offset %d",
	compare.LeftFiller:    "the target still has fillers of an earlier copy, from offset %d on",
	compare.StaleValue:    "the target has a value at offset %d whose key the source no longer has, and no tombstone is left to copy",
}

func looksLikeFiller(b batch.Batch, r batch.Record) bool {
	return b.ProducerID() == pushplan.PushProducer && r.Key == nil && len(r.Value)+len(r.Headers) == 0
}

// checkMatched is the survey of a partition that has passed. It finds what has changed on either side since.
func (s *surveyor) checkMatched() error {
	f := &s.found
	var matched pushplan.PushPart
	if int(s.partition) < len(s.Earlier) {
		matched = pushplan.PushPart(s.Earlier[s.partition])
	}
	f.Local, f.Same, f.Matched = matched.Local, matched.Local, true
	if to, is := s.log.Entry().TruncatedTo(matched.Truncations); is && to < matched.Local || f.Target.End != matched.Local {
		f.Conflict = "a log has changed since the comparison"
		return nil
	}
	v := s.both(min(max(matched.Local-checkedBelow, f.Start, f.Target.Start), f.Target.Stable), f.Target.Stable)
	kept := keptIn(s.OnlyOnSource, s.OnlyOnTarget, s.partition)
	v.Accept = func(kind compare.Mismatch, at kafka.Offset) bool {
		start := s.log.Offsets().BufferStart()
		isSkipped := s.OfStandby && at == start && wasPurged(s.log, at) // as in compare
		return s.Compacted || at < start || isSkipped || kept.explains(kind, at)
	}
	found, err := v.Run()
	if d := found.Difference("target"); found.Mismatch != 0 {
		f.Conflict = fmt.Sprintf("%s at offset %d", d.Why, d.Offset)
	}
	return err
}
