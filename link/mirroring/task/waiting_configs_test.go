package task

import (
	"maps"
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
)

func TestOnlyAConfigBelowThePresentValueWaits(t *testing.T) {
	var w waitingConfigs
	set := map[string]string{"cleanup.policy": "delete", "retention.ms": "604800000", "delete.retention.ms": "1000"}
	w.delay(Mirror{}, config.Topic.Values(nil).Text, set, time.Now(), time.Minute, func(string) bool { return false })
	if want := map[string]string{"cleanup.policy": "delete", "retention.ms": "604800000"}; !maps.Equal(set, want) {
		t.Errorf("a topic with default values gets %v at once", set)
	}
}
