//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// journeyer opens the empty console of a new hawser.
type journeyer func(t *testing.T) (*Hawser, *person)

func journeyWith(keyboard bool, width int) journeyer {
	return func(t *testing.T) (*Hawser, *person) {
		h := StartHawser(t, "--set", "hawser.cluster.name=west")
		p := atPage(t, checkedConsole(t, h))
		p.keyboard, p.width = keyboard, width
		fatal(t, p.page.Resize(width, 900))
		p.sees("No cluster links yet")
		return h, p
	}
}

// TestConsole_JourneysByKeyboardOnAPhone migrates, shares and survives a disaster, with Apache Kafka and running applications.
func TestConsole_JourneysByKeyboardOnAPhone(t *testing.T) {
	t.Parallel()
	consoleJourneys(t, journeyWith(true, 390))
}

func TestConsole_JourneysByMouse(t *testing.T) {
	tier.Nightly(t, "the same journeys run by keyboard")
	t.Parallel()
	consoleJourneys(t, journeyWith(false, 1240))
}

func consoleJourneys(t *testing.T, open journeyer) {
	t.Run("purposes", func(t *testing.T) {
		t.Parallel()
		k := NewKafka(t, KafkaOptions{Brokers: 1})
		t.Run("migration", func(t *testing.T) { migrateInConsole(t, k, open) })
		t.Run("sharing", func(t *testing.T) { shareInConsole(t, k, open) })
	})
	t.Run("disaster", func(t *testing.T) {
		t.Parallel()
		surviveInConsole(t, NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"unused", "unused"}}}), open)
	})
}

// addressOf is how a plan names the brokers of a hawser. Several can come in any order.
func addressOf(h *Hawser) string {
	if len(h.others) > 0 {
		return "bootstrap.servers=127.0.0.1:"
	}
	return "bootstrap.servers=" + h.Kafka
}

// connects fills in the second step of a new link.
func (p *person) connects(link, address string) {
	p.t.Helper()
	p.fills("Link name", link)
	p.fills("Name of the source cluster", "east")
	p.fills("Source brokers", address)
}

// createsLink ends the last step. From then on, the person stays on the page of the link.
func (p *person) createsLink(h *Hawser, link string, confirmations ...string) {
	p.t.Helper()
	p.clicks("Create link")
	for _, button := range confirmations {
		p.clicks(button)
	}
	p.sees("Link " + link + "\n")
	p.home, p.clicked = "#link/"+link, 0
	h.says(0, "link update "+link+" --config check.interval.ms=2000") // the usual minute would be most of the test's time
}

// looksAtMap inspects the first page, and returns.
func (p *person) looksAtMap(name, live string) {
	p.t.Helper()
	fatal(p.t, p.page.Run(`location.hash = ""`))
	p.sees("New link")
	p.seesLive(live)
	p.inspects(name)
	fatal(p.t, p.page.Run(fmt.Sprintf(`location.hash = %q`, p.home)))
	p.sees("Settings")
}

func migrateInConsole(t *testing.T, k *Kafka, open journeyer) {
	waves := []wave{{openShop(t), "orders"}, {openShop(t), "payments"}}
	for _, w := range waves {
		CreateTopic(t, Client(t, k.Bootstrap()), w.name, 2, 1, nil)
		w.write(k.Bootstrap())
		w.read(k.Bootstrap())
	}
	h, p := open(t)
	p.inspects("empty")
	p.clicks("Move to hawser")
	p.connects("move", k.Bootstrap())
	p.inspects("new-connection")
	p.clicks("Next: topics")
	p.clicks("Next: summary")
	p.createsLink(h, "move")
	p.sees("0 of 2 topics have moved", "the group orders, and its producers", "the group payments, and its producers", "B/s")
	p.seesLive("east")
	p.inspects("migration-begun")
	for i, w := range waves {
		w.stop["consumers"]()
		w.stop["producers"]()
		p.highlights("Promote " + w.name)
		p.inspects(fmt.Sprint("migration-can-move-", i))
		p.clicks("Promote " + w.name)
		p.sees("What you must do, in order", addressOf(h), "continue at their synced offsets")
		p.inspects(fmt.Sprint("migration-plan-", i))
		p.follows("Confirm: promote")
		p.sees(fmt.Sprint(i+1, " of 2 topics ha"))
		h.WaitStatus("move", w.name, "STOPPED", time.Minute)
		p.seesLive([]string{"east,west", "west"}[i])
		p.seesNot("Fail back")
		w.write(h.Kafka)
		w.read(h.Kafka)
	}
	p.highlights("Delete the link")
	p.seesGreen(true)
	p.inspects("migrated")
	p.clicks("Delete the link")
	p.home = ""
	p.follows("Confirm: delete")
	p.sees("No cluster links yet")
	for _, w := range waves {
		w.stop["producers"]()
		w.settle(1)
	}
}

