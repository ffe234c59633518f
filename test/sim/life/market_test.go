package life

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// market has ordinary applications, and counts what each gets. The plain service billing makes the invoices of orders, which post sends. count
// and exact are Streams applications, with the default guarantee and exactly once. mail and slow read the keyed events, and slow lags. tail reads
// the logs, which have no keys. rows is a table.
type market struct {
	*world
	dice   *rand.Rand // all runs of a seed throw the same
	groups []string   // that this seed has
	number int
	sent   map[string][]string // acknowledged values, by topic
	got    []receipt           // whose commits have survived
}

// receipt is a record that a group has read and committed.
type receipt struct{ group, value string }

var inputs = map[string]string{"billing": "orders", "post": "invoices", "count": "visits", "exact": "sales", "mail": "events", "slow": "events", "tail": "logs"}

func changelogOf(group string) string { return group + "-store-changelog" }

func isStreams(group string) bool { return group == "count" || group == "exact" }

func newMarket(w *world) *market {
	m := &market{world: w, dice: rand.New(rand.NewPCG(w.seed, 77)), sent: map[string][]string{}, groups: []string{"tail"}}
	for _, some := range [][]string{{"billing", "post"}, {"count"}, {"exact"}, {"mail"}, {"slow"}} {
		if m.dice.IntN(3) > 0 {
			m.groups = append(m.groups, some...)
		}
	}
	w.do("kafka create rows 1 cleanup.policy=compact")
	for _, topic := range m.topics() {
		w.do("kafka create %s 1", topic)
	}
	for _, group := range slices.DeleteFunc(slices.Clone(m.groups), func(group string) bool { return !isStreams(group) }) {
		w.do("kafka create %s 1 cleanup.policy=compact", changelogOf(group))
	}
	return m
}

// topics lists the inputs, with those last that a service turns into others.
func (m *market) topics() (list []string) {
	for _, topic := range []string{"invoices", "logs", "events", "visits", "sales", "orders"} {
		if slices.ContainsFunc(m.groups, func(group string) bool { return inputs[group] == topic }) {
			list = append(list, topic)
		}
	}
	return list
}

func (m *market) maybe() bool { return m.dice.IntN(2) == 0 }

func record(key, value string) batch.Record {
	r := batch.Record{Value: []byte(value), Timestamp: time.Now().UnixMilli()}
	if key != "" {
		r.Key = []byte(key)
	}
	return r
}

// write gives each record a rising number as its value.
func (m *market) write() {
	for _, topic := range append(m.topics(), "rows") {
		for range m.dice.IntN(4) + 1 {
			m.number++
			key := fmt.Sprint("k", m.dice.IntN(6))
			switch topic {
			case "invoices":
				continue
			case "logs", "orders":
				key = ""
			}
			_, err := m.live(topic).Write(app, onlyPartition(topic), record(key, strconv.Itoa(m.number)))
			m.note("%s %s=%d: %v", topic, key, m.number, err)
			if err == nil {
				m.sent[topic] = append(m.sent[topic], strconv.Itoa(m.number))
			}
		}
	}
}

// read lets slow get only one record, unless all is set.
func (m *market) read(all bool) {
	for _, group := range m.groups {
		tp := onlyPartition(inputs[group])
		at := m.live(tp.Topic)
		from := at.Committed(group)[tp]
		records := slices.DeleteFunc(read(at, tp), func(r batch.Record) bool { return r.Offset < from })
		if group == "slow" && !all {
			records = records[:min(len(records), 1)]
		}
		if len(records) == 0 {
			continue
		}
		err := m.process(group, at, records)
		m.note("%s has read %v: %v", group, texts(records), err)
		for _, r := range records {
			if err == nil {
				m.got = append(m.got, receipt{group, string(r.Value)})
			}
		}
	}
}

func (m *market) process(group string, at side, records []batch.Record) (err error) {
	tp, next := onlyPartition(inputs[group]), records[len(records)-1].Offset+1
	var results []batch.Record
	to := onlyPartition("invoices")
	if isStreams(group) {
		to = onlyPartition(changelogOf(group))
		results = append(results, record("sum", strconv.Itoa(m.counted(group)+len(records))))
	}
	for _, r := range records {
		if group == "billing" { // each invoice is another record, also for the same order
			results = append(results, record("", fmt.Sprintf("%s/%d", r.Value, m.nextSerial())))
		}
	}
	if group == "exact" {
		p := at.producer(app, group)
		if err = p.Commit(group, tp, next); err == nil {
			_, err = p.Write(to, results[0])
		}
		return cmp.Or(err, p.End(err == nil))
	}
	for _, r := range results {
		if _, err := at.Write(app, to, r); err != nil {
			return err
		}
	}
	return at.Commit(app, group, tp, next)
}

func (m *market) nextSerial() int {
	m.serial++
	return m.serial
}

// counted restores the state of a Streams application from its changelog.
func (m *market) counted(group string) int {
	n, _ := strconv.Atoi(strings.TrimPrefix(table(read(m.live(changelogOf(group)), onlyPartition(changelogOf(group))))["sum"], "sum="))
	return n
}

func (m *market) work() {
	m.write()
	m.read(false)
	m.do("pass 3s")
}

// result counts the results of an application that are missing, and those that are repeated.
type result struct{ missing, repeated int }

// receipts counts how often a group has got each value.
func (m *market) receipts(group string, byOrder bool) map[string]int {
	counts := map[string]int{}
	for _, r := range m.got {
		if order, _, _ := strings.Cut(r.value, "/"); r.group == group && byOrder {
			counts[order]++
		} else if r.group == group {
			counts[r.value]++
		}
	}
	return counts
}

// owed returns the values that a group should get once.
func (m *market) owed(group string) []string {
	if group == "post" {
		return m.sent["orders"]
	}
	return m.sent[inputs[group]]
}

func (m *market) resultOf(group string) (r result) {
	if isStreams(group) {
		off := m.counted(group) - len(m.owed(group))
		return result{max(-off, 0), max(off, 0)}
	}
	counts := m.receipts(group, true)
	for _, value := range m.owed(group) {
		r.missing += max(1-counts[value], 0)
		r.repeated += max(counts[value]-1, 0)
	}
	return r
}

// lastValues returns the number that each key of the keyed topics has on Kafka.
func (m *market) lastValues() map[string]int {
	last := map[string]int{}
	for _, topic := range []string{"rows", "events"} {
		for _, r := range read(m.there(), kafka.TopicPartition{Topic: topic}) {
			last[topic+" "+string(r.Key)], _ = strconv.Atoi(string(r.Value))
		}
	}
	return last
}
