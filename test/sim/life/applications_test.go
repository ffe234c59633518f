package life

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// shop is three applications that are judged by their results. The group audit reads the topic events. The topic rows is a table. The group
// billing makes one of the invoices for each of the orders, exactly once.
type shop struct {
	*world
	sent    map[string][]string // acknowledged values, by topic
	rows    map[string]string   // as last acknowledged
	audited map[string]bool
	skipped map[string]bool // values at offsets that a repair has named
	flushed map[kafka.TopicPartition]kafka.Offset
	lines   int // that the operator has typed since the last accident
	// announced has the invoices of which a plan has said that they can get a second one.
	announced map[invoice]bool
}

type invoice struct {
	order string
	atMs  int64
}

var shopTopics = []string{"events", "rows", "orders", "invoices"}

func onlyPartition(topic string) kafka.TopicPartition { return kafka.TopicPartition{Topic: topic} }

func shopVerbs(w *world) {
	s := &shop{world: w, sent: map[string][]string{}, rows: map[string]string{}, audited: map[string]bool{}, skipped: map[string]bool{},
		announced: map[invoice]bool{}}
	w.act("shop open", func(configs []string) {
		w.script("kafka create events 1", "kafka create orders 1", "kafka create invoices 1", "kafka create rows 1 "+cmp.Or(configs...), "shop work")
	})
	w.act("shop hide-commits", func([]string) {
		w.script("kafka deny link READ TOPIC __consumer_offsets", "kafka deny hawser READ TOPIC __consumer_offsets")
	})
	w.act("shop write", func([]string) { s.write() })
	w.act("shop read", func([]string) { s.read() })
	w.act("shop work", func([]string) {
		s.write()
		s.read()
		w.do("pass 3s")
	})
	w.act("shop obey", func(args []string) { s.obey(w.number(args, 0)) })
	w.act("shop fail-back", func([]string) {
		shown, ok := s.run("hawser link failback prod --yes")
		if strings.Contains(shown, "run 'hawser link repair prod' first") { // a table has values that only Kafka has
			s.run("hawser link repair prod --yes")
			_, ok = s.run("hawser link failback prod --yes")
		}
		if !ok {
			s.fail("the failback has failed")
		}
	})
	w.act("shop judge", func([]string) { s.judge() })
	w.act("kafka flush", func([]string) { s.flush() })
	w.act("kafka power-cut", s.powerCut)
}

func (s *shop) put(topic string, key, value []byte) bool {
	_, err := s.live(topic).Write(app, onlyPartition(topic), batch.Record{Key: key, Value: value, Timestamp: time.Now().UnixMilli()})
	s.note("%s %s=%s: %v", topic, key, value, err)
	if err == nil {
		s.sent[topic] = append(s.sent[topic], string(value))
	}
	return err == nil
}

func (s *shop) write() {
	for range 1 + s.random.IntN(4) {
		s.serial++
		number := strconv.Itoa(s.serial)
		key := fmt.Appendf(nil, "k%d", s.random.IntN(8))
		s.put("events", pick(s.world, nil, key, []byte(number)), []byte("e"+number))
		s.put("orders", pick(s.world, nil, []byte(number)), []byte("o"+number))
		if value := pick(s.world, nil, []byte(number), []byte(number)); s.put("rows", key, value) {
			s.rows[string(key)] = string(value)
		}
	}
}

func (s *shop) unread(group, topic string) []batch.Record {
	at := s.live(topic)
	from := at.Committed(group)[onlyPartition(topic)]
	return slices.DeleteFunc(read(at, onlyPartition(topic)), func(r batch.Record) bool { return r.Offset < from })
}

func (s *shop) read() {
	for _, r := range s.unread("audit", "events") {
		if s.live("events").Commit(app, "audit", onlyPartition("events"), r.Offset+1) == nil {
			s.audited[string(r.Value)] = true
		}
	}
	orders := s.unread("billing", "orders")
	if len(orders) == 0 {
		return
	}
	p := s.live("orders").producer(app, "billing")
	err := p.Commit("billing", onlyPartition("orders"), orders[len(orders)-1].Offset+1)
	for _, r := range orders {
		if err == nil {
			_, err = p.Write(onlyPartition("invoices"), batch.Record{Value: r.Value, Timestamp: time.Now().UnixMilli()})
		}
	}
	s.note("invoices %v up to offset %d: %v", texts(orders), orders[len(orders)-1].Offset, cmp.Or(err, p.End(err == nil)))
}

// flush notes how far the logs of Kafka have reached its disks.
func (s *shop) flush() {
	s.flushed = map[kafka.TopicPartition]kafka.Offset{}
	for _, topic := range append(s.kafka.Topics(), kafka.ConsumerOffsetsTopic, kafka.TransactionStateTopic) {
		for p := range s.kafka.Topic(topic).Partitions {
			tp := kafka.TopicPartition{Topic: topic, Partition: p}
			s.flushed[tp] = s.kafka.Partition(tp).Bounds().End
		}
	}
}

// powerCut takes the rest of some topics, or of all.
func (s *shop) powerCut(topics []string) {
	for tp, end := range s.flushed {
		if len(topics) == 0 || slices.Contains(topics, tp.Topic) {
			s.kafka.Partition(tp).Lose(end)
		}
	}
	s.hangUp()
	s.do("pass 5s")
}

