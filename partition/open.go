package partition

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// Open opens the partitions of a topic, and creates new ones. It recovers their logs and finishes transitions that their entries
// describe, such as the markers of a stop (rule D1). A partition that cannot be opened is offline and returns the reason for every
// call. The others work. Another call opens added partitions, and retries those that could not be opened. After a failed write or
// sync, it retries only in a cluster, where the local files do not decide what is durable.
func (o *Owner) Open(topic *meta.Topic, states *meta.Partitions, cfg TopicConfig) error {
	return o.open(topic, states, cfg, func(p *Partition) bool { return o.cfg.Life != 0 || !p.inDoubt.Load() })
}

// Reopen retries the partitions of a topic that could not be opened because of missing disk space or file descriptors. Their disk is
// not in doubt, as it is after a failed write or sync.
func (o *Owner) Reopen(topic *meta.Topic, states *meta.Partitions, cfg TopicConfig) error {
	return o.open(topic, states, cfg, func(p *Partition) bool { return p.lacked.Load() })
}

// Lacking returns the topics with partitions that could not be opened because of missing disk space or file descriptors.
func (o *Owner) Lacking() []kafka.TopicID {
	var list []kafka.TopicID
	for _, p := range o.all(nil) {
		if p.lacked.Load() && !slices.Contains(list, p.id.Topic) {
			list = append(list, p.id.Topic)
		}
	}
	return list
}

// open opens new partitions, and offline ones that must be retried.
func (o *Owner) open(topic *meta.Topic, states *meta.Partitions, cfg TopicConfig, again func(*Partition) bool) error {
	defer o.changing(topic.ID)()
	if states == nil || len(states.List) < int(topic.Partitions) {
		return fmt.Errorf("open topic %s: it has %d partitions but fewer stored states", topic.Name, topic.Partitions)
	}
	var todo []*Partition
	for n := range topic.Partitions {
		id := kafka.PartitionID{Topic: topic.ID, Partition: n}
		if !states.List[n].HeldBy(o.cfg.Life) {
			continue // another broker leads it
		}
		if old := o.Get(id); old != nil {
			if old.Err() == nil || !again(old) {
				continue
			}
			_ = old.close(old.Err()) // it failed earlier and has reported that
			again := o.closedPartition(id, topic.Name, &cfg, states.List[n])
			again.again = true
			todo = append(todo, again)
			continue
		}
		todo = append(todo, o.closedPartition(id, topic.Name, &cfg, states.List[n]))
	}
	o.openAll(todo)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return errors.New("open partitions: the owner is closed")
	}
	o.sizes[topic.ID] = int(topic.Partitions)
	for _, p := range todo {
		o.put(p.id, p)
	}
	return nil
}

// openAll opens partitions that nobody can find yet. Each one keeps its own error.
func (o *Owner) openAll(list []*Partition) {
	_ = o.inParallel(list, func(p *Partition) error {
		if err := p.open(); err != nil {
			p.fail(err)
		} else if p.again {
			o.cfg.Events.Emit(event.PartitionInService{Topic: p.name.Topic, Partition: p.name.Partition})
		}
		return nil
	})
	st, ok := o.store.(store.DirMaker)
	if !ok {
		return
	}
	if err := st.SyncNames(); err != nil {
		for _, p := range list {
			p.fail(p.storageError("create the directory", err))
		}
	}
}

// closedPartition returns a partition that open must still open.
func (o *Owner) closedPartition(id kafka.PartitionID, topic string, cfg *TopicConfig, entry meta.Partition) *Partition {
	p := &Partition{
		id:         id,
		name:       kafka.TopicPartition{Topic: topic, Partition: id.Partition},
		owner:      o,
		transition: make(chan struct{}, 1),
		shut:       true,
		guards:     map[kafka.ProducerID]*guard{},
		at:         entry.LogID(id),
	}
	p.cfg.Store(cfg)
	p.visible.entry = entry
	p.visible.frozen = true
	p.visible.firstOpen = kafka.NoOffset
	return p
}

