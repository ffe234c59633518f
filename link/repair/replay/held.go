package replay

import (
	"context"
	"fmt"
	"hash/maphash"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A repair copies the records that it holds back to a quarantine topic. So they outlive their origin, and the newer records that are the reason.

// heldTopic returns that topic for a debt.
func (r *repairRun) heldTopic(ctx context.Context, d *debt) (kafka.TopicID, error) {
	r.holding <- struct{}{}
	defer func() { <-r.holding }()
	if d.heldIn != nil {
		return d.heldIn.ID, nil
	}
	var topic *meta.Topic
	err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		for _, a := range stored.SetAside(img, r.link.ID) {
			if a.Cause == meta.CauseHeld && !a.Settled && a.Original == d.topic.ID && a.Topic.Partitions >= d.topic.Partitions {
				topic = a.Topic
				return nil, nil
			}
		}
		of := *d.topic
		of.Name = d.Topic
		nowMs := r.Broker.Now().UnixMilli()
		var states *meta.Partitions
		topic, states = quarantine.New(r.Broker, quarantine.Name(img, &of, nowMs), &of, of.Partitions)
		topic.Aside = &meta.Aside{Link: r.link.ID, Name: d.Topic, Original: of.ID, Cause: meta.CauseHeld, AtMs: nowMs, ACLs: stored.ACLsOn(img, d.Topic, nowMs)}
		if d.kind == deletedTopic { // another team may have the name now
			topic.Aside.ACLs = d.aside.ACLs
		}
		return []meta.Change{meta.PutTopic(topic), meta.PutPartitions(states), meta.KeepLink(r.link.ID)}, nil
	})
	if err == nil {
		err = leaders.Begin(ctx, r.Broker, topic.ID, make([]kafka.Offset, topic.Partitions))
	}
	if err != nil {
		return kafka.TopicID{}, err
	}
	d.heldIn = topic
	return topic.ID, nil
}

// hold stores a batch as pending, and then copies its held-back records.
func (p *pieceRun) hold(pending *meta.ReplayBatch, records []batch.Record) error {
	if len(records) == 0 {
		return p.storeOwn(p.mark(), pending)
	}
	id, err := p.repair.heldTopic(p.ctx, p.debt)
	if err != nil {
		return fmt.Errorf("create a topic for held-back records: %w", err)
	}
	log := localLog{p.ctx, p.Broker, kafka.PartitionID{Topic: id, Partition: p.partition}}
	at, err := log.Bounds()
	if err != nil {
		return err
	}
	if pending.HeldIn != id {
		pending.HeldIn = id
		pending.HeldFrom = at.End
	}
	if err := p.storeOwn(p.mark(), pending); err != nil {
		return err
	}
	b, err := build(batch.Spec{BaseOffset: at.End, Codec: p.codec, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, records)
	if err == nil {
		_, err = log.ask(logAsked{Batch: b, From: &at.End})
	}
	if err != nil {
		return fmt.Errorf("keep the held-back records: %w", err)
	}
	return p.countHeld(id, b.NextOffset())
}

func (p *pieceRun) countHeld(topic kafka.TopicID, end kafka.Offset) error {
	return aside.Update(p.ctx, p.Broker, p.repair.link.ID, topic, func(_ *meta.Image, a *stored.Aside) {
		a.Tails = append(stored.WithoutTail(a.Tails, p.partition), meta.Tail{Partition: p.partition, End: end, Records: int64(end), Saved: true})
	})
}

// readHeld finds the records that an interrupted request has held back already.
func (p *pieceRun) readHeld() error {
	pending := p.stored.Pending
	if pending == nil || p.Broker.Metadata.Image().Topics[pending.HeldIn] == nil {
		return nil
	}
	log, err := p.local(pending.HeldIn)
	if err != nil {
		return err
	}
	defer log.Close()
	if log.High < log.End {
		return errRaced
	}
	p.heldBefore = map[uint64]int{}
	if err := log.countContents(pending.HeldFrom, p.heldBefore); err != nil || !p.writes() {
		return err
	}
	return p.countHeld(pending.HeldIn, log.High)
}

// contentsMax is more than the records of a batch.
const contentsMax = batchBytes

func (r *reader) countContents(from kafka.Offset, counts map[uint64]int) error {
	rest := r.committed(from, min(r.High, from+contentsMax))
	return rest.Batches(func(b batch.Batch) (bool, error) {
		return true, rest.Records(b, func(record batch.Record) { counts[contentOf(record)]++ })
	})
}

func (p *pieceRun) wasHeld(record batch.Record) bool {
	for _, counts := range []map[uint64]int{p.heldBefore, p.heldEarlier} {
		if len(counts) > 0 && counts[contentOf(record)] > 0 {
			counts[contentOf(record)]--
			return true
		}
	}
	return false
}

func contentOf(r batch.Record) uint64 {
	return maphash.Comparable(keySeed, [3]uint64{hashOf(r.Key), hashOf(r.Value), uint64(r.Timestamp)})
}
