//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/distance"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/test/stubtest"
)

// farTwins are twins with a long line in each direction.
func farTwins(t *testing.T, roundTrip time.Duration) (twins, [2]*distance.Line) {
	t.Helper()
	w := startTwins(t)
	var lines [2]*distance.Line // by who is dialled
	for i, h := range w {
		line, err := distance.New(h.Kafka, 0, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(line.Close)
		lines[i] = line
		w[1-i].Must("PUT", w[1-i].path("/links/ab/configs/bootstrap.address.map"), map[string]any{"value": h.Kafka + "=" + line.Addr()})
	}
	for _, line := range lines {
		line.Set(roundTrip, 1<<20)
	}
	return w, lines
}

// TestDistance_ReversalBlocksProducersForThreeRoundTrips has a producer at each cluster, and a group that commits. The limit includes the
// time without a distance.
func TestDistance_ReversalBlocksProducersForThreeRoundTrips(t *testing.T) {
	tier.Bench(t)
	const topic = "far"
	w, lines := farTwins(t, 0)
	CreateTopic(t, Client(t, w[0].Kafka), topic, 2, 1, nil)
	w[1].CreateMirror("ab", topic)
	source := 0
	local := time.Duration(0)
	for _, trip := range []time.Duration{0, 80 * time.Millisecond, 160 * time.Millisecond} {
		for _, line := range lines {
			line.Set(trip, 1<<20)
		}
		var blocked []time.Duration
		for range 5 {
			w[1-source].WaitStatus("ab", topic, "ACTIVE", time.Minute)
			WaitCaughtUp(t, Client(t, w[source].Kafka), Client(t, w[1-source].Kafka), topic, 2, time.Minute)
			commitText(t, kadm.NewClient(Client(t, w[source].Kafka)), "readers", topic, 0, 1, "")
			blocked = append(blocked, reverseUnderProducers(t, w, source, topic))
			source = 1 - source
		}
		slices.Sort(blocked)
		middle := blocked[len(blocked)/2]
		t.Logf("round trip %v: producers were blocked for %v", trip, blocked)
		if trip == 0 {
			local = middle
			continue
		}
		if most := 3*trip + max(50*time.Millisecond, 2*local); middle > most {
			t.Errorf("round trip %v: producers were blocked for %v in the median, want at most %v", trip, middle, most)
		}
	}
}

// reverseUnderProducers reverses the topic and returns the time between the last record that the old source took and the first that the new one took.
func reverseUnderProducers(t *testing.T, w twins, source int, topic string) time.Duration {
	t.Helper()
	old, next := Client(t, w[source].Kafka), Client(t, w[1-source].Kafka)
	took := func(last *time.Time, site int) bool {
		client := old
		if site == 1 {
			client = next
		}
		code, _ := produceRaw(t, client, topic, 0, stubtest.Build(0, 0, 1, "v"))
		if code != int16(kafka.None) {
			return false
		}
		*last = time.Now()
		return true
	}
	var last, first time.Time
	for range 20 {
		if !took(&last, 0) {
			t.Fatal("the source takes no records")
		}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		w[1-source].Command("ab", "reverse-and-start-mirror", topic)
	}()
	for took(&last, 0) {
		backoff.Sleep(t.Context(), 2*time.Millisecond)
	}
	begun := time.Now()
	for !took(&first, 1) {
		if time.Since(begun) > 30*time.Second {
			t.Fatalf("the new source takes no records; %s", strings.TrimSpace(w[1-source].Mirror("ab", topic).Status))
		}
		backoff.Sleep(t.Context(), 2*time.Millisecond)
	}
	<-done
	return first.Sub(last)
}
