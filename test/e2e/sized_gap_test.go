//go:build e2e

package e2e

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/rpo"
)

// awaitStoredRate returns when the RPO file has at least this rate for partition 0.
func (h *Hawser) awaitStoredRate(topic string, rate float32) {
	id := kafka.PartitionID{Topic: h.storedID(topic)}
	cfg := rpo.Config{Path: filepath.Join(h.t.TempDir(), "copy"), Live: func(kafka.TopicID) bool { return true }, Logger: slog.New(slog.DiscardHandler)}
	eventually.Within(h.t, pushPatience, "the RPO file has the rate", func() (bool, []rpo.Entry) {
		content, _ := os.ReadFile(filepath.Join(h.data(), "mirrors.journal"))
		fatal(h.t, os.WriteFile(cfg.Path, content, 0o600))
		file := rpo.Open(cfg)
		defer file.Close()
		last := file.Last(id)
		return len(last) > 0 && last[0].Rate >= rate, last
	})
}

// The timestamps are those of old events, so only the link knows the rate. A canceled failback then leaves markers in the gap.
func TestFailover_SizesItsGapAfterARestart(t *testing.T) {
	t.Parallel()
	const least, mirrored = 100, 10_001
	w := newPairTo(t, SharedKafka(t), map[string]string{"failover.offset.gap": "100", "failover.offset.gap.max": "500"})
	topic := again("sized-gap")
	CreateTopic(t, w.source, topic, 1, 1, map[string]string{"retention.ms": "-1"})
	records := texts(topic, "event", 0, mirrored)
	for i, r := range records {
		r.Timestamp = time.Unix(1e9, 0).Add(time.Duration(i) * time.Hour)
	}
	produce(t, w.source, records[0])
	w.h.CreateMirror("east", topic)
	w.level(topic, 1)
	produce(t, w.source, records[1:]...)
	w.level(topic, 1)
	w.h.awaitStoredRate(topic, 10)
	w.refuse()
	w.h.Kill()
	produce(t, w.source, texts(topic, "unmirrored", 0, 2)...)
	w.h.Start()
	w.h.says(0, "mirror failover --wait "+topic)
	first := texts(topic, "live", 0, 1)
	produce(t, w.mirror, first...)
	if gap := first[0].Offset - mirrored; gap <= least {
		t.Errorf("the gap is %d", gap)
	}

	w.allow()
	eventually.Within(t, pushPatience, "the source answers", func() (bool, string) {
		out, code := w.h.CLI("mirror", "failback", "--prepare", "--no-lock", "--dry-run", topic)
		return code == 0, out
	})
	w.h.says(0, "mirror failback --prepare --no-lock --wait "+topic)
	w.h.says(0, "mirror failback --cancel --wait "+topic)
	w.restart() // so that no count is from before the failback
	eventually.Within(t, pushPatience, "only the records of the source are stranded", func() (bool, float64) {
		n, _ := w.h.Metric("hawser_mirror_stranded_records", `topic="`+topic+`"`)
		return n == 2, n
	})
}