// dir opens the directory of a partition. A new one is durable after openAll, if the store can do that for many at once.
func (o *Owner) dir(id kafka.PartitionID) (store.Dir, error) {
	if st, ok := o.store.(store.DirMaker); ok {
		return st.NewDir(id)
	}
	return o.store.Dir(id)
}

// open recovers the log and applies the entry.
func (p *Partition) open() error {
	if why := p.owner.withholds(p.id); why != nil {
		return p.storageError("open the directory", why)
	}
	dir, err := p.owner.dir(p.at)
	if err != nil {
		p.lacked.Store(store.Lacks(err))
		return p.storageError("open the directory", err)
	}
	log, recovery, err := commitlog.Open(dir, p.cfg.Load().Log)
	if err != nil {
		p.lacked.Store(store.Lacks(err))
		if errors.Is(err, commitlog.ErrCorrupt) {
			return damagedError{p.storageError("open the log", fmt.Errorf("%w. %s", err, p.howToRepair(dir)))}
		}
		return p.lostError("open the log", err)
	}
	p.log = log
	p.rest.owed = !recovery.Clean
	p.snapshotDue = p.snapshotAfter(0)
	if recovery.TornBytes > 0 || len(recovery.RebuiltFiles) > 0 {
		p.owner.cfg.Events.Emit(event.RecoveryFound{
			Topic: p.name.Topic, Partition: p.name.Partition, Offset: log.EndOffset(),
			TornBytes: recovery.TornBytes, Scanned: recovery.ScannedBytes,
			Rebuilt: len(recovery.RebuiltFiles), StartLost: recovery.StartLost,
		})
	}
	if log.SyncedEnd() < log.EndOffset() {
		if _, err := log.Sync(); err != nil {
			return p.storageError("sync the log", err)
		}
	}
	p.transition <- struct{}{}
	defer p.unlockTransition()
	p.newEpoch.Store(p.Entry().Role != meta.RoleMirror && log.EndOffset() > 0 && !p.hasFreshEpoch())
	if err := p.applyEntry(); err != nil {
		// If the partition failed, it stays offline. Otherwise, the reconciler continues.
		if p.Err() == nil {
			p.leaveUnapplied()
		}
		return p.Err()
	}
	p.reopen()
	p.removeReplaced()
	return nil
}

// hasFreshEpoch reports whether the entry has an epoch that no batch in the log has: it was raised when this broker took the partition over.
func (p *Partition) hasFreshEpoch() bool {
	return p.owner.cfg.Life != 0 && p.Entry().Epoch > p.log.LastEpoch()
}

// rebuild rebuilds the producer state from the newest matching snapshot and the batches after it. It needs mu.
func (p *Partition) rebuild(jumps []meta.Jump) error {
	start, end := p.log.StartOffset(), p.log.EndOffset()
	d, err := p.loadSnapshot(max(end, p.virtualEnd))
	if err != nil {
		return err
	}
	if d == nil || d.end < start {
		// The batches between this snapshot and the log start are deleted. They may have ended its transactions and used its
		// sequence numbers.
		d = newDerived(start)
		p.unsaved = p.log.Size()
	}
	nowMs := p.now().UnixMilli()
	if from := max(d.end, start); from < end {
		err := p.log.Scan(from, true, func(b batch.Batch) error {
			if b.NextOffset() <= d.end {
				return nil
			}
			// The scan begins with the batch that has offset from. A log can start inside a batch, and the rest of it can belong to
			// an open transaction.
			d.replay(b, jumps, nowMs)
			return nil
		})
		if err != nil {
			p.lacked.Store(store.Lacks(err))
			return p.lostError("rebuild the producers' state", err)
		}
	}
	d.replayJumps(jumps, max(end, p.virtualEnd))
	d.end = max(end, p.virtualEnd)
	d.dropBelow(start)
	p.derived = d
	return nil
}

