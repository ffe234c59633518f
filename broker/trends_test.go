package broker_test

import (
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	restclient "github.com/hawserio/hawser/rest/client"
)

// lastTrends stores a sample, and returns the newest values by subject and name. A missing value is unknown.
func lastTrends(t *testing.T, b *broker.Broker, c *restclient.Client) map[string]int64 {
	t.Helper()
	if err := b.SampleTrends(time.Now()); err != nil {
		t.Fatal(err)
	}
	list, err := c.Trends(t.Context(), 60)
	if err != nil {
		t.Fatal(err)
	}
	last := map[string]int64{}
	for _, one := range list.Data {
		name := one.Subject + " " + one.LinkName + one.MirrorTopicName + one.ConsumerGroupID
		for of, values := range map[string][]*int64{" lag": one.Lag, " rpo": one.RPOMs, " mirrored": one.MirroredBytesPerSecond,
			" produced": one.ProducedBytesPerSecond, " fetched": one.FetchedBytesPerSecond} {
			if n := len(values); n > 0 && values[n-1] != nil {
				last[name+of] = *values[n-1]
			}
		}
	}
	return last
}

// TestTrendsOfAMirrorWhoseSourceDies: an unknown lag is a gap. The RPO grows.
func TestTrendsOfAMirrorWhoseSourceDies(t *testing.T) {
	source, b, c := watched(t)
	var last map[string]int64
	for _, of := range []string{"MIRROR_TOPICS ", "LINK east", "MIRROR_TOPIC eastorders"} {
		eventually.Within(t, 30*time.Second, of+" has caught up", func() (bool, any) {
			last = lastTrends(t, b, c)
			lag, known := last[of+" lag"]
			_, aged := last[of+" rpo"]
			return known && lag == 0 && aged, last
		})
	}
	if _, known := last["BROKER  produced"]; !known {
		t.Errorf("the broker has no rates: %v", last)
	}
	if last["CONSUMER_GROUP own-readers lag"] != 1 {
		t.Errorf("the lag of the group is not 1: %v", last)
	}
	stop(t, source)
	eventually.Within(t, 30*time.Second, "an RPO that grows without a lag", func() (bool, any) {
		last = lastTrends(t, b, c)
		_, known := last["LINK east lag"]
		return !known && last["LINK east rpo"] > 1500, last
	})
	if _, err := c.Trends(t.Context(), 1441); err == nil || restclient.NotFound(err) {
		t.Errorf("more than a day: %v", err)
	}
}

// TestTrendsOfGroupsWithUnusualNames samples groups whose names Kafka accepts.
func TestTrendsOfGroupsWithUnusualNames(t *testing.T) {
	t.Parallel()
	s := newSite(t, "A")
	s.create("t", 1)
	s.must(s.put("t", 1, 3, "x"))
	for _, group := range []string{"", "\x00", "\xff", strings.Repeat("g", 30_000)} {
		commitAt(t, s, group, 1)
	}
	if last := lastTrends(t, s.b, s.rest); last["CONSUMER_GROUPS  lag"] != 8 {
		t.Errorf("four groups have a lag of 2 each, and the graphs show %v", last)
	}
}
