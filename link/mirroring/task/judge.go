package task

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/stored"
)

const (
	// watchedMax is how many commits are remembered. Forgetting them only makes groups wait longer at a cut.
	watchedMax = 200_000
	// noticeMs is how long a fetcher can need to find a loss, while the source answers.
	noticeMs = 10_000
)

// judge collects the evidence by which package position decides about the commits of the source. Only syncs use it, one at a time. After a
// restart, the synced positions stand for its earlier judgements, with the few dates of kept_dates.go.
type judge struct {
	tasks    *Tasks
	parts    map[kafka.PartitionID]*watchedPart
	watched  int
	verdicts verdicts
}

// watchedPart is what syncs have seen of a mirror partition.
type watchedPart struct {
	generation int64
	lastEpoch  kafka.LeaderEpoch
	epochs     []position.Epoch
	outdated   bool  // epochs lacks the last one
	seenMs     int64 // when a sync first saw the last epoch
	// calmMs has two times of syncs in this generation, noticeMs apart. fromMs has Loss.FromMs, by Loss.ToMs.
	calmMs [2]int64
	fromMs map[int64]int64
	// listedMs is when the last sync of all groups began, if it has watched all their commits.
	listedMs int64
	groups   map[string]*watchedCommit
}

type watchedCommit struct {
	position.Commit
	read     position.Read
	judgedMs int64 // when the last sync began
	// dated says that the source's offsets log was read for it. After an error, that is repeated from retryMs on.
	dated   bool
	retryMs int64
}

// mayBeLost reports whether a commit needs a judgement.
func mayBeLost(b offsetplan.Bound, epoch kafka.LeaderEpoch) bool {
	return len(b.Losses) > 0 || epoch != kafka.NoEpoch && epoch < b.LastEpoch
}

// hearing is one commit in a sync.
type hearing struct {
	*watchedCommit
	group  string
	source kafka.TopicPartition
	id     kafka.PartitionID
	bound  offsetplan.Bound
	log    position.Log
}

// locate returns the answers with the offsets at which their groups must continue (rule H3).
func (j *judge) locate(ctx context.Context, src Source, r *round, answers Answers) Answers {
	img, edits := j.tasks.broker.Metadata.Image(), dateEdits{}
	defer j.tasks.storeDates(ctx, edits)
	hearings := j.observe(r, answers, edits)
	if len(hearings) == 0 {
		return answers
	}
	j.readEpochs(ctx, hearings)
	var undated []*hearing
	for _, h := range hearings {
		h.log = j.parts[h.id].log(h.bound)
		if topic := img.Topics[h.id.Topic]; topic != nil {
			h.log.MirroredMs = topic.CreatedMs
		}
		if rec := img.Mirrors[h.id.Topic]; rec != nil {
			h.log.SawFirstEpoch = rec.SawFirstEpoch
		}
		h.Synced = h.log.Settled(h.Synced, h.judgedMs)
		if h.log.Locate(h.Commit).Proven < h.Offset && !h.dated && r.begunMs >= h.retryMs {
			undated = append(undated, h)
		}
	}
	date(ctx, src, undated)
	located := maps.Clone(answers)
	copied, doubts := map[string]bool{}, doubtEdits{}
	defer j.tasks.storeDoubts(ctx, doubts)
	for _, h := range hearings {
		h.decide(j.parts[h.id].outdated)
		h.judgedMs = r.begunMs
		edits.keep(img, h)
		found := verdict{back: h.read.Sure < h.Offset, doubtful: h.read.Proven < h.Synced}
		j.verdicts.set(verdictKey{h.id, j.tasks.groupName(h.group)}, found)
		if found.doubtful {
			doubts.keep(img, h)
		}
		if h.read.Sure == h.Offset {
			continue
		}
		answer := located[h.group]
		if !copied[h.group] {
			answer.List, copied[h.group] = slices.Clone(answer.List), true
			located[h.group] = answer
		}
		answer.List[slices.IndexFunc(answer.List, func(c offsetplan.Commit) bool { return c.TopicPartition == h.source })].Offset = h.read.Sure
	}
	return located
}

// decide does not let a doubtful commit advance while evidence is missing that a later sync can get.
func (h *hearing) decide(lacksEpochs bool) {
	h.read = h.log.Locate(h.Commit)
	switch {
	case lacksEpochs:
		h.read.Sure = min(h.read.Sure, max(h.Synced, h.bound.Start))
		h.read.Proven = min(h.read.Proven, h.read.Sure)
	case !h.dated:
		h.read.Sure = max(h.read.Proven, min(h.read.Sure, h.Synced))
	}
	h.Synced = min(h.read.Sure, h.bound.End)
	h.dated = h.dated && h.read.Proven < h.Offset // the next doubt is another one
}

