package meta

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Backing stores the records outside this machine, for one broker at a time. The embedded etcd is then only a cache of it.
type Backing interface {
	// Records returns all records.
	Records() map[string][]byte
	// Take stops the previous broker from writing. It returns a number that is higher than those of all earlier brokers.
	Take(ctx context.Context) (life int64, err error)
	// Append durably stores all changes or none. A nil value deletes a record. An error is final.
	Append(ctx context.Context, changes map[string][]byte) error
	// Confirm returns nil if no other broker has begun to take over.
	Confirm(ctx context.Context) error
	// Run does background work until ctx ends or another broker takes over.
	Run(ctx context.Context) error
}

// appendBytes is the size in bytes at which no more transactions are added to one Append.
const appendBytes = 4 << 20

// backed copies each revision of the embedded etcd to the backing. No response and no image shows a revision before it is there.
type backed struct {
	m    *Meta
	life int64
	stop context.CancelFunc

	mu      sync.Mutex    // guards the following fields
	durable int64         // the last revision in the backing
	moved   chan struct{} // closed and replaced when durable changes
}

// Life is the number of this run of the broker. Later runs have higher numbers. It is 0 if the metadata is on the broker's disk.
func (m *Meta) Life() int64 {
	switch {
	case m.backed != nil:
		return m.backed.life
	case m.registration != nil:
		return m.registration.epoch
	}
	return 0
}

// reachBacking starts an empty embedded etcd and fills it from the backing.
func (m *Meta) reachBacking(ctx context.Context) error {
	if err := errors.Join(os.RemoveAll(m.cfg.Dir), os.MkdirAll(m.cfg.Dir, 0o700)); err != nil {
		return fmt.Errorf("empty the cache of the metadata: %w", err)
	}
	// Check first, so that a start with wrong configs does not stop a running broker.
	records := m.cfg.Backing.Records()
	if err := m.checkBacking(records); err != nil {
		return err
	}
	key := &lockedKey{m: m}
	if err := key.unlock(records[lockedKeyPath]); err != nil {
		return err
	}
	m.cfg.KeyCopy, m.cfg.UnsafeNoFsync = key, true
	var err error
	if m.embedded, err = startEmbedded(ctx, m.cfg); err != nil {
		return err
	}
	m.client = m.embedded.client
	if m.transfer && records[clusterKey.path()] != nil {
		return m.writeAll(ctx, records) // a migration only reads a complete cluster
	}
	life, err := m.cfg.Backing.Take(ctx)
	if err != nil {
		return err
	}
	records = m.cfg.Backing.Records()
	if err := key.unlock(records[lockedKeyPath]); err != nil {
		return err
	}
	if err := m.writeAll(ctx, records); err != nil {
		return err
	}
	m.startBacked(life)
	return nil
}

// checkBacking returns why this broker cannot start with these records.
func (m *Meta) checkBacking(records map[string][]byte) error {
	if records[migrationKey] != nil && !m.transfer {
		return errors.New("the migration into the bucket has not finished. Run the same 'hawser migrate' command again. It continues where it stopped")
	}
	value := records[clusterKey.path()]
	if value == nil {
		return nil
	}
	r, err := decodeCluster(value)
	if err == nil && m.cfg.ClusterID != "" && m.cfg.ClusterID != r.ID {
		return fmt.Errorf("hawser.cluster.id is %q, but the bucket belongs to cluster %q. Remove hawser.cluster.id, or use another prefix",
			m.cfg.ClusterID, r.ID)
	}
	return err
}

func (m *Meta) startBacked(life int64) {
	ctx, stop := context.WithCancel(context.Background())
	b := &backed{m: m, life: life, stop: stop, durable: m.embedded.server.Server.KV().Rev(), moved: make(chan struct{})}
	m.backed, m.client.KV = b, newBackedKV(b)
	changes := m.client.Watch(ctx, "/", clientv3.WithPrefix(), clientv3.WithRev(b.durable+1))
	m.tasks.Go(func() { m.fail(b.copyChanges(ctx, changes)); stop() })
	m.tasks.Go(func() { m.fail(m.cfg.Backing.Run(ctx)); stop() })
}

// copyChanges appends revisions in order. Those that arrive during an upload share the next one.
func (b *backed) copyChanges(ctx context.Context, watch clientv3.WatchChan) error {
	for {
		changes, revision, err := nextChanges(watch, b.m.embedded.server.Server.KV().Rev())
		if err != nil {
			return fmt.Errorf("copy the metadata to the bucket: %w", err)
		}
		if err := b.m.cfg.Backing.Append(ctx, changes); err != nil {
			return err
		}
		b.mu.Lock()
		close(b.moved)
		b.durable, b.moved = revision, make(chan struct{})
		b.mu.Unlock()
	}
}

// nextChanges waits for a change, and combines it with those up to a revision that already exists. etcd never splits a transaction over
// responses.
func nextChanges(watch clientv3.WatchChan, upTo int64) (changes map[string][]byte, revision int64, err error) {
	changes = map[string][]byte{}
	size := 0
	for resp := range watch {
		if err := resp.Err(); err != nil {
			return nil, 0, err
		}
		for _, ev := range resp.Events {
			var value []byte
			if ev.Type == mvccpb.PUT {
				value = append([]byte{}, ev.Kv.Value...) // not nil, even if it is empty
			}
			changes[string(ev.Kv.Key)], revision = value, ev.Kv.ModRevision
			size += len(ev.Kv.Key) + len(value)
		}
		if revision >= upTo || size >= appendBytes {
			return changes, revision, nil
		}
	}
	return nil, 0, errWatchEnded
}

// await waits until a revision is in the backing. Once the store has stopped, it always fails.
func (b *backed) await(ctx context.Context, revision int64) error {
	for {
		b.mu.Lock()
		durable, moved := b.durable, b.moved
		b.mu.Unlock()
		if err := b.m.Err(); err != nil || durable >= revision {
			return err
		}
		select {
		case <-moved:
		case <-b.m.stopped:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
