package plan

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/config"
)

func TestServiceTopicsAreMirroredOnlyByName(t *testing.T) {
	filters, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"},
		{"name":"__CruiseControlMetrics","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"__CruiseControlMetrics", "__amazon_msk_connect_offsets_a", "__debezium-heartbeat.db", "_confluent-ksql-a_command_topic", "heartbeats"}
	var topics []SourceTopic
	f := Selection{Filters: filters, Taken: func(_, _ string) Taken { return Free }, Collides: func(string) string { return "" }}
	for _, name := range append([]string{"__remote_log_metadata", "__amazon_msk_canary_state", "_confluent-metrics", "__strimzi_canary"}, want...) {
		topics = append(topics, SourceTopic{Name: name})
	}
	if got, _ := AutoCreate(f, topics); !slices.Equal(got, want) {
		t.Errorf("mirrors %v, want %v", got, want)
	}
	if !ServiceGroup("amazon.msk.canary.group.broker-1") || ServiceGroup("_confluent-ksql-a_query_1") {
		t.Error("the canary's group belongs to the cluster, and that of ksqlDB to an application")
	}
}

func TestATopicThatStayedOnTheSourceMirrorsAgain(t *testing.T) {
	for _, c := range []struct {
		topic   string
		found   Unmirrored
		written bool
		want    Method
	}{
		{"canary", Unmirrored{NewestMs: 2000}, false, MirrorAgain},
		{"__canary_state", Unmirrored{NewestMs: 2000, Keys: 1, Partial: true}, false, MirrorAgain},
		{"stopped-in-time", Unmirrored{NewestMs: 999}, false, SameOffsets},
		{"changelog", Unmirrored{NewestMs: 2000, Keys: 1}, false, SameOffsets},
		{"running", Unmirrored{NewestMs: 2000, DueMs: 4000, Keys: 1}, false, MirrorAgain},
		{"overdue", Unmirrored{NewestMs: 2000, DueMs: 2500, Keys: 1}, false, SameOffsets},
		{"running-changelog", Unmirrored{NewestMs: 2000, DueMs: 4000, Keys: 1}, false, SameOffsets},
		{"written-on-both", Unmirrored{NewestMs: 2000}, true, SameOffsets},
	} {
		p := PlanPush(PushFacts{Topic: c.topic, Failback: true, Prepare: true, Exists: true, Known: true, Follows: true, Whole: true, LiveWins: true,
			StoppedMs: 1000, NowMs: 3000,
			Parts: []Survey{{End: 5, Stop: 5, Own: 100, Written: c.written, Committed: -1, Target: Bounds{End: 9}, Unmirrored: c.found}}})
		if p.Method != c.want || p.Obstacle.Blocks() {
			t.Errorf("%s returns with %s, want %s. %s", c.topic, p.Method, c.want, p.Obstacle.Reason)
		}
	}
}

func TestOnlyASteadyWriterIsDue(t *testing.T) {
	for name, c := range map[string]struct {
		seconds []int64
		due     int64
	}{
		"each minute":               {[]int64{100, 160, 220, 280}, 410},
		"again after the outage":    {[]int64{100, 9000, 9010, 9020, 9030}, 9060},
		"a moment before the fence": {[]int64{100, 9000, 9001, 9002, 9003}, 0},
		"before the failover":       {[]int64{10, 30, 50, 70, 90}, 0},
	} {
		var r Rhythm
		for _, second := range c.seconds {
			r.Add(second * 1000)
		}
		if got := r.DueMs(100_000, slices.Max(c.seconds)*1000); got != c.due*1000 {
			t.Errorf("%s: due at %d ms, want %d s", name, got, c.due)
		}
	}
}
