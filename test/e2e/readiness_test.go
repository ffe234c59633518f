//go:build e2e

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
)

// waitFindings waits until the check of the link "east" has exactly these open findings, and returns its exit code. A cluster of the
// tests shares a broker ID with Kafka, and waits for its bucket.
func (h *Hawser) waitFindings(want ...string) (code int) {
	h.t.Helper()
	eventually.Within(h.t, pushPatience, "the check shows "+strings.Join(want, ", "), func() (bool, string) {
		var out string
		var report api.Readiness
		out, code = h.CLI("link", "check", "east", "-o", "json")
		if err := json.NewDecoder(strings.NewReader(out)).Decode(&report); err != nil {
			return false, out
		}
		var got []string
		always := []string{"SLOW_ACKS", "NO_RECOVERY_WINDOW", "NOT_REHEARSED", "CONFIG_DIFFERS", "CONFIG_HIDDEN"}
		for _, f := range report.Findings {
			if !f.Acknowledged && !slices.Contains(always, f.Code) && (f.Code != "SAME_BROKER_ID" || len(h.others) == 0) {
				got = append(got, strings.TrimSuffix(f.Code+":"+f.Subject, ":"))
			}
		}
		return slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))), strings.Join(got, " ")
	})
	return code
}

func limitReader(t *testing.T, client *kgo.Client) {
	t.Helper()
	_, err := kadm.NewClient(client).AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("reader")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1e6}}}})
	fatal(t, err)
}

// shareMember joins a share group, or leaves it with the epoch -1.
// A Kafka has 12 things that a link leaves behind. The check names them, also when Kafka is down and hawser has restarted, and nothing once they
// are fixed.
func TestLinkCheck_NamesWhatAFailoverWouldMiss(t *testing.T) {
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"link", "secret"}}, Properties: []string{"delegation.token.secret.key=key"}})
	args, _ := securedArgs(t)
	if os.Getenv("HAWSER_E2E_STORE") != "cluster" {
		args = append(args, "--node-id", "7")
	}
	h := StartHawser(t, args...)
	source, here := Client(t, k.Bootstrap()), Client(t, h.Kafka)
	for _, topic := range []string{"orders", "paused", "users", "_schemas"} {
		CreateTopic(t, source, topic, 1, 1, nil)
	}
	CreateTopic(t, source, "large", 64, 1, map[string]string{"retention.bytes": "10000000000000"})
	produce(t, source, texts("orders", "v", 0, 3)...)
	commit(t, source, "billing", "orders", 2)
	limitReader(t, source)
	allowOn(t, source, kadm.NewACLs().Topics("orders"), "reader", kadm.OpRead)
	allowOn(t, source, kadm.NewACLs().Topics("*"), "link", kadm.OpRead, kadm.OpDescribeConfigs)
	allowOn(t, source, kadm.NewACLs().Groups("*"), "link", kadm.OpDescribe)
	allowOn(t, source, kadm.NewACLs().Clusters(), "link", kadm.OpDescribe, kadm.OpDescribeConfigs)
	h.says(0, "link create east --source-bootstrap-server "+k.Logins()+" --source-api-key link --source-api-secret secret "+
		"--config security.protocol=SASL_PLAINTEXT,topic.config.sync.ms=500", "does not mirror the topic _schemas")
	for _, topic := range []string{"orders", "paused", "large"} {
		h.says(0, "mirror create --link east --wait "+topic)
	}
	h.says(0, "mirror pause paused")
	gaps := []string{"TOPIC_NOT_MIRRORED:users", "SCHEMAS_NOT_MIRRORED:_schemas", "MIRROR_NOT_ACTIVE:paused", "GROUP_NOT_SYNCED:billing",
		"DELEGATION_TOKENS", "ACLS_NOT_SYNCED:User:reader", "ACLS_NOT_SYNCED:User:link", "NO_CREDENTIALS:User:reader", "NO_CREDENTIALS:User:link",
		"QUOTA_DIFFERS:user=reader", "NO_FAILBACK_PERMISSION"}
	if os.Getenv("HAWSER_E2E_STORE") == "" {
		gaps = append(gaps, "DISK_TOO_SMALL")
	}
	if code := h.waitFindings(gaps...); code != 1 {
		t.Errorf("the exit code is %d", code)
	}

	login := filepath.Join(t.TempDir(), "login.properties") // a stored password does not follow a new address
	fatal(t, os.WriteFile(login, []byte("sasl.jaas.config="+loginConfigs("PLAIN", "link", "secret")["sasl.jaas.config"]), 0o600))
	h.says(0, "link update east --no-validate --config-file "+login+" --config bootstrap.address.map="+k.Logins()+"="+refusing(t, k))
	h.Stop()
	h.Start()
	h.says(0, "mirror failover --dry-run orders", "hawser link check east")
	h.says(1, "link check east", "SOURCE_NOT_READ", "The source was read at", "would cost", "GROUP_NOT_SYNCED", "DELEGATION_TOKENS", "QUOTA_DIFFERS")
	h.says(0, "link update east --remove bootstrap.address.map --config-file "+login)

	h.says(0, "link update east --sync-groups * --sync-acls --auto-mirror users,_schemas --config failover.offset.gap=1000")
	h.says(0, "mirror resume paused")
	for _, user := range []string{"reader", "link"} {
		scramUser(t, kadm.NewClient(here), user, "a-secret")
	}
	h.says(0, "link update east --config quota.sync.enable=true,quota.sync.factor=3")
	eventually.Within(t, pushPatience, "the quota is synced", func() (bool, any) {
		found, err := kadm.NewClient(here).DescribeClientQuotas(testContext(t), false, nil)
		return err == nil && len(found) == 1 && found[0].Values[0].Value == 3e6, found
	})
	allowOn(t, source, kadm.NewACLs().Topics("*"), "link", kadm.OpWrite, kadm.OpAlterConfigs)
	allowOn(t, source, kadm.NewACLs().Clusters(), "link", kadm.OpAlter)
	_, err := kadm.NewClient(source).AlterTopicConfigs(testContext(t), []kadm.AlterConfig{{Name: "retention.bytes", Value: new("1000")}}, "large")
	fatal(t, err)
	h.waitFindings("DELEGATION_TOKENS")
	h.says(0, "link check east --acknowledge DELEGATION_TOKENS", "is ready for a failover", "Acknowledged findings: 1")
	if code := h.waitFindings(); code != 0 {
		t.Errorf("the exit code is %d", code)
	}
}

