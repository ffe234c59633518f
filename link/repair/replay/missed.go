package replay

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A repair of the source that was not mirrored completely is done again (rule H4). It continues after the part that was mirrored, and the
// rest on the source does not count as unmirrored records.

// missed returns the zero value if there was no such repair.
func (p *pieceRun) missed(a *stored.Aside) (none meta.Landing) {
	if a == nil || p.job.mirror == nil {
		return none
	}
	for _, l := range a.Missed {
		if l.Partition == p.partition && l.Source == p.job.mirror.SourceTopicID {
			return l
		}
	}
	return none
}

// hasOriginal reports whether an unmirrored batch is a repaired copy of records that the live topic has, or gets from their quarantine topic.
func (p *pieceRun) hasOriginal(b batch.Batch) bool {
	if p.debt.kind != unmirrored || p.released || !writtenWith(b, repairEpoch) {
		return false
	}
	if s := p.job.mirror.Spared; s != nil && s.EmptiedMs != 0 && ageOf(b) >= s.EmptiedMs/1000 { // the failover has brought the topic back
		return true
	}
	return slices.ContainsFunc(p.repair.asides[p.job.Topic], func(a stored.Aside) bool {
		tail, _ := stored.TailOf(a.Tails, p.partition)
		return b.NextOffset() <= p.missed(&a).End && ageOf(b) == cmp.Or(tail.AtMs, a.AtMs)/1000
	})
}

// skipMirrored returns the offset of the origin after the last repaired record that was mirrored. Both logs have these in the same order.
func (p *pieceRun) skipMirrored(next kafka.Offset) (kafka.Offset, error) {
	landing := p.missed(p.debt.aside)
	if landing.End == 0 {
		return next, nil
	}
	if p.stored.Done.Records > 0 {
		return next, p.readHeldEarlier()
	}
	origin := cursor{rest: p.origin.committed(next, p.to)}
	var failed error
	_, err := p.live.patient().scan(p.owed.cut, landing.Mirrored, func(b batch.Batch) bool {
		if !writtenWith(b, repairEpoch) || ageOf(b) != p.AgeMs/1000 {
			return true
		}
		var found bool
		found, failed = origin.pass(b)
		if found {
			next = origin.rest.From
		}
		return found
	})
	return next, cmp.Or(err, failed, p.readHeldEarlier())
}

// cursor reads a range of an origin from front to back.
type cursor struct{ rest compare.Range }

// pass moves behind the records of which a batch has copies, and reports whether it has found all.
func (c *cursor) pass(copies batch.Batch) (bool, error) {
	want, err := recordsOf(copies)
	if err != nil {
		return false, err
	}
	rest := c.rest
	err = rest.Batches(func(b batch.Batch) (bool, error) {
		err := rest.Records(b, func(record batch.Record) {
			if len(want) > 0 && sameContent(record, want[0]) && (copies.IsLogAppendTime() || record.Timestamp == want[0].Timestamp) {
				want = want[1:]
				c.rest.From = record.Offset + 1
			}
		})
		return len(want) > 0, err
	})
	return len(want) == 0, err
}

// readHeldEarlier finds the last records that the first repair has held back.
func (p *pieceRun) readHeldEarlier() error {
	p.heldEarlier = map[uint64]int{}
	for _, a := range slices.Backward(p.repair.asides[p.job.Topic]) {
		tail, has := stored.TailOf(a.Tails, p.partition)
		if !has || a.Cause != meta.CauseHeld || p.debt.kind == heldBack || len(p.heldEarlier) >= contentsMax {
			continue
		}
		log, err := p.local(a.Topic.ID)
		if err != nil {
			return err
		}
		err = log.countContents(max(tail.End-contentsMax, 0), p.heldEarlier)
		log.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
