package meta

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Before an upgrade changes the metadata, this file copies the records to keys beside the image. So the backup is as durable and as private as
// the metadata itself, in every storage mode, and each broker of a cluster can put it back.

const (
	// backupKey has a backupHead once the backup is complete. Its parts have keys that begin with backupKey.
	backupKey = "/hawser/before-upgrade"
	// backupTime is how long a backup is kept at least. The first start after that deletes it.
	backupTime = 7 * 24 * time.Hour
	wayBack    = "To go back to a version before " + previousRelease + ", stop all brokers, run this version's 'hawser serve' once with its usual " +
		"flags and --undo-upgrade, and start the old version"
)

// ErrUpgradeUndone is how Open ends with Config.UndoUpgrade, because this version must not use the records that it has put back.
var ErrUpgradeUndone = errors.New("the metadata is as it was before the upgrade")

// backupHead describes a complete backup.
type backupHead struct {
	Revision int64 `json:"revision"`
	Level    int   `json:"level"`
	AtMs     int64 `json:"at_ms"`
}

// parts returns the prefix of the backup's parts. It has the revision, so brokers that start at the same time do not mix their backups.
func (h backupHead) parts() string { return fmt.Sprintf("%s/%d/", backupKey, h.Revision) }

// backUp stores the records, unless an interrupted upgrade or another broker has stored a backup.
func (m *Meta) backUp(ctx context.Context, list []record, revision int64, level int) error {
	if head, err := m.readBackupHead(ctx); head != nil || err != nil {
		return err
	}
	var packed bytes.Buffer
	z, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed) // the level is valid
	if err := errors.Join(json.NewEncoder(z).Encode(valuesOf(list)), z.Close()); err != nil {
		return err
	}
	head, parts := backupHead{revision, level, time.Now().UnixMilli()}, map[string][]byte{}
	for part := range slices.Chunk(packed.Bytes(), txnBytes) {
		parts[fmt.Sprintf("%s%06d", head.parts(), len(parts))] = part
	}
	text, err := json.Marshal(head)
	if err = cmp.Or(err, m.writeAll(ctx, parts)); err != nil {
		return err
	}
	_, err = m.client.Txn(ctx).If(clientv3.Compare(clientv3.Version(backupKey), "=", 0)).Then(clientv3.OpPut(backupKey, string(text))).Commit()
	if err != nil {
		return m.storeError(err)
	}
	m.log.Info("backed up the metadata, and upgrading it now. "+wayBack, "records", len(list), "backup_kept_days", backupTime.Hours()/24)
	return nil
}

// readBackupHead returns nil without a complete backup.
func (m *Meta) readBackupHead(ctx context.Context) (head *backupHead, _ error) {
	found, err := m.client.Get(ctx, backupKey)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", backupKey, err)
	}
	if len(found.Kvs) > 0 {
		err = json.Unmarshal(found.Kvs[0].Value, &head)
	}
	return head, err
}

func (m *Meta) expireBackup(ctx context.Context) error {
	head, err := m.readBackupHead(ctx)
	if head != nil && time.Since(time.UnixMilli(head.AtMs)) > backupTime {
		_, err = m.client.Delete(ctx, backupKey, clientv3.WithPrefix())
	}
	return err
}

func (m *Meta) readBackup(ctx context.Context, head backupHead) (records map[string][]byte, _ error) {
	parts, _, err := m.readRecords(ctx, head.parts(), 0)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	for _, part := range parts {
		packed.Write(part.value)
	}
	z, err := gzip.NewReader(&packed)
	if err == nil {
		err = json.NewDecoder(z).Decode(&records)
	}
	return records, err
}

// undoneKinds are the kinds of records that go back. The others stay: those that say where the logs are and which IDs were used, and users,
// ACLs, quotas and configs, because going back must not return access that was revoked.
var undoneKinds = []string{kindTopic, kindLink, kindMirror, kindPush, kindFence, kindOutage, kindHistory, kindSwitchover, kindDeletion, kindReplay}

// undoUpgrade puts the backup back. It is safe to repeat, because it deletes the backup last.
func (m *Meta) undoUpgrade(ctx context.Context) error {
	const restoreInstead = "Version " + previousRelease + " starts without an undo. To go back to an earlier version, use that version to restore " +
		"a backup from before the upgrade"
	head, err := m.readBackupHead(ctx)
	if err != nil || head == nil {
		return cmp.Or(err, errors.New("there is no upgrade to undo, or its backup has expired. "+restoreInstead))
	}
	if others := m.Members(); len(others) > 1 {
		return fmt.Errorf("%s still runs. Stop all brokers before you undo the upgrade", others[0].Process)
	}
	before, err := m.readBackup(ctx, *head)
	if err != nil {
		return fmt.Errorf("read the backup of the metadata: %w", err)
	}
	now, err := m.readAll(ctx)
	if err != nil {
		return err
	}
	if path := firstLastingChange(before, now); path != "" {
		return fmt.Errorf("the upgrade cannot be undone, because a topic or a link has changed since (%s). Nothing was changed. %s", path, restoreInstead)
	}
	maps.DeleteFunc(before, func(path string, value []byte) bool { return !goesBack(path) || bytes.Equal(value, now[path]) })
	if err := m.writeAll(ctx, before); err != nil {
		return err
	}
	_, err = m.client.Txn(ctx).Then(clientv3.OpPut(levelKey, strconv.Itoa(head.Level)), clientv3.OpDelete(backupKey, clientv3.WithPrefix())).Commit()
	if err != nil {
		return m.storeError(err)
	}
	return ErrUpgradeUndone
}

func goesBack(path string) bool {
	key, _ := parseKey(path)
	return slices.Contains(undoneKinds, key.kind)
}

// firstLastingChange returns the key of a record whose change has had effects on the logs or on another cluster, or "". Examples are a new topic,
// a failover and a shorter retention. The old record would no longer fit those, and could make the old version delete records.
func firstLastingChange(before, now map[string][]byte) string {
	all := maps.Clone(before)
	maps.Copy(all, now)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if key, _ := parseKey(path); (goesBack(path) || key.kind == kindPartitions) && outlineOf(before[path]) != outlineOf(now[path]) {
			return path
		}
	}
	return ""
}

// outlineOf returns the fields of a stored record that must not have changed. It is "" for a missing record.
func outlineOf(value []byte) string {
	var outline struct {
		Name, State, Stage, Step string
		Paused                   bool
		Configs                  map[string]string
		Done                     json.RawMessage // of a repair
		List                     []struct {      // of partitions
			Role        any
			Truncations int64
		}
	}
	body, err := unwrap(value, 1)
	if err != nil || json.Unmarshal(body, &outline) != nil {
		return string(value)
	}
	return fmt.Sprint(outline)
}