// The user of the link sees one topic and nothing else. Then it sees all, and the source has a SCRAM user without ACLs.
func TestLinkCheck_IsNotReadyForWhatItCannotSee(t *testing.T) {
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"link", "secret"}}})
	args, _ := securedArgs(t)
	h, source := StartHawser(t, args...), Client(t, k.Bootstrap())
	CreateTopic(t, source, "orders", 1, 1, nil)
	CreateTopic(t, source, "payroll", 1, 1, nil)
	commit(t, source, "billing", "orders", 0)
	allowOn(t, source, kadm.NewACLs().Topics("orders"), "link", kadm.OpRead, kadm.OpDescribeConfigs)
	allowOn(t, source, kadm.NewACLs().Topics("payroll"), "bob", kadm.OpRead)
	allowOn(t, source, kadm.NewACLs().Groups("*"), "bob", kadm.OpRead)
	allowOn(t, source, kadm.NewACLs().Clusters(), "bob", kadm.OpDescribe)
	scramUser(t, kadm.NewClient(source), "idle", "a-secret")
	h.says(0, "link create east --source-bootstrap-server "+k.Logins()+" --source-api-key link --source-api-secret secret "+
		"--config security.protocol=SASL_PLAINTEXT --sync-groups *")
	h.says(0, "mirror create --link east --wait orders")
	h.says(1, "link check east", "ERROR NOT_CHECKED (3): ACLs, groups, topics", "may not see all groups")
	allowOn(t, source, kadm.NewACLs().Clusters(), "link", kadm.OpDescribe)
	h.waitSays("link check east", "may not see 'payroll'")
	h.says(1, "link check east", "ERROR NO_CREDENTIALS: User:idle", "hawser user import")
}

func TestLinkCheck_TriesTheAdminLogin(t *testing.T) {
	t.Parallel()
	args, logins := securedArgs(t)
	a, h := StartHawser(t, args...), StartHawser(t)
	source := Client(t, a.Kafka)
	allowOn(t, source, kadm.NewACLs().Clusters(), "fencer", kadm.OpAll)
	h.CreateLink("east", a.Kafka, nil)
	store := func(password string) {
		words := []string{"link", "update", "east", "--admin-config", "bootstrap.servers=" + logins}
		for name, value := range loginConfigs("SCRAM-SHA-512", "fencer", password) {
			words = append(words, "--admin-config", name+"="+value)
		}
		if out, code := h.CLI(words...); code != 0 {
			t.Fatal(out)
		}
		if out, _ := h.CLI("link", "check", "east"); strings.Contains(out, "ADMIN_LOGIN_FAILS") {
			t.Fatal(out)
		}
	}
	scramUser(t, kadm.NewClient(source), "fencer", "first-secret")
	store("first-secret")
	scramUser(t, kadm.NewClient(source), "fencer", "second-secret")
	h.waitSays("link check east", "ERROR ADMIN_LOGIN_FAILS")
	store("second-secret")
}

// A limit that the source raises later is followed, and a mistake is not. All of it stays after a migration.
func TestLinkCheck_FollowsWiderLimitsOfTheSource(t *testing.T) {
	t.Parallel()
	a, h := StartHawser(t, "--set", "num.partitions=6", "--set", "message.max.bytes=5000"), StartHawser(t)
	h.CreateLink("east", a.Kafka, nil)
	for _, flag := range []string{" --dry-run", ""} {
		h.says(0, "link update east --protect"+flag, "message.max.bytes=5000, num.partitions=6")
	}
	_, err := kadm.NewClient(Client(t, a.Kafka)).AlterBrokerConfigs(testContext(t),
		[]kadm.AlterConfig{{Name: "message.max.bytes", Value: new("3000000")}, {Name: "log.retention.ms", Value: new("1")}})
	fatal(t, err)
	h.waitSays("link check east", "WARNING CONFIG_DIFFERS: log.retention.ms")
	h.Must("DELETE", h.path("/links/east?force=true"), nil)
	client := Client(t, h.Kafka, kgo.ProducerBatchMaxBytes(3e6), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	made, err := kadm.NewClient(client).CreateTopic(testContext(t), -1, -1, nil, "new")
	fatal(t, err)
	sameText(t, "604800000", *made.Configs["retention.ms"].Value)
	for p := range int32(6) {
		produce(t, client, &kgo.Record{Topic: "new", Partition: p, Value: make([]byte, 2e6)})
	}
}

// refusing returns an address at which a Kafka seems to be down.
func refusing(t *testing.T, k *Kafka) string {
	proxy := NewProxy(t, k.Logins())
	proxy.Refuse()
	return proxy.Addr()
}
