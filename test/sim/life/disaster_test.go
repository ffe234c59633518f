package life

import (
	"strings"
	"testing"
)

// The five commands of the README, with a record that was not mirrored.
func TestAPlainDisasterFitsOnOneScreen(t *testing.T) {
	t.Parallel()
	const linesMax = 30
	simulate(t, 0, func(w *world) {
		w.folds = true
		w.script("kafka create orders 1", "kafka write orders a=1", "kafka consume orders billing 1")
		screen := w.do("hawser link create prod --source-bootstrap-server KAFKA --config-file testdata/admin.properties --protect")
		screen += w.do("hawser link status prod")
		w.script("pass 40s", "network down", "kafka write orders b=2", "pass 20s")
		screen += w.do("hawser link failover prod --yes")
		w.script("here write orders c=3", "here consume orders billing 1", "network up", "pass 20s")
		screen += w.do("hawser link repair prod --yes")
		screen += w.do("hawser link failback prod --yes")
		t.Log("\n" + screen)
		if n := strings.Count(screen, "\n"); n > linesMax {
			t.Errorf("the commands print %d lines", n)
		}
		rest := screen
		for _, part := range []string{
			"What you can lose: Records that", "1. Stop the producers", "2. Restart", "bootstrap.servers=" + w.hawser.broker.KafkaAddress(), "3. Run",
			"it changes the source", "Failback from", "1. Stop all consumers", "2. Restart", "bootstrap.servers=" + w.kafka.Bootstrap()[0],
		} {
			_, after, found := strings.Cut(rest, part)
			if !found {
				t.Fatalf("%q is missing, or comes too early", part)
			}
			rest = after
		}
		for _, noise := range []string{"If Spark", "hawser.undo", "if it has an authorizer", "Skip"} {
			if strings.Contains(screen, noise) {
				t.Errorf("the commands mention %q", noise)
			}
		}
	})
}
