//go:build e2e

package e2e

import (
	"fmt"
	"testing"
)

func (p *person) returnsAndMovesAgain(w wave, target string) {
	w.stop["consumers"]()
	w.stop["producers"]()
	p.clicks("Select " + w.name)
	p.clicks("Fail back")
	p.checksUntil("Confirm: prepare 1 topic")
	p.clicks("Confirm: prepare 1 topic")
	p.sees("finish or cancel its failback")
	p.seesLive("north")
	p.inspects("move-prepared-return")
	p.clicks("Fail back") // the topic is still selected
	p.checksUntil("Confirm: fail back 1 topic")
	p.clicks("Confirm: fail back 1 topic")
	p.sees("1 of 2 topics has", "Back on the source: "+w.name, "Start the applications of the returned topics")
	p.clicks("Promote " + w.name) // it is offered, but it is not the next step
	p.follows("Confirm: promote")
	p.sees("2 of 2 topics have")
	w.write(target)
	w.read(target)
}

// plansAGap only reads the plan of a failover, for a topic with two partitions.
func (p *person) plansAGap(topic string) {
	p.clicks("Select " + topic)
	p.clicks("Fail over")
	p.fills("Offsets to leave unused (--offset-gap)", "50")
	p.checksUntil("100 transaction markers")
	p.clicks("Close")
	p.clicks("Select " + topic)
}

// TestConsole_MoveToAnotherKafka takes two running applications from one Apache Kafka to another, in two waves. One returns in between.
// The source then dies during a second move.
func TestConsole_MoveToAnotherKafka(t *testing.T) {
	t.Parallel()
	from, to := NewKafka(t, KafkaOptions{Brokers: 1}), NewKafka(t, KafkaOptions{Brokers: 1})
	waves := []wave{{openShop(t), "orders"}, {openShop(t), "payments"}}
	for _, w := range waves {
		CreateTopic(t, Client(t, from.Bootstrap()), w.name, 2, 1, nil)
		w.write(from.Bootstrap())
		w.read(from.Bootstrap())
	}
	h, p := journeyWith(false, 1240)(t)
	p.inspects("move-empty")
	p.clicks("Move to a new Kafka")
	p.connects("move", from.Bootstrap())
	p.clicks("Next: target")
	p.fills("Name of the target cluster", "north")
	p.fills("Target brokers", to.Bootstrap())
	p.inspects("move-target")
	p.clicks("Next: topics")
	p.clicks("Next: summary")
	p.sees("Move 2 topics with 4 partitions from east to north.", "First copy", "no authorizer", "--target-bootstrap-server "+to.Bootstrap(),
		"target.link: move-target")
	p.inspects("move-summary")
	p.createsLink(h, "move")
	p.sees("0 of 2 topics have moved", "the group orders, and its producers", "From end to end:",
		"the group payments, and its producers", "not final while it runs")
	p.seesLive("east")
	p.inspects("move-begun")
	p.plansAGap("orders")
	p.looksAtMap("move-map", "east")
	for i, w := range waves {
		w.stop["consumers"]()
		w.stop["producers"]()
		p.follows("Promote " + w.name)
		p.sees("the address of the target (bootstrap.servers=" + to.Bootstrap())
		p.inspects(fmt.Sprint("move-plan-", i))
		p.follows("Confirm: promote")
		p.sees(fmt.Sprint(i+1, " of 2 topics ha"), "MOVED", "writable on the target")
		p.seesLive([]string{"east,north", "north"}[i])
		w.write(to.Bootstrap())
		w.read(to.Bootstrap())
	}
	p.returnsAndMovesAgain(waves[0], to.Bootstrap())
	p.highlights("Delete the link")
	p.seesGreen(true)
	p.inspects("moved")
	fatal(t, p.page.Run(`location.hash = "#link/move-target"`))
	p.sees("Link move-target", "north", "COMPLETE")
	p.inspects("move-pushes")
	fatal(t, p.page.Run(`location.hash = "#link/move"`))
	p.follows("Delete the link")
	p.home = ""
	p.follows("Confirm: delete")
	p.sees("No cluster links yet")
	for _, w := range waves {
		w.stop["producers"]()
		w.settle(1)
	}
	p.losesTheSource(h, from, to)
}
