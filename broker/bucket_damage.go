package broker

import (
	"context"

	"github.com/hawserio/hawser/broker/damage"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store/object"
)

func (b *Broker) openDamage(context.Context) error {
	st, inBucket := b.store.(*object.Store)
	if !inBucket {
		return nil
	}
	b.damage = damage.New(damage.Env{Store: st, Partitions: b.owner, CaughtUp: b.links.CaughtUp, Logger: b.log,
		Reopen: func(id kafka.PartitionID, do func()) {
			b.leaves([]kafka.PartitionID{id})
			do()
			if b.owner.Get(id) != nil {
				b.leads([]kafka.PartitionID{id})
			}
		}})
	return nil
}

// watchDamage reports and repairs the damaged objects of a bucket. A repair involves all coordinators, so it waits for that of the links.
func (b *Broker) watchDamage(context.Context) error {
	if b.damage != nil {
		b.background(b.damage.Run)
	}
	return nil
}
