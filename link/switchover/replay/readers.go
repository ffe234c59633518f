package replay

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/outage"
)

// Groups count by their commits: hawser cannot see what one has processed since its last.

// findReaders collects the facts by which package delivery decides about the records of the piece.
func (p *pieceRun) findReaders() (err error) {
	around, a := &p.repair.around, p.repair.around.accidents[p.debt]
	f := &p.facts
	*f = delivery.Partition{Advised: p.repair.cmd.Advised && p.debt.kind != heldBack, Table: plan.Compacts(p.job.topic.Configs["cleanup.policy"])}
	if p.debt.kind == deletedTopic {
		f.Groups = p.owed.rereaders // the others get their positions back
		f.Unseen = p.debt.inUse && settings.ListedForGap(p.repair.link, p.job.Topic)
		if !f.Advised && apps.OwnerOf(p.job.Topic, p.repair.readAgain) != "" {
			f.Own = delivery.Derived
		}
		return nil
	}
	if a == nil || p.job.mirror == nil {
		f.Unseen = true
		return nil
	}
	topic := p.job.mirror.SourceTopic
	f.Own, f.DerivedFromMs = around.ofOwn(a, p.sourcePartition(), f.Advised)
	if !f.Advised {
		return nil
	}
	switch {
	case p.released: // the positions of this cluster at the release are gone
	case p.debt.kind == lostEnd:
		f.Groups, err = p.readersOfLostEnd()
	case stopped(p.debt):
		f.Groups, err = p.readersInOutage()
	default:
		f.Groups, err = p.readersAfterFailback()
	}
	for i, g := range f.Groups {
		if around.wentBack(a, g.Name, p.partition) {
			f.Groups[i].Read = 0
		}
	}
	shares, failed := leaders.Shares(p.ctx, p.Broker, p.job.Topic)
	f.Unseen = len(f.Groups) == 0 || len(shares) > 0 || settings.ListedForGap(p.repair.link, p.job.Topic)
	f.Kept = p.debt.kind == unmirrored && p.job.quarantine == nil && settings.Protecting(p.repair.link) && p.repair.link.HoldsRecords
	f.Rereading = around.rereading(a, topic)
	return cmp.Or(err, failed)
}

func namesOf[A, B any](a map[string]A, b map[string]B) []string {
	return distinct(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))
}

// readersOfLostEnd counts the commits that the source had kept. A later one is about the new records at those offsets.
func (p *pieceRun) readersOfLostEnd() (list []delivery.Group, err error) {
	var cut plan.LostEnd
	var now map[string]commit
	if p.debt.into == nil {
		if cut, _, err = p.readCut(); err == nil {
			now, err = p.liveCommits()
		}
	} else if before := p.owed.tail.Before; before != nil {
		cut.Groups = before.Groups
	}
	for _, name := range namesOf(cut.Groups, now) {
		read, known := cut.Groups[name]
		g := delivery.Group{Name: name, Read: read}
		if c := now[name]; c.Offset > max(cut.Offset, read) && (!known || !p.repair.history.readable) { // offset sync may have missed its last commit
			g.Unsure = true
		}
		list = append(list, g)
	}
	return list, err
}

// commitsBeforeFailback returns the last commits of the source that are known to be those of the groups themselves.
func (p *pieceRun) commitsBeforeFailback() (commits map[string]commit, moved bool) {
	failback := p.repair.img.FailbackOf(p.job.topic.ID)
	switch {
	case failback == nil || failback.SinceMs < p.debt.atMs:
		if stopped(p.debt) {
			return p.repair.around.theirs.commits[p.sourcePartition()], false
		}
		return nil, true
	case !stopped(p.debt) && failback.StageMs != p.debt.returnedMs: // that of a later outage
		return nil, true
	}
	commits = p.repair.history.before(p.sourcePartition(), failback.SinceMs-1)
	maps.DeleteFunc(commits, func(_ string, c commit) bool { return c.Offset > p.to }) // a canceled failback has set it
	return commits, true
}

// readersInOutage is unsure of a group that has not got past the gap here. A failback leaves it before the records, so it reads them there.
func (p *pieceRun) readersInOutage() (list []delivery.Group, _ error) {
	here, err := p.liveCommits()
	if err != nil {
		return nil, err
	}
	theirs, moved := p.commitsBeforeFailback()
	var furthest kafka.Offset
	for _, c := range theirs {
		furthest = max(furthest, c.Offset)
	}
	for _, name := range namesOf(here, p.repair.around.theirs.commits[p.sourcePartition()]) {
		c, known := theirs[name]
		at, arrived := here[name]
		g := delivery.Group{Name: name, Read: c.Offset, Unsure: !arrived || moved && !known || p.repair.around.theirs.described[name].Active}
		if err := p.doubtCommit(&g, c); err != nil {
			return nil, err
		}
		if !g.Unsure && at.Offset <= p.owed.since {
			// One that waits at the gap passes all of it once a record is written, also those that are held back.
			if g.Unsure, err = p.hasUnread(at.Offset); err != nil {
				return nil, err
			}
			g.Waits = true
			g.Unsure = g.Unsure || furthest > max(g.Read, p.mirrored)
		}
		list = append(list, g)
	}
	return list, nil
}

