package replay

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/stored"
)

// Groups count by their commits: hawser cannot see what one has processed since its last.

// findReaders collects the facts by which package delivery decides about the records of the piece.
func (p *pieceRun) findReaders() (err error) {
	around, a := &p.repair.around, p.repair.around.accidents[p.debt]
	f := &p.facts
	*f = delivery.Partition{Chosen: p.debt.kind == heldBack || p.debt.isNamed, Table: configplan.Compacts(p.job.topic.Configs["cleanup.policy"])}
	if p.debt.kind == deletedTopic {
		f.Groups = p.owed.rereaders // the others get their positions back
		f.Unseen = p.debt.inUse && settings.ListedForGap(p.repair.link, p.job.Topic)
		return nil
	}
	if p.debt.kind == purged {
		return p.readersOfPurged()
	}
	if p.debt.kind == ofStandby && p.job.mirror != nil {
		return p.readersOnStandby()
	}
	if a == nil || p.job.mirror == nil {
		f.Unseen = true
		return nil
	}
	topic := p.job.mirror.SourceTopic
	f.Own, f.DerivedFromMs = around.ofOwn(a, p.sourcePartition())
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
			f.Groups[i].Read, f.Groups[i].Maybe = 0, 0
		}
	}
	shares, failed := leaders.Shares(p.ctx, p.Broker, p.job.Topic)
	f.Unseen = len(f.Groups) == 0 || len(shares) > 0 || settings.ListedForGap(p.repair.link, p.job.Topic)
	// A failback from hawser makes the source live again. The live Kafka of a pair can stay live for good, and would never get those records.
	returnsToSource := settings.Protecting(p.repair.link) && p.repair.link.HoldsRecords && !stored.IsPair(p.repair.link)
	f.Kept = p.debt.kind == unmirrored && p.job.quarantine == nil && returnsToSource
	if !f.Kept || !slices.ContainsFunc(f.Groups, func(g delivery.Group) bool { return !g.InPlace }) { // all applications may still be starting
		for i := range f.Groups {
			f.Groups[i].InPlace = false
		}
	}
	f.Rereading = around.rereading(a, topic)
	return cmp.Or(err, failed)
}

func namesOf[A, B any](a map[string]A, b map[string]B) []string {
	return distinct(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))
}

// readersOfLostEnd counts the commits that the source had kept. A later one is about the new records at those offsets.
func (p *pieceRun) readersOfLostEnd() (list []delivery.Group, err error) {
	if p.debt.into != nil {
		for _, name := range slices.Sorted(maps.Keys(p.syncedBefore())) {
			list = append(list, delivery.Group{Name: name, Read: p.syncedBefore()[name]})
		}
		return list, nil
	}
	lost, err := p.readLost()
	if err != nil {
		return nil, err
	}
	now, err := p.liveCommits()
	for _, name := range namesOf(lost.read, now) {
		read, known := lost.read[name]
		unseen := now[name].Offset > max(lost.Offset, read.Sure) && (!known || !p.repair.history.readable) // offset sync may have missed its last commit
		list = append(list, delivery.Group{Name: name, Read: read.Sure, Maybe: read.Maybe, Unsure: unseen})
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
	var names []string
	for _, c := range here {
		names = append(names, c.group)
	}
	uses, err := leaders.Uses(p.ctx, p.Broker, names)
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
		if !g.Unsure && at.Offset <= p.owed.since && p.job.moved == nil { // a target has no gap, and no failback follows
			// One that waits at the gap passes all of it once a record is written, also those that are held back.
			if g.Unsure, err = p.hasUnread(at.Offset); err != nil {
				return nil, err
			}
			g.InPlace = g.Unsure && max(g.Read, g.Maybe) <= p.first && p.isIdle(uses, at)
			g.Waits = true
			g.Unsure = g.Unsure || furthest > max(g.Read, p.mirrored)
		}
		list = append(list, g)
	}
	return list, nil
}

// nameIdle warns the groups that have kept no record from being written.
func (p *pieceRun) nameIdle() {
	for _, g := range p.facts.Groups {
		if g.InPlace && !p.namedIdle {
			p.repair.warn("Group '%s' is idle, and has not read the unmirrored records of %s. It gets the written ones twice if it continues on the "+
				"source: at their old offsets, and again at the end.", g.Name, p.job.Topic)
		}
	}
	p.namedIdle = true
}

// isIdle reports whether a group of this cluster has no members, and has not moved since the failover.
func (p *pieceRun) isIdle(uses map[string]offsetplan.GroupUse, at commit) bool {
	began := stored.AtStop(p.repair.img, p.job.mirror)
	return began != nil && !uses[at.group].Members && began.Groups[at.group][p.partition] == at.Offset
}

// doubtCommit keeps a commit on records that the source has lost from counting for the unmirrored ones at their offsets (rule H3). The mirror
// has no cut if it never had the lost records. Then only the last record below the commit can tell.
func (p *pieceRun) doubtCommit(g *delivery.Group, c commit) error {
	if g.Read <= p.first {
		return nil
	}
	log := position.Log{Losses: p.repair.losses.Until(kafka.PartitionID{Topic: p.job.mirror.Topic, Partition: p.partition}, p.debt.atMs)}
	_, err := p.origin.patient().scan(c.Offset-1, c.Offset, func(b batch.Batch) bool {
		log.Epochs = []position.Epoch{{EpochStart: kafka.EpochStart{Epoch: b.LeaderEpoch(), Start: p.first}, FirstMs: b.MaxTimestamp(), SeenMs: p.repair.history.untilMs}}
		return false
	})
	dated := p.repair.history.dated(p.sourcePartition(), c)
	if began := stored.AtStop(p.repair.img, p.job.mirror); began != nil {
		dated.Synced = began.Groups[p.repair.groupPrefix+g.Name][p.partition]
	}
	read := log.Locate(dated)
	g.Read, g.Maybe = read.Proven, read.Maybe
	if c.Offset > p.origin.High {
		g.Read = min(g.Read, p.first)
	}
	return err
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
				theirs := p.repair.around.theirs
				g.InPlace = g.Read <= p.first && theirs.commits[tp][name].Offset == at.Offset && !theirs.described[name].Active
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
	if !p.facts.Table || read <= from {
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
