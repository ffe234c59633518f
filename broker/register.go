package broker

import (
	"errors"
	"fmt"

	"github.com/hawserio/hawser/meta"
)

// watchRegistration stops the broker if another one has replaced it in the external etcd while this one could not reach etcd.
func (b *Broker) watchRegistration() {
	r := b.meta.Registration()
	if r == nil {
		return // only this process uses the embedded etcd
	}
	go func() {
		if err, lost := <-r.Lost(); lost {
			b.failed <- fmt.Errorf("stop this broker: %w", err)
		}
	}()
}

// watchMetadata stops the broker if its metadata store has stopped. It would otherwise go on with old ACLs, users and leaders.
func (b *Broker) watchMetadata() {
	if b.bucketMeta != nil {
		return // openBucket reports it, after it has stopped all writes
	}
	go func() {
		<-b.meta.Failed()
		if err := b.meta.Err(); !errors.Is(err, meta.ErrClosed) {
			b.failed <- fmt.Errorf("stop this broker: %w", err)
		}
	}()
}
