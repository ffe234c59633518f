package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/partition"
)

// Input is held back if a transaction that has survived may have processed it (rule H2). Where __consumer_offsets cannot tell, the COMMIT markers
// in the topics do.

// resultsMax is how many of its last COMMIT markers a partition reports, and readingsMax how many readings of all partitions a request keeps.
const resultsMax, readingsMax = 1000, 8

// results has the last COMMIT markers of a partition, by producer. NoProducerID has the time up to which a buffer has freed markers.
type results map[kafka.ProducerID][]delivery.Ending

// resultsQuery takes a Unix time in ms, up to which markers count.
var resultsQuery = leaders.Query[*local.Broker, int64, results]{Name: "replay.endings",
	Here: func(_ context.Context, _ *local.Broker, led []leaders.Led, untilMs int64) ([]results, error) {
		list := make([]results, len(led))
		for i, l := range led {
			log, err := l.Log()
			if err == nil {
				list[i], err = resultsOf(log, untilMs)
			}
			if err != nil {
				return nil, err
			}
		}
		return list, nil
	}}

func resultsOf(log *partition.Partition, untilMs int64) (results, error) {
	at := log.Offsets()
	later, err := log.SearchBelow(untilMs+1, at.HighWatermark)
	if err != nil {
		return nil, err
	}
	if later.Offset == kafka.NoOffset {
		later.Offset = at.LogEnd
	}
	type marker struct {
		producer kafka.ProducerID
		delivery.Ending
	}
	var last []marker
	var firstMs int64
	var hasTransactions bool
	// The clocks of producers can be ahead, so markers can follow the first later record.
	err = log.ScanHeaders(max(later.Offset-commitsRead, at.BufferStart()), later.Offset+commitsRead, func(b batch.Batch) error {
		firstMs, hasTransactions = cmp.Or(firstMs, b.MaxTimestamp()), hasTransactions || b.IsTransactional()
		if kind, _, is := b.Marker(); is && kind == batch.Commit && b.MaxTimestamp() <= untilMs && !pushplan.Pushed(b) {
			last = append(last, marker{b.ProducerID(), delivery.Ending{AtMs: b.MaxTimestamp(), Epoch: b.ProducerEpoch()}})
		}
		return nil
	})
	found := results{}
	if hasTransactions && later.Offset-commitsRead < at.FreedTo && at.FreedTo > 0 {
		found[kafka.NoProducerID] = []delivery.Ending{{AtMs: firstMs}}
	}
	for _, m := range last[max(len(last)-resultsMax, 0):] {
		found[m.producer] = append(found[m.producer], m.Ending)
	}
	return found, err
}

// resultsUntil reads the topics of the link, and the deleted ones that may return. The partitions of one accident share a reading.
func (r *repairRun) resultsUntil(ctx context.Context, ms int64) ([]results, error) {
	r.surveying <- struct{}{}
	defer func() { <-r.surveying }()
	ms += commitsAfterMs - ms%commitsAfterMs
	list, known := r.results[ms]
	if known {
		return list, nil
	}
	var ranges []leaders.Range
	for _, name := range r.names() {
		topic := r.img.TopicByName(name)
		if topic != nil {
			ranges = append(ranges, leaders.Whole(topic)...)
		}
		for _, a := range r.asides[name] {
			if wasDeleted(a) && a.Topic != topic {
				ranges = append(ranges, leaders.Whole(a.Topic)...)
			}
		}
	}
	found, err := resultsQuery.Await(ctx, r.Broker, ranges, ms)
	if err != nil {
		return nil, fmt.Errorf("find the transactions that have survived: %w", err)
	}
	for _, topic := range found {
		for _, one := range topic {
			if len(one) > 0 {
				list = append(list, one)
			}
		}
	}
	if r.results == nil || len(r.results) >= readingsMax {
		r.results = map[int64][]results{}
	}
	r.results[ms] = list
	return list, nil
}

// suspects has the producers that may have processed some input, and since when, in Unix ms. NoProducerID stands for all.
type suspects map[kafka.ProducerID]int64

func (s suspects) add(id kafka.ProducerID, sinceMs int64) {
	if known, is := s[id]; !is || sinceMs < known {
		s[id] = sinceMs
	}
}

// suspectAll is for a group of which nothing is known. No result is older than the record of the origin that it was made of.
func (p *pieceRun) suspectAll(s suspects, from kafka.Offset) error {
	_, err := p.origin.patient().scan(from, p.to, func(b batch.Batch) bool {
		if !b.IsControl() {
			s.add(kafka.NoProducerID, b.MaxTimestamp())
		}
		return b.IsControl()
	})
	return err
}

