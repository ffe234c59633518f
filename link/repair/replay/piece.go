package replay

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/meta"
)

// judged is a record with the harm that does not depend on the live log.
type judged struct {
	batch.Record
	harm          delivery.Reason
	transactional bool
}

// counts has the number of records for each reason.
type counts [delivery.Reasons]int64

// pieceRun repairs one piece of a partition.
type pieceRun struct {
	*partitionRun
	delivery.Piece
	repair *repairRun
	debt   *debt
	owed   *owed

	first   kafka.Offset // of the records that are owed, however far the repair has got. No commit up to there is about them
	sieve   *sieve
	chunk   []judged // for the next batch
	markers map[kafka.ProducerID]*markers
	// heldBefore counts the records of the chunk that an interrupted request has held back, by their content.
	heldBefore map[uint64]int
	// heldEarlier is the same for a whole repair that was not mirrored.
	heldEarlier map[uint64]int
	doubted     kafka.Offset // see findDoubted
	counts      counts

	facts      delivery.Partition
	namedIdle  bool
	lastValues map[uint64]kafka.Offset // by the hash of a key
	rewriters  map[kafka.ProducerID]bool
	// outdatedKeys has the keys with newer records that a dry run would hold back.
	outdatedKeys keySet
}

func (p *pieceRun) inTime() error {
	if p.late() {
		return errTime
	}
	return nil
}

func (p *pieceRun) work() error {
	if err := p.openOrigin(); err != nil {
		return err
	}
	defer p.close()
	defer p.tellForgotten()
	p.origin.commitSinks(p.repair.sinks)
	next, err := p.begin()
	for err == nil && next < p.to {
		next, err = p.sift(next)
	}
	if errors.Is(err, errTime) && p.sieve != nil {
		p.sieves.keep(p.sieve)
	}
	if err != nil {
		return err
	}
	p.owed.planned = next
	if !p.writes() {
		return nil
	}
	if err := p.placeGroups(); err != nil {
		return err
	}
	if err := p.awaitMirror(); err != nil {
		return err
	}
	done := p.mark()
	done.Next = max(done.Next, next)
	return p.change(func(r *meta.Replay) {
		r.Done = done
		r.Pending = nil
		r.Aside = p.debt.aside != nil && p.debt.aside.Topic.ID == r.Origin
		if p.To == noEnd && !p.unfinished {
			r.RepairedMs = p.Broker.Now().UnixMilli()
		}
	})
}

// awaitMirror keeps the origin until this cluster has the repaired records too. Of an empty topic, it must have the topic.
func (p *pieceRun) awaitMirror() error {
	if p.debt.aside == nil || !p.job.OnSource || p.mark().Records == 0 && (p.debt.kind != deletedTopic || p.partition > 0) {
		return nil
	}
	at, err := p.live.log.Bounds()
	if err != nil {
		return err
	}
	return aside.Await(p.ctx, p.Broker, *p.debt.aside, meta.Landing{Source: p.job.mirror.SourceTopicID, Partition: p.partition, End: at.High})
}

// begin finishes what an earlier request has left, and returns the next offset of the origin.
func (p *pieceRun) begin() (next kafka.Offset, _ error) {
	limit := p.to
	first, err := p.bound()
	if err != nil {
		return 0, err
	}
	p.to = min(p.to, limit)
	p.first = min(max(first, p.owed.first), p.to)
	if p.owed.inPlace {
		p.owed.since = p.to
		p.owed.processed = p.readInPlace()
	}
	if err := cmp.Or(p.findOpen(), p.findDisplaced(), p.openLive()); err != nil {
		return 0, err
	}
	for _, r := range p.job.earlier[p.partition] {
		if b := r.Pending; b != nil && b.Producer != 0 && b.OnSource == p.job.OnSource && r.Origin == p.job.origin && p.writes() && p.debt.kind != heldBack {
			if err := p.mend(b.LiveEnd, b.Producer); err != nil {
				return 0, err
			}
		}
	}
	if next, err = p.resume(p.first); err != nil {
		return 0, err
	}
	if next < min(p.origin.Start, p.to) && p.job.quarantine == nil {
		p.warn("the offsets %d to %d are lost, because the source has deleted them.", next, min(p.origin.Start, p.to)-1)
	}
	p.to = min(p.to, max(p.To, p.again))
	if next, err = p.skipMirrored(max(next, p.owed.planned)); err != nil {
		return 0, err
	}
	if err := cmp.Or(p.findReaders(), p.findLastValues(next)); err != nil { // before the groups move
		return 0, fmt.Errorf("find who has read the records: %w", err)
	}
	return next, cmp.Or(p.rewindGroups(), p.findDoubted(), p.readHeld())
}

