package clients

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

func TestConsumersOfTheSourceWaitUntilTheyJoin(t *testing.T) {
	b, now := withAddress(t), time.Now()
	b.broker.Now = func() time.Time { return now }
	a := &Arrivals{Broker: b.broker}
	connect := func(host string, offsets ...kafka.Offset) Hold {
		var positions []Position
		for _, offset := range offsets {
			positions = append(positions, Position{kafka.PartitionID{Topic: b.topic}, offset, 10})
		}
		return a.Begin(Consumer{Host: host}, positions)
	}
	expect := func(what string, h Hold, waits bool) {
		t.Helper()
		if got := a.Lasts(t.Context(), h); got != waits {
			t.Errorf("%s: waits is %t", what, got)
		}
	}
	failOver := func() {
		b.store(meta.PutMirror(&meta.Mirror{Topic: b.topic, Link: b.link, State: mirror.Stopped.String(), StateMs: now.UnixMilli()}),
			meta.PutPartitions(&meta.Partitions{Topic: b.topic, List: []meta.Partition{{Role: meta.RoleOpen, Stop: &meta.StopPoint{Offset: 50, GapEnd: 1050}}}}))
	}
	expect("a reader of the mirror topic", connect("reader", 40), false)
	failOver()
	expect("from the start", connect("new", 10), false)
	expect("after records of the outage", connect("settled", 50, 1051), false)
	member, alone := connect("member", 60), connect("alone", 40)
	expect("before the join", member, true)
	a.Join(Consumer{Host: "member"})
	expect("after the join", member, false)
	expect("after the join of another one", alone, true)
	now = now.Add(holdMax)
	expect("without a group", alone, false)
	now = now.Add(holdAgainTime)
	expect("its later connections", connect("alone", 40), false)
	now = now.Add(expectTime)
	expect("long after the failover", connect("late", 40), false)
	failOver()
	expect("the next failover", connect("member", 60), true)
	b.configure(settings.KeyClientListener, "")
	expect("a link that moves no clients", connect("member", 60), false)
}
