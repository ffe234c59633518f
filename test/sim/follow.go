package sim

import (
	"errors"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// follower fetches one partition.
type follower struct {
	p              int32
	serial         int // of the running fetch, 0 for none
	unproven       bool
	noEpoch        bool
	reread         bool
	truncatedUnder kafka.LeaderEpoch
	truncatedTo    kafka.Offset
	short          int
	epoch          kafka.LeaderEpoch // the source's, as last heard
	mend           bool              // histories must be compared
	doubt          fetchplan.Doubt
	cut            *fetchplan.Aligned // decided, not carried out yet
	cutGen         int64
	cutEpoch       kafka.LeaderEpoch // the source's, when that was decided
	fault          fetchplan.Fault
	since          time.Time
	start          kafka.Offset // the source's log start as last heard
	contact        time.Time    // when the question was asked that was answered last
	caughtUp       bool         // the source had nothing more when last asked
	heard          bool         // the source has answered since fetching began
}

// assign chooses the partitions to fetch, as progress.Partitions does.
func (s *shell) assign() {
	c := s.c
	rec := c.topic.rec
	may := rec != nil && rec.State.Fetches() && !rec.Paused && !c.linkStops && c.linked
	for p := range c.topic.Partitions {
		want := may && c.topic.parts.List[p].Role == meta.RoleMirror
		switch f := s.followers[p]; {
		case want && f == nil:
			s.followers[p] = &follower{p: p, unproven: true, epoch: kafka.NoEpoch, start: kafka.NoOffset}
		case !want && f != nil:
			delete(s.followers, p)
		}
	}
}

// advance does the next thing for a partition.
func (s *shell) advance(f *follower) {
	part, rec := s.c.part(f.p), s.c.topic.rec
	source := rec.upstream
	switch {
	case part == nil:
	case !s.c.w.calm && s.c.w.chance(120):
		s.find(mirror.SourceFailed) // what ends the mirror is found in another partition
	case f.cut != nil:
		s.carryOutCut(f, part)
	case f.mend:
		if s.c.w.reaches(s.c, source) && (s.c.w.calm || !s.c.w.chance(4)) {
			s.align(f, part, source)
		} else {
			s.fault(f, fetchplan.SourceUnreachable)
		}
	case f.serial == 0 || s.c.w.chance(8) || s.c.w.calm && len(s.c.w.messages) == 0: // a lost fetch times out
		s.ask(f, part, source)
	}
}

// ask sends a fetch.
func (s *shell) ask(f *follower, part *partition.Partition, source *cluster) {
	c := s.c
	if f.epoch == kafka.NoEpoch {
		if !c.w.reaches(c, source) {
			s.fault(f, fetchplan.SourceUnreachable)
			return
		}
		if !s.steer(f, source) {
			return
		}
	}
	o := part.Offsets()
	if !c.w.profile.holes && f.start > o.LogStart && !f.unproven && o.HighWatermark > o.LogStart {
		err := part.FollowLogStart(s.c.ctx, o.Generation, f.start)
		c.alive()
		if err != nil && !errors.Is(err, partition.ErrStale) {
			c.w.violate("D4", "%s-%d on %s does not follow the log start %d: %v", topicName, f.p, c.name, f.start, err)
		}
	}
	s.serial++
	f.serial = s.serial
	a := ask{
		serial: s.serial, partition: f.p, id: c.topic.rec.SourceTopicID, generation: o.Generation, offset: o.LogEnd,
		lastEpoch: kafka.NoEpoch, currentEpoch: f.epoch, maxBytes: 1 + c.w.random.IntN(400),
	}
	if f.unproven {
		last, err := part.LastBatch()
		if err != nil {
			c.alive()
			return
		}
		f.unproven = last != nil
		if f.unproven {
			a.offset, a.unproven, a.maxBytes = last.BaseOffset(), true, 1
		}
	}
	if !f.unproven && !f.noEpoch && o.LogEnd > o.LogStart {
		if epochs := part.Epochs(); len(epochs) > 0 {
			a.lastEpoch = epochs[len(epochs)-1].Epoch
		}
	}
	id := c.topic.ID
	a.at, a.root = c.now(), source.rootOf(f.p)
	c.w.send(c, source, "fetch", func() {
		answer := source.serve(a)
		source.alive()
		back := func() {
			if c.topic != nil && c.topic.ID == id {
				c.shell.answered(a, answer)
			}
		}
		c.w.keep(func() {
			if c.owner != nil {
				back()
			}
		})
		if c.w.chance(3) || !c.w.reaches(c, source) {
			c.w.send(source, c, "fetched", back)
			return
		}
		back()
	})
}

// steer finds out who leads, and whether the topic is the one it was: link/remote/fetcher's steer and choose.
func (s *shell) steer(f *follower, source *cluster) bool {
	id, partitions, err := source.describe()
	switch {
	case err != nil:
		s.fault(f, fetchplan.TopicMissing)
		return false
	case source.denies:
		s.fault(f, fetchplan.SourceDenied)
		return false
	case !s.c.topic.rec.SourceTopicID.IsZero() && id != s.c.topic.rec.SourceTopicID:
		s.fault(f, fetchplan.TopicIDChanged)
		return false
	case f.p >= partitions:
		s.fault(f, fetchplan.PartitionsFewer)
		return false
	}
	e, err := source.ends(f.p)
	if err != nil {
		return false
	}
	if e.epoch > f.epoch {
		f.unproven = true
		f.epoch = e.epoch
	}
	return true
}

// answered handles a response of the source, as link/remote/fetcher does.
func (s *shell) answered(a ask, answer fetched) {
	f := s.followers[a.partition]
	part := s.c.part(a.partition)
	if f == nil || f.serial != a.serial {
		// The response is late. If it is appended anyway, the partition must reject it or it must still fit (rule D3). The exception is a
		// topic that was created again: without topic IDs, only the fetcher can detect that, and it appends nothing afterwards (rule E6).
		if part != nil && len(answer.batches) > 0 && !a.unproven && answer.err == nil && !s.createdAgain(a) {
			_ = s.append(part, a, answer)
		}
		return
	}
	f.serial, f.heard, f.contact = 0, true, a.at
	switch {
	case answer.err != nil:
		s.refused(f, answer.err)
		return
	case s.c.topic.rec.upstream.corrupts && len(answer.batches) > 0:
		s.fault(f, fetchplan.CorruptBatch)
		return
	}
	f.start = answer.start
	switch {
	case answer.diverging:
		f.mend, f.doubt = true, fetchplan.DoubtHistories
	case a.unproven:
		s.checkAlignment(f, part, a, answer)
	case len(answer.batches) == 0:
		if answer.high < a.offset {
			f.mend, f.doubt = true, fetchplan.DoubtHistories
			return
		}
		o := part.Offsets()
		if fetchplan.Orphans(a.offset, fetchplan.Ends{Stable: answer.stable, High: answer.high, End: answer.high},
			fetchplan.Ends{Stable: o.LastStable, High: o.HighWatermark, End: o.LogEnd}) {
			f.mend, f.doubt = true, fetchplan.DoubtOpen
			return
		}
		s.well(f)
		f.caughtUp = true
	default:
		s.store(f, part, a, answer)
	}
}

// createdAgain reports whether the question went to a Kafka's topic that is another one by now.
func (s *shell) createdAgain(a ask) bool {
	rec := s.c.topic.rec
	return rec != nil && rec.upstream.plain != nil && rec.upstream.rootOf(a.partition) != a.root
}

func (s *shell) refused(f *follower, err error) {
	switch kafka.CodeOf(err) {
	case kafka.OffsetOutOfRange:
		f.mend, f.doubt = true, fetchplan.DoubtRange
	case kafka.TopicAuthorizationFailed:
		s.fault(f, fetchplan.SourceDenied)
	default:
		f.epoch = kafka.NoEpoch // look again who leads
	}
}

// checkAlignment compares the mirror's last batch with the batch of the source at that offset (rule E6).
func (s *shell) checkAlignment(f *follower, part *partition.Partition, a ask, answer fetched) {
	last, err := part.LastBatch()
	s.c.alive()
	if err != nil || last == nil || last.BaseOffset() != a.offset {
		return
	}
	if len(answer.batches) < batch.HeaderSize {
		if answer.high < last.NextOffset() {
			f.mend, f.doubt = true, fetchplan.DoubtHistories
		}
		return
	}
	switch fetchplan.Compare(last, answer.batches) {
	case fetchplan.SameBatch:
		f.unproven = false
		s.well(f)
	case fetchplan.CompactedBatch:
		f.mend, f.doubt = true, fetchplan.DoubtRewritten
	default:
		f.mend, f.doubt = true, fetchplan.DoubtContent
	}
}

// store appends the fetched batches.
func (s *shell) store(f *follower, part *partition.Partition, a ask, answer fetched) {
	err := s.append(part, a, answer)
	switch {
	case err == nil:
		f.noEpoch = f.reread
		s.well(f)
		f.caughtUp = answer.high <= part.Offsets().LogEnd
	case errors.Is(err, partition.ErrStale):
	case errors.Is(err, partition.ErrEpochBack):
		s.fault(f, fetchplan.AppendEpochBack)
	case errors.Is(err, partition.ErrOverlap):
		s.fault(f, fetchplan.OverlappingBatch)
	default:
		s.fault(f, fetchplan.TargetFailed)
	}
}

func (s *shell) append(part *partition.Partition, a ask, answer fetched) error {
	now := part.Offsets().Generation
	err := part.AppendMirrored(s.c.ctx, partition.Mirrored{Generation: a.generation, FetchedAt: a.offset,
		Batches: slices.Clone(answer.batches)})
	s.c.alive()
	s.c.w.log("%s-%d on %s takes %d bytes at %d: %v", topicName, a.partition, s.c.name, len(answer.batches), a.offset, err)
	if err == nil && a.generation != now {
		s.c.w.violate("D3", "%s-%d on %s, in generation %d, takes what was fetched for generation %d", topicName, a.partition, s.c.name,
			now, a.generation)
	}
	if err == nil {
		s.c.noteCopied(a.partition, part)
	}
	return err
}

// align compares histories and does what fetchplan.Align says: link/remote/fetcher's repair.
func (s *shell) align(f *follower, part *partition.Partition, source *cluster) {
	if !s.steer(f, source) {
		return
	}
	h, err := s.gather(f, part, source)
	if err != nil {
		return // asked again
	}
	v := fetchplan.Align(h)
	s.c.w.log("%s-%d on %s: mirror [%d,%d) epoch %d, source [%d,%d) epoch %d, shared %d, doubt %d: course %d to %d %s", topicName, f.p,
		s.c.name,
		h.MirrorStart, h.MirrorEnd, h.MirrorEpoch, h.SourceStart, h.SourceEnd, h.SourceEpoch, h.Shared, h.Doubt, v.Course, v.To, v.Fault)
	switch v.Course {
	case fetchplan.Continue:
		f.mend, f.unproven, f.short, f.noEpoch = false, v.Prove, 0, v.Unnamed
		f.reread = v.Reread
	case fetchplan.CompareAgain:
		f.mend, f.unproven = false, f.unproven || v.Prove
	case fetchplan.Jump:
		_, err := part.JumpTo(s.c.ctx, h.Generation, v.To, v.Keep || s.c.w.profile.holes)
		s.c.alive()
		if err == nil {
			f.mend, f.unproven, f.noEpoch = false, true, true
			s.well(f)
		}
	case fetchplan.Truncate:
		f.cut, f.cutGen, f.cutEpoch = &v, h.Generation, h.SourceEpoch
	case fetchplan.ShowFault:
		if v.Twice {
			f.short++
			if f.short < 2 {
				return
			}
		}
		f.mend, f.unproven = false, true
		s.fault(f, v.Fault)
	}
}

// gather asks both sides.
func (s *shell) gather(f *follower, part *partition.Partition, source *cluster) (fetchplan.Histories, error) {
	o := part.Offsets()
	h := fetchplan.Histories{
		Doubt: f.doubt, Source: kafka.TopicPartition{Topic: topicName, Partition: f.p}, Known: !s.c.topic.rec.SourceTopicID.IsZero(),
		Generation: o.Generation, MirrorStart: o.LogStart, MirrorEnd: o.LogEnd, Open: o.LastStable < o.LogEnd,
		TruncatedUnder: f.truncatedUnder, TruncatedTo: f.truncatedTo,
	}
	e, err := source.ends(f.p)
	if err != nil {
		return h, err
	}
	h.SourceStart, h.SourceEnd, h.SourceStable, h.SourceEpoch = e.start, e.end, e.stable, e.epoch
	epochs := part.Epochs()
	h.Empty = o.LogStart == o.LogEnd || len(epochs) == 0
	if h.Empty || h.SourceStart > h.MirrorEnd {
		return h, nil
	}
	h.MirrorEpoch = epochs[len(epochs)-1].Epoch
	last, err := part.LastBatch()
	if err != nil || last == nil {
		return h, partition.ErrStale
	}
	h.LastBase, h.Compacted = last.BaseOffset(), part.Compacts()
	err = fetchplan.FindShared(&h, part, func(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, error) {
		return source.epochEnd(f.p, e.epoch, epoch)
	})
	return h, err
}

// carryOutCut truncates the mirror to the end of the common history (rule E2).
func (s *shell) carryOutCut(f *follower, part *partition.Partition) {
	v := f.cut
	if s.unlucky(f) {
		return
	}
	kept, err := part.TruncateMirror(s.c.ctx, f.cutGen, v.To, v.Why.Error())
	s.c.alive()
	s.c.w.log("%s-%d on %s cut to %d: %v", topicName, f.p, s.c.name, v.To, err)
	f.cut, f.mend = nil, err != nil
	if err == nil {
		f.unproven, f.short = true, 0
		f.truncatedUnder, f.truncatedTo = f.cutEpoch, v.To
		s.noteTruncation(f.p, kept)
	}
	s.well(f)
}

// unlucky puts a random fault or command between the decision to truncate and the truncation.
func (s *shell) unlucky(f *follower) bool {
	w := s.c.w
	if w.calm || w.chance(8) {
		return false
	}
	switch n := w.random.IntN(16); {
	case n < 5:
		s.fault(f, fetchplan.TargetFailed)
	case n < 10:
		s.find(mirror.SourceFailed)
	case n < 14:
		s.c.giveCommand(mirror.PauseAsked)
		s.assign()
	default:
		s.c.giveCommand(mirror.FailoverAsked)
		s.assign()
	}
	return true
}

// fault records what blocks a partition.
func (s *shell) fault(f *follower, fault fetchplan.Fault) {
	if f.fault != fault {
		f.fault, f.since = fault, s.c.now()
	}
	f.caughtUp = false
}

// well clears the fault of a partition.
func (s *shell) well(f *follower) {
	if f.fault != fetchplan.NoFault {
		f.fault = fetchplan.NoFault
	}
}

// judge fails topics whose faults have lasted too long, as progress.Partitions does.
func (s *shell) judge() {
	var list []fetchplan.PartitionFault
	for p := range s.c.topic.Partitions {
		if f := s.followers[p]; f != nil && f.fault != fetchplan.NoFault {
			list = append(list, fetchplan.PartitionFault{Partition: p, Fault: f.fault, Since: f.since})
		}
	}
	if fetchplan.JudgeFaults(list, s.c.now(), limits).Judgement != fetchplan.Fail {
		return
	}
	// The finding is stored a moment later, whatever has been requested meanwhile.
	s.find(mirror.SourceFailed)
	if s.c.w.chance(4) && !s.c.w.calm {
		s.c.giveCommand(mirror.PauseAsked)
	}
}

// limits are short, so that they pass within a schedule.
var limits = fetchplan.Limits{Retry: 300 * time.Millisecond, Unreachable: 100 * time.Millisecond}
