package apps

import "testing"

func TestTheAddressOfAnAgent(t *testing.T) {
	well, kafkaDown := AgentLook{Side: SideSource, SourceUp: true}, AgentLook{Side: SideSource}
	hawserDown, bothDown := AgentLook{SourceUp: true}, AgentLook{}
	failedOver, vouched := AgentLook{Side: SideHere, SourceUp: true}, AgentLook{SourceUp: true, Vouched: true}
	for name, c := range map[string]struct {
		looks []AgentLook
		open  bool
	}{
		"hawser fails, then Kafka restarts":     {[]AgentLook{well, hawserDown, bothDown, hawserDown}, true},
		"the site starts without hawser":        {[]AgentLook{hawserDown, hawserDown}, false},
		"both are lost at once":                 {[]AgentLook{well, bothDown, hawserDown}, false},
		"Kafka is lost first":                   {[]AgentLook{well, kafkaDown, hawserDown}, false},
		"the agent was suspended":               {[]AgentLook{well, {SourceUp: true, Late: true}, hawserDown}, false},
		"hawser fails after a failover":         {[]AgentLook{well, failedOver, hawserDown}, false},
		"a failback":                            {[]AgentLook{failedOver, well}, true},
		"an operator vouches":                   {[]AgentLook{vouched}, true},
		"that has expired":                      {[]AgentLook{vouched, hawserDown}, false},
		"hawser has contradicted that operator": {[]AgentLook{vouched, failedOver, bothDown, vouched}, false},
	} {
		var a AgentAddress
		for _, look := range c.looks {
			a = a.After(look)
		}
		if a.Open != c.open {
			t.Errorf("%s: %+v", name, a)
		}
	}
}
