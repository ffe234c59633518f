package broker_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/store/storetest"
)

// writePairs commits transactions that write the numbers from 0 on to the topics a and b.
func writePairs(t *testing.T, b *broker.Broker) (committed *atomic.Int64, stop func()) {
	running, cancel := context.WithCancel(t.Context())
	c, committed := client(t, b, kgo.TransactionalID("pairs")), new(atomic.Int64)
	var done sync.WaitGroup
	done.Go(func() {
		for ; running.Err() == nil; committed.Add(1) {
			value := fmt.Append(nil, committed.Load())
			err := c.BeginTransaction()
			if err == nil {
				err = c.ProduceSync(t.Context(), &kgo.Record{Topic: "a", Value: value}, &kgo.Record{Topic: "b", Value: value}).FirstErr()
			}
			if err == nil {
				err = c.EndTransaction(t.Context(), kgo.TryCommit)
			}
			if err != nil {
				t.Error(err)
				return
			}
		}
	})
	return committed, func() { cancel(); done.Wait() }
}

// pairsIn ends an open transaction of writePairs, and returns the committed values of both topics.
func (s *cloud) pairsIn(b *broker.Broker) map[string][]string {
	_, _, err := client(s.t, b, kgo.TransactionalID("pairs")).ProducerID(within(s.t))
	s.ok(err)
	s.write(b, "a", "end")
	s.write(b, "b", "end")
	c, ctx := client(s.t, b, kgo.ConsumeTopics("a", "b"), kgo.FetchIsolationLevel(kgo.ReadCommitted())), within(s.t)
	got := map[string][]string{}
	for !slices.Contains(got["a"], "end") || !slices.Contains(got["b"], "end") {
		s.ok(ctx.Err())
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got[r.Topic] = append(got[r.Topic], string(r.Value)) })
	}
	return got
}

func TestABackupUnderLoadRestoresWholeTransactions(t *testing.T) {
	t.Parallel()
	s, backups, ctx := newCloud(t), storetest.StartS3(t), t.Context()
	s.more["hawser.store.passphrase"] = "sixteen bytes or more"
	b := s.start(1)
	s.start(2)
	c := client(t, b)
	for _, topic := range []string{"a", "b"} {
		create(t, c, topic, 1)
	}
	s.addSecrets(b, "alice")
	with := func(s *cloud, name string) broker.BackupConfig {
		return broker.BackupConfig{Backups: backups.URL, Settings: s.config(1).Settings, Name: name, Keep: 2}
	}
	first, err := broker.CreateBackup(ctx, with(s, ""), io.Discard)
	s.ok(err)
	committed, stopPairs := writePairs(t, b)
	defer stopPairs()
	eventually.True(t, "transactions are committed", func() bool { return committed.Load() >= 5 })
	least := committed.Load()
	second, err := broker.CreateBackup(ctx, with(s, ""), io.Discard)
	s.ok(err)
	stopPairs()
	s.ok(broker.DeleteBackup(ctx, with(s, first.Name)))
	if list, err := broker.ListBackups(ctx, with(s, "")); err != nil || len(list) != 1 || list[0].Name != second.Name || !list[0].Passwords {
		t.Errorf("the backups are %v: %v", list, err)
	}

	restored := s.withEmptyEtcd()
	refused := func(cfg broker.BackupConfig, want string) {
		t.Helper()
		if _, err := broker.RestoreBackup(ctx, cfg, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the restore ends with %v, want %q", err, want)
		}
	}
	refused(with(restored, second.Name), "is not empty")
	restored.bucket = storetest.StartS3(t)
	refused(with(restored, first.Name), "there is no backup")
	onProduction := *restored
	onProduction.etcd = s.etcd
	refused(with(&onProduction, second.Name), "Restore into an empty etcd")
	report, err := broker.RestoreBackup(ctx, with(restored, second.Name), io.Discard)
	if err != nil || len(report.Passwords) > 0 || report.Users != 1 {
		t.Fatalf("the restore reports %+v: %v", report, err)
	}
	b = restored.start(1)
	restored.start(2)
	if got := restored.pairsIn(b); !slices.Equal(got["a"], got["b"]) || int64(len(got["a"])) <= least {
		t.Errorf("%d transactions were committed before the backup, and it has %v", least, got)
	}
	restored.says(b, 0, "", "scrub")
}

