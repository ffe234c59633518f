package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/test/compacted"
)

// deleteRetention is how long cleaners keep tombstones: delete.retention.ms of all topics.
const deleteRetention = time.Hour

// clean lets the cluster's cleaner go through a partition. The source's and the mirror's know nothing of each other.
func (c *cluster) clean() {
	if c.plain != nil {
		c.plain.clean()
		return
	}
	if c.topic == nil || c.owner == nil || c.shell != nil && c.shell.copying {
		return // a swap blocks the cleaner, and only this goroutine could finish the swap
	}
	w, p := c.w, int32(c.w.random.IntN(int(c.topic.Partitions)))
	part := c.part(p)
	var stopped any // the panic of a crash during the compaction
	done, err := part.Compact(c.ctx, c.now(), partition.Compaction{KeyBytes: 1 << 14, Pace: func(int) {
		if stopped == nil && !w.calm && w.chance(12) {
			stopped = w.beside(c)
		}
	}})
	c.alive()
	w.log("%s-%d on %s is cleaned from %d to %d, %d records removed: %v", topicName, p, c.name, done.From, done.To, done.Removed, err)
	if c.topic != nil && c.part(p) == part {
		w.cleaned(c, p, part)
	}
	if rec := c.topic.rec; done.Removed > 0 && rec != nil && rec.upstream.plain != nil && !w.calm && w.chance(3) {
		rec.upstream.plain.loseTail(p) // the cleaner may have relied on these records (rule T2)
	}
	switch {
	case stopped != nil:
		panic(stopped)
	case err != nil && !errors.Is(err, partition.ErrCleanAborted):
		w.violate("NoStuckState", "%s-%d on %s cannot be cleaned: %v", topicName, p, c.name, err)
	}
}

// beside does something else while a cluster's cleaner is at work. It answers the crash that it ended with.
func (w *world) beside(c *cluster) (stop any) {
	defer func() {
		stop = recover()
		if _, is := stop.(crashed); stop != nil && !is {
			panic(stop)
		}
	}()
	w.log("meanwhile:")
	switch {
	case c.copiesAgain() && w.chance(2):
		c.shell.recopyWork()
	case w.chance(2) && len(w.producers) > 0:
		w.producers[w.random.IntN(len(w.producers))].step()
	default:
		w.carry()
	}
	w.settle() // so that whose operation on the store comes first is the seed's to say
	return nil
}

// kept is one record as it was made.
type kept struct {
	offset kafka.Offset
	key    string
	number string
	gone   bool // a tombstone
	txn    bool // of a transaction
}

// keptOf are the records of a batch.
func keptOf(b batch.Batch) []kept {
	if b.IsControl() {
		return nil
	}
	var list []kept
	for r, err := range b.Records(1 << 20) {
		if err != nil {
			return nil
		}
		one := kept{offset: r.Offset, key: string(r.Key), number: string(r.Value), gone: r.Value == nil, txn: b.IsTransactional()}
		if len(r.Headers) > 0 {
			one.number = string(r.Headers[0].Key)
		}
		list = append(list, one)
	}
	return list
}

// leaves reports whether a cleaner may have made b of the node's batch.
func (n *node) leaves(b batch.Batch) bool {
	if n.next != b.NextOffset() || n.producer != b.ProducerID() || n.control != b.IsControl() {
		return false
	}
	for _, r := range keptOf(b) {
		if !slices.Contains(n.records, r) {
			return false
		}
	}
	return true
}

// history is the content of a log without compaction, from its start to its last stable offset.
type history struct {
	newest  map[string]kept
	records []kept
	aborted map[string]bool // by number
	// lastAborted is the offset of the last aborted record of each key.
	lastAborted map[string]kafka.Offset
}

