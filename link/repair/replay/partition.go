package replay

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// partitionRun reads the records that one partition lacks.
type partitionRun struct {
	*run
	span
	ctx context.Context
	job *job

	origin, live *reader // live is opened when it is needed
	own, moved   *twin   // the same
	writer
	earlier *earlierDeliveries // nil unless the live topic is on a target, or the records are a standby's own

	open     compare.Open // at the offset mirrored, in a span that is undecided
	note     note         // of the held-back record that lacking passes on
	warnings []string
	// unfinished says that an open transaction hides the end of the span.
	unfinished bool
}

func (p *partitionRun) warn(format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf("Partition %d: ", p.partition)+fmt.Sprintf(format, args...))
}

func (p *partitionRun) writes() bool { return !p.ValidateOnly }

func (p *partitionRun) local(topic kafka.TopicID) (*reader, error) {
	return open(localLog{p.ctx, p.Broker, kafka.PartitionID{Topic: topic, Partition: p.partition}}, p.late)
}

func (p *partitionRun) remote(toWrite bool) (*reader, error) {
	var cluster Partitions
	var err error
	m := p.job.mirror
	if toWrite {
		cluster, err = p.Target(m.Link, p.Configs)
	} else {
		cluster, err = p.Source(m.Link)
	}
	if err != nil {
		return nil, err
	}
	part, err := cluster.Partition(p.ctx, kafka.TopicPartition{Topic: m.SourceTopic, Partition: p.partition}, m.SourceTopicID, true)
	if err != nil {
		return nil, err
	}
	return open(remoteLog{part}, p.late)
}

func (p *partitionRun) openLive() (err error) {
	switch {
	case p.live != nil:
		return nil
	case p.job.OnSource:
		p.live, err = p.remote(true)
	case p.job.moved != nil:
		p.live, err = p.openTarget()
	default:
		p.live, err = p.local(p.job.topic.ID)
	}
	if err == nil {
		p.live.isLive = true
	}
	return err
}

func (p *partitionRun) openOwn() (err error) {
	if p.own != nil {
		return nil
	}
	var own *reader
	if (p.released || p.rescued) && p.job.OnSource {
		own, err = p.remote(false) // the mirror topic may still be fetching
	} else if p.purged && p.job.moved != nil {
		own, err = p.openTarget()
	} else {
		own, err = p.local(p.job.topic.ID)
	}
	if err == nil {
		p.own = &twin{reader: own}
	}
	return err
}

func (p *partitionRun) openOrigin() (err error) {
	switch {
	case p.job.quarantine != nil:
		if p.origin, err = p.local(p.job.quarantine.ID); err == nil {
			p.origin, err = p.withHistory(p.origin)
		}
	case p.job.inTopic:
		p.origin, err = p.local(p.job.topic.ID)
	default:
		p.origin, err = p.remote(false)
	}
	return err
}

func (p *partitionRun) close() {
	p.origin.Close()
	if p.live != nil {
		p.live.Close()
	}
	for _, t := range []*twin{p.own, p.moved} {
		if t != nil {
			t.Close()
		}
	}
}

// bound gives the span its end, and returns its first offset.
func (p *partitionRun) bound() (first kafka.Offset, err error) {
	o := p.origin
	if p.job.quarantine != nil {
		p.to = o.High
		return max(p.from, o.Start), o.settle()
	}
	if p.untilPush {
		pushed := false
		end, err := o.scan(p.from, p.to, func(b batch.Batch) bool {
			pushed = pushplan.Pushed(b)
			return !pushed
		})
		if err != nil || p.needsPush && !pushed {
			return noEnd, err
		}
		if pushed {
			p.to = end
		}
	}
	if o.Stable < min(p.to, o.High) {
		p.warn("a transaction is open on the source from offset %d on. Run the command again when it has ended.", o.Stable)
		p.unfinished = true
	}
	p.to, first = min(p.to, o.Stable), p.from
	if !p.aborted {
		return first, nil
	}
	if err := p.openOwn(); err != nil || p.from < p.own.Start || p.from >= p.own.Stable {
		return first, err
	}
	_, aborted, err := p.own.Fetch(p.from, kafka.ReadCommitted) // their markers are there
	for _, a := range aborted {
		first = min(first, a.FirstOffset)
	}
	return first, err
}

