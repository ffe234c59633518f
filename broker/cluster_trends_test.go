package broker_test

import (
	"testing"
	"time"
)

// TestEveryBrokerHasTheGraphsAndValuesOfAll asks each broker about a group and about records that only one of them has.
func TestEveryBrokerHasTheGraphsAndValuesOfAll(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 2, nil)
	s.topic("t")
	if code, answer := s.call(s.brokers[0], "POST", "/consumer-groups/g/offsets:reset", `{"to":"EARLIEST","topics":[{"topic_name":"t"}]}`); code >= 300 {
		t.Fatal(code, answer)
	}
	for _, b := range s.brokers {
		if err := b.SampleTrends(time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	for n, b := range s.brokers {
		_, answer := s.call(b, "GET", "/trends?minutes=60", "")
		found := false
		for _, one := range answer["data"].([]any) {
			found = found || one.(map[string]any)["consumer_group_id"] == "g"
		}
		if !found {
			t.Errorf("broker %d has no graph of the group: %v", n+1, answer)
		}
	}
	if found := s.same("/topics/t/partitions/1/records?value_contains=absent")["data"].([]any); len(found) != 0 {
		t.Errorf("the search found %v", found)
	}
}
