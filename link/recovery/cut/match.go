package cut

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// A marker does not say which transaction it ends. Before KIP-890, all transactions of a producer have the same epoch. So the markers of a
// producer in a partition are paired with its PrepareCommit records in order, and their timestamps must leave only one way to do that.

// producer is what is known of a producer ID.
type producer struct {
	id              string                                  // transactional
	commits         map[kafka.TopicPartition][]*transaction // with a PrepareCommit, in order
	firstMs, lastMs int64                                   // of its states; 0 without any
	of              map[*Run]*transaction
}

// readStates finds the transactions of the producers that have to do with the logs.
func (d *deciding) readStates() {
	for tp, log := range d.Logs {
		for _, r := range log.Runs {
			if d.producers[r.Producer] == nil && (tp.Topic != kafka.ConsumerOffsetsTopic || len(r.Consumed) > 0) {
				d.producers[r.Producer] = &producer{id: fmt.Sprintf("(producer %d)", r.Producer), of: map[*Run]*transaction{},
					commits: map[kafka.TopicPartition][]*transaction{}}
			}
		}
	}
	// By transactional ID: when its epoch overflows, a producer completes the transaction under a new producer ID.
	prepared := map[string]*transaction{}
	for _, s := range d.States {
		if s.AfterGap && s.AtMs >= d.SettledMs {
			d.unproven[s.ID] = true
		}
		if t := prepared[s.ID]; t != nil && (!s.Prepares || s.Producer != t.producer) {
			t.closedMs, t.settled, t.overtaken = s.AtMs, s.AtMs < d.SettledMs, s.Overtaken
			delete(prepared, s.ID)
		}
		p := d.producers[s.Producer]
		if p == nil {
			continue
		}
		p.id, p.firstMs, p.lastMs = s.ID, cmp.Or(p.firstMs, s.AtMs), s.AtMs
		if s.Prepares && prepared[s.ID] == nil {
			t := &transaction{id: s.ID, producer: s.Producer, epoch: s.Epoch, ownEpoch: s.OwnEpoch, preparedMs: s.AtMs, closedMs: math.MaxInt64,
				runs: map[kafka.TopicPartition]*Run{}}
			t.partitions = slices.DeleteFunc(slices.Clone(s.Partitions), func(tp kafka.TopicPartition) bool { _, has := d.Logs[tp]; return !has })
			for _, tp := range t.partitions {
				p.commits[tp] = append(p.commits[tp], t)
			}
			d.byID[s.ID] = append(d.byID[s.ID], t)
			prepared[s.ID] = t
		}
	}
}

// match gives the COMMIT markers of a partition to their transactions.
func (d *deciding) match(tp kafka.TopicPartition, log Log) {
	type instance struct {
		producer kafka.ProducerID
		epoch    int16
	}
	markers := map[instance][]*Run{}
	firstRuns := map[kafka.ProducerID]*Run{}
	for i := range log.Runs {
		r := &log.Runs[i]
		firstRuns[r.Producer] = cmp.Or(firstRuns[r.Producer], r)
		if r.Commit && d.producers[r.Producer] != nil {
			markers[instance{r.Producer, r.Epoch}] = append(markers[instance{r.Producer, r.Epoch}], r)
		}
	}
	commits := map[instance][]*transaction{}
	for _, r := range log.Runs {
		if p, seen := d.producers[r.Producer], (instance{r.Producer, -1}); p != nil && commits[seen] == nil {
			commits[seen] = []*transaction{}
			for _, t := range slices.Compact(p.commits[tp]) { // a damaged state could name a partition twice
				commits[instance{r.Producer, t.epoch}] = append(commits[instance{r.Producer, t.epoch}], t)
			}
		}
	}
	for who, runs := range markers {
		if firstRuns[who.producer] == runs[0] {
			log.Freed.restoreRecords(runs[0])
		}
		pairing{deciding: d, producer: d.producers[who.producer], tp: tp, commits: commits[who], whole: log.Whole && !log.AtSeam}.pairAll(runs)
	}
}

// pairing pairs the markers that one producer has written to one partition with one epoch.
type pairing struct {
	*deciding
	producer *producer
	tp       kafka.TopicPartition
	commits  []*transaction
	whole    bool
	// recentBefore says that the marker of any closed transaction can be before the runs, even if that is not settled.
	recentBefore bool
	// gapAfter says that a gap follows the runs, so the marker of a settled transaction can be after them.
	gapAfter bool
}

// pairAll pairs the runs between two gaps by themselves, because a gap can have any number of markers.
func (p pairing) pairAll(runs []*Run) {
	for _, gap := range p.Logs[p.tp].Gaps {
		n, _ := slices.BinarySearchFunc(runs, gap.From, func(r *Run, at kafka.Offset) int { return cmp.Compare(r.Marker, at) })
		if n > 0 {
			before := p
			before.gapAfter = true
			before.pair(runs[:n])
			runs, p.commits = runs[n:], p.unpaired()
		}
		p.recentBefore = true
	}
	if len(runs) > 0 {
		p.pair(runs)
	}
}

