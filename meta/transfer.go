package meta

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// migrationKey exists in an external etcd while a cluster is being moved into it. It lies beside what the image is made of.
const migrationKey = "/hawser/migration"

// Migration says which cluster is being moved into an external etcd, and where its records go.
type Migration struct {
	Cluster string `json:"cluster"`
	Store   string `json:"store"`
	// Recovery says that the records come from the bucket.
	Recovery bool `json:"recovery,omitempty"`
}

// Transfer reads or writes all records of a metadata store without being its broker. Package migrate uses it.
type Transfer struct{ m *Meta }

// OpenTransfer opens a metadata store, embedded or external. In an external etcd it registers, so that no broker starts meanwhile.
func OpenTransfer(ctx context.Context, cfg Config) (*Transfer, error) {
	m, err := prepare(cfg)
	if err != nil {
		return nil, fmt.Errorf("open metadata: %w", err)
	}
	m.transfer = true
	if err := m.reach(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("open metadata: %w", err), m.Close())
	}
	return &Transfer{m}, nil
}

// CopyEmbedded copies the files of a stopped embedded etcd, so that they can be opened without changing them.
func CopyEmbedded(from, to string) error {
	if _, err := os.Stat(filesIn(from).wal); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s holds no metadata. Name the data directory of a broker that does not use an external etcd", from)
	}
	key, err := readKey(from)
	if err == nil && key == nil {
		err = fmt.Errorf("%s is missing in %s. Put back a copy of it", keyFile, from)
	}
	if err == nil {
		err = os.CopyFS(to, os.DirFS(from))
	}
	if err == nil {
		err = os.Chmod(filepath.Join(to, keyFile), 0o600)
	}
	if err != nil {
		return fmt.Errorf("copy the metadata: %w", err)
	}
	return nil
}

// Close lets go of the store, and of its registration.
func (t *Transfer) Close() error { return t.m.Close() }

// Ledger is where the journal of a bucket is kept.
func (t *Transfer) Ledger() *Ledger { return t.m.Ledger() }

// Epoch is higher than that of every broker that used the store before.
func (t *Transfer) Epoch() int64 { return t.m.Life() }

// Cluster is the id of the cluster that the store belongs to, "" if there is none.
func (t *Transfer) Cluster(ctx context.Context) (string, error) {
	r, _, err := t.m.readCluster(ctx)
	if err != nil {
		return "", err
	}
	return r.ID, nil
}

// Image reads all records, and checks that this version understands them and that the key file opens their secrets.
func (t *Transfer) Image(ctx context.Context) (*Image, error) {
	r, _, err := t.m.readCluster(ctx)
	if err != nil {
		return nil, err
	}
	if r.ID == "" {
		return nil, errors.New("the metadata is empty")
	}
	if _, err := t.m.openKey(r.ID, r.KeyID); err != nil {
		return nil, err
	}
	records, err := t.m.readAll(ctx)
	if err != nil {
		return nil, err
	}
	return imageOfCopy(newSchema(t.m.sealer), records)
}

// Begun is the migration that has not finished, nil if there is none.
func (t *Transfer) Begun(ctx context.Context) (*Migration, error) { return t.m.begunMigration(ctx) }

func (m *Meta) begunMigration(ctx context.Context) (*Migration, error) {
	resp, err := m.client.Get(ctx, migrationKey)
	if err != nil {
		return nil, fmt.Errorf("look for a migration: %w", m.storeError(err))
	}
	if len(resp.Kvs) == 0 {
		return nil, nil
	}
	begun := new(Migration)
	if err := json.Unmarshal(resp.Kvs[0].Value, begun); err != nil {
		return nil, fmt.Errorf("read %s: %w", migrationKey, err)
	}
	return begun, nil
}

// refuseUnfinished keeps a broker from a cluster of which only a part has arrived.
func (m *Meta) refuseUnfinished(ctx context.Context) error {
	begun, err := m.begunMigration(ctx)
	if err != nil || begun == nil {
		return err
	}
	if begun.Recovery {
		return fmt.Errorf("the recovery of cluster %s from %s has not finished. Run the same command again", begun.Cluster, begun.Store)
	}
	return fmt.Errorf("the migration of cluster %s to %s has not finished. Run the same 'hawser migrate' command again. It continues where it stopped",
		begun.Cluster, begun.Store)
}

// Begin notes that a migration has begun, and removes what an abandoned one has left in the external etcd.
func (t *Transfer) Begin(ctx context.Context, begun Migration) error {
	value, err := json.Marshal(begun)
	if err != nil {
		return err
	}
	_, err = t.m.client.Txn(ctx).Then(
		clientv3.OpDelete(prefix, clientv3.WithPrefix()),
		clientv3.OpDelete(ledgerPrefix, clientv3.WithPrefix()),
		clientv3.OpDelete(ledgerNote, clientv3.WithPrefix()),
		clientv3.OpDelete(lastSeen, clientv3.WithPrefix()),
		clientv3.OpDelete(claimsPrefix, clientv3.WithPrefix()),
		clientv3.OpDelete(backupKey, clientv3.WithPrefix()),
		clientv3.OpPut(migrationKey, string(value)),
	).Commit()
	if err != nil {
		return fmt.Errorf("begin the migration: %w", t.m.storeError(err))
	}
	return nil
}

