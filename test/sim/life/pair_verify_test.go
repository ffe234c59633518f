package life

import (
	"testing"
	"time"
)

func TestVerificationOfAPairKeepsItsRate(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("target start", "kafka create orders 1", "kafka write orders a=# --bytes=100000 --batches=30", "move --protect --yes", "pass 20s",
			"hawser link update prod --config link.backlog.max.bytes.per.second=300000", "pass 1s")
		began := time.Now()
		w.do("hawser mirror verify orders")
		if took := time.Since(began); took < 8*time.Second || took > 12*time.Second {
			w.fail("3 MB at 300 KB/s took %v", took)
		}
	})
}