var (
	keepsLine   = regexp.MustCompile(`Keep +up to (\d+) unmirrored .*invoices.* also what was written again`)
	repeatsLine = regexp.MustCompile(`The last transactions of .*invoices.* can repeat their last output`)
)

// run runs a command, and notes the harms that its plan names. The judges excuse no others.
func (s *shop) run(command string) (shown string, ok bool) {
	var unmirrored []batch.Record
	if strings.Contains(command, "link failback") {
		unmirrored = s.unmirroredInvoices()
	}
	shown, ok = s.try("%s", command)
	if found := keepsLine.FindStringSubmatch(shown); found != nil && len(unmirrored) <= s.number(found, 1) {
		s.announce(unmirrored)
	}
	if repeatsLine.MatchString(shown) {
		s.announce(s.unsyncedInvoices())
	}
	s.noteSkipped(shown)
	return shown, ok
}

func (s *shop) announce(invoices []batch.Record) {
	for _, r := range invoices {
		s.announced[invoice{string(r.Value), r.Timestamp}] = true
	}
}

func (s *shop) unmirroredInvoices() []batch.Record {
	here := read(s.here(), onlyPartition("invoices"))
	return slices.DeleteFunc(read(s.there(), onlyPartition("invoices")), func(r batch.Record) bool {
		return slices.ContainsFunc(here, func(mirrored batch.Record) bool { return mirrored.Offset == r.Offset })
	})
}

// unsyncedInvoices returns those that were mirrored without their commit, and are too new for the last offset sync.
func (s *shop) unsyncedInvoices() []batch.Record {
	const syncMs = 5000
	synced := s.here().Committed("billing")[onlyPartition("orders")]
	orders := read(s.here(), onlyPartition("orders"))
	all := read(s.here(), onlyPartition("invoices"))
	return slices.DeleteFunc(slices.Clone(all), func(r batch.Record) bool {
		unread := slices.ContainsFunc(orders, func(o batch.Record) bool { return o.Offset >= synced && slices.Equal(o.Value, r.Value) })
		return !unread || r.Timestamp < all[len(all)-1].Timestamp-syncMs
	})
}

var skippedLine = regexp.MustCompile(`Warning: (\w+): .* may have skipped the offsets (\d+) to (\d+)`)

// noteSkipped reads the output of a command.
func (s *shop) noteSkipped(shown string) {
	for _, found := range skippedLine.FindAllStringSubmatch(shown, -1) {
		for _, r := range read(s.live(found[1]), onlyPartition(found[1])) {
			if int(r.Offset) >= s.number(found, 2) && int(r.Offset) <= s.number(found, 3) {
				s.skipped[string(r.Value)] = true
			}
		}
	}
}

// held returns the values of a topic that the status names as held back.
func (s *shop) held(topic string) map[string]bool {
	values := map[string]bool{}
	for _, t := range s.image().Topics {
		if t.Aside != nil && t.Aside.Cause == meta.CauseHeld && t.Aside.Name == topic {
			for _, r := range read(s.here(), onlyPartition(t.Name)) {
				values[string(r.Value)] = true
			}
		}
	}
	if len(values) > 0 {
		s.shows("hawser link status prod", "held back", topic)
	}
	return values
}

func (s *shop) judge() {
	s.read()
	held := s.held("events")
	for _, event := range s.sent["events"] {
		if !s.audited[event] && !held[event] && !s.skipped[event] {
			s.fail("event %s has not arrived, and hawser has not named it", event)
		}
	}
	s.judgeRows()
	s.judgeInvoices()
	for _, topic := range shopTopics {
		_, err := s.here().Write(app, onlyPartition(topic), batch.Record{Key: []byte("probe"), Timestamp: time.Now().UnixMilli()})
		if err == nil || !s.kafka.Allows(app, "WRITE", "TOPIC", topic) {
			s.fail("Kafka is not the one cluster that accepts writes to %s", topic)
		}
	}
}

func (s *shop) judgeRows() {
	records := read(s.there(), onlyPartition("rows"))
	got := map[string]string{}
	for _, r := range records {
		got[string(r.Key)] = string(r.Value)
	}
	// Only compaction says that a topic is a table. The records of another one wait for their owner.
	waits := map[string]bool{}
	for _, t := range s.image().Topics {
		if t.Aside != nil && t.Aside.Cause == meta.CauseHeld && t.Aside.Name == "rows" && !s.topic("rows").compacted() {
			for _, r := range read(s.here(), onlyPartition(t.Name)) {
				waits[string(r.Key)+"="+string(r.Value)] = true
			}
		}
	}
	for key, want := range s.rows {
		if got[key] != want && !waits[key+"="+want] {
			s.fail("row %s is %q, and not %q: %v", key, got[key], want, texts(records))
		}
	}
}

// judgeInvoices starts at the beginning, and passes over one announced invoice of each order.
func (s *shop) judgeInvoices() {
	count := map[string]int{}
	passed := map[string]bool{}
	for _, r := range read(s.there(), onlyPartition("invoices")) {
		if one := (invoice{string(r.Value), r.Timestamp}); s.announced[one] && !passed[one.order] {
			passed[one.order] = true
		} else {
			count[one.order]++
		}
	}
	heldOrders := s.held("orders")
	heldInvoices := s.held("invoices")
	for _, order := range s.sent["orders"] {
		if n := count[order]; n > 1 || n == 0 && !passed[order] && !heldOrders[order] && !heldInvoices[order] && !s.skipped[order] {
			s.fail("order %s has %d invoices", order, n)
		}
	}
}
