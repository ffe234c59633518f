package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// Groups that had committed beyond a cut go back to it (rule H3). Those of a deleted topic continue where they were.

// sourceGroups has the present offsets on the topics of a repair, by partition and group.
type sourceGroups struct {
	commits   map[kafka.TopicPartition]map[string]commit
	described map[string]offsetplan.TargetGroup
}

func (r *repairRun) readGroups(ctx context.Context, topics map[string]bool) (sourceGroups, error) {
	src, err := r.admin()
	if err != nil {
		return sourceGroups{}, err
	}
	return readGroupsOf(ctx, src, "the source", topics)
}

func readGroupsOf(ctx context.Context, src source.Target, cluster string, topics map[string]bool) (all sourceGroups, _ error) {
	names, err := src.Groups(ctx)
	if err != nil {
		return all, fmt.Errorf("list the groups of %s: %w", cluster, err)
	}
	names = slices.DeleteFunc(names, topicplan.ServiceGroup)
	if all.described, err = src.DescribeGroups(ctx, names); err != nil {
		return all, fmt.Errorf("describe the groups of %s: %w", cluster, err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return all.described[name].Hidden && all.described[name].Denied })
	found, err := src.GroupOffsets(ctx, names, slices.Collect(maps.Keys(topics)))
	all.commits = map[kafka.TopicPartition]map[string]commit{}
	for group, offsets := range found {
		err = cmp.Or(err, offsets.Err)
		for _, c := range offsets.List {
			if all.commits[c.TopicPartition] == nil {
				all.commits[c.TopicPartition] = map[string]commit{}
			}
			all.commits[c.TopicPartition][group] = commit{Commit: c, group: group, epoch: offsets.EpochOf(c.TopicPartition)}
		}
	}
	return all, err
}

func (p *pieceRun) sourcePartition() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.job.mirror.SourceTopic, Partition: p.partition}
}

// lostLog is a lost log end, and what its groups have read of it.
type lostLog struct {
	position.Log
	position.Loss
	read map[string]position.Read
	// last has the furthest commits on the lost records that the source has kept.
	last map[string]commit
}

// rewindGroups runs once for a lost log end, before its first record. Later, a group can be at its old offset again, and rightly so.
func (p *pieceRun) rewindGroups() error {
	if p.debt.kind != lostEnd || p.debt.into != nil || p.job.mirror == nil || p.stored.Rewound {
		return nil
	}
	lost, err := p.readLost()
	if err != nil {
		return err
	}
	processed, err := p.processedOf(lost)
	if err == nil && p.owed.planned == 0 {
		err = p.rewindTo(lost)
	}
	if err != nil {
		return err
	}
	if !p.writes() {
		p.stored.Processed = processed
		return nil
	}
	return p.change(func(r *meta.Replay) {
		r.Rewound = true
		r.Processed = processed
	})
}

// syncedBefore returns the positions that this cluster had beyond the cut.
func (p *pieceRun) syncedBefore() map[string]kafka.Offset {
	if before := p.owed.tail.Before; before != nil {
		return before.Groups
	}
	return nil
}

// readLost corrects what this cluster knew of the groups by the commits that have survived.
func (p *pieceRun) readLost() (lostLog, error) {
	tail, tp := p.owed.tail, p.sourcePartition()
	lost := lostLog{Loss: stored.LossOf(tail), read: map[string]position.Read{}, last: map[string]commit{}}
	// Hawser may have been down, and have found the loss late. Commits that are newer than the first new record are then in doubt.
	lost.FromMs = tail.AtMs
	var lastMs int64
	_, failed := p.origin.scan(tail.End-1, tail.End, func(b batch.Batch) bool {
		lastMs = b.MaxTimestamp()
		return false
	})
	_, err := p.live.scan(lost.Offset, noEnd, func(b batch.Batch) bool {
		if b.MaxTimestamp() > lastMs {
			lost.FromMs = min(lost.FromMs, b.MaxTimestamp())
		}
		lost.Epochs = []position.Epoch{{EpochStart: kafka.EpochStart{Epoch: b.LeaderEpoch(), Start: lost.Offset}}}
		return false
	})
	lost.Losses = []position.Loss{lost.Loss}
	for _, group := range namesOf(p.syncedBefore(), p.repair.history.before(tp, tail.AtMs)) {
		lost.read[group] = lost.InLost(0, p.syncedBefore()[group], p.repair.history.trail(tp, group, tail.AtMs))
	}
	for _, c := range p.repair.history.commits[tp] {
		if c.atMs <= tail.AtMs && c.Offset == lost.read[c.group].Maybe {
			lost.last[c.group] = c
		}
	}
	return lost, cmp.Or(err, failed)
}

