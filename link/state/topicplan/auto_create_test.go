package topicplan

import (
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/mirror"
)

func TestAutoCreate(t *testing.T) {
	filters, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	free := func(string, string) Taken { return Free }
	none := func(string) string { return "" }
	names := []string{
		"x.internal", "heartbeats", "__mine", "__consumer_timestamps", "__consumer_offsets", "__transaction_state", "__cluster_metadata", "__share_group_state",
		"_confluent-x", "__confluent.y", "confluent-audit-log-events", "_schemas", "hawser.cut.t.1",
	}
	facts := Selection{Filters: filters, Taken: free, Collides: none}
	var topics []SourceTopic
	for _, n := range names {
		topics = append(topics, SourceTopic{Name: n, Internal: strings.HasPrefix(n, "__consumer_o")})
	}
	got, problems := AutoCreate(facts, topics)
	if want := []string{"__consumer_timestamps", "__mine", "heartbeats", "x.internal"}; !slices.Equal(got, want) || len(problems) != 0 {
		t.Errorf("%v, %v; want %v", got, problems, want)
	}
	but, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"},{"name":"__consumer_timestamps","patternType":"LITERAL","filterType":"EXCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	facts.Filters = but
	if got, _ := AutoCreate(facts, topics); !slices.Equal(got, []string{"__mine", "heartbeats", "x.internal"}) {
		t.Errorf("without what an EXCLUDE names: %v", got)
	}
	literal, err := config.ParseTopicFilters(`{"topicFilters":[{"name":"_schemas","patternType":"LITERAL","filterType":"INCLUDE"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	facts.Filters = literal
	if got, _ := AutoCreate(facts, topics); !slices.Equal(got, []string{"_schemas"}) {
		t.Errorf("by its name: %v", got)
	}
	long := Selection{Filters: filters, Prefix: strings.Repeat("p", 10), Taken: free, Collides: none}
	longTopics := []SourceTopic{
		{Name: strings.Repeat("a", 239)}, {Name: strings.Repeat("a", 240)}, {Name: "b"}, {Name: "mirrored", IsMirror: true}, {Name: "closed", Denied: true},
	}
	got, problems = AutoCreate(long, longTopics)
	if len(got) != 2 || len(problems) != 1 || problems[0].Code != string(mirror.InvalidTopic) {
		t.Errorf("%d created, problems %v", len(got), problems)
	}
	alike := Selection{Filters: filters, Taken: free, Collides: func(m string) string {
		if m == "usa_clicks" {
			return "usa.clicks"
		}
		return ""
	}}
	got, problems = AutoCreate(alike, []SourceTopic{{Name: "usa_clicks"}, {Name: "fine"}})
	if !slices.Equal(got, []string{"fine"}) || len(problems) != 1 || !strings.Contains(problems[0].Text, "usa.clicks") {
		t.Errorf("%v, %v", got, problems)
	}
}