// lacking passes on those records of a batch that the live topic lacks.
func (p *partitionRun) lacking(b batch.Batch, from kafka.Offset, take func(batch.Record) error) error {
	if pushplan.Pushed(b) && !p.rescued && (!p.unpushed || b.BaseOffset() < p.mirrored) {
		// A failback has copied it from the topic, which has it until the source loses it.
		return nil
	}
	if pushplan.Pushed(b) && p.displaced {
		return nil
	}
	records, err := recordsOf(b)
	var notes []note
	if p.job.holdsBack() {
		notes = takeNotes(records)
	}
	for i, record := range records {
		if notes != nil {
			p.note = notes[i]
		}
		lacks := record.Offset >= from && record.Offset < p.to
		if p.undecided && record.Offset < p.mirrored {
			lacks = lacks && p.open.Has(b)
		}
		if lacks && record.Offset < p.shared {
			if lacks, err = p.lacks(b, record); err != nil {
				return err
			}
		}
		if lacks && p.job.mayHaveReturned() {
			if lacks, err = p.lacksOnTarget(b, record); err != nil {
				return err
			}
		}
		if lacks && !p.earlier.take(record) {
			if err := take(record); err != nil {
				return err
			}
		}
	}
	return err
}

// lacks decides about a record at an offset that the topic of this cluster has had too.
func (p *partitionRun) lacks(b batch.Batch, record batch.Record) (bool, error) {
	if err := p.openOwn(); err != nil {
		return false, err
	}
	compacted := configplan.Compacts(p.job.topic.Configs["cleanup.policy"])
	switch {
	case (p.aborted || p.rescued && record.Offset < p.mirrored) && !b.IsTransactional():
		return false, nil
	case record.Offset < p.mirrored && (record.Offset < p.own.Start || compacted && !b.IsTransactional()):
		return false, nil // it was mirrored, and has been removed here since
	case p.purged && record.Offset < p.own.Start:
		return true, nil
	case p.released && record.Offset < p.own.Start:
		return true, nil // nothing says that it was copied
	}
	has, err := p.own.has(record)
	return !has, err
}

// resume returns the offset from which records were not replayed yet, from this origin or from a copy of it.
func (p *partitionRun) resume(first kafka.Offset) (next kafka.Offset, _ error) {
	if err := p.findForgotten(); err != nil {
		return 0, err
	}
	p.stored = meta.Replay{Topic: p.job.topic.ID, Partition: p.partition, Origin: p.job.origin, From: p.from, Done: meta.ReplayMark{Next: first}}
	next = first
	for _, rec := range p.job.earlier[p.partition] {
		own := rec.ID() == p.stored.ID()
		counts := own || p.job.offsetsOf != nil && rec.Origin == *p.job.offsetsOf && rec.From <= max(first, p.mirrored)
		if rec.Pending != nil {
			if err := p.settle(&rec, own); err != nil {
				return 0, err
			}
		}
		// A rescue has records that no earlier replay has covered, and the source may have lost what those have written.
		if !counts && !p.rescued && rec.Done.Records > 0 && rec.Done.Next > next {
			var err error
			if counts, err = p.hasBatch(rec.Done.Last); err != nil {
				return 0, err
			}
		}
		if own {
			p.stored, p.exists = rec, true
		}
		if counts {
			next = max(next, rec.Done.Next)
		}
	}
	return next, nil
}

// hasBatch reports whether the origin has the batch that another origin had.
func (p *partitionRun) hasBatch(last meta.Fingerprint) (has bool, _ error) {
	_, err := p.origin.scan(last.Base, last.Base+1, func(b batch.Batch) bool {
		has = fingerprint(b) == last
		return false
	})
	return has, err
}

func fingerprint(b batch.Batch) meta.Fingerprint {
	return meta.Fingerprint{Base: b.BaseOffset(), Epoch: b.LeaderEpoch(), CRC: b.CRC()}
}

// findOpen finds the transactions that the failover has aborted here.
func (p *partitionRun) findOpen() error {
	if !p.undecided {
		return nil
	}
	p.open = compare.Open{}
	_, err := p.origin.scan(p.from, p.mirrored, func(b batch.Batch) bool {
		p.open.Add(b)
		return true
	})
	if w := p.job.mirror.Rewind; w != nil && int(p.partition) < len(w.Parts) {
		for _, producer := range w.Parts[p.partition].Commits {
			delete(p.open, producer)
		}
	}
	return err
}
