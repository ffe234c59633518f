//go:build e2e

package e2e

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// Debezium reads its schema history until it has a record at the last offset, so a gap there would keep the connector from starting.
func TestClients_DebeziumRecoversItsSchemaHistory(t *testing.T) {
	tier.Nightly(t, "it needs Debezium")
	t.Parallel()
	recovers := func(want, bootstrap string, statements ...string) {
		t.Helper()
		args := append(javaArgs("256m", tool(t, "HAWSER_DEBEZIUM_LIBS")+"/*:"+tool(t, "HAWSER_KAFKA_LIBS")), "testdata/History.java", bootstrap)
		out, err := exec.CommandContext(testContext(t), "java", append(args, statements...)...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "recovered "+want+"\n") {
			t.Fatalf("Debezium has not recovered %s statements from %s: %v\n%s", want, bootstrap, err, out)
		}
	}
	live, other := NewKafka(t, KafkaOptions{Brokers: 1}), NewKafka(t, KafkaOptions{Brokers: 1})
	standby, between := StartHawser(t), StartHawser(t)
	recovers("2", live.Bootstrap(), "CREATE TABLE orders (id INT)", "CREATE TABLE invoices (id INT)")
	create := "link create prod --protect --source-bootstrap-server " + live.Bootstrap()
	standby.says(0, create)
	between.says(0, create+" --target-bootstrap-server "+other.Bootstrap()+" --yes")
	standby.waitSays("link status prod", "PROTECTED. The source is live")
	between.waitSays("link status prod", "PROTECTED.")
	eventually.Within(t, time.Minute, "the other Kafka has the history", func() (bool, string) {
		return len(visible(t, other.Bootstrap(), "tables-of-the-shop", 0)) == 2, ""
	})

	live.KillAll()
	for h, address := range map[*Hawser]string{standby: standby.Kafka, between: other.Bootstrap()} {
		h.waitSays("link status prod", "Next: hawser link failover prod")
		h.says(0, "link failover prod --yes")
		recovers("2", address)
		recovers("3", address, "CREATE TABLE payments (id INT)")
	}
}
