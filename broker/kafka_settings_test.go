package broker

import (
	"maps"
	"testing"
)

// The listener looks for the address of a client in the form that Go writes.
func TestOverridesApplyToAnyFormOfAnAddress(t *testing.T) {
	got := perIP("[2001:DB8:0:0:0:0:0:1]:5, [::ffff:10.0.0.1]:6, 10.0.0.2:7")
	if !maps.Equal(got, map[string]int{"2001:db8::1": 5, "10.0.0.1": 6, "10.0.0.2": 7}) {
		t.Errorf("got %v", got)
	}
}
