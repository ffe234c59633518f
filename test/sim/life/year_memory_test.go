package life

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// limited matches the fields whose limits this test does not reach.
var limited = regexp.MustCompile(strings.Join([]string{
	`event.kept.list|partition.derived.recent`,  // rings
	`kgo.(brokerVersions|ring|Client.opts)`,     // a fixed size for each connection
	`readiness.(There.Traffic|busiest.traffic)`, // the topics of one moment
	`rpo.File.last`,            // until the file is rotated
	`task.firstSyncs.caughtUp`, // twice the mirror topics, and 100
	`window.arrivals.parts`,    // those of 15 s
}, "|"))

// TestARunningLinkForgets lets topics, groups, producers and users come and go beside a hawser that never restarts.
func TestARunningLinkForgets(t *testing.T) {
	t.Parallel()
	const rounds, each = 6, 4
	simulate(t, 0, func(w *world) {
		y := newYear(w)
		short := []string{"offsets.retention.minutes=1", "producer.id.expiration.ms=20000", "transactional.id.expiration.ms=20000"}
		for name, value := range pairs(short) {
			w.kafka.SetBrokerConfig(name, value)
		}
		w.script("start "+strings.Join(short, " "), "hawser link update prod --config protection.hold.ms=20000")
		after := func(rounds int) map[string]int {
			for range rounds {
				y.comeAndGo(each)
			}
			w.do("pass 7m")
			y.undergo(0, chore{"a write lets producers expire", func(*year) { w.do("pass 10s") }})
			synctest.Wait()
			c := census{seen: map[place]bool{}, entries: map[string]int{}}
			c.count("", reflect.ValueOf(w.hawser.broker))
			return c.entries
		}
		before := after(1)
		if before["source.Cluster.topics"] == 0 {
			t.Errorf("the census does not reach the link: %v", before)
		}
		for field, n := range after(rounds) {
			if n-before[field] >= (rounds-1)*each && !limited.MatchString(field) {
				t.Errorf("%s grows from %d to %d entries", field, before[field], n)
			}
		}
	})
}

func (y *year) comeAndGo(n int) {
	var names []string
	for range n {
		name := y.newName("guest")
		names = append(names, name)
		y.create(name, "cleanup.policy=compact", "retention.ms=-1")
		y.consumeAll(name, name)
		y.consumeAll(name, "orders")
		p := y.kafka.Producer(app, name)
		_, err := p.Write(first("orders"), y.newRecord(10))
		y.must(err)
		y.must(p.End(true))
		y.do("kafka grant %s READ TOPIC %[1]s", name)
		y.kafka.SetQuota(aclplan.QuotaEntity{User: name}, "producer_byte_rate", 1e8)
	}
	y.matches()
	y.status()
	y.metric("hawser")
	for _, name := range names {
		y.kafka.Delete(name)
		y.kafka.DeleteGroup(name)
		y.kafka.SetQuota(aclplan.QuotaEntity{User: name}, "producer_byte_rate", 0)
		y.do("kafka revoke %s READ TOPIC %[1]s", name)
	}
	y.do("pass 15s")
}

// census counts the entries of all maps and slices that a value leads to, by their field. It cannot see the variables of functions.
type census struct {
	seen    map[place]bool
	entries map[string]int
}

type place struct {
	address uintptr
	of      reflect.Type
}

// outside matches the packages of the simulated world, and those that share state with other tests.
var outside = regexp.MustCompile(`^(context|time|sync|reflect|regexp|os|net|net/.*|log/slog)$|/(life|stubtest|storetest|bubble)$`)

func (c census) count(field string, v reflect.Value) {
	if v.Kind() == reflect.Pointer || v.Kind() == reflect.Map {
		at := place{v.Pointer(), v.Type()}
		if c.seen[at] {
			return
		}
		c.seen[at] = true
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		c.count(field, v.Elem())
	case reflect.Struct:
		c.countFields(v)
	case reflect.Map, reflect.Slice:
		if v.Kind() != reflect.Map && v.Type().Elem().Kind() == reflect.Uint8 {
			return
		}
		c.entries[field] += v.Len()
		for _, entry := range v.Seq2() {
			c.count(field, entry)
		}
	}
}

func (c census) countFields(v reflect.Value) {
	if outside.MatchString(v.Type().PkgPath()) {
		return
	}
	for field, value := range v.Fields() {
		if v.Type().PkgPath() == "sync/atomic" && value.Kind() == reflect.UnsafePointer { // the first field of a Pointer[T] is [0]*T
			value = reflect.NewAt(v.Type().Field(0).Type.Elem().Elem(), value.UnsafePointer())
		}
		c.count(fmt.Sprint(v.Type(), ".", field.Name), value)
	}
}
