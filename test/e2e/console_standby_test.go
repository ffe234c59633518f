//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/tier"
)

// standbyJourney is a person at the console of a standby between two Kafkas, and the shop that runs on them.
type standbyJourney struct {
	*person
	sites *sites
	shop  *shop
	// names has what the page calls each Kafka. B gets no name in the wizard, so that is its address.
	names map[*kafkaSite]string
}

// TestConsole_StandbyBetweenTwoKafkas takes the wizard, a drill and a disaster to their ends, with two Apache Kafkas that have logins and ACLs.
func TestConsole_StandbyBetweenTwoKafkas(t *testing.T) {
	tier.Nightly(t, "it takes over two minutes")
	t.Parallel()
	s := startSites(t, KafkaOptions{})
	CreateTopics(t, s.a.root, "orders", "payments")
	CreateTopics(t, s.b.root, "connect-offsets", "payments")
	produce(t, producerFor(t, s.b.Bootstrap()), texts("payments", "of-mirror-maker", 0, 1)...)
	j := &standbyJourney{sites: s, shop: openShop(t), names: map[*kafkaSite]string{s.a: "east", s.b: s.b.logins}}
	j.shop.login = []kgo.Opt{asApplication}
	j.runsOn(s.a)
	s.h, j.person = journeyWith(false, 1240)(t)
	j.pastesToken(s.h, "")

	j.takesTheWizard()
	j.switches("Fail over to ", "Confirm: fail over", s.a, s.b, "drill-there")
	j.clicks("Settings")
	j.sees("Kafka "+j.names[s.b]+"\n\nTakes writes.", "Kafka east\n\nStandby.", "Connects to "+s.a.logins)
	j.inspects("standby-settings-reversed")
	j.looksAtMap("standby-map-reversed", j.names[s.b])
	j.switches("Fail back to ", "Confirm: fail back", s.b, s.a, "drill-back")
	j.stops(1) // a drill loses nothing, and repeats nothing

	j.losesA()
	j.repairs()
	j.switches("Fail back to ", "Confirm: fail back", s.b, s.a, "way-home")
	j.stops(2) // a group can read again what it read after the last offsets that the standby got
	t.Logf("the drill and the disaster took %d clicks", j.clicked)
}

func (j *standbyJourney) runsOn(k *kafkaSite) {
	j.shop.produce(k.logins)
	j.shop.consume(k.logins)
	j.shop.reads()
}

// stops ends the applications when they have read each acknowledged order.
func (j *standbyJourney) stops(timesMax int) {
	j.shop.stop["producers"]()
	j.shop.settle(timesMax)
	j.shop.stop["consumers"]()
}

func (j *standbyJourney) logsIn() {
	j.chooses("Authentication", "SCRAM-SHA-512")
	j.fills("User", sitesHawserUser)
	j.fills("Password", "secret")
}

func (j *standbyJourney) takesTheWizard() {
	a, b := j.sites.a, j.sites.b
	j.sees("Where will the applications run?", "On another Kafka", "On hawser")
	j.inspects("standby-empty")
	j.clicks("Make a Kafka the standby")
	j.connects("prod", a.logins)
	j.logsIn()
	j.inspects("standby-source")
	j.clicks("Next: target")
	j.fills("Target brokers", b.logins)
	j.logsIn()
	j.clicks("Next: topics")
	j.clicks("Next: summary")
	j.sees("the standby has topics of its own", "connect-offsets")
	j.clicks("Leave out topics and groups that the standby has of its own")
	j.fills("Topics to leave out (--auto-mirror)", "connect-*")
	j.inspects("standby-topics")
	j.clicks("Next: summary")
	j.sees(fmt.Sprintf("Make %s the standby of east, for 2 topics", b.logins), "--purpose standby", "target.link: prod-target",
		"MirrorMaker's copies: payments", "--replace-copies")
	j.seesNot("No lock")
	j.seesNot("matches the filter")
	j.inspects("standby-summary")
	j.createsLink(j.sites.h, "prod", "Replace them")
	j.seesStandby(a, b)
	j.sees("Nothing to do. For a drill, fail over.")
	j.inspects("standby-protected")
}

// seesStandby waits until the page says that one Kafka is live, and protected by the other.
func (j *standbyJourney) seesStandby(live, standby *kafkaSite) {
	j.t.Helper()
	j.sees("Protected\n", j.names[live]+" is live. "+j.names[standby]+" stands by with 2 topics", "Synced from "+j.names[live])
	j.seesLive(j.names[live])
	j.seesGreen(true)
	// A stays on the left, whichever way the records flow.
	const places = `[...document.querySelectorAll(".cluster .name, .shaft")].map((node) => node.ariaLabel ?? node.textContent).join()`
	want := fmt.Sprintf("east,From east to west,west,From west to %s,%[1]s", j.names[j.sites.b])
	if live == j.sites.b {
		want = fmt.Sprintf("east,From west to east,west,From %s to west,%[1]s", j.names[j.sites.b])
	}
	if got := evaluate[string](j.person, places); got != want {
		j.t.Errorf("the page draws %s, want %s", got, want)
	}
}

// switches makes a planned switch while the producers run, and then restarts the applications, as its plan says.
func (j *standbyJourney) switches(button, confirmation string, from, to *kafkaSite, picture string) {
	j.t.Helper()
	j.clicks(button + j.names[to])
	j.highlights(confirmation)
	j.sees(" from "+j.names[from]+" to "+j.names[to]+".", "no record is lost", "bootstrap.servers="+to.logins)
	j.inspects(picture + "-plan")
	j.shop.stop["consumers"]()
	j.clicks(confirmation)
	j.seesLive(j.names[to])
	if evaluate[bool](j.person, `Boolean(document.querySelector(".status.bad"))`) {
		j.t.Errorf("a planned switch looks like a problem:\n%s", evaluate[string](j.person, "document.body.innerText"))
	}
	j.inspects(picture + "-switched")
	j.shop.stop["producers"]()
	j.runsOn(to)
	j.seesStandby(to, from)
	j.seesNot("This cluster is live")
	j.inspects(picture + "-done")
}