// haveResults reports whether the suspects have committed a transaction up to a time that has survived, and that is not among some known ones.
func (p *pieceRun) haveResults(s suspects, untilMs int64, known map[kafka.ProducerID][]delivery.OffsetsTransaction) (bool, error) {
	if len(s) == 0 {
		return false, nil
	}
	s.add(kafka.NoProducerID, math.MaxInt64)
	byTime := func(e delivery.Ending, ms int64) int { return cmp.Compare(e.AtMs, ms) }
	all, err := p.repair.resultsUntil(p.ctx, untilMs)
	for _, one := range all {
		for id, ends := range one {
			if id == kafka.NoProducerID {
				if since := slices.Min(slices.Collect(maps.Values(s))); since <= min(ends[0].AtMs, untilMs) && !p.facts.Chosen {
					return true, nil
				}
				continue
			}
			s.add(id, s[kafka.NoProducerID])
			from, _ := slices.BinarySearchFunc(ends, s[id], byTime)
			to, _ := slices.BinarySearchFunc(ends, untilMs+1, byTime)
			if orphaned, guessed := delivery.Orphaned(ends[min(from, to):to], known[id]); orphaned || guessed && !p.facts.Chosen {
				return true, nil
			}
		}
	}
	return false, err
}

// lostOnlyCommit reports whether an application may have kept results of a lost log end, but not their commit.
func (p *pieceRun) lostOnlyCommit(lost lostLog) (bool, error) {
	s := suspects{}
	for _, c := range lost.last {
		if c.transactional {
			s.add(c.producer, c.atMs)
		}
	}
	now, err := p.liveCommits()
	if unknown := len(lost.read) > len(lost.last) || !p.repair.history.readable && len(now) > 0; unknown && err == nil {
		err = p.suspectAll(s, lost.Offset)
	}
	if err != nil {
		return false, err
	}
	return p.haveResults(s, lost.FromMs, p.repair.history.transactions)
}

// findDoubted sets from which offset on an exactly-once application may get the records twice. rewindGroups decides that for a lost log end.
func (p *pieceRun) findDoubted() (err error) {
	var doubted bool
	var from kafka.Offset
	switch {
	case p.debt.kind == deletedTopic && !p.repair.history.readable && !p.debt.emptied():
		from, doubted, err = p.doubtDeleted()
	case p.debt.kind == unmirrored && !p.released:
		doubted, err = p.doubtUnmirrored()
	}
	p.doubted = noEnd
	if doubted {
		p.doubted = from
	}
	return err
}

// doubtDeleted is about groups that have read on after their last sync.
func (p *pieceRun) doubtDeleted() (from kafka.Offset, doubted bool, _ error) {
	from = noEnd
	for _, c := range p.owed.groups {
		from = min(from, c.Offset)
	}
	s := suspects{}
	if err := p.suspectAll(s, from); err != nil {
		return from, false, err
	}
	doubted, err := p.haveResults(s, p.debt.atMs, nil)
	return from, doubted, err
}

// doubtUnmirrored is about results that were mirrored without their input, and about groups that a failback leaves before the unmirrored records.
func (p *pieceRun) doubtUnmirrored() (bool, error) {
	now, err := p.liveCommits()
	if err != nil {
		return false, err
	}
	if !p.repair.history.readable && len(now) > 0 {
		return p.doubtUnknown(now)
	}
	s := suspects{}
	slowest := noEnd
	for _, c := range p.repair.history.commits[p.sourcePartition()] {
		if at, reads := now[c.group]; reads && c.transactional {
			slowest = min(slowest, at.Offset)
		}
		if c.transactional && c.Offset > p.mirrored && p.debt.torn && stopped(p.debt) {
			s.add(c.producer, c.atMs)
		}
	}
	if lags, err := p.lags(slowest); lags || err != nil {
		return lags, err
	}
	return p.haveResults(s, p.debt.atMs, nil)
}

// doubtUnknown takes each group for an exactly-once application. After a failback, one may have read the records in their old place.
func (p *pieceRun) doubtUnknown(now map[string]commit) (bool, error) {
	slowest := noEnd
	for _, c := range now {
		slowest = min(slowest, c.Offset)
	}
	s := suspects{}
	lags, err := p.lags(slowest)
	if lags || p.owed.inPlace {
		s.add(kafka.NoProducerID, 0)
	}
	if err == nil {
		err = p.suspectAll(s, p.from)
	}
	if err != nil {
		return false, err
	}
	return p.haveResults(s, p.debt.atMs, nil)
}

// lags reports whether a group of this cluster has yet to read records from before the failover. A failback would leave it before the
// unmirrored ones. On a target, it never meets those.
func (p *pieceRun) lags(offset kafka.Offset) (lags bool, _ error) {
	if !stopped(p.debt) || p.job.moved != nil || offset >= p.mirrored {
		return false, nil
	}
	err := p.live.committed(offset, p.mirrored).Batches(func(batch.Batch) (bool, error) {
		lags = true
		return false, nil
	})
	return lags, err
}

// updateGroups gives the groups of a deleted topic their last commits on the source, which offset sync may not have seen.
func (r *repairRun) updateGroups(d *debt, o *owed, tp kafka.TopicPartition) {
	last := map[string]kafka.Offset{}
	for _, c := range r.history.commits[tp] {
		if c.atMs <= d.atMs && c.transactional {
			last[c.group] = c.Offset
		}
	}
	for i, c := range o.groups {
		group := strings.TrimPrefix(c.Group, r.groupPrefix)
		if now, reads := r.groups.commits[tp][group]; !reads {
			o.groups[i].Offset = max(c.Offset, last[group])
		} else if d.emptied() {
			o.groups[i].Offset = now.Offset
		}
	}
}
