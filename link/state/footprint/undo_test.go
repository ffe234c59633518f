package footprint

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestWhoIsInChargeOfAPair(t *testing.T) {
	own := &UndoPair{ID: kafka.TopicID{1}, Live: "a", Own: "b", Count: 2}
	for name, c := range map[string]struct {
		found     *UndoPair
		overrules bool
	}{
		"no undo":             {nil, false},
		"the same":            {own, false},
		"before a switch":     {&UndoPair{ID: own.ID, Count: 1}, false},
		"after a release":     {own.Released(), true},
		"another hawser":      {&UndoPair{ID: kafka.TopicID{2}, Count: 2}, true},
		"a hawser before it":  {&UndoPair{ID: kafka.TopicID{2}, Count: 1}, false},
		"a hawser after that": {&UndoPair{ID: kafka.TopicID{2}, Count: 3}, true},
	} {
		if got := c.found.Overrules(own); got != c.overrules {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
