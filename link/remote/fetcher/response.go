package fetcher

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/partition"
)

// verdict says what to do with a partition after a response.
type verdict int

const (
	keepFetching verdict = iota // continue to fetch, possibly after a wait
	findLeader                  // look up its leader
	repair                      // ask the source further questions, beside the loop
)

const (
	confirmWait = 2 * time.Second        // between checks of a log start that a fetch has returned
	corruptWait = 2 * time.Second        // longest wait between fetches of a batch that fails its CRC
	corruptRate = 500 * time.Millisecond // shortest wait between such fetches
	stuckWait   = 5 * time.Second        // between checks of a problem that only an operator can solve
	earlyWait   = 20 * time.Millisecond  // between fetches after batches above the high watermark
)

// want returns the next fetch of the partition. Its position is always the log end of the mirror. After a new connection, leader or epoch,
// it is the last batch of the mirror, to compare it (rule E6).
func (q *part) want(l *loop, cfg *Config) (Want, bool) {
	o := q.Target.Offsets()
	if q.serial != l.serial {
		q.enter(l)
	}
	if !q.start.follow(o, cfg) || !q.mayAsk(o.Buffer) {
		return Want{}, false
	}
	next, ahead := l.ahead[q]
	if ahead && q.unproven.Load() {
		return Want{}, false // the running append must end first
	}
	leader := q.leader.Load()
	w := Want{
		TopicPartition: q.Source, TopicID: q.topicID,
		Offset: o.LogEnd, LastEpoch: kafka.NoEpoch, CurrentEpoch: leader.Epoch,
		MaxBytes: max(q.share.limit(l.frame.partitionMax(cfg, len(l.parts))), q.maxBytes),
	}
	if l.at.limited && len(l.parts) > backlogShares {
		w.MaxBytes = max(min(w.MaxBytes, backlogShare), q.maxBytes)
	}
	if o.Buffer.IsLimited && o.Buffer.Room < int64(w.MaxBytes) {
		if ahead {
			return Want{}, false // the running append may use up the room
		}
		w.MaxBytes = max(int(o.Buffer.Room), batch.HeaderSize, q.maxBytes)
	}
	if q.unproven.Load() {
		last, err := q.Target.LastBatch()
		if err != nil {
			q.fail(targetFault(err), fmt.Errorf("read the mirror's last batch: %w", err), stuckWait)
			return Want{}, false
		}
		q.unproven.Store(last != nil)
		if last != nil {
			size, err := batch.SizeOf(last)
			if err != nil {
				q.fail(fetchplan.TargetFailed, fmt.Errorf("read the mirror's last batch: %w", err), stuckWait)
				return Want{}, false
			}
			w.Offset, w.MaxBytes = last.BaseOffset(), size
		}
	}
	unproven := q.unproven.Load()
	if !unproven && !q.noEpoch {
		w.LastEpoch = q.lastEpoch(o)
	}
	if ahead {
		w.Offset, w.LastEpoch = next.offset, next.epoch
	}
	q.asked = asked{generation: o.Generation, offset: w.Offset, epoch: leader.Epoch, unproven: unproven, ahead: ahead}
	return w, true
}

// lastEpoch returns the epoch of the last batch of the mirror, NoEpoch for an empty log.
func (q *part) lastEpoch(o partition.Offsets) kafka.LeaderEpoch {
	if !q.last.known || q.last.generation != o.Generation || q.last.end != o.LogEnd {
		q.last = lastEpoch{generation: o.Generation, end: o.LogEnd, epoch: kafka.NoEpoch, known: true}
		if epochs := q.Target.Epochs(); len(epochs) > 0 && o.LogEnd > o.BufferStart() {
			q.last.epoch = epochs[len(epochs)-1].Epoch
		}
	}
	return q.last.epoch
}