// unpaired returns the commits after the last one that has got a run.
func (p pairing) unpaired() []*transaction {
	for i, t := range slices.Backward(p.commits) {
		if t.runs[p.tp] != nil {
			return p.commits[i+1:]
		}
	}
	return p.commits
}

func (p pairing) pair(all []*Run) {
	// A marker without records was written twice, or its producer has added the partition and written nothing.
	runs := slices.DeleteFunc(slices.Clone(all), func(r *Run) bool { return r.First == r.Next })
	if len(p.commits) == 1 && p.commits[0].ownEpoch {
		p.give(append(runs, all...)[0], p.commits[0])
		return
	}
	shifts := p.shifts(runs)
	if len(runs) < len(all) && len(shifts) == 0 {
		runs, shifts = all, p.shifts(all)
	}
	if len(runs) == 0 {
		return
	}
	if len(shifts) == 0 && p.Logs[p.tp].AtSeam && !p.recentBefore { // only a new hawser has a seam right after a transaction
		p.recentBefore = true
		p.pair(all)
		return
	}
	if len(shifts) != 1 {
		p.unproven[p.producer.id] = true
	}
	if len(shifts) == 0 { // nothing is removed for a guess
		for _, t := range p.commits {
			t.partitions = slices.DeleteFunc(t.partitions, func(tp kafka.TopicPartition) bool { return tp == p.tp })
		}
		for _, r := range runs {
			p.giveUnknown(r, true)
		}
		return
	}
	for i, r := range runs {
		if at := shifts[0] + i; at >= 0 && at < len(p.commits) {
			p.give(r, p.commits[at])
		} else {
			p.giveUnknown(r, at < 0)
		}
	}
}

// mayBeBefore reports whether the marker of a transaction can be before the runs.
func (p pairing) mayBeBefore(t *transaction) bool {
	if p.recentBefore {
		return t.closedMs != math.MaxInt64
	}
	return t.settled && !p.whole || p.mayBeFreed(t, p.tp)
}

func (p pairing) give(r *Run, t *transaction) { t.runs[p.tp], p.producer.of[r] = r, t }

// giveUnknown notes a marker whose PrepareCommit is before the states, or after them.
func (p pairing) giveUnknown(r *Run, before bool) {
	t := &transaction{id: p.producer.id, unknown: true, settled: before, preparedMs: r.MarkerMs, runs: map[kafka.TopicPartition]*Run{}}
	p.give(r, t)
	p.byID[t.id] = append(p.byID[t.id], t)
}

// shifts returns the ways to pair runs with commits, the closest first. With shift s, run i belongs to commit s+i.
func (p pairing) shifts(runs []*Run) (found []int) {
	distance := map[int]int64{}
	for shift := -len(runs); shift <= len(p.commits); shift++ {
		if shift > 0 && !p.mayBeBefore(p.commits[shift-1]) {
			break // the marker of that commit is not before the runs
		}
		if next := shift + len(runs); next < len(p.commits) && p.commits[next].settled && !p.gapAfter {
			continue // nor is the marker of this one after them
		}
		if sum, fits := p.fits(runs, shift); fits {
			found, distance[shift] = append(found, shift), sum
		}
	}
	slices.SortStableFunc(found, func(a, b int) int { return cmp.Compare(distance[a], distance[b]) })
	if len(p.commits) == 0 && len(found) > 0 { // markers around the settled time may be on either side, and later is the safe one
		return found[len(found)-1:]
	}
	return found
}

// fits reports whether the timestamps allow a shift, and by how many ms they miss their commits in all.
func (p pairing) fits(runs []*Run, shift int) (distance int64, _ bool) {
	for i, r := range runs {
		var from, to int64
		switch at := shift + i; {
		case at < 0:
			from, to = math.MinInt64, min(cmp.Or(p.producer.firstMs, p.SettledMs), p.SettledMs)
		case at >= len(p.commits):
			from, to = max(p.producer.lastMs, p.SettledMs), math.MaxInt64
		default:
			from, to = p.commits[at].preparedMs, p.commits[at].closedMs
		}
		miss := max(r.MarkerMs, from) - min(r.MarkerMs, to)
		if miss > p.SkewMs {
			return 0, false
		}
		distance += miss
	}
	return distance, true
}

// order sorts the transactions of each ID, and finds those whose records may have been deleted before they were mirrored.
func (d *deciding) order() {
	place := func(t *transaction) int {
		switch {
		case !t.unknown:
			return 1
		case t.settled:
			return 0
		}
		return 2
	}
	for id, list := range d.byID {
		slices.SortStableFunc(list, func(a, b *transaction) int {
			if a.unknown && b.unknown {
				return cmp.Or(cmp.Compare(place(a), place(b)), cmp.Compare(a.preparedMs, b.preparedMs))
			}
			return cmp.Compare(place(a), place(b))
		})
		for _, t := range list {
			if !t.settled && slices.ContainsFunc(t.partitions, func(tp kafka.TopicPartition) bool { return d.Logs[tp].Lost }) {
				d.unproven[id] = true
			}
		}
	}
}