// historyOf follows the log's way through the tree.
func (s *seen) historyOf(stable kafka.Offset) history {
	var way []*node
	for n := s.tip; n != nil; n = n.parent {
		way = append(way, n)
	}
	h := history{newest: map[string]kept{}, aborted: map[string]bool{}, lastAborted: map[string]kafka.Offset{}}
	open := map[kafka.ProducerID][]kept{}
	for _, n := range slices.Backward(way) {
		switch {
		case n.control && !n.commits:
			for _, r := range open[n.producer] {
				h.aborted[r.number] = true
			}
			fallthrough
		case n.control:
			delete(open, n.producer)
		case n.transactional:
			open[n.producer] = append(open[n.producer], n.records...)
		}
	}
	for _, records := range open {
		for _, r := range records {
			// Below the last stable offset without an end: a jump passed it over (rule D5).
			h.aborted[r.number] = h.aborted[r.number] || r.offset < stable
		}
	}
	for _, n := range slices.Backward(way) {
		for _, r := range n.records {
			if h.aborted[r.number] {
				h.lastAborted[r.key] = r.offset
			}
			if r.offset < s.start || r.offset >= stable || h.aborted[r.number] {
				continue
			}
			h.records = append(h.records, r)
			h.newest[r.key] = r
		}
	}
	return h
}

// cleaned checks that compaction has removed only records that it may remove (rules T2, T3, X4).
func (w *world) cleaned(c *cluster, p int32, part *partition.Partition) {
	w.settle()
	for _, other := range w.clusters {
		if other == c || other.owner == nil || other.topic == nil || p >= other.topic.Partitions ||
			other.topic.parts.List[p].Role == meta.RoleMirror {
			continue
		}
		if written := other.part(p); written != nil && written.Err() == nil {
			w.look(other, p, written) // c may have copied records that were produced there during the compaction
		}
	}
	w.look(c, p, part)
	s, o := c.topic.seen[p], part.Offsets()
	left := map[*node]bool{}
	for _, b := range readFrom(part, o.LogStart, o.HighWatermark) {
		n := w.ledger.find(s.root, b)
		if n == nil {
			if b.BaseOffset() >= s.rootFrom {
				w.violate("X4", "%s-%d on %s holds [%d..%d] of epoch %d with records that were never there", topicName, p, c.name,
					b.BaseOffset(), b.LastOffset(), b.LeaderEpoch())
			}
			return
		}
		left[n] = true
	}
	s.nodes = slices.DeleteFunc(s.nodes, func(n *node) bool {
		n.retired = n.retired || !left[n]
		return !left[n]
	})
	w.checkKeys(c, p, part)
}

// checkKeys checks that the log keeps the newest value of each key, and no older value after a tombstone was removed.
func (w *world) checkKeys(c *cluster, p int32, part *partition.Partition) {
	s, o := c.topic.seen[p], part.Offsets()
	h := s.historyOf(o.LastStable)
	here := numbersOf(readFrom(part, o.LogStart, o.HighWatermark))
	for key, last := range h.newest {
		// A mirror that was away too long may have missed the marker that commits the record, or one that aborts a later record of
		// the key. It reports this (rule T3), at the latest when it has caught up.
		missedMarker := (last.txn || h.lastAborted[key] > last.offset) && !here[last.number] && (w.mayLack(s) || c.awayTooLong())
		switch {
		case here[last.number]:
		case !last.gone:
			if s.had[last.number] && !missedMarker {
				w.violate("T2", "%s-%d on %s: record %s, the newest of key %s, at %d, is gone", topicName, p, c.name, last.number, key, last.offset)
			}
		case s.had[last.number]:
			w.expired[last.number] = true
			if old := h.older(last, here); old != "" && !missedMarker {
				w.violate("T3", "%s-%d on %s: the tombstone %s of key %s at %d is gone, record %s of the key is not", topicName, p, c.name,
					last.number, key, last.offset, old)
			}
		}
	}
}

func numbersOf(batches []batch.Batch) map[string]bool {
	here := map[string]bool{}
	for _, b := range batches {
		for _, r := range keptOf(b) {
			here[r.number] = true
		}
	}
	return here
}

// older is a record that is here though a later one, last, deleted its key; "" for none.
func (h history) older(last kept, here map[string]bool) string {
	for _, r := range h.records {
		if r.key == last.key && !r.gone && r.offset < last.offset && here[r.number] {
			return r.number
		}
	}
	return ""
}