// observe notes the commits that need a judgement now. It also notes those beyond the mirror, whose records may never come.
func (j *judge) observe(r *round, answers Answers, edits dateEdits) (hearings []*hearing) {
	if j.parts == nil || j.watched > watchedMax {
		j.parts, j.watched = map[kafka.PartitionID]*watchedPart{}, 0
	}
	img, nowMs := j.tasks.broker.Metadata.Image(), time.Now().UnixMilli()
	for group, answer := range answers {
		for _, c := range answer.List {
			b, is := r.boundOf(c.TopicPartition)
			if !is {
				continue
			}
			id, epoch := r.idOf(b.Mirror), max(answer.EpochOf(c.TopicPartition), kafka.NoEpoch)
			part := j.part(id, b, r.begunMs)
			keptMs := edits.recall(img, id, group, c.Offset, epoch)
			w, known := part.groups[group]
			if !mayBeLost(b, epoch) && (epoch == kafka.NoEpoch || c.Offset <= b.End) {
				j.forget(id, group)
				continue
			}
			if !known {
				w = &watchedCommit{judgedMs: r.begunMs}
				w.Synced = r.here[j.tasks.groupName(group)][b.Mirror].Offset
				part.groups[group] = w
				j.watched++
			}
			if w.Offset != c.Offset && w.read.Sure < w.Offset {
				w.dated = false // it may have moved more often than syncs have seen
			}
			w.Commit = w.Then(c.Offset, epoch, w.judgedMs, nowMs)
			if !known {
				w.Dates = w.With(position.Dates{AfterMs: part.listedMs, ByMs: keptMs})
			}
			if mayBeLost(b, epoch) {
				hearings = append(hearings, &hearing{watchedCommit: w, group: group, source: c.TopicPartition, id: id, bound: b})
			} else {
				w.judgedMs, w.Synced, w.read = r.begunMs, b.End, position.Log{}.Locate(w.Commit)
				j.verdicts.forget(verdictKey{id, j.tasks.groupName(group)})
			}
		}
	}
	return hearings
}

func (j *judge) forget(id kafka.PartitionID, group string) {
	if groups := j.parts[id].groups; groups[group] != nil {
		delete(groups, group)
		j.verdicts.forget(verdictKey{id, j.tasks.groupName(group)})
		j.watched--
	}
}

// part returns the memory of a partition, brought up to date.
func (j *judge) part(id kafka.PartitionID, b offsetplan.Bound, begunMs int64) *watchedPart {
	p := j.parts[id]
	if p == nil {
		p = &watchedPart{generation: b.Generation, lastEpoch: position.UnknownEpoch, groups: map[string]*watchedCommit{}}
		j.parts[id] = p
	}
	if p.generation != b.Generation {
		p.noteLosses(b.Losses)
	}
	if p.generation != b.Generation || p.lastEpoch != b.LastEpoch {
		p.generation, p.lastEpoch, p.outdated, p.seenMs = b.Generation, b.LastEpoch, true, time.Now().UnixMilli()
	}
	if begunMs >= p.calmMs[1]+noticeMs {
		p.calmMs = [2]int64{p.calmMs[1], begunMs}
	}
	return p
}

// noteLosses dates the new losses of a partition by the last sync that has run well before they were found.
func (p *watchedPart) noteLosses(losses []position.Loss) {
	fromMs := map[int64]int64{}
	for _, loss := range losses {
		fromMs[loss.ToMs] = p.fromMs[loss.ToMs]
		for _, ms := range p.calmMs {
			if loss.ToMs >= p.calmMs[1] && ms+noticeMs <= loss.ToMs {
				fromMs[loss.ToMs] = ms
			}
		}
	}
	p.fromMs = fromMs
	for _, w := range p.groups {
		w.dated = false
	}
}

func (p *watchedPart) log(b offsetplan.Bound) position.Log {
	losses := slices.Clone(b.Losses)
	for i := range losses {
		losses[i].FromMs = p.fromMs[losses[i].ToMs]
	}
	return position.NewLog(losses, p.epochs)
}

// readEpochs asks once for each new epoch of a partition.
func (j *judge) readEpochs(ctx context.Context, hearings []*hearing) {
	asked := map[kafka.PartitionID]bool{}
	var ranges []leaders.Range
	for _, h := range hearings {
		if j.parts[h.id].outdated && !asked[h.id] {
			asked[h.id] = true
			ranges = append(ranges, leaders.Range{Topic: h.id.Topic, First: h.id.Partition, End: h.id.Partition + 1})
		}
	}
	found, _ := leaders.Epochs(ctx, j.tasks.broker, ranges) // the others stay outdated
	for id := range asked {
		if epochs, is := found[id.Topic][id.Partition]; is {
			j.parts[id].setEpochs(epochs)
		}
	}
}

func (p *watchedPart) setEpochs(epochs []position.Epoch) {
	for i, e := range epochs {
		if e.Epoch <= p.lastEpoch {
			epochs[i].SeenMs = p.seenMs
		}
		if k := slices.IndexFunc(p.epochs, func(old position.Epoch) bool { return old.EpochStart == e.EpochStart }); k >= 0 {
			epochs[i].SeenMs = p.epochs[k].SeenMs
		}
	}
	p.epochs, p.outdated = epochs, false
}

// listed ends a sync that has read all groups without an error.
func (j *judge) listed(ctx context.Context, r *round) {
	if j.parts == nil {
		j.parts = map[kafka.PartitionID]*watchedPart{}
	}
	img, edits := j.tasks.broker.Metadata.Image(), dateEdits{}
	for tp, b := range r.bounds {
		p := j.part(r.idOf(tp), b, r.begunMs)
		for group, w := range p.groups {
			if w.judgedMs < r.begunMs { // it was deleted
				j.forget(r.idOf(tp), group)
			}
		}
		edits.removeUnwatched(img, r.idOf(tp), p)
		if len(b.Losses) > 0 {
			p.listedMs = r.begunMs
		}
	}
	j.tasks.storeDates(ctx, edits)
	j.tasks.storeDoubts(ctx, j.settledDoubts(img, r))
}

// forgetGone drops the topics that are no longer mirrored.
func (j *judge) forgetGone() {
	img := j.tasks.broker.Metadata.Image()
	for id, p := range j.parts {
		if rec := img.Mirrors[id.Topic]; rec != nil && stored.NewMirror(rec, nil).State.Live() {
			continue
		}
		for group := range p.groups {
			j.forget(id, group)
		}
		delete(j.parts, id)
	}
}
