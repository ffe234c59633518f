package meta

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// loadUpgraded is load for the start of a broker. It first brings metadata of any earlier level to PreviousLevel. It stores, in this order:
//
//  1. A backup of all records.
//  2. The level, so that no broker starts that could write an old form again.
//  3. The records that have an old form, one in each transaction.
//
// Each start repeats what is left, so a crash loses nothing. Brokers of the previous release can run meanwhile, because they read both forms.
func (m *Meta) loadUpgraded(ctx context.Context, isNew bool) (*Image, error) {
	for range m.attempts(1) {
		list, revision, err := m.readRecords(ctx, prefix, 0)
		if err != nil {
			return nil, err
		}
		changed, err := upgrade(valuesOf(list))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errUnreadable, err)
		}
		level, err := m.readLevel(ctx)
		if err != nil {
			return nil, err
		}
		if level >= PreviousLevel && len(changed) == 0 {
			img, err := m.imageOf(list, revision)
			if err != nil {
				return nil, err
			}
			return img, m.expireBackup(ctx)
		}
		if !isNew {
			if err := m.backUp(ctx, list, revision, level); err != nil {
				return nil, fmt.Errorf("back up the metadata before its upgrade: %w", err)
			}
		}
		if err := m.storeUpgrade(ctx, list, changed); err != nil {
			return nil, fmt.Errorf("upgrade the metadata: %w", err)
		}
	}
	return nil, fmt.Errorf("upgrade the metadata: %w", ErrConflict)
}

// storeUpgrade stops without an error at a record that another broker has changed meanwhile. The caller then reads the records again.
func (m *Meta) storeUpgrade(ctx context.Context, list []record, changed map[string][]byte) error {
	if older, err := m.raiseLevel(ctx, PreviousLevel); older != nil || err != nil {
		return cmp.Or(err, cannotJoin(older))
	}
	// Topics sort after the other kinds. They go first here, so that a quarantine topic describes itself before its mirror topic forgets it.
	for _, r := range slices.Backward(list) {
		if changed[r.key] == nil {
			continue
		}
		value, err := m.repack(r.key, changed[r.key])
		if err != nil {
			return err
		}
		answer, err := m.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(r.key), "=", r.revision)).
			Then(clientv3.OpPut(r.key, string(value))).Commit()
		if err != nil {
			return m.storeError(err)
		}
		if !answer.Succeeded {
			return nil
		}
	}
	return nil
}