// handleResponse handles the response for the partition.
func (q *part) handleResponse(f *Fetched) verdict {
	q.report.answered.Store(true)
	if q.ctx.Err() != nil || f.Offset != q.asked.offset {
		return keepFetching
	}
	if newer := q.hint.Load(); newer != nil && newer.Epoch > q.asked.epoch {
		return keepFetching // a response with an old epoch
	}
	if f.Err != nil {
		return q.handleError(f.Err)
	}
	if q.start.source != f.LogStart {
		q.start.followed = -1
	}
	q.proven = max(q.proven, q.asked.epoch)
	q.noteResponse(f)
	if f.Diverging {
		return q.needsRepair(fetchplan.DoubtHistories)
	}
	if q.asked.unproven || len(f.Batches) == 0 {
		q.guessBehind(f.HighWatermark)
	}
	if q.asked.unproven {
		return q.checkAlignment(f)
	}
	q.aligned = false
	if len(f.Batches) == 0 {
		if f.HighWatermark >= 0 && f.HighWatermark < q.asked.offset {
			return q.needsRepair(fetchplan.DoubtHistories)
		}
		if q.hasOrphans(f) {
			return q.needsRepair(fetchplan.DoubtOpen)
		}
		q.broken = 0
		if f.HighWatermark <= f.Offset || q.fault() != fetchplan.NoProgress { // only records end a standstill
			q.noteSuccess()
		}
		return keepFetching
	}
	return q.store(f)
}

// hasOrphans reports whether the mirror has an open transaction although it is caught up and the source has no open transaction.
func (q *part) hasOrphans(f *Fetched) bool {
	o := q.Target.Offsets()
	return fetchplan.Orphans(f.Offset, fetchplan.Ends{Stable: f.LastStable, High: f.HighWatermark, End: f.HighWatermark},
		fetchplan.Ends{Stable: o.LastStable, High: o.HighWatermark, End: o.LogEnd})
}

// handleError handles a response with an error.
func (q *part) handleError(err error) verdict {
	backoff := q.pool.cfg.Load().Backoff
	switch kafka.CodeOf(err) {
	case kafka.OffsetOutOfRange:
		return q.needsRepair(fetchplan.DoubtRange)
	case kafka.NotLeaderForPartition, kafka.FencedLeaderEpoch, kafka.UnknownLeaderEpoch, kafka.LeaderNotAvailable,
		kafka.ReplicaNotAvailable, kafka.BrokerNotAvailable, kafka.KafkaStorageError, kafka.OffsetNotAvailable,
		kafka.UnknownTopicOrPartition, kafka.UnknownTopicID, kafka.InconsistentTopicID:
		// This is common while leaders move. If it lasts, findLeaders may not notice, because metadata can still name this leader.
		if fault := q.patient(fetchplan.SourceUnreachable); fault != fetchplan.NoFault {
			q.show(fault, fmt.Errorf("fetch from source broker %d: %w", q.leader.Load().Broker, err))
		}
		// A topic that was missing for a moment can be another one with the same leader and epoch. If it has no id, only its batches show that
		// (rule E6).
		q.unproven.Store(true)
		q.aligned = false
		q.wait(backoff)
		return findLeader
	case kafka.CorruptMessage:
		q.corrupt(err)
	case kafka.UnsupportedForMessageFormat:
		q.fail(fetchplan.OldFormat, err, stuckWait)
	default:
		q.fail(faultOf(err), err, max(backoff, missingWait))
	}
	return keepFetching
}

// corrupt shows a damaged batch, and waits, so that there are at most two fetches per second.
func (q *part) corrupt(err error) {
	q.fail(fetchplan.CorruptBatch, err, corruptWait)
	if soonest := time.Now().Add(corruptRate); q.notBefore.Before(soonest) {
		q.notBefore = soonest
	}
}

// store appends the complete batches of a response, and decides what to do about the bytes after them.
func (q *part) store(f *Fetched) verdict {
	received := f.parse()
	if len(received.whole) > 0 {
		if !q.append(f, received) {
			return keepFetching
		}
	}
	switch magic := batch.ErrMagic(0); {
	case received.err == nil:
	case errors.As(received.err, &magic):
		q.fail(fetchplan.OldFormat,
			fmt.Errorf("source topic '%s' partition %d has message format %d at offset %d. Only format 2 can be mirrored. Write these records "+
				"again with a producer of version 0.11 or later",
				q.Source.Topic, q.Source.Partition, int8(magic), received.at), stuckWait)
		return keepFetching
	default:
		q.corrupt(fmt.Errorf("read what source partition %s sent for offset %d: %w", q.Source, q.asked.offset, received.err))
		return keepFetching
	}
	if len(received.whole) == 0 {
		return q.noCompleteBatch(f, received)
	}
	q.maxBytes, q.noEpoch, q.early = 0, q.reread, 0
	q.share.hit()
	q.noteSuccess()
	return keepFetching
}

