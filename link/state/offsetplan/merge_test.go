package offsetplan

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestMergeOffsetSkipsNothing(t *testing.T) {
	const none = kafka.NoOffset
	for name, c := range map[string]struct {
		OffsetStates
		want OffsetVerdict
	}{
		"read here":                  {OffsetStates{Then: 10, Here: 50, There: 12, Live: true}, Carry},
		"new here":                   {OffsetStates{Then: none, Here: 50, There: none, Separate: true}, Carry},
		"read only there":            {OffsetStates{Then: 100, Here: 100, There: 600, Live: true}, Keep},
		"lost there":                 {OffsetStates{Then: 100, Here: 100, There: 600, Live: true, Lost: true}, CarryBack},
		"set back there":             {OffsetStates{Then: 100, Here: 100, There: 5, Live: true}, Keep},
		"set back here":              {OffsetStates{Then: 100, Here: 7, There: 100}, CarryBack},
		"both, and this one is live": {OffsetStates{Then: 10, Here: 20, There: 30, Live: true}, CarryBack},
		"both, in a false alarm":     {OffsetStates{Then: 10, Here: 20, There: 30}, Keep},
		"a drill":                    {OffsetStates{Then: 10, Here: 100, There: 10, Separate: true}, Leave},
		"its output is removed":      {OffsetStates{Then: 10, Here: 10, There: 30, Own: true}, CarryBack},
		"no record":                  {OffsetStates{Then: none, Here: 10, There: 30, Live: true}, CarryBack},
	} {
		if got := MergeOffset(c.OffsetStates); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
