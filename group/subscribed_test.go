package group

import (
	"slices"
	"testing"
)

func TestASubscriptionNeedsOnlyItsTopics(t *testing.T) {
	ofKafkaGo := []byte{0, 1, 0, 0, 0, 1, 0, 1, 't', 255, 255, 255, 255}
	if topics, err := subscribedTopics(ofKafkaGo); err != nil || !slices.Equal(topics, []string{"t"}) {
		t.Errorf("got %v, %v", topics, err)
	}
	for n := range 9 {
		if _, err := subscribedTopics(ofKafkaGo[:n]); err == nil {
			t.Errorf("%d bytes are accepted", n)
		}
	}
}