// earlyMost is how many responses in a row can have only batches above their high watermark. Each takes at least one round trip.
const earlyMost = 20

// noCompleteBatch handles a response without a complete batch to append. Either the first batch is larger than the requested size, or the
// batches are above the high watermark: Kafka determines it before it reads the log, and the next response then includes these batches.
func (q *part) noCompleteBatch(f *Fetched, received parsed) verdict {
	q.early++
	if received.above && q.early <= earlyMost {
		if q.early > 1 {
			q.notBefore = time.Now().Add(earlyWait)
		}
		return keepFetching
	}
	if received.need > q.maxBytes {
		q.maxBytes = received.need
		return keepFetching
	}
	q.corrupt(fmt.Errorf("source partition %s sent %d bytes for offset %d and no whole batch below its high watermark %d", q.Source,
		len(f.Batches), q.asked.offset, f.HighWatermark))
	return keepFetching
}

// append stores complete batches. If that fails, it shows the reason and returns false.
func (q *part) append(f *Fetched, c parsed) bool {
	if epoch := c.last.LeaderEpoch(); q.asked.epoch >= 0 && epoch > q.asked.epoch && q.odd != (oddEpoch{c.last.BaseOffset(), epoch}) {
		// The CRC does not cover the epoch. So accept it only if a second response has the same one.
		q.odd = oddEpoch{c.last.BaseOffset(), epoch}
		q.wait(q.pool.cfg.Load().Backoff)
		return false
	}
	behind := c.behind(f.HighWatermark)
	q.backlogged.Store(behind >= backlogBegins || q.backlogged.Load() && behind >= backlogEnds)
	q.noteBehind(behind)
	put := func(bs batch.Batches) error {
		isInternal := kafka.IsInternal(q.Source.Topic)
		return q.target(func() error {
			return q.Target.AppendMirrored(q.ctx, partition.Mirrored{Generation: q.asked.generation, FetchedAt: q.asked.offset, Batches: bs,
				Behind: behind, More: f.more, Unhurried: isInternal, Pushed: q.pool.cfg.Load().Pushed && !isInternal})
		})
	}
	gaps := q.epochGaps(c.whole, c.last)
	err := put(c.whole)
	if errors.Is(err, batch.ErrCRC) {
		// Append the valid batches before the damaged one.
		if good := goodPrefix(c.whole); len(good) > 0 && put(good) == nil {
			q.appended(good, lastOf(good))
		}
	}
	if err == nil {
		q.appended(c.whole, c.last)
		if n := q.activity.Add(c.count); !q.activity.Busy && q.Source.Topic != kafka.ConsumerOffsetsTopic {
			q.quietBatches.Add(int32(n))
		}
		q.pool.refine(q, q.asked.generation, gaps)
		return true
	}
	q.appendFailed(err)
	return false
}

// appended updates the state after an append.
func (q *part) appended(all batch.Batches, last batch.Batch) {
	q.last = lastEpoch{generation: q.asked.generation, end: last.NextOffset(), epoch: last.LeaderEpoch(), known: true}
	q.suspect, q.broken = suspicion{}, 0
	q.report.noteAppend(last.LastOffset(), all, hasProduced(all))
}

// hasProduced reports whether a producer of the source has written one of the batches.
func hasProduced(all batch.Batches) bool {
	for b, err := range all.All() {
		if err == nil && !b.IsControl() && !pushplan.Pushed(b) {
			return true
		}
	}
	return false
}

