package sim

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/recopy"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// copier fetches the copy of one partition.
type copier struct {
	follower
	part *partition.Partition
}

// copies fetches the copies of the topic's partitions, one step at a time.
type copies struct{ s *shell }

var _ recopy.Pool = copies{}

// Assign begins again for each partition that was not fetched before.
func (p copies) Assign(list []fetcher.Assignment) {
	before := p.s.copies
	p.s.copies = map[int32]*copier{}
	for _, a := range list {
		n := a.Mirror.Partition
		p.s.copies[n] = before[n]
		if p.s.copies[n] == nil || p.s.copies[n].part != a.Target {
			p.s.copies[n] = &copier{follower: follower{p: n, unproven: true, epoch: kafka.NoEpoch, start: kafka.NoOffset}, part: a.Target.(*partition.Partition)}
		}
	}
}

func (p copies) Status(mirror kafka.TopicPartition) fetcher.Status {
	f := p.s.copies[mirror.Partition]
	if f != nil && f.fault != fetchplan.NoFault {
		return fetcher.Status{Fault: f.fault, SourceEnd: kafka.NoOffset}
	}
	if f == nil || !f.heard {
		return fetcher.Status{SourceEnd: kafka.NoOffset}
	}
	return fetcher.Status{LastContact: p.s.c.now(), Compared: f.caughtUp, SourceEnd: f.part.Offsets().LogEnd}
}

func (p copies) Close() { clear(p.s.copies) }

// copyLink is a link as the copying of its topics uses it.
type copyLink struct{ s *shell }

var (
	_ recopy.Link = copyLink{}
	_ recopy.Lags = copyLink{}
)

func (l copyLink) Copies() (allowed, fetches bool) { return true, !l.s.c.linkStops && l.s.c.linked }

func (l copyLink) Connection() any { return l.s }

func (l copyLink) NewPool(any) recopy.Pool { return copies(l) }

func (l copyLink) Share(bool) {}

func (l copyLink) Start(_ context.Context, partition kafka.TopicPartition) (kafka.Offset, error) {
	source := l.s.c.topic.rec.upstream
	if !l.s.c.w.reaches(l.s.c, source) {
		return 0, errLost
	}
	e, err := source.ends(partition.Partition)
	return e.start, err
}

func (l copyLink) KeepsHoles() bool { return l.s.c.w.profile.holes }

func (l copyLink) Truncated(partition kafka.TopicPartition, end kafka.Offset) {
	l.s.noteTruncation(partition.Partition, end)
}

func (l copyLink) Explain(_ kafka.TopicID, why string) {
	if why != "" && !l.s.c.isDead() {
		l.s.c.w.log("%s is not copied again: %s", l.s.c.name, why)
	}
}

func (l copyLink) CaughtUpAt(_ context.Context, mirrors []stored.Mirror) map[kafka.TopicID]time.Time {
	times := map[kafka.TopicID]time.Time{}
	for _, m := range mirrors {
		if at, is := l.s.caughtUpAt(); is {
			times[m.Topic.ID] = at
		}
	}
	return times
}

func (l copyLink) Note(topic kafka.TopicID, problems []mirror.Problem) {
	stopLink(l).Note(topic, problems)
}

// recopyWork does the next step of copying a topic again. It reports whether there was one.
func (s *shell) recopyWork() bool {
	c, rec := s.c, s.c.topic.rec
	if rec.Recopy == nil && rec.Error != string(mirror.DeletionsMissed) && len(c.copies) == 0 || s.copying {
		return false
	}
	if len(s.copies) > 0 && c.w.chance(2) {
		list := slices.Sorted(maps.Keys(s.copies))
		f := s.copies[list[c.w.random.IntN(len(list))]]
		if f.part.Err() == nil && s.fetchCopy(f, f.part) {
			return true
		}
	}
	before := c.w.did
	c.w.did = false
	s.copying = true
	c.run(func() {
		defer func() { s.copying = false }()
		s.recopy[rec.Link].Look(c.ctx)
	})
	did := c.w.did
	c.w.did = did || before
	return did
}

// OpenCopy, SwapCopy and DropCopy have no reason to fail for good here.
func (p partitions) OpenCopy(id kafka.PartitionID, copied kafka.TopicID, entry meta.Partition) error {
	return p.wanted("open a copy", p.Owned.OpenCopy(id, copied, entry))
}

