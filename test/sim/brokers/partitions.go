package brokers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

const logName = "records"

// paddingBytes makes a write large enough to use up the budget of etcd.
const paddingBytes = 9 << 10

// openLog is an open partition.
type openLog struct {
	dir     store.Dir
	records string // also those that are not committed
}

// openTopic opens the partitions that the process holds according to its image.
func (p *process) openTopic(_ context.Context, topic kafka.TopicID) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range p.records.partitions() {
		if id.Topic != topic || p.open[id] != nil || !p.records.entry(id).HeldBy(p.life) {
			continue
		}
		dir, err := p.store.NewDir(id)
		if err != nil {
			return err
		}
		if p.store.Err() != nil || p.alive.Err() != nil {
			return errNetwork
		}
		records, err := dir.ReadFile(logName)
		if err != nil && !errors.Is(err, store.ErrNotExist) {
			return err
		}
		p.open[id] = &openLog{dir, string(records)}
		p.checkOpened(id, string(records))
	}
	return nil
}

func (p *process) closeDeleted(_ context.Context, _, now *meta.Image) {
	p.Forget(slices.DeleteFunc(p.Opened(), func(id kafka.PartitionID) bool { return now.Topics[id.Topic] != nil }))
}

func (p *process) Opened() (ids []kafka.PartitionID) {
	p.locked(func() { ids = slices.Collect(maps.Keys(p.open)) })
	return ids
}

// Release leaves it to HandOver to wait for the last records.
func (p *process) Release(ids []kafka.PartitionID) ([]kafka.PartitionID, error) {
	p.Forget(ids)
	return ids, nil
}

func (p *process) Forget(ids []kafka.PartitionID) {
	for _, id := range ids {
		p.locked(func() { delete(p.open, id) })
	}
}

func (p *process) Withhold(id kafka.PartitionID, why error) {
	p.locked(func() { p.fail("%v leads %s, but %v", p, name(id), why) })
}

// produce writes to all open partitions. It ignores the lease, because a broker can be paused right after it has checked that.
func (p *process) produce() {
	dice := p.dice(p.life, "producer")
	for n := 0; backoff.Sleep(p.alive, upTo(dice, 2*time.Second)) && p.runs(dice); n++ {
		p.mu.Lock()
		for i, id := range p.records.partitions() {
			log := p.open[id]
			if log == nil {
				continue
			}
			if err := log.append(fmt.Sprintf("%d.%d ", p.life, n)); err != nil {
				if p.store.Err() == nil {
					p.fail("%v cannot write to the open partition %s: %v", p, name(id), err)
				}
				continue
			}
			records := log.records
			p.tasks.Go(func() {
				time.Sleep(time.Nanosecond) // until all partitions have their records
				if p.settle(log.dir, i) == nil {
					p.locked(func() { p.checkAcked(id, records) })
				}
			})
		}
		p.mu.Unlock()
	}
}

// settle waits until the records of the i-th partition are durable.
func (p *process) settle(dir store.Dir, i int) error {
	if p.fast == nil {
		return dir.Settle()
	}
	time.Sleep(time.Duration(i) * 11 * time.Nanosecond) // otherwise, a race would decide which partitions share a note
	if err := errors.Join(dir.WriteAtomic("padding", make([]byte, paddingBytes)), dir.Remove("padding")); err != nil {
		return err
	}
	return dir.(store.Quick).SettleQuickly(nil)
}

// append keeps the file in the journal's entries. The tests of store/object cover merges and the deletion of objects.
func (l *openLog) append(record string) error {
	l.records += record
	return l.dir.WriteAtomic(logName, []byte(l.records))
}