// pays commits a transaction. A repair holds its record back, because the application might write it again.
func (j *standbyJourney) pays(k *kafkaSite) {
	ctx, cashier := testContext(j.t), j.shop.client(k.logins, kgo.TransactionalID("cashier"))
	defer cashier.Close()
	fatal(j.t, cashier.BeginTransaction())
	fatal(j.t, cashier.ProduceSync(ctx, &kgo.Record{Topic: "payments", Value: []byte("late-payment")}).FirstErr())
	fatal(j.t, cashier.EndTransaction(ctx, kgo.TryCommit))
}

// losesA kills A when hawser has missed its last orders and a payment, and fails over.
func (j *standbyJourney) losesA() {
	a, b, h := j.sites.a, j.sites.b, j.sites.h
	j.shop.produce(a.logins)
	fatal(j.t, h.Signal(syscall.SIGSTOP))
	for range 3 {
		j.shop.flows("orders are written", func() int { return len(j.shop.written) })
	}
	j.shop.stop["producers"]()
	j.pays(a)
	a.KillAll()
	fatal(j.t, h.Signal(syscall.SIGCONT))
	j.highlights("Fail over to " + j.names[b])
	j.sees("The live Kafka does not answer")
	j.seesGreen(false)
	j.seesNot("Gets a copy")
	j.seesNot("time left")
	j.inspects("disaster")

	j.clicks("Fail over to " + j.names[b])
	j.highlights("Confirm: fail over")
	j.sees("may be lost", "bootstrap.servers="+b.logins)
	j.inspects("disaster-plan")
	j.clicks("Confirm: fail over")
	j.seesLive(j.names[b])
	j.runsOn(b)
	j.sees("Failed over, with no standby", "Move the applications to "+j.names[b]+", and bring east back.")
	j.seesGreen(false)
	j.inspects("disaster-failed-over")
}

func (j *standbyJourney) repairs() {
	j.sites.a.revive(j.t)
	j.highlights("Repair")
	j.inspects("disaster-back")
	j.clicks("Repair")
	j.highlights("Confirm: repair")
	j.inspects("disaster-repair-plan")
	j.clicks("Confirm: repair")
	j.sees("The repair is complete.", "Choose for payments", "late-payment")
	j.inspects("disaster-choice")
	j.clicks("Deliver all")
	j.follows("Confirm: deliver all")
	j.sees("Records written: 1.")
	j.seesStandby(j.sites.b, j.sites.a)
	j.inspects("disaster-repaired")
}

// TestConsole_AcceptsARebuiltStandby has hawsers in the place of both Kafkas, because one is quickly replaced by an empty one.
func TestConsole_AcceptsARebuiltStandby(t *testing.T) {
	t.Parallel()
	a, b, h := StartHawser(t), StartHawser(t), StartHawser(t)
	CreateTopics(t, byHand(t, a.Kafka), "orders")
	write(t, byHand(t, a.Kafka), "orders", 0, 5, "v")
	h.says(0, "link create prod --protect --yes --source-bootstrap-server "+a.Kafka+" --target-bootstrap-server "+b.Kafka)
	p := atPage(t, checkedConsole(t, h)+"/#link/prod")
	p.sees("Protected\n")
	b.Stop()
	fatal(t, os.RemoveAll(b.data()))
	b.Start()
	p.follows("Accept the rebuilt Kafka")
	p.sees(a.Kafka + " stays live.")
	p.seesNot("Failback from")
	p.inspects("standby-rebuilt-plan")
	p.follows("Confirm: make it the standby")
	p.sees("Protected\n")
	WaitCaughtUp(t, byHand(t, a.Kafka), Client(t, b.Kafka), "orders", 1, time.Minute)
}

// TestConsole_DeletesAStandbyWithHawsersCopies keeps the copies while a Kafka is down. It has hawsers in the place of both Kafkas.
func TestConsole_DeletesAStandbyWithHawsersCopies(t *testing.T) {
	t.Parallel()
	a, b, h := StartHawser(t), StartHawser(t), StartHawser(t)
	CreateTopics(t, byHand(t, a.Kafka), "orders")
	write(t, byHand(t, a.Kafka), "orders", 0, 5, "v")
	h.says(0, "link create prod --protect --yes --source-bootstrap-server "+a.Kafka+" --target-bootstrap-server "+b.Kafka)
	p := atPage(t, h.HTTP+"/#link/prod")
	const offer = "Hawser deletes its own copies with the link, because the live Kafka has their records: orders."
	p.sees("Protected\n")
	p.clicks("Settings")
	p.clicks("Delete this link")
	p.checksUntil(offer)
	p.inspectsOnAPhoneToo("delete-pair")
	a.Stop()
	p.sees("The live Kafka does not answer")
	p.clicks("Confirm: give up the standby")
	p.sees("This is the new plan.", "Hawser keeps them")

	a.Start()
	p.checksUntil(offer)
	p.clicks("Confirm: give up the standby")
	p.sees("No cluster links yet")
	if topics := h.says(0, "topic list"); strings.Contains(topics, "orders") {
		t.Errorf("hawser still has\n%s", topics)
	}
	for _, kafka := range []*Hawser{a, b} {
		if _, end := Ends(t, Client(t, kafka.Kafka), "orders", 0); end != 5 {
			t.Errorf("the topic ends at %d on %s", end, kafka.Kafka)
		}
	}
}
