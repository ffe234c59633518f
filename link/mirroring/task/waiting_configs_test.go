package task

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
)

func TestOnlyAConfigBelowThePresentValueWaits(t *testing.T) {
	var w waitingConfigs
	set := map[string]string{"cleanup.policy": "delete", "retention.ms": "604800000", "delete.retention.ms": "1000"}
	w.note(Mirror{}, config.Topic.Values(nil).Text, set, time.Now(), func(string) bool { return true })
	if got := w.byTopic[Mirror{}.ID]; len(got) != 1 || got[0].Name != "delete.retention.ms" {
		t.Errorf("for a topic with default values, these delete more: %v", got)
	}
}
