package life

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/test/stubtest"
)

// idleCost is what a Kafka is asked. The bytes are those of the requests and their responses, without headers.
type idleCost struct{ requests, sent, received int }

func (c idleCost) plus(o idleCost) idleCost {
	return idleCost{c.requests + o.requests, c.sent + o.sent, c.received + o.received}
}

func (c idleCost) per(minutes int) idleCost {
	return idleCost{c.requests / minutes, c.sent / minutes, c.received / minutes}
}

// idleMeter adds up the cost of each API.
type idleMeter struct {
	mu    sync.Mutex
	byAPI map[string]idleCost
}

func meterOf(kafka *stubtest.Cluster) *idleMeter {
	m := &idleMeter{byAPI: map[string]idleCost{}}
	kafka.Observe(func(r stubtest.Request, resp kmsg.Response) {
		api, cost := kmsg.NameForKey(r.Key()), idleCost{1, len(r.AppendTo(nil)), len(resp.AppendTo(nil))}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.byAPI[api] = m.byAPI[api].plus(cost)
	})
	return m
}

func (m *idleMeter) judge(t *testing.T, name string, minutes int, earlier idleCost) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all idleCost
	for _, api := range slices.Sorted(maps.Keys(m.byAPI)) {
		t.Logf("%s, %s: %+v in %d minutes", name, api, m.byAPI[api], minutes)
		all = all.plus(m.byAPI[api])
	}
	now := all.per(minutes)
	t.Logf("%s: %+v a minute", name, now)
	if now.requests > 2*earlier.requests || now.sent > 2*earlier.sent || now.received > 2*earlier.received {
		t.Errorf("%s has more than twice the cost of the earlier version, %+v", name, earlier)
	}
}

// TestCostOfAnIdlePair allows twice the cost of version 0.11. Each partition has a record, and each topic a group.
func TestCostOfAnIdlePair(t *testing.T) {
	tier.Nightly(t, "it has 10,000 partitions")
	const topics, partitions, minutes = 50, 200, 5
	simulate(t, 0, func(w *world) {
		standby := w.startTarget()
		for n := range topics {
			w.do("kafka create t%d %d", n, partitions)
			for p := range partitions {
				w.script(fmt.Sprintf("kafka write t%d/%d a=#", n, p), fmt.Sprintf("kafka commit t%d/%d g%d 1", n, p, n))
			}
		}
		w.script("move --protect --yes", "pass 2m")
		w.shows("hawser link status prod", "PROTECTED. ")
		ofLive, ofStandby := meterOf(w.kafka), meterOf(standby.Cluster)
		w.do("pass %dm", minutes)
		ofLive.judge(t, "the live Kafka", minutes, idleCost{requests: 8272, sent: 1_419_733, received: 16_233_792})
		ofStandby.judge(t, "the standby", minutes, idleCost{requests: 1230, sent: 4_078_815, received: 18_568_070})
	})
}