// processedOf returns how far exactly-once applications had got in the lost records.
func (p *pieceRun) processedOf(lost lostLog) (processed kafka.Offset, _ error) {
	for _, c := range lost.last {
		if c.transactional && c.Offset > lost.Offset {
			processed = max(processed, c.Offset)
		}
	}
	doubted, err := p.lostOnlyCommit(lost)
	if doubted {
		processed = p.owed.tail.End
	}
	return processed, err
}

// rewindTo moves the groups that have not moved since the loss, and names those that may have skipped records. If this cluster is live, offset
// sync has moved them.
func (p *pieceRun) rewindTo(lost lostLog) error {
	commits, err := p.liveCommits()
	if err != nil {
		return err
	}
	for _, group := range slices.Sorted(maps.Keys(commits)) {
		c, reached := commits[group], lost.read[group].Maybe
		switch stale := p.job.OnSource && p.hasStood(lost, c); {
		case stale && p.repair.groups.described[group].Active:
			p.nameSkipped(group, lost.Offset, c.Offset)
		case stale && !plant.On("group-stays-beyond-cut"):
			if err := p.rewind(c, min(lost.Offset, p.Later)); err != nil {
				return err
			}
		case c.epoch <= lost.LastEpoch && min(reached, p.onSource(c)) > lost.Offset: // with a new epoch, it has found the cut itself
			p.nameSkipped(group, lost.Offset, reached)
		}
	}
	return nil
}

// onSource returns how far a group of the live side has got on the source.
func (p *pieceRun) onSource(c commit) kafka.Offset {
	if began := stored.AtStop(p.repair.img, p.job.mirror); began != nil && !p.job.OnSource {
		return min(c.Offset, began.Groups[c.group][p.partition])
	}
	return c.Offset
}

// hasStood reports whether a group of the source is known to lack the new records below its commit.
func (p *pieceRun) hasStood(lost lostLog, c commit) bool {
	dated := p.repair.history.dated(p.sourcePartition(), c)
	watched := c.epoch != kafka.NoEpoch || p.repair.history.readable // otherwise, it may have read up to the same offset again
	if dated.ByMs == 0 && watched && c.Offset == p.syncedBefore()[c.group] {
		dated.ByMs = lost.FromMs - 1
	}
	return c.Offset > p.live.High || lost.Locate(dated).Maybe < c.Offset
}

func (p *pieceRun) rewind(c commit, to kafka.Offset) error {
	from := c.Offset
	c.Offset = min(from, max(to, p.live.Start))
	running, err := p.commit(c.group, c.Commit)
	if running {
		p.nameSkipped(c.group, c.Offset, from)
	} else if err == nil {
		p.repair.line("Rewind", "group %s on %s, from offset %d to %d", c.group, c.TopicPartition, from, c.Offset)
	}
	return err
}

// liveCommits returns the offsets of the live partition, by the names of the groups on the source.
func (p *pieceRun) liveCommits() (map[string]commit, error) {
	if p.job.OnSource {
		return p.repair.groups.commits[p.sourcePartition()], nil
	}
	if p.job.moved != nil {
		return p.debt.targetGroups.commits[p.sourcePartition()], nil
	}
	all, err := leaders.AwaitCommitted(p.ctx, p.Broker, p.job.Topic)
	commits := map[string]commit{}
	for name, offsets := range all {
		for _, c := range offsets {
			if c.TopicPartition.Partition == p.partition {
				commits[strings.TrimPrefix(name, p.repair.groupPrefix)] = commit{Commit: offsetplan.Commit(c), group: name, epoch: kafka.NoEpoch}
			}
		}
	}
	return commits, err
}

