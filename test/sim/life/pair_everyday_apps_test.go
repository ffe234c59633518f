package life

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/test/stubtest"
)

// The applications and administrators of the everyday stories. They note all that they do, which is what a Kafka without accidents would have.

type everydaySite struct {
	*stubtest.Cluster
	name, login string // name begins its lines
	isDown      bool
}

// everydayPair is a link with its topics: orders that stay, clicks that expire within seconds, a table, and those that chores create.
type everydayPair struct {
	*world
	link, filter          string
	first, second         *everydaySite // as the command has them
	live, standby         *everydaySite
	orders, clicks, stock string

	serial int
	// written has the records of the topics that keep them, and processed those that the topic's group has read, on whichever Kafka.
	written   map[string][]string
	processed map[string]bool
	values    map[string]string // of the table, as the function table returns them
	// setSinceSwitch has the keys that were set on the Kafka that is live. doubted has those whose last change an emergency may have cost.
	setSinceSwitch, doubted map[string]bool
	retention               map[string]string // by topic
	readers                 map[string]bool   // whether each user may read the orders
}

const (
	// expiredOffsets pass in a long outage. Markers for them would be far more than markersMax.
	expiredOffsets = 200_000
	// tombstonesExpire is more than a table keeps a tombstone, with the time that the cleaner needs.
	tombstonesExpire = 35 * time.Second
)

var stockKeys = []string{"a", "b", "c"}

func (s *everyday) newPair(link, filter string, first, second *everydaySite) *everydayPair {
	p := &everydayPair{world: s.world, link: link, filter: filter, first: first, second: second, live: first, standby: second,
		orders: link + ".orders", clicks: link + ".clicks", stock: link + ".stock", written: map[string][]string{}, processed: map[string]bool{},
		setSinceSwitch: map[string]bool{}, doubted: map[string]bool{}, values: map[string]string{}, retention: map[string]string{}, readers: map[string]bool{}}
	p.create(p.orders)
	p.on("create %s 1 retention.ms=15000 segment.ms=3000", p.clicks)
	p.on("create %s 1 cleanup.policy=compact delete.retention.ms=20000 segment.ms=3000 min.cleanable.dirty.ratio=0", p.stock)
	p.work()
	return p
}

// on runs a line on the live Kafka.
func (p *everydayPair) on(format string, args ...any) { p.do(p.live.name+" "+format, args...) }

func (p *everydayPair) next() int {
	p.serial++
	return p.serial
}

func (p *everydayPair) streams() []string { return slices.Sorted(maps.Keys(p.written)) }
func (p *everydayPair) topics() []string  { return append(p.streams(), p.clicks, p.stock) }

func groupOf(topic string) string { return topic + ".reader" }

func (p *everydayPair) create(topic string) {
	p.retention[topic] = "864000000"
	p.on("create %s 1 retention.ms=%s", topic, p.retention[topic])
	p.write(topic)
	p.consume(topic)
}

func (p *everydayPair) write(topic string) {
	text := fmt.Sprintf("%s%d=1", p.link, p.next())
	p.on("write %s %s", topic, text)
	p.written[topic] = append(p.written[topic], text)
}

// consume lets the group of a topic read from its commit to the end.
func (p *everydayPair) consume(topic string) {
	tp := first(topic)
	if !p.live.Topic(topic).Exists {
		return
	}
	from := p.live.Committed(groupOf(topic))[tp]
	for _, r := range read(there{p.live.Cluster}, tp) {
		if r.Offset >= from {
			p.processed[textOf(r)] = true
		}
	}
	if end := p.live.Partition(tp).Bounds().End; end != from {
		p.on("commit %s %s %d", topic, groupOf(topic), end)
	}
}

func (p *everydayPair) setValue(key string) {
	p.values[key] = fmt.Sprintf("%s=%d", key, p.next())
	p.on("write %s %s", p.stock, p.values[key])
	p.setSinceSwitch[key], p.doubted[key] = true, false
}

func (p *everydayPair) work() {
	for _, topic := range p.streams() {
		if !p.live.Topic(topic).Exists { // an emergency has opened a Kafka that lacks it
			continue
		}
		p.write(topic)
		if p.chance(2) {
			p.consume(topic)
		}
	}
	p.on("write %s c=%d", p.clicks, p.next())
	p.setValue(pick(p.world, stockKeys...))
}

// chore may change a topic or an ACL.
func (p *everydayPair) chore() {
	switch p.random.IntN(5) {
	case 0:
		p.create(fmt.Sprint(p.link, ".news", p.next()))
	case 1:
		p.retention[p.orders] = fmt.Sprint(864000000 + p.next())
		p.on("set %s retention.ms=%s", p.orders, p.retention[p.orders])
	case 2:
		user := fmt.Sprint(p.link, "-user", p.next())
		p.readers[user] = true
		p.on("grant %s READ TOPIC %s", user, p.orders)
	}
}

// outlastRetention lets so much happen on the live Kafka that the standby cannot go on: a tombstone and many clicks come and expire.
func (p *everydayPair) outlastRetention() {
	if key := pick(p.world, stockKeys[1:]...); !p.chance(4) {
		delete(p.values, key)
		p.setSinceSwitch[key], p.doubted[key] = true, false
		p.on("write %s %s", p.stock, key)
	}
	for _, pause := range []time.Duration{5 * time.Second, 10 * time.Second, tombstonesExpire} {
		p.do("pass %v", pause)
		p.setValue(stockKeys[0])
		p.chore()
	}
	if !p.chance(4) {
		p.on("leap %s %d", p.clicks, p.live.Partition(first(p.clicks)).Bounds().End+expiredOffsets)
	}
	if p.chance(3) { // the topic is empty when the outage ends
		p.do("pass 20s")
	} else {
		p.work()
	}
}
