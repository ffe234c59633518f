package broker_test

import (
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/store/storetest"
)

func accepts(address string) bool {
	conn, err := net.Dial("tcp", address)
	return err == nil && conn.Close() == nil
}

// copier stops a broker, and returns a function that starts a copy of its directory as it is now.
func (s *cloud) copier(b *broker.Broker, dir string, settings map[string]string) func() *broker.Broker {
	stop(s.t, b)
	saved := s.t.TempDir()
	s.ok(os.CopyFS(saved, os.DirFS(dir)))
	return func() *broker.Broker {
		dir := s.t.TempDir()
		s.ok(os.CopyFS(dir, os.DirFS(saved)))
		s.ok(os.Chmod(filepath.Join(dir, "meta", "secret.key"), 0o600))
		b, err := broker.Start(s.t.Context(), broker.Config{Dir: dir, Kafka: "127.0.0.1:0", NodeID: 1, FromCopy: true, Settings: settings})
		s.ok(err)
		stop(s.t, b)
		return s.onDisk(dir, settings) // it still waits after a restart
	}
}

func (s *cloud) soonSays(b *broker.Broker, want string, args ...string) {
	s.t.Helper()
	eventually.Within(s.t, time.Minute, fmt.Sprintf("%v says %q", args, want), func() (bool, any) {
		_, out := s.run(b, args...)
		return strings.Contains(out, want), out
	})
}

func TestACopyFencesAndDirectsClientsOnlyAfterItsConfirmation(t *testing.T) {
	t.Parallel()
	s, dir := &cloud{t: t}, t.TempDir()
	source, b, address := startOpenWithACLs(t), s.onDisk(dir, nil), ports.Address(s.t)
	create(t, client(t, source), "t", 1)
	s.says(source, 0, "", "acl", "create", "--allow", "--principal", "User:ANONYMOUS", "--operations", "ALL", "--topic", "t")
	s.says(b, 0, "", "link", "create", "l", "--source-bootstrap-server", source.KafkaAddress(), "--config", "client.bootstrap.listener="+address)
	s.says(b, 0, "", "mirror", "create", "t", "--link", "l", "--wait")
	s.says(b, 0, "", "mirror", "failover", "t", "--wait")
	s.says(b, 0, "", "link", "fence", "l", "--wait")
	eventually.True(t, "clients have moved", func() bool { return b.Image().LinkByName("l").Clients == "HERE" })
	startCopy := s.copier(b, dir, nil)
	b = s.onDisk(dir, nil)
	s.says(b, 0, "", "link", "unfence", "l", "--wait")
	stop(t, b)

	b = startCopy()
	s.says(b, 0, "deny writes on the source (fence): t - link l: send clients to this cluster", "cluster", "restore-status")
	s.says(b, 0, "Confirmed", "cluster", "confirm-restore", "--dry-run")
	s.shows(b, "/health/ready", "backups, clients, fence")
	s.shows(b, "/kafka/v3/clusters/"+b.ClusterID()+"/links/l/fences", "waits for a confirmation")
	s.says(b, 1, "restore-status", "mirror", "failback", "t")
	if accepts(address) {
		t.Error("the bootstrap address leads to the copy")
	}
	s.says(b, 1, "hawser link switch l", "cluster", "confirm-restore", "--discard")
	s.says(b, 0, "", "link", "switch", "l", "--to", "source")
	s.says(b, 0, "Discarded: - link l: deny", "cluster", "confirm-restore", "--discard")
	eventually.True(t, "the bootstrap address is open", func() bool { return accepts(address) })
	s.write(source, "t", "production goes on")
	s.says(b, 0, "", "mirror", "failback", "t", "--discard-writes", "--wait")
	s.holds(b, "t", "production goes on")
	stop(t, b)

	// The fence was lifted after the copy, so the source may be live.
	b = startCopy()
	s.says(b, 0, "Confirmed", "cluster", "confirm-restore")
	s.soonSays(b, "lacks the fence", "link", "fences", "l")
	s.write(source, "t", "production still goes on")
	s.says(b, 0, "", "link", "fence", "l", "--wait")
	s.soonSays(source, "DENY", "acl", "list")
}

