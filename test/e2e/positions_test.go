//go:build e2e

package e2e

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// Each client commits leader epochs in its own way. Both topics go through a leader change, and one then through a power cut that keeps the
// commits. After a promotion, each group must get exactly the records that it has not read. Only a commit with a fixed epoch does not show
// what was read, so that group may get the records after its epoch again.
func TestPositions_ClientsAfterAPowerCut(t *testing.T) {
	tier.Nightly(t, "the life simulator has the three kinds of commits")
	t.Parallel()
	const n = 30
	k, h, writer := NewKafka(t, KafkaOptions{Brokers: 1}), StartHawser(t), franzClient()
	clients := map[string]client{"java": javaClient(t), "librdkafka": librdkafkaClient(), "franz": franzClient(), "sarama": saramaClient()}
	topics := []string{"calm", "cut"}
	send := func(bootstrap, prefix string, count int) map[string]bool {
		keys := map[string]bool{}
		for _, topic := range topics {
			writer.produce(t, bootstrap, topic, "none", prefix, count)
		}
		for i := range count {
			keys[fmt.Sprintf("%s-%d", prefix, i)] = true
		}
		return keys
	}
	inDoubt := map[string]bool{}
	consume := func(bootstrap string, want map[string]bool) {
		for name, c := range clients {
			allowed := maps.Clone(want)
			if name == "sarama-fixed" {
				maps.Copy(allowed, inDoubt)
			}
			for _, topic := range topics {
				m := c.join(t, bootstrap, topic, name+"-"+topic)
				sawAll(t, want, m)
				m.stop()
				readOnce(t, allowed, m)
			}
		}
	}
	mirrored := func(topic string, want int64) {
		eventually.Within(t, 2*time.Minute, topic+" is mirrored", func() (bool, int64) {
			_, end := Ends(t, Client(t, h.Kafka), topic, 0)
			return end == want, end
		})
	}
	for _, topic := range topics {
		writer.create(t, k.Bootstrap(), topic, 1)
	}
	clients["sarama-fixed"] = franzClient()
	consume(k.Bootstrap(), send(k.Bootstrap(), "first", n))
	clients["sarama-fixed"] = saramaClient() // it keeps committing the epoch that it has found in the group
	h.says(0, "link create prod --purpose migration --auto-mirror * --source-bootstrap-server "+k.Bootstrap())
	h.WaitStatus("prod", "cut", "ACTIVE", time.Minute)

	k.Stop(t, 1) // its return begins a new leader epoch
	k.Start(t, 1)
	segment := filepath.Join(k.dir, "data-1", "cut-0", "00000000000000000000.log")
	want := send(k.Bootstrap(), "flushed", n)
	flushed, err := os.Stat(segment)
	fatal(t, err)
	for key := range send(k.Bootstrap(), "last", n) {
		want[key] = true
	}
	consume(k.Bootstrap(), want)
	mirrored("cut", 3*n)
	for name := range clients {
		found, err := kadm.NewClient(Client(t, k.Bootstrap())).FetchOffsets(testContext(t), name+"-cut")
		fatal(t, err)
		t.Logf("%s has committed offset %d with epoch %d", name, found["cut"][0].At, found["cut"][0].LeaderEpoch)
	}

	k.Kill(t, 1)
	fatal(t, os.Truncate(segment, flushed.Size()))
	k.Start(t, 1)
	inDoubt, want = want, send(k.Bootstrap(), "new", 3*n)
	mirrored("calm", 6*n)
	mirrored("cut", 5*n)
	h.says(0, "mirror promote calm cut --link prod --wait", "so they can get some twice")
	consume(h.Kafka, want)
}
