package life

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// mishaps end with a Kafka that answers. Hawser has mirrored all that Kafka loses.
var mishaps = []func(*market){
	func(m *market) { // an outage
		m.do("network down")
		m.lastMoments()
		m.script("kafka down", "network up", "pass 40s", "hawser link failover prod --yes")
		m.work()
		m.script("kafka up", "pass 40s")
	},
	func(m *market) { // an outage, whose repair comes after the failback
		m.do("network down")
		m.lastMoments()
		m.script("kafka down", "network up", "pass 40s", "hawser link failover prod --yes")
		m.work()
		m.script("kafka up", "pass 40s", "hawser link failback prod --yes")
	},
	func(m *market) { // a false alarm
		m.do("network down")
		m.lastMoments()
		m.script("pass 40s", "hawser link failover prod --yes", "network up", "pass 40s")
	},
	func(m *market) { // a power cut, which takes the commits too
		m.do("kafka flush")
		survives := len(m.got)
		m.lastMoments()
		m.script("pass 6s", "kafka power-cut")
		m.got = m.got[:survives]
		m.afterCut()
	},
	func(m *market) { // an unclean election, whose commits survive
		m.do("kafka flush")
		m.lastMoments()
		topics := append(m.topics(), "rows")
		m.script("pass 6s", "kafka power-cut "+topics[m.dice.IntN(len(topics))])
		m.afterCut()
	},
}

// lastMoments makes records that groups have read, and records that they have not.
func (m *market) lastMoments() {
	reads := m.maybe()
	if reads {
		m.work()
	}
	if !reads || m.maybe() {
		m.write()
	}
}

func (m *market) afterCut() {
	if m.maybe() {
		m.write()
	}
	m.do("pass 10s")
}

// returnToKafka types the Next: lines, and leaves out those of the repair unless it is wanted.
func (m *market) returnToKafka(repairs bool) {
	reads := m.maybe()
	for range 30 {
		status := m.status()
		next := status.NextCommand
		isRepair := strings.Contains(next, "link repair")
		switch {
		case status.Switching || strings.Contains(next, "link check"):
		case status.Live == api.LiveSource && (next == "" || isRepair && !repairs):
			return
		case isRepair && !repairs:
			m.do("hawser link failback prod --yes")
		case next != "":
			m.do("%s", confirmed(next))
		}
		if reads && status.Live == api.LiveHere && isRepair && repairs {
			m.read(false)
		}
		m.do("pass 6s")
	}
	m.fail("the operator does not get on: %+v", m.status())
}

func (m *market) choices() (list []api.RepairChoice) {
	var plan api.Repair
	shown, _ := m.command(strings.Fields("link repair prod --advised --dry-run -o json"))
	m.must(json.NewDecoder(strings.NewReader(shown[max(strings.Index(shown, "{\n"), 0):])).Decode(&plan))
	return plan.Choices
}

// waiting returns the orders and other values that are in an open choice.
func (m *market) waiting() map[string]bool {
	values := map[string]bool{}
	for _, t := range m.image().Topics {
		if t.Aside != nil && t.Aside.Cause == meta.CauseHeld && !t.Aside.Settled {
			m.shows("hawser link status prod", "held back")
			for _, r := range read(m.here(), kafka.TopicPartition{Topic: t.Name}) {
				value, _, _ := strings.Cut(string(r.Value), "/")
				values[t.Aside.Name+" "+value] = true
			}
		}
	}
	return values
}

// judgeNothingHidden wants each record that an application lacks in an open choice.
func (m *market) judgeNothingHidden() {
	waiting := m.waiting()
	for _, group := range m.groups {
		counts, held := m.receipts(group, true), 0
		for _, value := range m.owed(group) {
			waits := waiting[inputs[group]+" "+value] || group == "post" && waiting["orders "+value]
			if waits {
				held++
			} else if counts[value] == 0 && !isStreams(group) {
				m.fail("%s lacks %s, which is in no open choice", group, value)
			}
		}
		ownWaits := slices.ContainsFunc(slices.Collect(maps.Keys(waiting)), func(text string) bool { return strings.HasPrefix(text, changelogOf(group)) })
		if lacks := m.resultOf(group).missing; isStreams(group) && lacks > held && !ownWaits {
			m.fail("%s has not counted %d records, and %d are in an open choice", group, lacks, held)
		}
	}
}

