package replay

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
)

// Groups that had committed beyond a cut go back to it (rule H3). Those of a deleted topic continue where they were.

// sourceGroups has the present offsets on the topics of a repair, by partition and group.
type sourceGroups struct {
	commits   map[kafka.TopicPartition]map[string]commit
	described map[string]plan.TargetGroup
}

func (r *repairRun) readGroups(ctx context.Context, topics map[string]bool) (all sourceGroups, _ error) {
	src, err := r.admin()
	if err != nil {
		return all, err
	}
	names, err := src.Groups(ctx)
	if err != nil {
		return all, fmt.Errorf("list the groups of the source: %w", err)
	}
	names = slices.DeleteFunc(names, plan.ServiceGroup)
	if all.described, err = src.DescribeGroups(ctx, names); err != nil {
		return all, fmt.Errorf("describe the groups of the source: %w", err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return all.described[name].Hidden })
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

// rewindGroups runs once for a lost log end, before its first record. Later, a group can be at its old offset again, and rightly so.
func (p *pieceRun) rewindGroups() error {
	if p.debt.kind != lostEnd || p.debt.into != nil || p.job.mirror == nil || p.stored.Rewound {
		return nil
	}
	cut, processed, err := p.readCut()
	if err == nil && p.owed.planned == 0 {
		err = p.rewindTo(cut)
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

// readCut corrects what this cluster knew of the groups by the commits that have survived. Exactly-once applications had reached processed.
func (p *pieceRun) readCut() (cut plan.LostEnd, processed kafka.Offset, err error) {
	tail := p.owed.tail
	cut = plan.LostEnd{Offset: tail.Reused(), End: tail.End, Epoch: kafka.NoEpoch, Groups: map[string]kafka.Offset{}}
	if tail.Before != nil {
		cut.Epoch = tail.Before.Epoch
		maps.Copy(cut.Groups, tail.Before.Groups)
	}
	// Hawser may have been down, and have found the loss late. The first new record then tells its time better.
	lostMs := tail.AtMs
	var lastMs int64
	_, failed := p.origin.scan(tail.End-1, tail.End, func(b batch.Batch) bool {
		lastMs = b.MaxTimestamp()
		return false
	})
	_, err = p.live.scan(cut.Offset, noEnd, func(b batch.Batch) bool {
		if b.MaxTimestamp() > lastMs {
			lostMs = min(lostMs, b.MaxTimestamp())
		}
		if b.LeaderEpoch() > cut.Epoch {
			cut.End = noEnd
		}
		return false
	})
	last := map[string]commit{}
	for _, c := range p.repair.history.commits[p.sourcePartition()] {
		if c.atMs < lostMs && (cut.Epoch < 0 || c.epoch <= cut.Epoch) || c.epoch >= 0 && c.epoch <= cut.Epoch && c.atMs <= tail.AtMs {
			last[c.group] = c
		}
	}
	for group, c := range last {
		cut.Groups[group] = c.Offset
		if c.transactional && c.Offset > cut.Offset {
			processed = max(processed, c.Offset)
		}
	}
	doubted, unknown := p.lostOnlyCommit(cut, last, lostMs)
	if doubted {
		processed = tail.End
	}
	return cut, processed, cmp.Or(err, failed, unknown)
}

func (p *pieceRun) rewindTo(cut plan.LostEnd) error {
	commits, err := p.liveCommits()
	if err != nil {
		return err
	}
	for _, group := range slices.Sorted(maps.Keys(commits)) {
		c := commits[group]
		switch stale := p.stale(cut, group, c); {
		case stale && p.job.OnSource && p.repair.groups.described[group].Active:
			p.nameSkipped(group, cut.Offset, c.Offset)
		case stale && !plant.On("group-stays-beyond-cut"):
			if err := p.rewind(c, min(cut.Offset, p.Later)); err != nil {
				return err
			}
		case c.epoch < 0 && min(cut.Groups[group], c.Offset) > cut.Offset: // with epochs, a consumer finds the cut itself
			p.nameSkipped(group, cut.Offset, cut.Groups[group])
		}
	}
	return nil
}

// stale reports whether a group has not moved since the loss.
func (p *pieceRun) stale(cut plan.LostEnd, group string, c commit) bool {
	if p.job.OnSource {
		provable := c.epoch >= 0 || p.repair.history.readable // otherwise, it may have read up to the same offset again
		return provable && cut.Stale(group, c.Offset, c.epoch) || c.Offset > p.live.High
	}
	before := p.owed.tail.Before
	movedBack := before != nil && before.Groups[group] == c.Offset // by the failover, so it has read up to here again
	return !movedBack && cut.Stale(group, c.Offset, c.epoch)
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
	all, err := leaders.AwaitCommitted(p.ctx, p.Broker, p.job.Topic)
	commits := map[string]commit{}
	for name, offsets := range all {
		for _, c := range offsets {
			if c.TopicPartition.Partition == p.partition {
				commits[strings.TrimPrefix(name, p.repair.groupPrefix)] = commit{Commit: plan.Commit(c), group: name, epoch: kafka.NoEpoch}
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

// commit sets an offset on the live side, unless the group is running.
func (p *pieceRun) commit(group string, c plan.Commit) (running bool, _ error) {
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

func (p *pieceRun) sendCommit(name string, c plan.Commit) error {
	if !p.job.OnSource {
		_, err := leaders.Commit(p.ctx, p.Broker, leaders.Sync{Link: p.repair.link.ID, Group: name, Role: meta.RoleOpen,
			Copies: []group.Synced{group.Synced(c)}, Bounds: []plan.Bound{{Mirror: c.TopicPartition, Generation: p.owed.generation}}})
		return err
	}
	target, err := p.repair.admin()
	if err != nil {
		return err
	}
	return target.Commit(p.ctx, name, []plan.Commit{c}, map[string]kafka.TopicID{c.TopicPartition.Topic: p.job.mirror.SourceTopicID})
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
		if now, reads := p.repair.groups.commits[tp][group]; reads && (!p.debt.emptied() || now.Offset > p.owed.base) {
			continue
		}
		below, is := done.Below[c.Offset]
		if !is {
			below = done.Records
		}
		offset := max(min(p.owed.base+kafka.Offset(below), done.Dense), p.live.Start)
		running, err := p.commit(group, plan.Commit{TopicPartition: tp, Offset: offset, Metadata: c.Metadata})
		if err != nil {
			return err
		}
		if running {
			p.warn("group '%s' is running, so it keeps its position. Its next record is at offset %d.", group, offset)
		}
	}
	return nil
}