// readInPlace returns the end of unmirrored records if the failback has left an exactly-once application before them, or 0. It reads them there.
func (p *pieceRun) readInPlace() kafka.Offset {
	commits := p.repair.history.commits[p.sourcePartition()]
	behind := map[string]bool{}
	for _, c := range commits {
		if c.atMs <= p.debt.returnedMs && (!c.transactional || !behind[c.group] || c.atMs < p.debt.atMs) { // later ones may be its first on the source
			behind[c.group] = c.Offset <= p.from
		}
	}
	if slices.ContainsFunc(commits, func(c commit) bool { return c.transactional && behind[c.group] }) {
		return p.to
	}
	return 0
}

func (p *pieceRun) nameSkipped(group string, from, to kafka.Offset) {
	p.warn("group '%s' is running or has read on, and may have skipped the offsets %d to %d. To get them, stop it and reset it to offset %d.",
		group, from, to-1, from)
	if p.writes() {
		p.Broker.Events.Emit(event.OffsetsSkipped{Link: p.job.link, Topic: p.job.Topic, Group: group, Partition: p.partition, From: from, To: to})
	}
}

// commit sets an offset on the source, unless the group is running.
func (p *pieceRun) commit(group string, c offsetplan.Commit) (running bool, _ error) {
	if !p.writes() {
		return false, nil
	}
	err := leaders.Change(p.ctx, p.Broker, func() error { return p.sendCommit(group, c) })
	switch code := kafka.CodeOf(err); {
	case code == kafka.UnknownMemberID, code == kafka.RebalanceInProgress, code == kafka.IllegalGeneration, code == kafka.NonEmptyGroup:
		return true, nil
	case err != nil:
		return false, fmt.Errorf("commit an offset of group '%s': %w", group, err)
	}
	return false, nil
}

func (p *pieceRun) sendCommit(name string, c offsetplan.Commit) error {
	target, err := p.repair.admin()
	if err != nil {
		return err
	}
	return target.Commit(p.ctx, name, []offsetplan.Commit{c}, map[string]kafka.TopicID{c.TopicPartition.Topic: p.job.mirror.SourceTopicID})
}

// placeGroups gives the groups of a deleted topic the offsets at which their next records have landed. None passes a record of another producer.
func (p *pieceRun) placeGroups() (err error) {
	if len(p.owed.groups) == 0 || !p.job.OnSource || p.To != noEnd {
		return nil
	}
	if p.live.Bounds, err = p.live.log.Bounds(); err != nil {
		return err
	}
	done := p.mark()
	if done.Dense, err = p.live.patient().scan(max(done.Dense, p.owed.base), noEnd, p.isRestored); err != nil {
		return err
	}
	p.done = &done
	tp := p.sourcePartition()
	for _, c := range p.owed.groups {
		group := strings.TrimPrefix(c.Group, p.repair.groupPrefix)
		now, reads := p.repair.groups.commits[tp][group]
		if reads && (!p.debt.emptied() || now.Offset > p.owed.base) {
			continue
		}
		below, is := done.Below[c.Offset]
		if !is {
			below = done.Records
		}
		offset := max(min(p.owed.base+kafka.Offset(below), done.Dense), p.live.Start)
		if !reads && p.debt.emptied() && c.Offset > p.owed.base { // it reads only here, in records that keep their offsets
			offset = min(c.Offset, p.live.End)
		}
		running, err := p.commit(group, offsetplan.Commit{TopicPartition: tp, Offset: offset, Metadata: c.Metadata})
		if err != nil {
			return err
		}
		if running {
			p.warn("group '%s' is running, so it keeps its position. Its next record is at offset %d.", group, offset)
		}
	}
	return nil
}
