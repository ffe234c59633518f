package broker

import (
	"maps"
	"testing"
	"time"

	"github.com/hawserio/hawser/config"
)

// The listener looks for the address of a client in the form that Go writes.
func TestOverridesApplyToAnyFormOfAnAddress(t *testing.T) {
	got := perIP("[2001:DB8:0:0:0:0:0:1]:5, [::ffff:10.0.0.1]:6, 10.0.0.2:7")
	if !maps.Equal(got, map[string]int{"2001:db8::1": 5, "10.0.0.1": 6, "10.0.0.2": 7}) {
		t.Errorf("got %v", got)
	}
}

// Many Kafkas have this value for "never". It does not fit into a Duration, and all offsets would expire at once.
func TestTheLongestRetentionOfOffsets(t *testing.T) {
	v := config.Broker.Values(map[string]string{"offsets.retention.minutes": "2147483647"})
	if got := new(Broker).groupConfig(v).OffsetsRetention; got < 100*365*24*time.Hour {
		t.Error(got)
	}
}