// loadSnapshot reads the newest usable snapshot, nil if there is none. It deletes snapshots that end above end, which are from
// before a crash or a truncation.
func (p *Partition) loadSnapshot(end kafka.Offset) (*derived, error) {
	if err := p.removeSnapshotsAbove(end); err != nil {
		return nil, err
	}
	ends, err := p.snapshots()
	if err != nil {
		return nil, err
	}
	for _, at := range slices.Backward(ends) {
		name := snapshotName(at)
		// An unreadable snapshot is no reason to go offline, because the log has the same information.
		content, err := p.log.Dir().ReadFile(name)
		if err == nil {
			var d *derived
			if d, err = decodeDerived(content); err == nil && d.end == at {
				return d, nil
			}
		}
		p.owner.cfg.Logger.Warn("ignored a damaged producer snapshot",
			"topic", p.name.Topic, "partition", p.name.Partition, "file", name, "error", err)
	}
	return nil, nil
}

// snapshots returns the ends of the stored snapshots, rising.
func (p *Partition) snapshots() ([]kafka.Offset, error) {
	files, err := p.log.Dir().List()
	if err != nil {
		return nil, p.storageError("list the directory", err)
	}
	var ends []kafka.Offset
	for _, f := range files {
		if end, ok := snapshotEnd(f.Name); ok {
			ends = append(ends, end)
		}
	}
	return ends, nil // names sort like their numbers
}

// removeSnapshotsAbove removes snapshots that end above end, durably.
func (p *Partition) removeSnapshotsAbove(end kafka.Offset) error {
	ends, err := p.snapshots()
	if err != nil {
		return err
	}
	removed := false
	for _, at := range ends {
		if at > end {
			if err := p.log.Dir().Remove(snapshotName(at)); err != nil {
				return p.storageError("remove a producer snapshot", err)
			}
			removed = true
		}
	}
	if !removed {
		return nil
	}
	if err := p.log.Dir().SyncDir(); err != nil {
		return p.storageError("remove producer snapshots", err)
	}
	return nil
}

// snapshotEvery is how many bytes of log an open must read at most, because no snapshot covers them. snapshotAtClose is the same
// after an orderly close.
const (
	snapshotEvery   = 64 << 20
	snapshotAtClose = 256 << 10
)

// snapshotAfter is how many bytes of log may follow a snapshot of this size. Snapshots must stay few beside the log.
func (p *Partition) snapshotAfter(size int) int64 {
	return min(snapshotEvery, max(store.RereadMax(p.log.Dir(), snapshotEvery), 32*int64(size)))
}

// dueSnapshot returns nil if no snapshot is due.
func (p *Partition) dueSnapshot() (end kafka.Offset, content []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.shut:
		return 0, nil
	case p.unsaved >= p.snapshotDue:
		end, content = p.takeSnapshot()
	default:
		end, content = p.near.end, p.near.content
	}
	p.near.content = nil
	return end, content
}

// takeSnapshot needs mu.
func (p *Partition) takeSnapshot() (end kafka.Offset, content []byte) {
	content = p.derived.encode()
	p.unsaved = 0
	p.snapshotDue = p.snapshotAfter(len(content))
	return p.derived.end, content
}

// saveSnapshotIfDue needs syncing, so that the log is not truncated meanwhile.
func (p *Partition) saveSnapshotIfDue() {
	end, content := p.dueSnapshot()
	if content == nil {
		return
	}
	if err := p.saveSnapshot(end, content); err != nil {
		// The log does not depend on it. Only the next start takes longer.
		p.owner.cfg.Logger.Warn("cannot write a producer snapshot", "topic", p.name.Topic, "partition", p.name.Partition, "error", err)
	}
}

func (p *Partition) saveSnapshot(end kafka.Offset, content []byte) error {
	if err := p.log.Dir().WriteAtomic(snapshotName(end), content); err != nil {
		return p.storageError("write a producer snapshot", err)
	}
	ends, err := p.snapshots()
	if err != nil {
		return err
	}
	for _, at := range p.outdatedSnapshots(ends) {
		if err := p.log.Dir().Remove(snapshotName(at)); err != nil {
			return p.storageError("remove a producer snapshot", err)
		}
	}
	return nil
}