func TestABackupCopiesNoDamage(t *testing.T) {
	t.Parallel()
	s, backups := newCloud(t), storetest.StartS3(t)
	b := s.start(1)
	create(t, client(t, b), "t", 1)
	s.write(b, "t", "victim")
	key, cfg := s.spoil("victim"), broker.BackupConfig{Backups: backups.URL, Settings: s.config(1).Settings}
	if _, err := broker.CreateBackup(t.Context(), cfg, io.Discard); err == nil || !strings.Contains(err.Error(), key) {
		t.Errorf("the backup ends with %v", err)
	}
	s.says(b, 0, "Objects repaired since its start: 1", "scrub")
	made, err := broker.CreateBackup(t.Context(), cfg, io.Discard)
	s.ok(err)
	restored := newCloud(t)
	cfg.Settings, cfg.Name = restored.config(1).Settings, made.Name
	_, err = broker.RestoreBackup(t.Context(), cfg, io.Discard)
	s.ok(err)
	restored.holds(restored.start(1), "t", "victim")
	s.ok(broker.DeleteBackup(t.Context(), cfg))
	if left := backups.Objects(); len(left) > 0 {
		t.Errorf("%d objects are left after the last backup", len(left))
	}
}

func TestScheduledBackupsContinueOnAnotherBroker(t *testing.T) {
	t.Parallel()
	s, backups := newCloud(t), storetest.StartS3(t)
	maps.Copy(s.more, map[string]string{"hawser.backup.url": backups.URL, "hawser.backup.interval.ms": "1000", "hawser.backup.keep": "2"})
	first, second := s.start(1), s.start(2)
	s.shows(first, "/metrics", "\nhawser_backup_newest_timestamp_seconds ")
	stop(t, first)
	stopped := time.Now()
	eventually.Within(t, 2*time.Minute, "two later backups are left", func() (bool, any) {
		list, err := broker.ListBackups(t.Context(), broker.BackupConfig{Backups: backups.URL})
		return err == nil && len(list) == 2 && list[0].Taken.After(stopped), fmt.Sprint(list, err)
	})
	s.shows(second, "/metrics", "hawser_backup_failing 0")
}

func TestARestoreInPlaceReturnsToTheBackup(t *testing.T) {
	t.Parallel()
	s, backups, ctx := newCloud(t), storetest.StartS3(t), t.Context()
	b := s.start(1)
	create(t, client(t, b), "t", 1)
	s.write(b, "t", "before")
	cfg := broker.BackupConfig{Backups: backups.URL, Settings: s.config(1).Settings, InPlace: true}
	made, err := broker.CreateBackup(ctx, cfg, io.Discard)
	s.ok(err)
	cfg.Name = made.Name
	s.write(b, "t", "mistake")
	create(t, client(t, b), "later", 1)
	if _, err := broker.RestoreBackup(ctx, cfg, io.Discard); err == nil || !strings.Contains(err.Error(), "Stop all brokers") {
		t.Errorf("beside a running broker, the restore ends with %v", err)
	}
	s.write(b, "t", "it still runs")
	stop(t, b)
	before, dry := s.bucket.Objects(), cfg
	dry.DryRun = true
	if report, err := broker.RestoreBackup(ctx, dry, io.Discard); err != nil || report.Topics != 1 || !equalObjects(before, s.bucket.Objects()) {
		t.Errorf("the dry run has changed the bucket, or reports %+v: %v", report, err)
	}
	for range 2 {
		_, err = broker.RestoreBackup(ctx, cfg, io.Discard)
		s.ok(err)
	}
	b = s.start(1)
	s.write(b, "t", "after")
	s.holds(b, "t", "before", "after")
	s.says(b, 1, "", "topic", "describe", "later")
	s.says(b, 0, "", "scrub")
}

