package broker_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestRemovingABrokerFromASingleOneSaysWhyItFails(t *testing.T) {
	t.Parallel()
	b, s := start(t, t.TempDir(), nil), &several{t: t}
	for id, want := range map[string]string{"7": "Broker 7 is not part of this cluster", "1": "Broker 1 is the only broker"} {
		if status, answer := s.call(b, "DELETE", "/brokers/"+id, ""); status != 400 || !strings.Contains(fmt.Sprint(answer), want) {
			t.Errorf("broker %s: %d %v, want %q", id, status, answer, want)
		}
	}
}
