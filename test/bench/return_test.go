//go:build bench

package bench

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/rest/api"
)

// TestReturn measures the steps after an outage: a repair, and failbacks of plain records, of transactions and over a gap. Each has its own topic.
func TestReturn(t *testing.T) {
	const nearby, gap = "nearby", 100_000
	const plainRate, commitRate, gapTime, repairRate = "failback MB/s", "failback, commits a second", "seconds for the gap", "repair, records a second"
	k, run := startFarKafka(t), 0
	sideBySide(t, []string{nearby, "50 ms"}, []string{plainRate, commitRate, gapTime, repairRate}, func(t *testing.T, place string) (f figures) {
		run++
		k.line.Set(0, lineWindow)
		h := startHawser(t, k.bootstrap)
		defer h.remove()
		topic := func(name string, records, perTransaction int) pushed {
			p := pushed{fmt.Sprint(name, "-", run), kgo.NoCompression(), int64(shrunk(t, records)), int64(perTransaction)}
			createTopic(t, k.client, p.topic, bulkPartitions, nil)
			pushed{p.topic, p.codec, bulkPartitions, 0}.write(t, k.bootstrap, k.near)
			h.mirror(t, p.topic)
			return p
		}
		plain, transactions := topic("plain", 256<<10, 0), topic("transactions", 50*40, 40)
		gapped, repaired := topic("gap", 400, 0), topic("repaired", 100_000, 0)
		defer deleteTopic(t, k.client, plain.topic) // the others are small
		h.waitCaughtUp(t, 4*bulkPartitions)
		h.mustSay(t, fmt.Sprint("mirror failover --wait ", plain.topic, " ", transactions.topic, " ", repaired.topic), "STOPPED")
		h.mustSay(t, fmt.Sprint("link update east --config failover.offset.gap=", shrunk(t, gap)), "")
		h.mustSay(t, "mirror failover --wait "+gapped.topic, "STOPPED")
		for _, p := range []pushed{plain, transactions, gapped} {
			p.write(t, h.kafka)
		}
		repaired.write(t, k.bootstrap, k.near)
		syncDisk(t)
		if place != nearby {
			k.line.Set(farAway, lineWindow)
		}
		begun := time.Now()
		h.mustSay(t, "link repair east --yes --topics "+repaired.topic, "Wrote")
		h.mustSay(t, "link repair east --yes --deliver-all "+repaired.topic, "Wrote") // the topic has no group, so its readers are unknown
		f.add(repairRate, float64(repaired.records)/time.Since(begun).Seconds())
		if n, err := landed(t.Context(), h.client, repaired.topic, bulkPartitions); n < repaired.records {
			t.Errorf("the repair has left %d of %d records: %v", n, repaired.records, err)
		}
		f.add(plainRate, float64(plain.records*recordBytes)/1e6/h.copyBack(t, k, plain.topic))
		f.add(commitRate, float64(transactions.records/transactions.perTransaction)/h.copyBack(t, k, transactions.topic))
		f.add(gapTime, h.copyBack(t, k, gapped.topic))
		return f
	})
}

func (h *hawser) mustSay(t *testing.T, command, want string) {
	t.Helper()
	if out := h.command(t, command); !strings.Contains(out, want) {
		t.Fatalf("hawser %s:\n%s", command, out)
	}
}

// copyBack prepares the failback of a topic. It returns the seconds from the first new offset on Kafka until hawser has compared the last one.
func (h *hawser) copyBack(t *testing.T, k farKafka, topic string) float64 {
	want, err := landed(t.Context(), h.client, topic, bulkPartitions)
	if err != nil {
		t.Fatal(err)
	}
	running, begun := strings.Count(get(t, h.cluster+"/links/east/pushes"), `"topic_name"`), time.Now()
	h.post(t, mirrorsPath+":failback", api.PushRequest{TopicNames: []string{topic}, NoLock: true, Prepare: true})
	eventuallyAsked(t, copyWithin, "Kafka has the records", func(ctx context.Context) (bool, string) {
		asked := time.Now()
		n, err := landed(ctx, k.client, topic, bulkPartitions)
		if n == bulkPartitions { // the copy has not begun
			begun = asked
		}
		return n >= want, fmt.Sprint(n, " of ", want, err)
	})
	h.awaitPushes(t, "east", running+1, api.Push.CaughtUp)
	return time.Since(begun).Seconds()
}
