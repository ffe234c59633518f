package moveplan

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/link/state/pushplan"
)

func TestFirstKafkaKeepsWhatNobodyHasChanged(t *testing.T) {
	const retention, inSync = "retention.ms", "min.insync.replicas"
	type side struct {
		value string
		isSet bool
	}
	for what, c := range map[string]struct {
		name        string
		first, live side
		now         string // on the first Kafka, if the copy has changed it
		taken       Taken
		isCompared  bool
		refused     []string
		keeps, asks bool
	}{
		"equal":                     {name: retention, first: side{"5", true}, live: side{"5", true}},
		"its own default":           {name: retention, first: side{"5", false}, live: side{"5", true}, keeps: true},
		"too few replicas":          {name: inSync, first: side{"2", true}, live: side{"1", false}, keeps: true},
		"a safer default":           {name: inSync, first: side{"1", false}, live: side{"2", false}, keeps: true},
		"no answer yet":             {name: retention, first: side{"9", true}, live: side{"5", false}, keeps: true, asks: true},
		"refused":                   {name: retention, first: side{"9", true}, live: side{"5", false}, taken: Taken{{retention, "9"}: false}, keeps: true},
		"changed":                   {name: retention, first: side{"9", true}, live: side{"5", true}, taken: Taken{{retention, "9"}: true}},
		"changed since the answers": {name: retention, first: side{"9", true}, live: side{"5", true}, isCompared: true},
		"refused before the restart": {name: retention, first: side{"9", true}, live: side{"5", true}, isCompared: true, refused: []string{retention},
			keeps: true},
		"changed before the restart": {name: retention, first: side{"5", true}, live: side{"9", true}, now: "9", asks: true},
	} {
		configs := func(s side) (values, set map[string]string) {
			values = map[string]string{c.name: s.value}
			if s.isSet {
				set = values
			}
			return values, set
		}
		var live OriginalConfigs
		var lasting pushplan.Target
		live.Values, live.Set = configs(c.live)
		lasting.Configs, lasting.Set = configs(c.first)
		first := FirstTopic{Lasting: lasting, Now: lasting.Configs, Taken: c.taken, IsCompared: c.isCompared, Refused: c.refused}
		if c.now != "" {
			first.Now = map[string]string{c.name: c.now}
		}
		kept, unasked := live.Keeps(first)
		if slices.Contains(kept, c.name) != c.keeps || (unasked[c.name] != nil) != c.asks {
			t.Errorf("%s: keeps %v, and asks for %v", what, kept, unasked)
		}
	}
}
