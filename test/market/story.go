package market

import (
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// Mishaps is how many kinds there are. Consecutive seeds have each of them.
const Mishaps = len(mishaps)

// mishaps end with a Kafka that answers. Hawser has mirrored all that Kafka loses.
var mishaps = [...]func(*market){
	(*market).outage,
	func(m *market) { // an outage, whose repair comes after the failback
		m.outage()
		m.Type("hawser link failback prod --accept-difference")
	},
	func(m *market) { // a false alarm
		m.Line(false)
		m.lastMoments()
		m.Await(Missed)
		m.Type("hawser link failover prod")
		m.Line(true)
		m.Await(Heard)
	},
	func(m *market) { // a power cut, which takes the commits too
		m.Flush()
		survives := len(m.got)
		m.lastMoments()
		m.cut("")
		m.got = m.got[:survives]
	},
	func(m *market) { // an unclean election, whose commits survive
		m.Flush()
		m.lastMoments()
		topics := append(m.topics(), "rows")
		m.cut(topics[m.dice.IntN(len(topics))])
	},
}

func (m *market) outage() {
	m.Line(false)
	m.lastMoments()
	m.Power(false)
	m.Line(true)
	m.Await(Missed)
	m.Type("hawser link failover prod")
	m.work()
	m.Await(Pause)
	m.Power(true)
	m.Await(Heard)
}

// lastMoments makes records that groups have read, and records that they have not.
func (m *market) lastMoments() {
	reads := m.maybe()
	if reads {
		m.work()
		m.Await(Pause)
	}
	if !reads || m.maybe() {
		m.write()
	}
}

func (m *market) cut(topic string) {
	m.Await(Mirrored)
	m.PowerCut(topic)
	if m.maybe() {
		m.write()
	}
	m.Await(Compared)
}

// run ends when Kafka is live, and the applications have read all.
func run(seed uint64, w World, repairs bool) *market {
	m := newMarket(seed, w)
	m.work()
	m.Protect()
	m.work()
	m.Await(Mirrored)
	mishaps[seed%uint64(Mishaps)](m)
	m.returnToKafka(repairs)
	m.read(true)
	m.read(true)
	return m
}

// returnToKafka types the Next: lines, and leaves out those of the repair unless it is wanted.
func (m *market) returnToKafka(repairs bool) {
	reads := m.maybe()
	readOn := func(status api.LinkStatus) { // in both runs, because what a lagging group gets from a failback depends on its position
		if reads && status.Live == api.LiveHere {
			reads = false
			m.read(false)
		}
	}
	for range 30 {
		status := m.Status()
		next := status.NextCommand
		isRepair := strings.Contains(next, "link repair")
		switch {
		case status.Switching || strings.Contains(next, "link check"):
		case status.Live == api.LiveSource && (next == "" || isRepair && !repairs):
			return
		case isRepair && !repairs:
			readOn(status)
			m.Type("hawser link failback prod --accept-difference")
		case isRepair:
			m.Type(next)
			readOn(status)
		case next != "":
			m.Type(next)
		}
		m.Await(Pause)
	}
	m.Fail("the operator does not get on: %+v", m.Status())
}
