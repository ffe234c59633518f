//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
)

func TestProtect_TheFirstCopyIsSizedLimitedAndShown(t *testing.T) {
	t.Parallel()
	const limit = "link.backlog.max.bytes.per.second="
	source, h := StartHawser(t, onDisk...), StartHawser(t)
	producer := Client(t, source.Kafka, kgo.ProducerBatchCompression(kgo.NoCompression()))
	CreateTopic(t, producer, "old", 1, 1, nil)
	CreateTopic(t, producer, "live", 1, 1, nil)
	for range 100 {
		fatal(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "old", Value: make([]byte, 100_000)}).FirstErr())
	}
	h.CreateLink("prod", source.Kafka, nil)
	said, _ := h.CLI("link", "update", "prod", "--protect", "--dry-run")
	wantText(t, said, `The first copy has up to 9\.[56] MiB.*up to 50 MB/s`)
	said, _ = h.CLI("link", "update", "prod", "--protect", "--config", limit+"20000")
	wantText(t, said, `up to 0\.02 MB/s`)
	write(t, producer, "live", 0, 1, "new")
	shown := regexp.MustCompile(`Copying: about [1-9]\.?\d* Mi?B to go, at .*/s, for about \d+m`)
	eventually.Within(t, 2*time.Minute, "only the old topic is behind, for minutes", func() (bool, string) {
		said, _ := h.CLI("link", "status", "prod")
		return shown.MatchString(said) && strings.Contains(said, "1 topic has not caught up"), said
	})
	h.CLI("link", "update", "prod", "--config", limit+"-1")
	values(t, h.Kafka, "old", kgo.ReadUncommitted(), 100)
}