// checkDeletions checks that a present or former mirror that has missed a deletion shows a warning (rule T3).
func (w *world) checkDeletions(c *cluster, p int32) {
	part := c.part(p)
	s, o := c.topic.seen[p], part.Offsets()
	h := s.historyOf(o.LastStable)
	here := numbersOf(readFrom(part, o.LogStart, o.HighWatermark))
	for key, last := range h.newest {
		// One that was superseded at the source is not missed: the copy only ends before what superseded it.
		if here[last.number] || !w.expired[last.number] || w.mayLack(s) {
			continue
		}
		if old := h.older(last, here); old != "" {
			w.violate("T3", "%s-%d on %s never saw the tombstone %s of key %s at %d, holds record %s, and nobody was told", topicName, p,
				c.name, last.number, key, last.offset, old)
		}
	}
}

// checkCopies compares a mirror that is caught up with its source, as verify does (rule X4).
func (w *world) checkCopies(c *cluster, p int32) {
	s, source := c.topic.seen[p], c.topic.rec.upstream
	if w.mayLack(s) || source.warnsOfDeletions() {
		return
	}
	h := s.historyOf(c.part(p).Offsets().LastStable)
	there, ok := source.side(p, h.aborted)
	here, _ := c.side(p, h.aborted)
	if !ok {
		return
	}
	there.CleanedTo = source.rewrittenTo(p)
	for _, d := range compacted.Compare(there, here, 1) {
		w.violate("X4", "%s-%d on %s and %s: %v", topicName, p, source.name, c.name, d)
	}
}

// rewrittenTo is how far a partition can lack records. A source that was copied again lacks those that its own source had compacted, although an
// older mirror of it may still have them.
func (c *cluster) rewrittenTo(p int32) kafka.Offset {
	if c.plain != nil {
		if l, err := c.plain.log(p); err == nil {
			return l.cleaned
		}
		return 0
	}
	if c.topic == nil || int(p) >= len(c.topic.seen) || c.part(p) == nil {
		return 0
	}
	return max(c.part(p).CleanedTo(), c.topic.seen[p].copiedClean)
}

// noteCopied updates seen.copiedClean after an append.
func (c *cluster) noteCopied(p int32, part *partition.Partition) {
	if c.topic == nil || c.topic.rec == nil || int(p) >= len(c.topic.seen) {
		return
	}
	s := c.topic.seen[p]
	s.copiedClean = max(s.copiedClean, min(c.topic.rec.upstream.rewrittenTo(p), part.Offsets().LogEnd))
}

// side returns a partition as input for compacted.Compare.
func (c *cluster) side(p int32, aborted map[string]bool) (side compacted.Side, ok bool) {
	var batches []batch.Batch
	if c.plain != nil {
		l, err := c.plain.log(p)
		if err != nil {
			return side, false
		}
		side = compacted.Side{Start: l.start, End: l.end(), CleanedTo: l.cleaned}
		batches = l.batches
	} else {
		part := c.part(p)
		if part == nil {
			return side, false
		}
		o := part.Offsets()
		side = compacted.Side{Start: o.LogStart, End: o.HighWatermark, CleanedTo: part.CleanedTo()}
		batches = readFrom(part, o.LogStart, o.HighWatermark)
	}
	for _, b := range batches {
		numbers := keptOf(b)
		i := 0
		for r, err := range b.Records(1 << 20) {
			if err != nil {
				return side, false
			}
			void := b.IsControl() || aborted[numbers[i].number]
			side.Records = append(side.Records, compacted.NewSurvivor(r, void))
			i++
		}
	}
	return side, true
}

