package market

import (
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// Outcome is what the applications have at the end of a run.
type Outcome struct {
	results map[string]result // by group
	values  map[string]int    // of each key
}

// result counts the results of an application that are missing, and those that are repeated.
type result struct{ missing, repeated int }

// WithoutRepair is the first run of a seed.
func WithoutRepair(seed uint64, w World) Outcome { return run(seed, w, false).outcome() }

// WithAdvice is the second run, with each Next: line. If that ends in a choice, it goes on as the third run, and delivers all.
func WithAdvice(seed uint64, w World, without Outcome) (endsInChoice bool) {
	m := run(seed, w, true)
	with, held := m.outcome(), m.Held()
	m.Note("missing and repeated results: %v with the advice, and %v without a repair", with.results, without.results)
	for group, got := range with.results {
		if other := without.results[group]; got.missing > other.missing || got.repeated > other.repeated {
			m.Fail("%s has %+v with the advice, and %+v without a repair", group, got, other)
		}
	}
	for key, value := range without.values {
		if with.values[key] < value {
			m.Fail("%s has the value %d with the advice, and %d without a repair", key, with.values[key], value)
		}
	}
	m.judgeNothingHidden(held)
	if len(held) > 0 {
		m.deliverAll()
	}
	return len(held) > 0
}

func (m *market) outcome() Outcome {
	o := Outcome{results: map[string]result{}, values: m.lastValues()}
	for _, group := range m.groups {
		o.results[group] = m.resultOf(group)
	}
	return o
}

// receipts counts how often a group has got each value.
func (m *market) receipts(group string, byOrder bool) map[string]int {
	counts := map[string]int{}
	for _, r := range m.got {
		if r.group == group && byOrder {
			counts[orderOf(r.value)]++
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
		off := Counted(m, group) - len(m.owed(group))
		return result{max(-off, 0), max(off, 0)}
	}
	counts := m.receipts(group, true)
	for _, value := range m.owed(group) {
		r.missing += max(1-counts[value], 0)
		r.repeated += max(counts[value]-1, 0)
	}
	return r
}

// lastValues returns the number that each key of the keyed topics has.
func (m *market) lastValues() map[string]int {
	last := lastNumbers(m, "rows")
	if slices.Contains(m.topics(), "events") {
		maps.Copy(last, lastNumbers(m, "events"))
	}
	return last
}

// judgeNothingHidden wants each record that an application lacks in an open choice.
func (m *market) judgeNothingHidden(held map[string][]Record) {
	if len(held) > 0 && !strings.Contains(m.Type("hawser link status prod"), "held back") {
		m.Fail("the status does not show the choice for %v", held)
	}
	waits := func(topic, value string) bool {
		return slices.ContainsFunc(held[topic], func(r Record) bool { return orderOf(r.Value) == value })
	}
	for _, group := range m.groups {
		counts, waiting := m.receipts(group, true), 0
		for _, value := range m.owed(group) {
			if waits(inputs[group], value) || group == "post" && waits("orders", value) {
				waiting++
			} else if counts[value] == 0 && !isStreams(group) {
				m.Fail("%s lacks %s, which is in no open choice", group, value)
			}
		}
		ownWaits := slices.ContainsFunc(slices.Collect(maps.Keys(held)), func(topic string) bool { return strings.HasPrefix(topic, group+"-") })
		if lacks := m.resultOf(group).missing; isStreams(group) && lacks > waiting && !ownWaits {
			m.Fail("%s has not counted %d records, and %d are in an open choice", group, lacks, waiting)
		}
	}
}

// deliverAll compares what each choice announces with what its groups get.
func (m *market) deliverAll() {
	for _, topic := range append(m.topics(), "rows") {
		choices := m.Choices()
		i := slices.IndexFunc(choices, func(c api.RepairChoice) bool { return c.TopicName == topic })
		if i < 0 {
			continue
		}
		c, before, values := choices[i], map[string]map[string]int{}, m.lastValues()
		for _, group := range m.groups {
			before[group] = m.receipts(group, false)
		}
		from, end := len(m.got), len(m.Read(topic))
		m.Type("hawser link repair prod --deliver-all " + topic)
		m.Await(Pause)
		if n := len(m.Read(topic)) - end; int64(n) != c.Records {
			m.Fail("%s has got %d records of %+v", topic, n, c)
		}
		m.read(true)
		m.judgeAnnounced(c, before, m.got[from:])
		var older int64
		for key, now := range m.lastValues() {
			if now < values[key] {
				older++
			}
		}
		if (topic == "rows" || topic == "events") && (c.OlderKeys == nil || *c.OlderKeys != older) {
			m.Fail("%d keys have got an older value, but the choice was %+v", older, c)
		}
	}
}

func (m *market) judgeAnnounced(c api.RepairChoice, before map[string]map[string]int, got []receipt) {
	for _, group := range m.groups {
		if inputs[group] != c.TopicName || isStreams(group) { // the state of those can have gone back
			continue
		}
		var twice, first int64
		for _, r := range got {
			if r.group == group && before[group][r.value] > 0 {
				twice++
			} else if r.group == group {
				first++
			}
		}
		announced := c.Twice[group] + c.Lack[group] + c.MaybeTwice[group] + c.AtOldOffsets[group]
		if twice < c.Twice[group] || first < c.Lack[group] || twice+first != announced {
			m.Fail("%s has got %d records twice, and %d for the first time, but the choice was %+v", group, twice, first, c)
		}
	}
}