// deliverAll compares what each choice announces with what its groups get.
func (m *market) deliverAll() {
	for _, topic := range append(m.topics(), "rows") {
		choices := m.choices()
		i := slices.IndexFunc(choices, func(c api.RepairChoice) bool { return c.TopicName == topic })
		if i < 0 {
			continue
		}
		c, before, values := choices[i], map[string]map[string]int{}, m.lastValues()
		for _, group := range m.groups {
			before[group] = m.receipts(group, false)
		}
		from, end := len(m.got), len(read(m.there(), onlyPartition(topic)))
		m.script("hawser link repair prod --yes --deliver-all "+topic, "pass 3s")
		if n := len(read(m.there(), onlyPartition(topic))) - end; int64(n) != c.Records {
			m.fail("%s has got %d records of %+v", topic, n, c)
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
			m.fail("%d keys have got an older value, but the choice was %+v with %v", older, c, *c.OlderKeys)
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
		if twice < c.Twice[group] || first < c.Lack[group] || twice+first != c.Twice[group]+c.Lack[group]+c.MaybeTwice[group] {
			m.fail("%s has got %d records twice, and %d for the first time, but the choice was %+v", group, twice, first, c)
		}
	}
}

// TestTheAdviceHarmsNoApplication runs each seed without a repair, with each Next: line, and with all choices delivered. No plan excuses a harm.
func TestTheAdviceHarmsNoApplication(t *testing.T) {
	t.Parallel()
	var seeds, chosen atomic.Int64
	tier.Search(t, tier.Seeds(t, "HAWSER_ADVICE", 3*len(mishaps), 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_ADVICE=1 go test ./test/sim/life -run TestTheAdvice", seed)
		seeds.Add(1)
		without, values := map[string]result{}, map[string]int{}
		for _, repairs := range []bool{false, true} {
			simulate(t, seed, func(w *world) {
				m := newMarket(w)
				m.work()
				m.do("protect --config failover.offset.gap=100")
				m.work()
				m.do("pass 6s")
				mishaps[seed%uint64(len(mishaps))](m)
				m.returnToKafka(repairs)
				m.read(true)
				m.read(true)
				if !repairs {
					for _, group := range m.groups {
						without[group] = m.resultOf(group)
					}
					values = m.lastValues()
					return
				}
				m.judgeAgainst(without, values)
				m.judgeNothingHidden()
				if len(m.waiting()) > 0 { // the third run is the same up to here
					chosen.Add(1)
					m.deliverAll()
				}
			})
		}
	})
	t.Logf("%d of %d seeds end in a choice", chosen.Load(), seeds.Load())
}

func (m *market) judgeAgainst(without map[string]result, values map[string]int) {
	for _, group := range m.groups {
		if got := m.resultOf(group); got.missing > without[group].missing || got.repeated > without[group].repeated {
			m.fail("%s has %+v with the advice, and %+v without a repair", group, got, without[group])
		}
	}
	now := m.lastValues()
	for key, value := range values {
		if now[key] < value {
			m.fail("%s has the value %d with the advice, and %d without a repair", key, now[key], value)
		}
	}
}

func TestARepairLeavesNothingOnKafkaWhereverItIsInterrupted(t *testing.T) {
	tier.Long(t, "it repeats a repair for each of its writes")
	for at, crashed := 1, true; crashed && !t.Failed(); at++ {
		simulate(t, 1, func(w *world) {
			w.script("kafka super-users hawser link app", "kafka revoke hawser ALL TOPIC *", "kafka revoke link READ,DESCRIBE_CONFIGS TOPIC *",
				"kafka revoke app READ,WRITE TOPIC *", "kafka create pay 1 message.timestamp.before.max.ms=60000", "kafka create u 1", "kafka create v 1",
				"kafka grant team READ TOPIC pay", "kafka write pay a=1", "protect", "pass 70s", "kafka delete pay", "kafka revoke team READ TOPIC pay", "pass 20s")
			w.do("crash in %d", at)
			_, done := w.try("hawser link repair prod --advised --yes --topics pay")
			crashed = !done
			w.hawser.planCrash(0)
			w.script("pass 2s", "hawser link repair prod --advised --yes --topics pay")
			w.shows("kafka read pay", "[a=1]")
			w.shows("kafka configs pay", "map[message.timestamp.before.max.ms:60000]")
			if added := w.addedACLs(); len(added) != 1 || added[0].Principal != "User:team" {
				w.fail("Kafka has got the ACLs %v", added)
			}
		})
	}
}
