package life

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/test/stubtest"
)

// weather is what happens to requests on their way to Kafka.
type weather struct {
	cut       atomic.Bool
	hasProxy  atomic.Bool  // it accepts the connections to a broker that is down
	roundTrip atomic.Int64 // see farConn

	mu       sync.Mutex // guards the fields below
	distance time.Duration
	faults   int // one in so many appends is disturbed, and fewer of the other requests. 0: none
	// next has the fates of the next requests, and slow a delay for all. Both are by the name of the API.
	next map[string][]stubtest.Fate
	slow map[string]time.Duration
	sent map[uint64]uint64 // by API and broker, since the last "network faults"
}

func networkVerbs(w *world) {
	n := &w.weather
	n.distance = 2 * time.Millisecond
	n.next = map[string][]stubtest.Fate{}
	n.slow = map[string]time.Duration{}
	n.sent = map[uint64]uint64{}
	set := func(name string, change func(args []string)) {
		w.act("network "+name, func(args []string) {
			n.mu.Lock()
			defer n.mu.Unlock()
			change(args)
		})
	}
	set("faults", func(args []string) {
		n.faults = w.number(args, 0)
		clear(n.sent)
	})
	set("distance", func(args []string) { n.distance = w.duration(args[0]) })
	set("slow", func(args []string) { n.slow[args[0]] = w.duration(args[1]) })
	set("next", func(args []string) {
		for _, word := range args[1:] {
			fate, named := map[string]stubtest.Fate{"ok": {}, "lost": {Lose: true}, "unanswered": {LoseResponse: true},
				"refused": {Refuse: kafka.NotEnoughReplicas}}[word]
			if !named {
				fate = stubtest.Fate{Late: true, Delay: w.duration(word)}
			}
			n.next[args[0]] = append(n.next[args[0]], fate)
		}
	})
	w.act("network up", func([]string) { n.cut.Store(false) })
	w.act("network down", func([]string) {
		n.cut.Store(true)
		w.hangUp()
	})
	w.kafka.Intercept(w.fateOf)
	w.kafka.Observe(func(r stubtest.Request, resp kmsg.Response) {
		w.watch(func() {
			for _, see := range w.onResponse {
				see(r, resp)
			}
		})
	})
}

func (w *world) hangUp() {
	if p := w.hawser.process; p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		for conn := range p.dialed {
			conn.Conn.Close()
		}
	}
}

// fateOf depends on the seed and on how many such requests the broker has got, but not on the order in which goroutines send different ones.
func (w *world) fateOf(r stubtest.Request) (fate stubtest.Fate) {
	n := &w.weather
	n.mu.Lock()
	defer n.mu.Unlock()
	name := kmsg.NameForKey(r.Key())
	kind := uint64(r.Key())<<8 | uint64(r.Broker)
	n.sent[kind]++
	if planned := n.next[name]; len(planned) > 0 {
		fate = planned[0]
		n.next[name] = planned[1:]
	} else if n.faults > 0 {
		fate = drawFate(rand.New(rand.NewPCG(w.seed, kind<<32|n.sent[kind])), kmsg.Key(r.Key()), n.faults)
	}
	if fate != (stubtest.Fate{}) {
		w.note("%s to broker %d: %+v", name, r.Broker, fate)
	}
	fate.Delay += n.distance + n.slow[name] + time.Duration(kind) // the nanoseconds order requests that begin together
	return fate
}

func drawFate(dice *rand.Rand, key kmsg.Key, oneIn int) stubtest.Fate {
	fates := []stubtest.Fate{{Lose: true}, {LoseResponse: true}, {Delay: 600 * time.Millisecond}}
	late := stubtest.Fate{Late: true, Delay: time.Duration(dice.Int64N(int64(8*time.Second) >> dice.IntN(8)))}
	switch key {
	case kmsg.Produce:
		fates = append(fates, late, late, late, stubtest.Fate{Refuse: kafka.NotEnoughReplicas})
	case kmsg.WriteTxnMarkers:
		fates = append(fates, late, late, late)
	case kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.IncrementalAlterConfigs:
		fates = append(fates, late, late, late)
		oneIn *= 2
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		return stubtest.Fate{}
	default:
		oneIn *= 10
	}
	if dice.IntN(oneIn) > 0 {
		return stubtest.Fate{}
	}
	return fates[dice.IntN(len(fates))]
}
