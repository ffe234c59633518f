package meta

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/kafka"
)

// clusterRecord is the stored form of Cluster.
type clusterRecord struct {
	Cluster
	KeyID string `json:"key_id"` // of the key that encrypts secrets
}

const clusterVersion = 1

var clusterKey = recordKey{kindCluster, clusterSelf}

// identify reads the identity of this cluster, or creates it if the store is new. It also reads or creates the key file.
func (m *Meta) identify(ctx context.Context) error {
	for range maxAttempts {
		now, rev, err := m.readCluster(ctx)
		if err != nil {
			return err
		}
		next, err := m.decideCluster(now)
		if err != nil {
			return err
		}
		if next == *now && rev != 0 {
			return nil
		}
		value, err := wrap(clusterVersion, next)
		if err != nil {
			return err
		}
		mark, err := m.markCopy(ctx, now)
		if err != nil {
			return err
		}
		path := clusterKey.path()
		resp, err := m.client.Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(path), "=", rev)).
			Then(append(mark, clientv3.OpPut(path, string(value)))...).Commit()
		if err != nil {
			return fmt.Errorf("store cluster identity: %w", m.storeError(err))
		}
		if resp.Succeeded {
			// The identity is now decided, and only read from here on.
			m.cfg.NewIdentity, m.cfg.ForgetSecrets = false, false
			return nil
		}
	}
	return fmt.Errorf("store cluster identity: %w", ErrConflict)
}

func (m *Meta) readCluster(ctx context.Context) (*clusterRecord, int64, error) {
	resp, err := m.client.Get(ctx, clusterKey.path())
	if err != nil {
		return nil, 0, fmt.Errorf("read cluster identity: %w", err)
	}
	if len(resp.Kvs) == 0 {
		return new(clusterRecord), 0, nil
	}
	r, err := decodeCluster(resp.Kvs[0].Value)
	return r, resp.Kvs[0].ModRevision, err
}

func decodeCluster(value []byte) (*clusterRecord, error) {
	r := new(clusterRecord)
	body, err := unwrap(value, clusterVersion)
	if err == nil {
		err = unmarshal(body, r)
	}
	if err != nil {
		return nil, fmt.Errorf("read cluster identity: %w", err)
	}
	return r, nil
}

func (m *Meta) decideCluster(now *clusterRecord) (clusterRecord, error) {
	next := *now
	wanted := m.cfg.ClusterID
	if now.ID == "" && m.cfg.MayBegin != nil {
		if err := m.cfg.MayBegin(); err != nil {
			return next, err
		}
	}
	switch {
	case now.ID == "" && wanted == "":
		next.ID = kafka.NewTopicID().String()
	case now.ID == "":
		next.ID = wanted
	case wanted != "" && wanted != now.ID:
		return next, fmt.Errorf("hawser.cluster.id is %q, but this metadata belongs to cluster %q. Remove hawser.cluster.id, or use another directory",
			wanted, now.ID)
	}
	if now.ID == "" || m.cfg.NewIdentity {
		next.Incarnation = kafka.NewTopicID().String()
		next.ProducerPrefix = drawPrefix(now.ProducerPrefix)
	}
	var err error
	next.KeyID, err = m.openKey(next.ID, now.KeyID)
	return next, err
}

// openKey creates the sealer. known is the id of the cluster's key, or "" for a new cluster.
func (m *Meta) openKey(cluster, known string) (string, error) {
	key, err := readKey(m.cfg.Dir)
	if key == nil && err == nil && known != "" && m.cfg.KeyCopy != nil {
		key, err = m.fetchKey(cluster)
	}
	if err != nil {
		return "", err
	}
	if key == nil {
		if known != "" && !m.cfg.ForgetSecrets {
			return "", fmt.Errorf("%s is missing in %s. It encrypts stored secrets. Copy it from another broker of the cluster "+
				"or from a backup. Or start once with --forget-secrets, and then set the passwords of the links again", keyFile, m.cfg.Dir)
		}
		if key, err = makeKey(m.cfg.Dir); err != nil {
			return "", err
		}
	}
	if m.sealer, err = newSealer(key, m.log); err != nil {
		return "", err
	}
	m.sealer.forget = m.cfg.ForgetSecrets
	if known != "" && known != m.sealer.keyID && !m.cfg.ForgetSecrets {
		return "", fmt.Errorf("%s in %s is not the key of this cluster. Copy the key from another broker of the cluster "+
			"or from a backup. Or start once with --forget-secrets, and then set the passwords of the links again", keyFile, m.cfg.Dir)
	}
	// Only after the check, because the copy may be the last one of the right key.
	if m.cfg.KeyCopy != nil {
		if err := m.cfg.KeyCopy.Save(cluster, hex.EncodeToString(key)); err != nil {
			return "", fmt.Errorf("keep a copy of %s: %w", keyFile, err)
		}
	}
	return m.sealer.keyID, nil
}