func TestARestoredClusterDeletesOnlyItsOwnBackups(t *testing.T) {
	t.Parallel()
	s, backups, ctx := newCloud(t), storetest.StartS3(t), t.Context()
	b := s.start(1)
	s.addSecrets(b, "alice") // with a link, the restore needs a confirmation
	cfg := broker.BackupConfig{Backups: backups.URL, Settings: s.config(1).Settings, InPlace: true, Keep: 1}
	backUp := func() string {
		made, err := broker.CreateBackup(ctx, cfg, io.Discard)
		s.ok(err)
		return made.Name
	}
	original := backUp()
	stop(t, b)
	cfg.Name = original
	_, err := broker.RestoreBackup(ctx, cfg, io.Discard)
	s.ok(err)
	s.says(s.start(1), 0, "", "cluster", "confirm-restore")
	backUp()
	newest := backUp()
	list, err := broker.ListBackups(ctx, cfg)
	if err != nil || len(list) != 2 || list[0].Name != original || list[1].Name != newest {
		t.Errorf("the backups are %+v, and not %s and %s: %v", list, original, newest, err)
	}
}

func TestABrokerOnADiskIsBackedUpUnderLoad(t *testing.T) {
	t.Parallel()
	s, backups, dir, ctx := newCloud(t), storetest.StartS3(t), t.TempDir(), t.Context()
	const key = "sixteen bytes or more"
	with := func(dir, name string) broker.BackupConfig {
		return broker.BackupConfig{Backups: backups.URL, Name: name, Settings: map[string]string{"log.dirs": dir, "hawser.store.passphrase": key}}
	}
	b := s.onDisk(dir, nil)
	for _, topic := range []string{"a", "b", "large"} {
		create(t, client(t, b), topic, 1)
	}
	large := rand.Text()
	for len(large) < 20_000 {
		large += rand.Text()
	}
	s.write(b, "large", large)
	s.addSecrets(b, "alice")
	first, err := broker.CreateBackup(ctx, with(dir, ""), io.Discard)
	s.ok(err)
	committed, stopPairs := writePairs(t, b)
	defer stopPairs()
	eventually.True(t, "transactions are committed", func() bool { return committed.Load() >= 50 })
	least := committed.Load()
	second, err := broker.CreateBackup(ctx, with(dir, ""), io.Discard)
	s.ok(err)
	stopPairs()
	copies := 0
	for _, content := range backups.Objects() {
		copies += strings.Count(string(content), large[:1000])
	}
	if copies != 1 {
		t.Errorf("two backups have %d copies of a segment", copies)
	}
	s.ok(broker.DeleteBackup(ctx, with(dir, first.Name)))
	eventually.True(t, "the snapshots are removed", func() bool {
		left, err := os.ReadDir(filepath.Join(dir, "data", "snapshots"))
		return err == nil && len(left) == 0
	})
	if _, err := broker.RestoreBackup(ctx, with(dir, second.Name), io.Discard); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("a restore into the used directory ends with %v", err)
	}
	stop(t, b)
	if _, err := broker.CreateBackup(ctx, with(dir, ""), io.Discard); err == nil || !strings.Contains(err.Error(), "no broker runs") {
		t.Errorf("a backup of a stopped broker ends with %v", err)
	}

	dir, s.more["hawser.store.passphrase"] = t.TempDir(), key
	inBucket := with("", second.Name)
	inBucket.Settings = s.config(1).Settings
	for _, cfg := range []broker.BackupConfig{with(dir, second.Name), inBucket} {
		if report, err := broker.RestoreBackup(ctx, cfg, io.Discard); err != nil || len(report.Passwords) > 0 || report.Users != 1 {
			t.Fatalf("the restore reports %+v: %v", report, err)
		}
	}
	for _, b := range []*broker.Broker{s.onDisk(dir, nil), s.start(1)} {
		if got := s.pairsIn(b); !slices.Equal(got["a"], got["b"]) || int64(len(got["a"])) <= least {
			t.Errorf("%d transactions were committed before the backup, and it has %v", least, got)
		}
		s.holds(b, "large", large)
	}
}