// CopyTo replaces the records of another store by those of this one, checks that they have arrived, and ends the migration. The cluster's
// own record comes last: without it no broker takes the store for a cluster.
func (t *Transfer) CopyTo(ctx context.Context, to *Transfer) error {
	cluster, err := t.Cluster(ctx)
	if err != nil {
		return err
	}
	records, err := t.m.readAll(ctx)
	if err != nil {
		return err
	}
	self := records[clusterKey.path()]
	delete(records, clusterKey.path())
	for path, value := range records {
		if records[path], err = to.m.repack(path, value); err != nil {
			return fmt.Errorf("copy %s: %w", path, err)
		}
	}
	if _, err := to.m.client.Delete(ctx, prefix, clientv3.WithPrefix()); err != nil {
		return fmt.Errorf("write the metadata: %w", to.m.storeError(err))
	}
	if err := to.m.writeAll(ctx, records); err != nil {
		return err
	}
	found, err := to.m.readAll(ctx)
	if err != nil {
		return err
	}
	for path, value := range records {
		if !bytes.Equal(found[path], value) {
			return fmt.Errorf("the copy of the metadata differs at %s. Run the migration again", path)
		}
	}
	if err := to.m.takeKey(t.m.cfg.Dir, cluster); err != nil {
		return err
	}
	_, err = to.m.client.Txn(ctx).Then(clientv3.OpPut(clusterKey.path(), string(self)), clientv3.OpDelete(migrationKey)).Commit()
	if err != nil {
		return fmt.Errorf("end the migration: %w", to.m.storeError(err))
	}
	return nil
}

// takeKey copies the key file of another store to where this one has its own.
func (m *Meta) takeKey(from, cluster string) error {
	key, err := readKey(from)
	if err != nil {
		return err
	}
	have, err := readKey(m.cfg.Dir)
	switch {
	case err != nil:
		return err
	case m.cfg.KeyCopy != nil:
		err = m.cfg.KeyCopy.Save(cluster, hex.EncodeToString(key))
	case have == nil:
		err = writeKey(m.cfg.Dir, key)
	case !bytes.Equal(have, key):
		err = fmt.Errorf("%s holds another key", m.cfg.Dir)
	}
	if err != nil {
		return fmt.Errorf("copy %s: %w", keyFile, err)
	}
	return nil
}

// repack gives a record the form that this store wants: compressed only where an external etcd would refuse it, and without leaders where there
// is one broker.
func (m *Meta) repack(path string, value []byte) ([]byte, error) {
	at := bytes.Index(value, []byte(envelopeMid)) + len(envelopeMid)
	if at < len(envelopeMid) || len(value) <= at {
		return nil, errNoRecord
	}
	body, err := unpack(value[at : len(value)-1])
	if err == nil && m.embedded != nil && strings.HasPrefix(path, prefix+kindPartitions+"/") {
		body, err = withoutLeaders(body)
	}
	if err != nil {
		return nil, err
	}
	value = append(slices.Concat(value[:at], body), envelopeTail)
	if m.embedded == nil && len(value) > txnBytes {
		return pack(value)
	}
	return value, nil
}

// withoutLeaders forgets which brokers had the partitions.
func withoutLeaders(body []byte) ([]byte, error) {
	var states Partitions
	if err := unmarshal(body, &states); err != nil {
		return nil, err
	}
	for i := range states.List {
		states.List[i].Leader, states.List[i].Life = 0, 0
	}
	return json.Marshal(&states)
}

// readAll reads all records as they are stored.
func (m *Meta) readAll(ctx context.Context) (map[string][]byte, error) { return m.readAllAt(ctx, 0) }

// readAllAt is readAll at a revision, or at the newest ones if it is 0.
func (m *Meta) readAllAt(ctx context.Context, revision int64) (map[string][]byte, error) {
	list, _, err := m.readRecords(ctx, prefix, revision)
	return valuesOf(list), err
}

// writeAll writes records in transactions of a size that every etcd accepts.
func (m *Meta) writeAll(ctx context.Context, records map[string][]byte) error {
	var writes []clientv3.Op
	size := 0
	flush := func() error {
		if len(writes) == 0 {
			return nil
		}
		if _, err := m.client.Txn(ctx).Then(writes...).Commit(); err != nil {
			return fmt.Errorf("write the metadata: %w", m.storeError(err))
		}
		writes, size = nil, 0
		return nil
	}
	for path, value := range records {
		if size+len(value) > txnBytes || len(writes) == maxChanges {
			if err := flush(); err != nil {
				return err
			}
		}
		writes = append(writes, clientv3.OpPut(path, string(value)))
		size += len(value)
	}
	return flush()
}
