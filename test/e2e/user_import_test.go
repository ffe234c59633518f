//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/internal/eventually"
)

// The users of a running Kafka are in a snapshot and in the log after it. They log in to hawser with the passwords that they have there.
func TestUserImport_FromTheFilesOfKafka(t *testing.T) {
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"legacy", "plain-secret"}},
		Properties: []string{"metadata.log.max.record.bytes.between.snapshots=6000"}})
	h, secured := startSecured(t)
	source := kadm.NewClient(Client(t, k.Bootstrap()))
	files := func(pattern string) []string {
		found, err := filepath.Glob(filepath.Join(k.dir, "data-1", "__cluster_metadata-0", pattern))
		fatal(t, err)
		return found
	}
	remove := func(user string, mechanism kadm.ScramMechanism) {
		done, err := source.AlterUserSCRAMs(testContext(t), []kadm.DeleteSCRAM{{User: user, Mechanism: mechanism}}, nil)
		fatal(t, err)
		fatal(t, done.Error())
	}
	for _, user := range []string{"shop", "rotated", "gone", "later-gone"} {
		scramUser(t, source, user, user+"-secret")
	}
	snapshots := strings.Join(files("*.checkpoint"), ",")
	eventually.Within(t, pushPatience, "Kafka writes a snapshot", func() (bool, string) {
		scramUser(t, source, "filler", "x")
		return strings.Join(files("*.checkpoint"), ",") != snapshots, snapshots
	})
	scramUser(t, source, "rotated", "new-secret")
	remove("gone", kadm.ScramSha256)
	remove("gone", kadm.ScramSha512)
	remove("shop", kadm.ScramSha256)

	data := filepath.Join(k.dir, "data-1")
	h.says(0, "user import "+data+" --dry-run", "would be: 4 created")
	h.says(0, "user list", "None found")
	h.says(0, "user import "+data+" --only *,!filler", "Users: 3 created", "later-gone, rotated, shop")
	logsIn := func(login sasl.Mechanism) bool {
		return Client(t, secured, kgo.SASL(login)).Ping(testContext(t)) == nil
	}
	as := func(user, password string) scram.Auth { return scram.Auth{User: user, Pass: password} }
	if !logsIn(as("shop", "shop-secret").AsSha512Mechanism()) || !logsIn(as("rotated", "new-secret").AsSha256Mechanism()) {
		t.Error("a user of Kafka cannot log in")
	}
	if logsIn(as("shop", "shop-secret").AsSha256Mechanism()) || logsIn(as("rotated", "rotated-secret").AsSha256Mechanism()) ||
		logsIn(as("gone", "gone-secret").AsSha512Mechanism()) {
		t.Error("credentials that Kafka has removed work here")
	}

	newest := files("*.checkpoint")
	dump := k.Tool(t, "kafka.tools.DumpLogSegments", "--cluster-metadata-decoder", "--files", strings.Join(append(files("*.log"), newest[len(newest)-1]), ","))
	h.says(0, "user import "+saved(t, t.TempDir(), "dump.txt", dump), "Users: 1 created, 3 unchanged")

	h.says(0, "user import "+k.nodes[0].properties, "Users: 1 created", "legacy")
	if !logsIn(plain.Auth{User: "legacy", Pass: "plain-secret"}.AsMechanism()) {
		t.Error("the user of PLAIN cannot log in")
	}
	scramUser(t, kadm.NewClient(Client(t, h.Kafka)), "rotated", "set-here")
	remove("later-gone", kadm.ScramSha256)
	remove("later-gone", kadm.ScramSha512)
	h.says(0, "user import "+data+" --prune", "Users: 1 deleted, 2 unchanged, 1 kept", "deleted: later-gone", "kept: rotated")
	h.Stop()
	h.Start()
	h.says(0, "user import "+k.nodes[0].properties+" "+data+" --prune", "Users: 3 unchanged, 1 kept")

	// The link follows a user from the first run that finds it, so Kafka may have to delete it more than once.
	h.says(0, "link create prod --sync-acls --config acl.sync.ms=1000 --source-bootstrap-server "+k.Bootstrap())
	shop := as("shop", "shop-secret").AsSha512Mechanism()
	eventually.Within(t, pushPatience, "a user that Kafka has deleted is disabled", func() (bool, string) {
		scramUser(t, source, "shop", "shop-secret")
		time.Sleep(2 * time.Second)
		remove("shop", kadm.ScramSha512)
		time.Sleep(2 * time.Second)
		list := h.says(0, "user list -o json")
		return strings.Contains(list, `"disabled"`) && !logsIn(shop), list
	})
	scramUser(t, source, "shop", "shop-secret")
	h.waitSays("link check prod --all", "old password stays disabled")
	h.says(0, "user import "+data+" --only shop", "1 updated")
	if !logsIn(shop) {
		t.Error("the user that was imported again cannot log in")
	}

	audit, err := os.ReadFile(filepath.Join(h.data(), "audit.log"))
	fatal(t, err)
	wantText(t, string(audit), `"verb":"import-users"`, "created shop", "deleted later-gone", "sync-disable-users")
	log, err := os.ReadFile(h.logPath())
	fatal(t, err)
	if all := string(audit) + string(log) + h.says(0, "export") + h.says(0, "user list -o json"); strings.Contains(all, "plain-secret") || strings.Contains(all, "stored_key") {
		t.Error("a password or a key is shown")
	}
}