// drawPrefix returns 31 random bits that differ from the previous ones. They are never 0, which is the prefix of Kafka's own
// producer ids.
func drawPrefix(before uint32) uint32 {
	for {
		var b [4]byte
		if _, err := rand.Read(b[:]); err != nil {
			panic("BUG: the system's randomness failed: " + err.Error())
		}
		if p := binary.BigEndian.Uint32(b[:]) >> 1; p != 0 && p != before {
			return p
		}
	}
}

// producersRecord counts the producer ids that were assigned with one prefix.
type producersRecord struct {
	Next int64 `json:"next"` // the lower half of the next id
}

const producersVersion = 1

// producerIDsPerPrefix is the number of ids with one prefix, which are in the lower half of an id.
const producerIDsPerPrefix = int64(1) << 32

// ProducerIDs reserves n producer ids with this cluster's prefix and returns the first one. No id is assigned twice, even after a
// crash.
func (m *Meta) ProducerIDs(ctx context.Context, n int64) (kafka.ProducerID, error) {
	if n < 1 || n > 1<<20 {
		return 0, fmt.Errorf("draw producer ids: %d at once is not between 1 and %d", n, 1<<20)
	}
	var first int64
	isFirstDraw := !m.hasDrawnProducers.Load()
	err := m.moveProducers(ctx, func(next int64) int64 {
		first = next
		if isFirstDraw {
			first += skippedAtStart(next)
		}
		return first + n
	})
	if err != nil {
		return 0, fmt.Errorf("draw producer ids: %w", err)
	}
	m.hasDrawnProducers.Store(true)
	return kafka.ProducerID(int64(m.Image().Cluster.ProducerPrefix)<<32 | first), nil
}

// skippedAtStart returns how many ids a process leaves out before its first ones. Its metadata may be a snapshot, whose counter lacks the ids of
// producers that still run. A new producer with such an id would lose its records as duplicates. The number is random, because each start of that
// snapshot needs other ids. It is a share of the ids that are left, up to a million, so no series of restarts uses them up.
func skippedAtStart(next int64) int64 {
	const share = 8192
	least := (producerIDsPerPrefix - next) / share
	return least + mathrand.Int64N(least+1)
}

// RaiseProducerIDs ensures that ids up to seen are never assigned. seen is the highest id with this cluster's prefix in a local log
// (rule P3). Ids with another prefix have no effect.
func (m *Meta) RaiseProducerIDs(ctx context.Context, seen kafka.ProducerID) error {
	if seen < 0 || uint32(seen>>32) != m.Image().Cluster.ProducerPrefix {
		return nil
	}
	low := int64(seen) & (producerIDsPerPrefix - 1)
	if err := m.moveProducers(ctx, func(next int64) int64 { return max(next, low+1) }); err != nil {
		return fmt.Errorf("raise producer ids: %w", err)
	}
	return nil
}

// moveProducers increases the counter of the prefix. If a response is lost, it starts again from the stored counter, so ids can be
// skipped but not repeated.
func (m *Meta) moveProducers(ctx context.Context, move func(next int64) int64) error {
	path := recordKey{kindProducers, strconv.FormatUint(uint64(m.Image().Cluster.ProducerPrefix), 10)}.path()
	turnstile := turnstile{m: m}
	if err := turnstile.enter(ctx, 1); err != nil {
		return err
	}
	defer turnstile.leave()
	var last error
	for attempt := range maxAttempts {
		var done bool
		done, last = m.moveOnce(ctx, path, move)
		if done || errors.Is(last, errRefused) {
			return last
		}
		if err := m.pause(ctx, attempt); err != nil {
			return errors.Join(last, err)
		}
	}
	if last == nil {
		last = ErrConflict
	}
	return last
}

func (m *Meta) moveOnce(ctx context.Context, path string, move func(int64) int64) (done bool, err error) {
	if err := m.Err(); err != nil {
		return false, err
	}
	if m.memory != nil {
		next := m.memory.producers.Load()
		return m.memory.producers.CompareAndSwap(next, move(next)), nil
	}
	resp, err := m.client.Get(ctx, path)
	if err != nil {
		return false, m.storeError(err)
	}
	var r producersRecord
	var rev int64
	if len(resp.Kvs) > 0 {
		body, err := unwrap(resp.Kvs[0].Value, producersVersion)
		if err == nil {
			err = unmarshal(body, &r)
		}
		if err != nil {
			return false, fmt.Errorf("%w: %w", errRefused, err)
		}
		rev = resp.Kvs[0].ModRevision
	}
	next := move(r.Next)
	if next == r.Next && rev != 0 {
		return true, nil
	}
	if next > producerIDsPerPrefix {
		return false, fmt.Errorf("%w: all producer ids of this cluster are used. Restart once with --from-copy", errRefused)
	}
	r.Next = next
	value, err := wrap(producersVersion, r)
	if err != nil {
		return false, err
	}
	txn, err := m.client.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(path), "=", rev)).
		Then(clientv3.OpPut(path, string(value))).Commit()
	if err != nil {
		return false, m.storeError(err)
	}
	return txn.Succeeded, nil
}