// sift repairs as many records as one sieve has keys for, and returns where they end.
func (p *pieceRun) sift(next kafka.Offset) (kafka.Offset, error) {
	id := sieveID{p.stored.ID(), p.AgeMs, p.owed.generation, max(min(p.owed.since, p.Later), p.owed.base)}
	since := max(id.since, p.mark().Dense)
	s := cmp.Or(p.sieves.take(id, next), &sieve{of: id, from: next, to: next, scanned: since, checked: since, restated: p.owed.pushed})
	p.sieve = s
	if p.debt.kind == heldBack {
		s.to = p.to
		s.full = true
	}
	if err := p.collect(s); err != nil {
		return next, err
	}
	if err := p.markKept(s); err != nil {
		return next, err
	}
	to := min(s.to, p.to)
	err := p.origin.committed(next, to).Batches(func(b batch.Batch) (bool, error) {
		if p.hasOriginal(b) {
			return true, nil
		}
		ofBatch, err := p.judgeTransaction(b)
		if err != nil {
			return false, err
		}
		return true, p.lacking(b, next, func(record batch.Record) error { return p.add(b, record, ofBatch) })
	})
	if err == nil {
		err = p.flushChunk()
	}
	return to, err
}

func (p *pieceRun) add(of batch.Batch, record batch.Record, harm delivery.Reason) error {
	if p.full(record) {
		if err := cmp.Or(p.flushChunk(), p.inTime()); err != nil {
			return err
		}
	}
	switch {
	case harm != delivery.Lacking:
	case p.debt.unreadOnly && !p.note.Unread():
		harm = delivery.Declined
	case record.Offset < max(p.stored.Processed, p.owed.processed) || record.Offset >= p.doubted:
		harm = delivery.Processed
	case p.debt.kind != heldBack && p.repair.lostSchemas.usedBy(record):
		harm = delivery.Schema
	case p.debt.kind != heldBack && p.earlier.hasNewer(record):
		harm = delivery.Outdated
	}
	if p.note.InTransaction && harm == delivery.Lacking {
		p.repair.deliversTransactions.Store(true)
	}
	p.chunk = append(p.chunk, judged{compare.Detached(record), harm, of.IsTransactional()})
	p.size += sizeOf(record)
	p.codec = of.Codec()
	p.last = fingerprint(of)
	return nil
}

// judgeKey completes the harm of a record.
func (p *pieceRun) judgeKey(r judged) delivery.Reason {
	switch {
	case r.harm != delivery.Lacking, plant.On("repair-ignores-newer-keys"):
		return r.harm
	case p.job.Topic == config.SchemasTopic && (p.sieve.newer || p.debt.kind == unmirrored):
		return delivery.Schema
	case p.debt.undone():
		return delivery.Rewound
	case r.Key == nil, p.debt.kind == heldBack, p.repair.overwritesKeys(p.job.topic):
		return delivery.Lacking
	case p.sieve.marked(r.Key):
		return delivery.Outdated
	case p.sieve.blind, p.stored.KeysMoved, p.owed.moved, p.rescued && r.Offset < p.mirrored: // the sieve begins at the cut
		return delivery.Unproven
	}
	return delivery.Lacking
}