// aheadMs is how far the clock of a producer can be ahead of that of the source, before its records seem newer than the commits on them.
const aheadMs = 2_000

// doubtCommit keeps a commit on records that the source has lost from counting for the new ones at their offsets (rule H3). The mirror has no
// cut if it never had the lost records. Then only the last record below the commit can tell: it is missing, or newer than the commit.
func (p *pieceRun) doubtCommit(g *delivery.Group, c commit) error {
	if g.Read <= p.first {
		return nil
	}
	c.atMs = p.repair.history.reachedMs(p.sourcePartition(), c)
	p.doubtOldCommit(g, c)
	lost := c.Offset > p.origin.High
	_, err := p.origin.patient().scan(c.Offset-1, c.Offset, func(b batch.Batch) bool {
		if c.epoch >= 0 {
			lost = b.LeaderEpoch() > c.epoch
		} else {
			lost = c.atMs != 0 && b.MaxTimestamp() > c.atMs+aheadMs
		}
		return false
	})
	if lost {
		g.Read, g.Unsure = min(g.Read, p.first), true
	}
	return err
}

// doubtOldCommit takes a commit of the source back to where the source has lost a log end before the outage, unless the commit is known to
// be newer (rule H3). It asks the partition, because a repair of that log end removes its quarantine topic.
func (p *pieceRun) doubtOldCommit(g *delivery.Group, c commit) {
	img, rec := p.repair.img, p.job.mirror
	entries := img.Partitions[rec.Topic]
	if entries == nil || int(p.partition) >= len(entries.List) {
		return
	}
	var synced kafka.Offset
	if began := outage.AtStop(img, rec); began != nil {
		synced = began.Groups[p.repair.groupPrefix+g.Name][p.partition]
	}
	for _, cut := range entries.List[p.partition].Cuts {
		own := cut.Replaced || cut.AtMs > p.debt.atMs || rec.Rewind != nil && cut.AtMs >= rec.Rewind.SinceMs
		newer := c.atMs > cut.AtMs || c.epoch > slices.Max(append([]kafka.LeaderEpoch{cut.Last}, cut.Dead...)) ||
			c.atMs == 0 && synced > cut.Offset // offset sync has not taken it back
		if !own && !newer && g.Read > cut.Offset {
			g.Read, g.Unsure = cut.Offset, true
		}
	}
}

// hasUnread reports whether the live log has records from an offset on that no repair has written.
func (p *pieceRun) hasUnread(offset kafka.Offset) (has bool, _ error) {
	err := p.live.patient().committed(offset, p.live.Stable).Batches(func(b batch.Batch) (bool, error) {
		has = !writtenWith(b, repairEpoch)
		return !has, nil
	})
	return has, err
}

// readersAfterFailback counts a group that the failback has left before the records as one that has them.
func (p *pieceRun) readersAfterFailback() (list []delivery.Group, _ error) {
	tp := p.sourcePartition()
	before, _ := p.commitsBeforeFailback()
	returned := p.repair.history.before(tp, p.debt.returnedMs)
	for _, name := range namesOf(p.repair.around.theirs.commits[tp], returned) {
		c, known := before[name]
		g := delivery.Group{Name: name, Read: c.Offset, Unsure: !known}
		if err := p.doubtCommit(&g, c); err != nil {
			return nil, err
		}
		if at, is := returned[name]; is && p.owed.inPlace && at.Offset < p.to {
			g.Unsure = true
			if at.Offset <= max(g.Read, p.from) {
				g.Read = noEnd
			}
		}
		list = append(list, g)
	}
	return list, nil
}

// valuesMax is for how many keys of a table a repair finds the last value. Groups can get earlier values of the others again.
const valuesMax = 200_000

// findLastValues notes where each key that a group has read has its last record.
func (p *pieceRun) findLastValues(from kafka.Offset) error {
	var read kafka.Offset
	for _, g := range p.facts.Groups {
		read = max(read, g.Read)
	}
	if !p.facts.Advised || !p.facts.Table || read <= from {
		return nil
	}
	last := map[uint64]kafka.Offset{}
	rest := p.origin.committed(from, p.to)
	err := rest.Batches(func(b batch.Batch) (bool, error) {
		err := rest.Records(b, func(record batch.Record) {
			key := hashOf(record.Key)
			if _, known := last[key]; known || record.Offset < read && len(last) < valuesMax {
				last[key] = record.Offset
			}
		})
		return !p.late(), err
	})
	p.lastValues = last
	return err
}

// writesAgain remembers its answers, because a partition has many batches of each producer.
func (p *pieceRun) writesAgain(producer kafka.ProducerID) bool {
	again, known := p.rewriters[producer]
	if around := &p.repair.around; !known && around.accidents[p.debt] != nil {
		if p.rewriters == nil {
			p.rewriters = map[kafka.ProducerID]bool{}
		}
		again = around.writesAgain(around.accidents[p.debt], producer)
		p.rewriters[producer] = again
	}
	return again
}