// appendFailed shows why an append failed.
func (q *part) appendFailed(err error) {
	var magic batch.ErrMagic
	where := fmt.Sprintf("append to %s what the source sent for offset %d", q.Mirror, q.asked.offset)
	switch {
	case errors.Is(err, context.Canceled):
	case errors.Is(err, partition.ErrStale):
		// The mirror has changed. Read its offsets again, and wait only if that happens repeatedly.
		q.tries++
		if q.tries > 3 {
			q.notBefore = time.Now().Add(100 * time.Millisecond)
		}
	case errors.Is(err, batch.ErrCRC):
		q.corrupt(fmt.Errorf("%s: %w", where, err))
	case errors.As(err, &magic):
		q.fail(fetchplan.OldFormat, fmt.Errorf("%s: %w", where, err), stuckWait)
	case errors.Is(err, partition.ErrOverlap):
		q.fail(fetchplan.OverlappingBatch, fmt.Errorf("%s: %w", where, err), stuckWait)
	case errors.Is(err, partition.ErrEpochBack):
		q.fail(fetchplan.AppendEpochBack, fmt.Errorf("%s: %w", where, err), stuckWait)
	default:
		q.fail(targetFault(err), fmt.Errorf("%s: %w", where, err), stuckWait)
	}
}

// targetFault returns the fault for an error of the mirror partition.
func targetFault(err error) fetchplan.Fault {
	switch {
	case errors.Is(err, partition.ErrNoRoom):
		return fetchplan.TargetFull
	case kafka.CodeOf(err) == kafka.KafkaStorageError:
		return fetchplan.TargetOffline
	}
	return fetchplan.TargetFailed
}

// parsed has the batches of a response.
type parsed struct {
	whole   batch.Batches // complete batches below the high watermark
	last    batch.Batch   // last batch of whole; nil for none
	largest int           // size of the largest batch of whole, in bytes
	count   int           // number of batches in whole
	need    int           // size of a first batch that did not fit, otherwise 0
	next    batch.Batch   // header of the incomplete batch after whole; nil if it is not in the response
	above   bool          // batches at or above the high watermark were left out
	err     error         // why parsing ended early; nil at the end or at an incomplete batch
	at      kafka.Offset  // offset where it ended early
}

// behind estimates how many bytes the source has after the batches, from the average size of their records.
func (c parsed) behind(highWatermark kafka.Offset) int64 {
	first, _, err := batch.Head(c.whole)
	if err != nil || highWatermark <= c.last.NextOffset() {
		return 0
	}
	each := float64(len(c.whole)) / float64(c.last.NextOffset()-first.BaseOffset())
	return int64(each * float64(highWatermark-c.last.NextOffset()))
}

// parse returns the batches of the response. It parses them only once, because this takes much of the CPU time for small batches.
func (f *Fetched) parse() parsed {
	if f.walked == nil {
		c := parseBatches(f.Batches, f.HighWatermark)
		f.walked = &c
	}
	return *f.walked
}

// parseBatches parses the batches of a response up to the high watermark of the source. The last batch can be incomplete, as in Kafka. It
// checks headers but not CRCs.
func parseBatches(bs batch.Batches, highWatermark kafka.Offset) parsed {
	c := parsed{}
	used := 0
	for b, err := range bs.All() {
		rest := bs[used:]
		if errors.Is(err, batch.ErrShort) {
			if head, _, err := batch.Head(rest); err == nil && used > 0 {
				c.next = head
			} else if size, err := batch.SizeOf(rest); err == nil && used == 0 {
				c.need = size
			} else if err != nil && !errors.Is(err, batch.ErrShort) {
				c.err = err
			}
			break
		}
		if err != nil {
			c.err = err
			if len(rest) >= 8 {
				c.at = kafka.Offset(binary.BigEndian.Uint64(rest))
			}
			break
		}
		if b.NextOffset() > highWatermark {
			c.above = true
			break
		}
		c.last, c.largest, c.count = b, max(c.largest, len(b)), c.count+1
		used += len(b)
	}
	c.whole = bs[:used]
	return c
}

// goodPrefix returns the batches before the first one that fails its CRC.
func goodPrefix(bs batch.Batches) batch.Batches {
	used := 0
	for b, err := range bs.All() {
		if err != nil || b.CheckCRC() != nil {
			break
		}
		used += len(b)
	}
	return bs[:used]
}

func lastOf(bs batch.Batches) (last batch.Batch) {
	for b, err := range bs.All() {
		if err == nil {
			last = b
		}
	}
	return last
}
