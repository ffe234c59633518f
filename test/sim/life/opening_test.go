package life

import (
	"strings"
	"testing"
)

// TestEveryWayToOpenACopyIsSafe runs one disaster through each kind of link, and each command that opens its topics, without any flag. Hawser has
// only the debit of a payment, and a group has read three orders that only the dead Kafka has.
func TestEveryWayToOpenACopyIsSafe(t *testing.T) {
	t.Parallel()
	const (
		toHawser           = "hawser link create prod --source-bootstrap-server KAFKA --config-file testdata/admin.properties --auto-mirror * --sync-groups * --sync-acls"
		ofTopics, ofLink   = "hawser mirror failover --pattern .* --link prod --wait", "hawser link failover prod --yes"
		release            = "hawser link release prod --source-bootstrap-server TARGET --admin-config testdata/target.properties --yes"
		onHawser, onTarget = "here", "target"
	)
	for name, c := range map[string]struct {
		create, open, side string
		isWhole, isFenced  bool
	}{
		"topics of a sharing link": {toHawser + " --purpose sharing", ofTopics, onHawser, false, false},
		"topics of a plain link":   {toHawser, ofTopics, onHawser, true, false},
		"a whole plain link":       {toHawser, ofLink, onHawser, true, true},
		"topics of a migration":    {toHawser + " --purpose migration", ofTopics, onHawser, true, true},
		"a whole migration":        {toHawser + " --purpose migration", ofLink, onHawser, true, true},
		"topics of a standby":      {"protect", ofTopics, onHawser, true, true},
		"a whole standby":          {"protect", ofLink, onHawser, true, true},
		"topics of a move":         {"move --auto-mirror * --yes", ofTopics, onTarget, true, true},
		"a whole move":             {"move --auto-mirror * --yes", ofLink, onTarget, true, true},
		"a released pair":          {"move --protect --yes", release, onTarget, true, false},
		"a pair":                   {"move --protect --yes", ofLink, onTarget, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, 0, func(w *world) {
				w.script("target start", "kafka create debits 1", "kafka create credits 1", "kafka create orders 1",
					"kafka write debits a=1 --in=first", "kafka write credits a=1 --in=first", "commit first", "kafka write orders o=1",
					"kafka commit orders billing 1",
					c.create, "pass 70s", "hawser mirror pause credits orders",
					"kafka write debits b=2 --in=second", "kafka write credits b=2 --in=second", "commit second",
					"kafka write orders o=2 o=3 o=4", "kafka commit orders billing 4", "pass 10s", "kafka down", "pass 40s",
					c.open, c.side+" write orders n=1")

				if debits := w.do("%s read debits", c.side); c.isWhole && strings.Contains(debits, "b=2") {
					w.fail("half of the payment has survived: %s", debits)
				}
				bounds := strings.Fields(w.do("%s bounds orders", c.side))
				if end := w.number(bounds, 3); end <= 5 {
					w.fail("the new order has got an offset that Kafka has used: %v", bounds)
				}
				if at := w.number(strings.Fields(w.do("%s offset orders billing", c.side)), 0); at >= w.number(bounds, 3) {
					w.fail("billing is at offset %d, so it skips the new order: %v", at, bounds)
				}
				w.script("kafka up", "pass 1m")
				if _, isWritten := w.try("kafka write orders late=1"); isWritten == c.isFenced {
					w.fail("the old Kafka accepts a forgotten producer: %v", isWritten)
				}
			})
		})
	}
}