// flushChunk decides about the collected records after a last look at the live log, and carries that out.
func (p *pieceRun) flushChunk() error {
	p.again = 0
	if len(p.chunk) == 0 {
		return nil
	}
	if err := p.catchUp(p.sieve); err != nil {
		return err
	}
	p.noteRead(p.chunk[len(p.chunk)-1].Offset + 1)
	var write, hold []batch.Record
	var notes []note
	var decided []judged // with their reasons
	counts, choice := p.counts, p.mark().Choice
	for _, r := range p.chunk {
		if p.wasHeld(r.Record) {
			continue
		}
		why := delivery.Decide(p.facts, delivery.Record{Offset: r.Offset, AtMs: r.Timestamp, Keyed: r.Key != nil, Transactional: r.transactional,
			Replaced: r.Key != nil && p.lastValues[hashOf(r.Key)] > r.Offset, Harm: p.judgeKey(r)})
		if plant.On("repair-repeats-read-records") && (why == delivery.WasRead || why == delivery.Kept) {
			why = delivery.Lacking
		}
		counts[why]++
		decided = append(decided, judged{Record: r.Record, harm: why})
		switch {
		case why == delivery.Kept:
			choice.KeptTo = r.Offset + 1
		case why.Action() == delivery.Write:
			write = append(write, r.Record)
		case why.Action() == delivery.Ask:
			hold = append(hold, r.Record)
			notes = append(notes, p.noteOf(r))
			choice.Asked = choice.Asked || !p.facts.Chosen
		}
	}
	if err := p.tryWrite(write); err != nil {
		return err
	}
	if len(write) > 0 {
		p.nameIdle()
	}
	if p.writes() {
		done := p.markAfter(write)
		if !p.facts.Chosen {
			done.Choice = choice
			hold = withNotes(hold, notes)
		}
		if err := p.carryOut(done, write, hold); err != nil {
			return fmt.Errorf("repair the offsets %d to %d: %w", p.chunk[0].Offset, done.Next-1, err)
		}
	} else if len(hold) > 0 {
		p.foresee(hold, notes)
	}
	p.noteLacking(decided)
	p.counts = counts
	p.chunk = p.chunk[:0]
	p.size = 0
	p.heldBefore = nil
	return nil
}

func (p *pieceRun) markAfter(write []batch.Record) meta.ReplayMark {
	done := p.mark()
	done.Next = p.chunk[len(p.chunk)-1].Offset + 1
	if p.debt.kind == deletedTopic && p.live.High == p.owed.base+kafka.Offset(done.Records) {
		done.Dense = p.live.High
	}
	below := map[kafka.Offset]int64{}
	for _, c := range p.owed.groups {
		if c.Offset < done.Next {
			below[c.Offset] = done.Records + int64(countBelow(write, c.Offset))
		}
	}
	if len(below) > 0 {
		maps.Copy(below, done.Below)
		done.Below = below
	}
	done.Records += int64(len(write))
	done.Batches++
	done.Last = p.last
	return done
}

func (p *pieceRun) carryOut(done meta.ReplayMark, write, hold []batch.Record) error {
	pending := meta.ReplayBatch{Done: done, LiveEnd: p.live.High, OnSource: p.job.OnSource, Producer: p.producer(done.Batches)}
	if before := p.stored.Pending; before != nil && p.done == nil {
		pending.Producer = cmp.Or(before.Producer, pending.Producer)
		pending.HeldIn = before.HeldIn
		pending.HeldFrom = before.HeldFrom
	}
	if len(write) > 0 {
		pending.Written = write[len(write)-1].Offset + 1
	}
	if err := p.hold(&pending, hold); err != nil {
		return err
	}
	if len(write) > 0 {
		spec := batch.Spec{LeaderEpoch: kafka.NoEpoch, Codec: p.codec, ProducerID: pending.Producer, ProducerEpoch: repairEpoch}
		base, err := p.appendLive(spec, write)
		if err == nil && base != pending.LiveEnd && p.sieve.count > 0 {
			err = p.mend(pending.LiveEnd, pending.Producer)
		}
		if err != nil {
			return err
		}
		if base == p.sieve.scanned { // so the batch need not be read back
			p.sieve.scanned += kafka.Offset(len(write))
		}
	}
	p.done = &done
	return nil
}

func (p *pieceRun) appendLive(spec batch.Spec, records []batch.Record) (base kafka.Offset, _ error) {
	b, err := build(spec, records)
	if err != nil {
		return 0, err
	}
	base, err = p.live.Append(b, func() error {
		return leaders.Change(p.ctx, p.Broker, func() error { return p.repair.checkUnchanged(p.debt, p.owed) })
	})
	if err == nil {
		p.earlier.pass(base, b)
	}
	return base, err
}
