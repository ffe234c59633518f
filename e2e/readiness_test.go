//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
)

// A Kafka has things that a link leaves behind. The check names them, also when Kafka is down, and nothing once they are fixed.
func TestLinkCheck_NamesWhatAFailoverWouldMiss(t *testing.T) {
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"app", "app-secret"}}})
	h, _ := startSecured(t)
	source := Client(t, k.Bootstrap())
	for _, topic := range []string{"orders", "tmp.a", "_schemas"} {
		CreateTopic(t, source, topic, 1, 1, nil)
	}
	produce(t, source, texts("orders", "v", 0, 3)...)
	commit(t, source, "billing", "orders", 2)
	allowOn(t, source, kadm.NewACLs().Topics("orders"), "reader", kadm.OpRead)
	user := "reader"
	_, err := kadm.NewClient(source).AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1e6}}}})
	fatal(t, err)
	h.says(0, "link create east --source-bootstrap-server "+k.Bootstrap())
	h.says(0, "mirror create orders --link east --wait")
	check := func(code int, texts ...string) {
		t.Helper()
		eventually.Within(t, pushPatience, "the check shows "+strings.Join(texts, ", "), func() (bool, string) {
			out, got := h.CLI("link", "check", "east")
			ok := got == code
			for _, text := range texts {
				ok = ok && strings.Contains(out, text)
			}
			return ok, out
		})
	}
	check(1, "TOPIC_NOT_MIRRORED", "SCHEMAS_NOT_MIRRORED", "GROUP_NOT_SYNCED", "ACLS_NOT_SYNCED", "NO_CREDENTIALS", "QUOTA_DIFFERS", "NO_OFFSET_GAP")
	h.says(0, "mirror failover --dry-run orders", "hawser link check east")

	h.says(0, "mirror create _schemas --link east --wait")
	h.says(0, "link update east --sync-groups * --sync-acls --config failover.offset.gap=1000")
	h.CLI("link", "check", "east", "--acknowledge", "TOPIC_NOT_MIRRORED:tmp.*")
	check(0, "is ready for a failover", "Acknowledged findings: 1")

	k.Kill(t, 1)
	check(1, "SOURCE_NOT_READ", "The source was read at", "QUOTA_DIFFERS")
}
