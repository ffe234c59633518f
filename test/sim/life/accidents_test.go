package life

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/test/stubtest"
)

// accident is something that goes wrong for a while.
type accident struct {
	kind       string // two of a kind do not overlap, because the end of one would end the other
	begin, end func()
	// silences has the brokers that do not answer meanwhile, which belong to the target if ofTarget is set.
	silences []int32
	ofTarget bool
}

// kafkaSide is one of the two Kafkas, with hawser's user there.
type kafkaSide struct {
	*stubtest.Cluster
	name, user string
}

func (w *world) sides() []kafkaSide {
	return []kafkaSide{{w.kafka, "kafka", "hawser"}, {w.target.Load().Cluster, "target", "carrier"}}
}

func (w *world) drawAccident(afterCrash func()) *accident {
	side := pick(w, w.sides()...)
	brokers := pick(w, []int32{1}, []int32{2}, []int32{1, 2})
	each := func(format string) func() {
		return func() {
			for _, id := range brokers {
				w.do(side.name+format, id)
			}
		}
	}
	switch w.random.IntN(8) {
	case 0, 1:
		return &accident{side.name + " is silent", each(" hang %d"), each(" resume %d"), brokers, side.name == "target"}
	case 2:
		return w.death(side, brokers)
	case 3, 4:
		return w.throttle(side, brokers, pick(w, "read", "write"), 600)
	case 5:
		return &accident{kind: side.name + " is far", begin: each(fmt.Sprintf(" delay %%d %dms", 100+w.random.IntN(700))), end: each(" delay %d 0s")}
	}
	crash := func() {
		w.do("crash")
		afterCrash()
	}
	return &accident{kind: "crash", begin: crash, end: func() {}}
}

func (w *world) death(side kafkaSide, brokers []int32) *accident {
	each := func(what string, do func(*stubtest.Broker)) func() {
		return func() {
			w.note("the brokers %v of %s %s", brokers, side.name, what)
			for _, id := range brokers {
				do(side.Broker(id))
			}
		}
	}
	return &accident{side.name + " is silent", each("die", (*stubtest.Broker).Down), each("return", (*stubtest.Broker).Up), brokers, side.name == "target"}
}

// throttle limits the bytes per second that hawser may read or write on some brokers.
func (w *world) throttle(side kafkaSide, brokers []int32, way string, rate int) *accident {
	begin := func() {
		w.note("the quota applies on the brokers %v", brokers)
		for id := int32(1); id <= 2; id++ {
			side.Broker(id).Exempt(!slices.Contains(brokers, id))
		}
		w.do("%s throttle %s %s %d", side.name, side.user, way, rate)
	}
	return &accident{kind: side.name + " throttles", begin: begin, end: func() { w.do("%s throttle %s %s 0", side.name, side.user, way) }}
}