func (p partitions) SwapCopy(ctx context.Context, id kafka.PartitionID, copied kafka.TopicID) error {
	err := p.Owned.SwapCopy(ctx, id, copied)
	if errors.Is(err, partition.ErrCopyNotReady) || errors.Is(err, partition.ErrStale) {
		return err
	}
	return p.wanted("put a copy in its place", err)
}

func (p partitions) wanted(what string, err error) error {
	c := p.s.c
	if c.isDead() {
		return errDead
	}
	c.w.log("%s: %s: %v", c.name, what, err)
	if err != nil {
		c.w.violate("NoStuckState", "%s does not %s: %v", c.name, what, err)
	}
	return err
}

// fetchCopy sends one fetch for a copy and handles the response, with the same rules as for the mirror.
func (s *shell) fetchCopy(f *copier, part *partition.Partition) bool {
	c, source := s.c, s.c.topic.rec.upstream
	id, partitions, err := source.describe()
	if !c.w.reaches(c, source) || source.denies || source.corrupts || err != nil || f.p >= partitions ||
		!c.topic.rec.SourceTopicID.IsZero() && id != c.topic.rec.SourceTopicID {
		return false
	}
	e, err := source.ends(f.p)
	if err != nil {
		return false
	}
	if e.epoch != f.epoch {
		f.epoch, f.unproven = e.epoch, true
	}
	if f.mend {
		s.alignCopy(f, part, source)
		return true
	}
	o := part.Offsets()
	if e.start > o.LogStart && !f.unproven && o.HighWatermark > o.LogStart {
		_ = part.FollowLogStart(c.ctx, o.Generation, e.start)
		c.alive()
		o = part.Offsets()
	}
	a := ask{partition: f.p, id: c.topic.rec.SourceTopicID, generation: o.Generation, offset: o.LogEnd, lastEpoch: kafka.NoEpoch,
		currentEpoch: f.epoch, maxBytes: 1 + c.w.random.IntN(400)}
	if f.unproven {
		last, err := part.LastBatch()
		if err != nil {
			c.alive()
			return true
		}
		f.unproven = last != nil
		if f.unproven {
			a.offset, a.unproven, a.maxBytes = last.BaseOffset(), true, 1
		}
	}
	if epochs := part.Epochs(); !f.unproven && !f.noEpoch && o.LogEnd > o.LogStart && len(epochs) > 0 {
		a.lastEpoch = epochs[len(epochs)-1].Epoch
	}
	answer := source.serve(a)
	source.alive()
	s.copyAnswered(f, part, a, answer)
	return true
}

func (s *shell) copyAnswered(f *copier, part *partition.Partition, a ask, answer fetched) {
	c := s.c
	switch {
	case kafka.CodeOf(answer.err) == kafka.OffsetOutOfRange:
		f.mend, f.doubt = true, fetchplan.DoubtRange
		return
	case answer.err != nil:
		f.unproven = true
		return
	}
	f.heard, f.caughtUp = true, !a.unproven && !answer.diverging && len(answer.batches) == 0 && answer.high == a.offset
	switch {
	case answer.diverging, len(answer.batches) == 0 && answer.high < a.offset:
		f.mend, f.doubt = true, fetchplan.DoubtHistories
	case a.unproven:
		last, err := part.LastBatch()
		c.alive()
		switch {
		case err != nil || last == nil:
		case len(answer.batches) == 0:
			if answer.high < last.NextOffset() {
				f.mend, f.doubt = true, fetchplan.DoubtHistories
			}
		case fetchplan.Compare(last, answer.batches) == fetchplan.SameBatch:
			f.unproven = false
		case fetchplan.Compare(last, answer.batches) == fetchplan.CompactedBatch:
			f.mend, f.doubt = true, fetchplan.DoubtRewritten
		default:
			f.mend, f.doubt = true, fetchplan.DoubtContent
		}
	case len(answer.batches) > 0:
		err := part.AppendMirrored(c.ctx, partition.Mirrored{Generation: a.generation, FetchedAt: a.offset,
			Batches: slices.Clone(answer.batches)})
		c.alive()
		c.w.log("the copy of %s-%d on %s takes %d bytes at %d: %v", topicName, f.p, c.name, len(answer.batches), a.offset, err)
		f.unproven = err != nil
		if err == nil {
			c.noteCopied(a.partition, part)
			f.noEpoch, f.caughtUp = f.reread, answer.high <= part.Offsets().LogEnd
		}
	}
}