func shareInConsole(t *testing.T, k *Kafka, open journeyer) {
	CreateTopics(t, Client(t, k.Bootstrap()), "prices", "rates", "salaries")
	prices := wave{openShop(t), "prices"}
	prices.write(k.Bootstrap())
	h, p := open(t)
	p.clicks("Share topics")
	p.connects("prices", k.Bootstrap())
	p.clicks("Next: topics")
	p.clicks("prices")
	p.inspects("new-topics")
	p.clicks("Next: summary")
	p.sees("hawser link create prices", "purpose: sharing")
	p.inspects("new-summary")
	p.createsLink(h, "prices")
	prices.read(h.Kafka)
	p.sees("mirrors 1 topic", "B/s", "ACTIVE mirroring", "Reads on this cluster")
	p.seesLive("east")
	p.seesGreen(true)
	p.inspects("sharing")
	p.clicks("Add topics")
	p.clicks("rates")
	p.inspects("add-topics")
	p.follows("Mirror these topics")
	p.sees("Created 1 of 1 mirror topic.", "mirrors 2 topics")
	p.clicks("Select rates")
	p.inspects("selected")
	p.clicks("Pause")
	p.follows("Confirm: pause")
	p.sees("PAUSED not mirroring", "It is paused.")
	p.highlights("Resume rates")
	p.inspects("paused")
	if out, _ := h.CLI("topic", "list"); strings.Contains(out, "salaries") {
		t.Errorf("a topic that nobody chose is mirrored:\n%s", out)
	}
	prices.stop["producers"]()
	prices.settle(1)
}

func surviveInConsole(t *testing.T, k *Kafka, open journeyer) {
	CreateTopics(t, Client(t, k.Bootstrap()), "orders", "payments")
	shop := openShop(t)
	runOn := func(address string) {
		shop.produce(address)
		shop.consume(address)
		shop.reads()
	}
	runOn(k.Bootstrap())
	h, p := open(t)
	p.clicks("Make hawser the standby")
	p.connects("prod", k.Bootstrap())
	p.clicks("Next: topics")
	p.clicks("Next: summary")
	p.createsLink(h, "prod")
	h.says(0, "link update prod --config failover.offset.gap=1000") // the failback fills the gap, which takes time
	p.sees("Protected\n", "B/s", "Synced by link prod")
	p.seesGreen(true)
	p.inspects("protected")
	p.looksAtMap("map-protected", "east")

	// Hawser misses the last orders, and no group has read them.
	shop.stop["consumers"]()
	fatal(t, h.Signal(syscall.SIGSTOP))
	for range 3 {
		shop.flows("orders are written", func() int { return len(shop.written) })
	}
	shop.stop["producers"]()
	k.Kill(t, 1)
	fatal(t, h.Signal(syscall.SIGCONT))
	p.highlights("Fail over to west")
	p.sees("The source does not answer")
	p.seesGreen(false)
	p.inspects("source-down")
	p.looksAtMap("map-source-down", "")

	p.follows("Fail over to west")
	p.sees("What you can lose", "What you must do, in order", "Press “Confirm: fail over”", "What hawser does", addressOf(h))
	if evaluate[bool](p, `innerWidth > 1000 && document.querySelector(".panel .gos button").getBoundingClientRect().bottom > innerHeight`) {
		t.Error("the plan ends below the screen")
	}
	p.inspects("failover-plan")
	p.follows("Confirm: fail over")
	p.seesLive("west")
	runOn(h.Kafka)
	p.sees("Reads on this cluster", "Move the applications to west")
	p.seesGreen(false)
	p.inspects("failed-over")

	k.Start(t, 1)
	p.highlights("Repair")
	p.inspects("source-back")
	p.clicks("Repair")
	p.highlights("Confirm: repair")
	p.inspects("repair-plan")
	p.clicks("Confirm: repair")
	p.sees("The repair is complete.")
	p.highlights("Prepare the failback")
	p.inspects("repaired")
	p.clicks("Prepare the failback")
	p.follows("Confirm: prepare")
	p.sees("Ready to fail back")
	p.seesLive("west")
	p.inspects("prepared")
	p.follows("Fail back to east")
	p.highlights("Confirm: fail back")
	p.inspects("failback-plan")
	shop.stop["producers"]()
	shop.settle(2) // a group can read again what it read after the last offset sync
	shop.stop["consumers"]()
	p.clicks("Confirm: fail back")
	p.seesLive("east")
	p.sees("Protected\n")
	if p.clicked > 8 {
		t.Errorf("the disaster took %d clicks", p.clicked)
	}
	t.Logf("the disaster took %d clicks", p.clicked)
	runOn(k.Bootstrap())
	shop.stop["producers"]()
	shop.settle(2)
	eventually.Within(t, time.Minute, "the link is green again", func() (bool, string) { return p.green(".headline") != "", "" })
	p.sees("Synced by link prod")
	p.inspects("returned")
}
