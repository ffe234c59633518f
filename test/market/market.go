// Package market runs ordinary applications through a mishap, and judges what the repair does to their results. The life simulator
// and a stock Kafka are its two worlds. Staying and Migrating run random graphs of such applications on Kafka, and through a migration. Only
// tests use it.
//
// Invariants:
//   - All runs of a seed write the same records, and have the same mishap. They differ only in what the operator types afterwards.
//   - A group has a record once it has committed it, and the source has kept that commit.
//   - The judges read the logs and the commits. No plan excuses a harm.
//
// For example:
//
//	without := market.WithoutRepair(seed, newWorld())
//	endsInChoice := market.WithAdvice(seed, newWorld(), without)
package market

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// market counts what each application gets. The plain service billing makes the invoices of orders, which post sends. count and exact are
// Streams applications, with the default guarantee and exactly once. mail and slow read the keyed events, and slow lags. tail reads the logs,
// which have no keys. rows is a table.
type market struct {
	World
	dice           *rand.Rand
	groups         []string // that this seed has
	number, serial int
	sent           map[string][]string // acknowledged values, by topic
	got            []receipt           // whose commits have survived
}

// receipt is a record that a group has read and committed.
type receipt struct{ group, value string }

var inputs = map[string]string{"billing": "orders", "post": "invoices", "count": "visits", "exact": "sales", "mail": "events", "slow": "events", "tail": "logs"}

// ChangelogOf returns the topic in which a Streams application keeps its counts. Its values are decimal numbers.
func ChangelogOf(group string) string { return group + "-store-changelog" }

func isStreams(group string) bool { return group == "count" || group == "exact" }

func newMarket(seed uint64, w World) *market {
	m := &market{World: w, dice: rand.New(rand.NewPCG(seed, 77)), sent: map[string][]string{}, groups: []string{"tail"}}
	for _, some := range [][]string{{"billing", "post"}, {"count"}, {"exact"}, {"mail"}, {"slow"}} {
		if m.dice.IntN(3) > 0 {
			m.groups = append(m.groups, some...)
		}
	}
	w.Create("rows", true)
	for _, topic := range m.topics() {
		w.Create(topic, false)
	}
	for _, group := range m.groups {
		if isStreams(group) {
			w.Create(ChangelogOf(group), true)
		}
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
			err := m.Write(topic, Record{Key: key, Value: strconv.Itoa(m.number)})
			m.Note("%s %s=%d: %v", topic, key, m.number, err)
			if err == nil {
				m.sent[topic] = append(m.sent[topic], strconv.Itoa(m.number))
			}
		}
	}
}

// read lets slow get only one record, unless all is set.
func (m *market) read(all bool) {
	for _, group := range m.groups {
		from := m.Committed(group, inputs[group])
		records := slices.DeleteFunc(m.Read(inputs[group]), func(r Record) bool { return r.Offset < from })
		if group == "slow" && !all {
			records = records[:min(len(records), 1)]
		}
		if len(records) == 0 {
			continue
		}
		err := m.process(group, records)
		m.Note("%s has read %v: %v", group, records, err)
		for _, r := range records {
			if err == nil {
				m.got = append(m.got, receipt{group, r.Value})
			}
		}
	}
}

func (m *market) process(group string, records []Record) error {
	if isStreams(group) {
		return m.Count(group, inputs[group], group == "exact", records)
	}
	for i := 0; group == "billing" && i < len(records); i++ {
		m.serial++ // each invoice is another record, also for the same order
		if err := m.Write("invoices", Record{Value: fmt.Sprintf("%s/%d", records[i].Value, m.serial)}); err != nil {
			return err
		}
	}
	return m.Commit(group, inputs[group], records[len(records)-1].Offset+1)
}

func (m *market) work() {
	m.write()
	m.read(false)
}

// Counted returns how many records a Streams application has counted, by its changelog.
func Counted(w World, group string) (sum int) {
	for _, n := range lastNumbers(w, ChangelogOf(group)) {
		sum += n
	}
	return sum
}

func lastNumbers(w World, topic string) map[string]int {
	last := map[string]int{}
	for _, r := range w.Read(topic) {
		last[topic+" "+r.Key], _ = strconv.Atoi(r.Value)
	}
	return last
}

// orderOf returns the number of the order for an invoice, and any other value as it is.
func orderOf(value string) string {
	order, _, _ := strings.Cut(value, "/")
	return order
}