// alignCopy compares the copy's history with the source's, and does what fetchplan.Align says.
func (s *shell) alignCopy(f *copier, part *partition.Partition, source *cluster) {
	c := s.c
	h, err := s.gather(&f.follower, part, source)
	if err != nil {
		return // asked again
	}
	v := fetchplan.Align(h)
	c.w.log("the copy of %s-%d on %s: [%d,%d) epoch %d, source [%d,%d) epoch %d, shared %d, doubt %d: course %d to %d %s", topicName,
		f.p, c.name,
		h.MirrorStart, h.MirrorEnd, h.MirrorEpoch, h.SourceStart, h.SourceEnd, h.SourceEpoch, h.Shared, h.Doubt, v.Course, v.To, v.Fault)
	f.mend, f.fault = false, v.Fault
	switch v.Course {
	case fetchplan.Continue:
		f.unproven, f.noEpoch, f.reread = v.Prove, v.Unnamed, v.Reread
	case fetchplan.CompareAgain:
		f.unproven = f.unproven || v.Prove
	case fetchplan.Jump:
		_, err = part.JumpTo(c.ctx, h.Generation, h.SourceStart, false)
		f.unproven, f.noEpoch = true, true
	case fetchplan.Truncate:
		_, err = part.TruncateMirror(c.ctx, h.Generation, v.To, v.Why.Error())
		f.unproven, f.truncatedUnder, f.truncatedTo = true, h.SourceEpoch, v.To
	case fetchplan.ShowFault:
		f.unproven = true
	}
	c.alive()
	if err != nil {
		f.mend = true
	}
}

// copiesAgain reports whether a mirror is on the way to having all deletions.
func (c *cluster) copiesAgain() bool {
	rec := c.topic.rec
	return rec != nil && rec.State == mirror.Active && rec.Recopy != nil
}

// mayLack reports whether users were warned that a log may lack deletions.
func (w *world) mayLack(s *seen) bool { return w.missed[s.root] && !s.recopied }

// warnsOfDeletions reports whether the topic shows now that it may lack deletions.
func (c *cluster) warnsOfDeletions() bool {
	return c.topic != nil && c.topic.rec != nil && c.topic.rec.Error == string(mirror.DeletionsMissed)
}

// awayTooLong reports whether the topic is a mirror that will say, when it catches up, that deletions may be missing.
func (c *cluster) awayTooLong() bool {
	if c.shell == nil || c.topic.rec == nil || !c.topic.rec.State.Live() {
		return false
	}
	_, missed := fetchplan.MissedDeletions(c.shell.deletions.Last(c.mirror()), c.now(), deleteRetention)
	return missed
}

// rehomed checks a copy that has replaced a log. It may lack batches that compaction has removed at the source. It may have or lack
// batches that the source lost in an unclean election that the mirror could not detect (see follows).
func (w *world) rehomed(c *cluster, p int32, s *seen, part *partition.Partition) {
	o := part.Offsets()
	var nodes []*node
	end := s.end()
	for _, b := range readFrom(part, o.LogStart, min(end, o.HighWatermark)) {
		if b.BaseOffset() >= end {
			break // the copy has more: that is looked at as any batch is
		}
		n := w.ledger.find(s.root, b)
		if n == nil || !n.holds(s.tip) && !slices.ContainsFunc(s.nodes, n.holds) {
			if b.BaseOffset() >= s.rootFrom {
				w.violate("MirrorIsPrefixOfSource", "%s-%d on %s: its copy holds [%d..%d] of epoch %d, which it has not got", topicName, p,
					c.name, b.BaseOffset(), b.LastOffset(), b.LeaderEpoch())
			}
			return
		}
		nodes = append(nodes, n)
	}
	for _, n := range s.nodes {
		if !n.retired && n.base >= o.LogStart && n.holds(s.tip) && !slices.Contains(nodes, n) {
			w.violate("T3", "%s-%d on %s: its copy lacks %v, which nobody has removed", topicName, p, c.name, n)
		}
	}
	s.nodes = nodes
	if w.mayLack(s) { // the copy can miss tombstones too. checkDeletions wants that to be reported
		copied := numbersOf(readFrom(part, o.LogStart, o.HighWatermark))
		// A source that was failed over before it had caught up can lack both a compacted record and its newer value.
		source := c.topic.rec.upstream
		wasMirror := source.topic != nil && source.topic.rec != nil
		maps.DeleteFunc(s.had, func(number string, _ bool) bool { return (w.expired[number] || wasMirror) && !copied[number] })
	}
}
