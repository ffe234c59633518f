package topicplan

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