func TestACopyKeepsWhatRetentionAndItsSourceDelete(t *testing.T) {
	t.Parallel()
	s, dir := &cloud{t: t}, t.TempDir()
	source, b := s.onDisk(t.TempDir(), nil), s.onDisk(dir, map[string]string{"log.retention.check.interval.ms": "3600000"})
	create(t, client(t, source), "mirrored", 1)
	s.write(source, "mirrored", "old")
	s.says(b, 0, "", "link", "create", "l", "--source-bootstrap-server", source.KafkaAddress())
	s.says(b, 0, "", "mirror", "create", "mirrored", "--link", "l", "--wait")
	s.holds(b, "mirrored", "old")
	s.says(b, 0, "", "topic", "create", "own", "--partitions", "1", "--config", "retention.ms=1")
	s.write(b, "own", "old")
	startCopy := s.copier(b, dir, map[string]string{"log.retention.check.interval.ms": "10"})
	s.write(source, "mirrored", "missed", "new")
	_, err := kadm.NewClient(client(t, source)).DeleteRecords(within(t), kadm.Offsets{"mirrored": {0: {Topic: "mirrored", At: 2}}})
	s.ok(err)

	b = startCopy()
	s.says(b, 0, "by retention.ms: own - records that the source has deleted: mirrored", "cluster", "keep-restored", "7d")
	s.says(b, 0, "", "cluster", "confirm-restore")
	s.says(b, 0, "", "cluster", "keep-restored", "0", "--dry-run")
	s.holds(b, "mirrored", "old", "new")
	s.holds(b, "own", "old")
	s.says(b, 0, "", "cluster", "keep-restored", "0")
	admin := kadm.NewClient(client(t, b))
	eventually.Within(t, time.Minute, "the old records are deleted", func() (bool, any) {
		starts, _ := admin.ListStartOffsets(within(t), "own", "mirrored")
		return starts["own"][0].Offset == 1 && starts["mirrored"][0].Offset == 2, starts
	})
	s.says(b, 1, "no restore in progress", "cluster", "keep-restored", "1h")
}

func TestARestoreAfterAKeyChangeKeepsPasswordsAndBackups(t *testing.T) {
	t.Parallel()
	const passphrase, old = "hawser.store.passphrase", "the key of the backup"
	s, backups, ctx := newCloud(t), storetest.StartS3(t), t.Context()
	s.more[passphrase] = old
	first := s.config(1)
	b, err := broker.Start(ctx, first)
	s.ok(err)
	s.addSecrets(b, "alice")
	made, err := broker.CreateBackup(ctx, broker.BackupConfig{Backups: backups.URL, Settings: first.Settings}, io.Discard)
	s.ok(err)
	stop(t, b)
	s.more[passphrase] = "the key of the cluster"
	first.Settings, first.ForgetSecrets = s.config(1).Settings, true
	b, err = broker.Start(ctx, first)
	s.ok(err)
	stop(t, b)

	cfg := broker.BackupConfig{Backups: backups.URL, Settings: first.Settings, Name: made.Name, InPlace: true, Keep: 1}
	if _, err := broker.RestoreBackup(ctx, cfg, io.Discard); err == nil || !strings.Contains(err.Error(), "--backup-key-file") {
		t.Errorf("without the old key, the restore ends with %v", err)
	}
	cfg.KeyFile = filepath.Join(t.TempDir(), "key")
	s.ok(os.WriteFile(cfg.KeyFile, []byte(old+"\n"), 0o600))
	s = s.withEmptyEtcd() // the old one would have the passwords too
	cfg.Settings = s.config(1).Settings
	if report, err := broker.RestoreBackup(ctx, cfg, io.Discard); err != nil || len(report.Passwords) > 0 || len(report.Waiting) != 1 {
		t.Fatalf("the restore reports %+v: %v", report, err)
	}
	maps.Copy(s.more, map[string]string{"hawser.backup.url": backups.URL, "hawser.backup.interval.ms": "1000", "hawser.backup.keep": "1"})
	before, controller, other := backups.Objects(), s.start(1), s.start(2)
	if l := other.Image().LinkByName("of-alice"); !strings.Contains(l.Secrets["sasl.jaas.config"].Reveal(), "link-password") {
		t.Error("the link has lost its password")
	}
	if _, err := broker.CreateBackup(ctx, cfg, io.Discard); err == nil || !strings.Contains(err.Error(), "leave out --keep") {
		t.Errorf("a backup that deletes others ends with %v", err)
	}
	s.shows(controller, "/metrics", "hawser_restore_unconfirmed 1")
	if controller.MakesBackups() || !equalObjects(before, backups.Objects()) {
		t.Error("the backups do not wait")
	}
	s.says(other, 0, "scheduled backups", "cluster", "confirm-restore")
	s.shows(controller, "/metrics", "hawser_backup_failing 0")
}