// clean is an unmodified Kafka's cleaner: hawser's rules are Kafka's, so it is the same filter, over everything but the last segment.
func (k *plainKafka) clean() {
	if !k.made {
		return
	}
	w, p := k.c.w, k.c.w.random.IntN(len(k.logs))
	l := k.logs[p]
	n := len(l.batches) - 2
	for n > 0 && l.batches[n-1].NextOffset() > l.stable() {
		n--
	}
	if n <= 0 {
		return
	}
	f := retain.NewFilter(retain.Facts{
		Aborted: l.aborted(), NowMs: k.c.now().UnixMilli(), DeleteRetentionMs: deleteRetention.Milliseconds(), KeyBytes: 1 << 14,
		PlainMax: 1 << 20,
	}, l.start)
	for _, b := range l.batches[:n] {
		f.Learn(b)
	}
	l.decided = max(l.decided, l.commitsEnd(n))
	var batches []batch.Batch
	var nodes []*node
	for i, b := range l.batches {
		if i < n {
			left, err := f.Batch(b, retain.Inside)
			if err != nil {
				w.violate("NoStuckState", "clean %s-%d on %s: %v", topicName, p, k.c.name, err)
				return
			}
			if left == nil {
				l.nodes[i].retired = true
				continue
			}
			b = slices.Clone(left)
		}
		batches, nodes = append(batches, b), append(nodes, l.nodes[i])
	}
	l.cleaned = max(l.cleaned, l.stable())
	w.log("%s-%d on %s is cleaned to %d: %d batches of %d are left", topicName, p, k.c.name, l.cleaned, len(batches), len(l.batches))
	l.batches, l.nodes = batches, nodes
	log := seen{tip: l.tip, start: l.start}
	here := numbersOf(l.batches)
	for _, last := range log.historyOf(l.stable()).newest {
		w.expired[last.number] = w.expired[last.number] || last.gone && !here[last.number]
	}
}

// commitsEnd returns the end of the last marker that commits one of the first n batches.
func (l *plainLog) commitsEnd(n int) (end kafka.Offset) {
	open := map[kafka.ProducerID]bool{}
	for i, b := range l.batches {
		if b.IsControl() && open[b.ProducerID()] {
			delete(open, b.ProducerID())
			if marker, _, _ := b.Marker(); marker == batch.Commit {
				end = b.NextOffset()
			}
		} else if i < n && b.IsTransactional() && !b.IsControl() {
			open[b.ProducerID()] = true
		}
	}
	return end
}

// aborted lists the aborted transactions.
func (l *plainLog) aborted() []retain.Aborted {
	var list []retain.Aborted
	open := map[kafka.ProducerID]kafka.Offset{}
	for _, b := range l.batches {
		marker, _, is := b.Marker()
		first, began := open[b.ProducerID()]
		switch {
		case is && marker == batch.Abort && began:
			list = append(list, retain.Aborted{Producer: b.ProducerID(), First: first, Last: b.BaseOffset()})
			fallthrough
		case is:
			delete(open, b.ProducerID())
		case b.IsTransactional() && !began:
			open[b.ProducerID()] = b.BaseOffset()
		}
	}
	return list
}

// watchDeletions has the link look whether its topic may have missed deletions, which it does once a second.
func (s *shell) watchDeletions() {
	c := s.c
	if !c.w.profile.compact {
		return // it watches only compacted topics
	}
	c.run(func() { s.deletions.Watch(c.ctx, []stored.Mirror{c.mirror()}) })
}

// caughtUpAt reports whether all partitions have all of the source, and when the one that heard of it longest ago asked.
func (s *shell) caughtUpAt() (at time.Time, is bool) {
	at = s.c.now()
	for p := range s.c.topic.Partitions {
		f := s.followers[p]
		if f == nil || f.fault != fetchplan.NoFault || f.mend || f.unproven || !f.caughtUp {
			return at, false
		}
		if f.contact.Before(at) {
			at = f.contact
		}
	}
	return at, true
}

// describe is how a schedule's trace begins.
func (p *profile) describe() string {
	name := [...]string{"pair", "from Kafka", "chain", "chain from Kafka", "fan", "fan from Kafka"}[p.layout]
	if p.compact {
		name += ", compacted"
	}
	return fmt.Sprintf("%s, turns %v, turns only %v", name, p.roleChanges, p.rolesOnly)
}

// mustHaveKeys checks a compacted topic at the end of a schedule.
func (c *cluster) mustHaveKeys(p int32) {
	w := c.w
	if !w.profile.compact {
		return
	}
	w.cleaned(c, p, c.part(p))
	w.checkDeletions(c, p)
	if c.state() == mirror.Active && c.topic.parts.List[p].Role == meta.RoleMirror {
		w.checkCopies(c, p)
	}
}
