package partition

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// Shelve closes the partitions of a deleted topic and keeps their directories, so that Open finds them again. It can be repeated.
func (o *Owner) Shelve(topic kafka.TopicID) error {
	defer o.changing(topic)()
	list := o.all(map[kafka.TopicID]bool{topic: true})
	o.mu.Lock()
	delete(o.sizes, topic)
	for _, p := range list {
		o.takeOut(p.id)
	}
	o.mu.Unlock()
	return o.inParallel(list, func(p *Partition) error { return p.close(errDeleted(topic)) })
}

func errDeleted(topic kafka.TopicID) error {
	return kafka.Errorf(kafka.UnknownTopicOrPartition, "The topic with id %s was deleted.", topic)
}

// abortInterrupted aborts the transactions that were open when the topic was deleted. Coordinators write no markers to a deleted topic, so
// consumers of committed records would wait for ever. It needs mu.
func (p *Partition) abortInterrupted(entry meta.Partition) error {
	end := p.end()
	for _, o := range slices.Clone(p.derived.open) {
		if p.log.EpochAt(max(o.start, p.log.StartOffset())) >= entry.Undeleted {
			continue
		}
		if err := p.endOpen(o.id, batch.Abort, entry, p.now()); err != nil {
			return p.storageError("write the ABORT markers", err)
		}
	}
	if p.end() == end {
		return nil
	}
	if _, err := p.log.Sync(); err != nil {
		return p.storageError("sync the ABORT markers", err)
	}
	return nil
}
