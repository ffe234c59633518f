//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// trialApps is the applications of a trial: a shop, Kafka Streams that adds up its numbers, and Kafka Connect that counts.
type trialApps struct {
	*trial
	live             *kgo.Client // a super user of their cluster
	address          string      // where they log in
	streams, connect *watched
	worker           string // the address of Connect's REST API
	label            string // that the connector must write

	sent, numbers int
	// acknowledged has the records that no disaster may lose or move. unmirrored has those that returned with Kafka, and that hawser never had.
	acknowledged map[trialPlace]string
	unmirrored   map[trialPlace]bool
}

func newTrialApps(r *trial) *trialApps {
	return &trialApps{trial: r, acknowledged: map[trialPlace]string{}, unmirrored: map[trialPlace]bool{}}
}

// start starts Streams without local state, and Connect with only what its topics have.
func (a *trialApps) start(cluster *kgo.Client, logins string) {
	a.live, a.address = cluster, logins
	if a.cycle > 0 && a.front != "" {
		a.address = a.front
	}
	a.awaitLogin(logins, "connect")
	properties := a.write("sums.properties", a.login("sums", "")+"commit.interval.ms=500\nconsumer.session.timeout.ms=20000\n")
	a.streams = startWatched(a.t, javaProgram(a.t, "Sums", a.address, "sums-numbers", "sums-sums", a.t.TempDir(), "sums", properties))
	a.startConnect()
	if a.label == "" {
		a.relabel("first")
	}
}

func (a *trialApps) startConnect() {
	ports, err := freePorts(1)
	fatal(a.t, err)
	a.worker = fmt.Sprint("http://127.0.0.1:", ports[0])
	text := "bootstrap.servers=" + a.address + "\nlisteners=" + a.worker + `
exactly.once.source.support=enabled
producer.transaction.timeout.ms=20000
`
	for _, prefix := range []string{"", "producer.", "consumer.", "admin."} {
		text += a.login("connect", prefix)
	}
	a.connect = startWorker(a.t, text)
}

// relabel creates the connector or changes its config, which Connect keeps in a compacted topic.
func (a *trialApps) relabel(label string) {
	a.label = label
	body := fmt.Sprintf(`{"connector.class": "Ticks", "exactly.once.support": "required", "topic": "connect-ticks", "label": %q}`, label)
	a.connect.putConnector(a.worker+"/connectors/ticks/config", body)
}

func (w *watched) lastLines() string {
	lines := slices.DeleteFunc(w.said(""), func(line string) bool { return strings.HasPrefix(line, "\t") }) // of stack traces
	return strings.Join(lines[max(len(lines)-10, 0):], "\n")
}

func (a *trialApps) stop() {
	a.streams.stop()
	a.connect.stop()
}

// kill ends the applications together with their cluster. They cannot close without it.
func (a *trialApps) kill() {
	for _, app := range []*watched{a.streams, a.connect} {
		fatal(a.t, app.process.end(syscall.SIGKILL, time.Minute))
	}
}

func (a *trialApps) client(address, user string) *kgo.Client {
	return Client(a.t, address, kgo.SASL(scram.Auth{User: user, Pass: a.passwords[user]}.AsSha512Mechanism()))
}

// awaitLogin waits until each broker accepts the present password of a user.
func (a *trialApps) awaitLogin(logins, user string) {
	a.t.Helper()
	for _, address := range splitComma(logins) {
		a.until(user+" can log in", func() error {
			client := a.client(address, user)
			defer client.Close()
			return client.Ping(testContext(a.t))
		})
	}
}

func (a *trialApps) produceAs(user string, records []*kgo.Record) {
	a.t.Helper()
	a.awaitLogin(a.address, user)
	client := a.client(a.address, user)
	defer client.Close()
	produce(a.t, client, records...)
}

// orders returns some records with keys that repeat, so that a compacted topic has several values for each.
func (a *trialApps) orders(topics ...string) (records []*kgo.Record) {
	for _, topic := range topics {
		for range 8 {
			a.sent++
			records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, "key-", a.sent%11), Value: fmt.Append(nil, "order ", a.sent)})
		}
	}
	return records
}

func (a *trialApps) send(user string, topics ...string) {
	a.t.Helper()
	records := a.orders(topics...)
	a.produceAs(user, records)
	for _, r := range records {
		a.acknowledged[placeOf(r)] = recordText(r)
	}
}

// forget is for a topic that was deleted on purpose.
func (a *trialApps) forget(topic string) {
	maps.DeleteFunc(a.acknowledged, func(at trialPlace, _ string) bool { return at.topic == topic })
	maps.DeleteFunc(a.unmirrored, func(at trialPlace, _ bool) bool { return at.topic == topic })
}

// feed writes more numbers for Streams, and once more those that a disaster has lost.
func (a *trialApps) feed(more int) {
	a.t.Helper()
	has := map[string]bool{}
	a.until("the numbers can be read", func() error {
		records, err := a.history("sums-numbers")
		for _, r := range records {
			has[string(r.Value)] = true
		}
		return err
	})
	a.numbers += more
	var records []*kgo.Record
	for n := range a.numbers {
		if r := (summing{a.t, "sums"}).number(n); !has[string(r.Value)] {
			records = append(records, r)
		}
	}
	a.produceAs("shop", records)
}

// history returns the committed records of a topic that applications have worked with.
func (a *trialApps) history(topic string) ([]*kgo.Record, error) {
	records, _, err := a.read(a.live, topic)
	return slices.DeleteFunc(records, func(r *kgo.Record) bool { return a.unmirrored[placeOf(r)] }), err
}

// work lets each application do something, and expects exact results.
func (a *trialApps) work() {
	a.t.Helper()
	a.send("shop", "orders", "invoices", "carts", "products")
	if a.sent < 50 {
		a.send("shop", "legacy-1", "legacy-2")
	}
	a.consume()
	a.feed(2 * sumsKeys)
	a.awaitResults()
	a.note("the applications have worked: %d numbers", a.numbers)
}

// workUnmirrored is work whose records stay on Kafka.
func (a *trialApps) workUnmirrored() {
	a.address = a.kafkaLogins // the bootstrap address has lost Kafka together with the link
	records := a.orders("orders", "carts", "products")
	a.produceAs("shop", append(records, &kgo.Record{Topic: "products", Key: []byte("never mirrored"), Value: []byte("x")}))
	a.consume()
	a.feed(2 * sumsKeys)
	a.awaitResults()
}

// consume moves a group without members to the end of the orders.
func (a *trialApps) consume() {
	a.until("the group commits", func() error {
		admin := kadm.NewClient(a.live)
		ends, err := admin.ListEndOffsets(testContext(a.t), "orders")
		if err = cmp.Or(err, ends.Error()); err != nil {
			return err
		}
		return admin.CommitAllOffsets(testContext(a.t), "billing", ends.Offsets())
	})
}

func (a *trialApps) awaitResults() {
	a.t.Helper()
	want, sums := map[string]string{}, map[int]int{}
	for n := range a.numbers {
		sums[n%sumsKeys] += n
		want[fmt.Sprint("sum-k", n%sumsKeys)] = fmt.Sprint(sums[n%sumsKeys])
	}
	a.until("Streams has added up all numbers", func() error {
		updates, err := a.history("sums-sums")
		switch got := lastValues(updates); {
		case err != nil || len(updates) < a.numbers:
			return fmt.Errorf("%d updates for %d numbers, error %v. Streams: %s", len(updates), a.numbers, err, a.streams.lastLines())
		case len(updates) > a.numbers || !maps.Equal(got, want):
			a.t.Fatalf("%d numbers gave %d updates and the sums %v, want %v", a.numbers, len(updates), got, want)
		}
		return nil
	})
	before := -1
	a.until("Connect counts on, with the label "+a.label, func() error {
		ticks, err := a.history("connect-ticks")
		if err != nil {
			return err
		}
		for i, r := range ticks {
			if string(r.Key) != fmt.Sprint(i) {
				a.t.Fatalf("tick %d, at offset %d, has the number %s", i, r.Offset, r.Key)
			}
		}
		if before < 0 {
			before = len(ticks)
		}
		if len(ticks) == before || string(ticks[len(ticks)-1].Value) != a.label {
			return fmt.Errorf("%d ticks. Connect: %s", len(ticks), a.connect.lastLines())
		}
		return nil
	})
}

func (a *trialApps) forgottenWrite() error {
	ctx, cancel := context.WithTimeout(testContext(a.t), time.Minute)
	defer cancel()
	client := a.client(a.kafkaLogins, "forgotten")
	defer client.Close()
	return client.ProduceSync(ctx, a.orders("invoices")...).FirstErr()
}

// lacking returns an error unless a cluster has all acknowledged records, at their offsets.
func (a *trialApps) lacking(cluster *kgo.Client) error {
	topics := map[string]bool{}
	for at := range a.acknowledged {
		topics[at.topic] = true
	}
	records, _, err := a.read(cluster, slices.Collect(maps.Keys(topics))...)
	if err != nil {
		return err
	}
	has := byPlace(records)
	for at, text := range a.acknowledged {
		if has[at] != text {
			return fmt.Errorf("%v has %q instead of the acknowledged record %q", at, has[at], text)
		}
	}
	return nil
}

func (a *trialApps) awaitMirrored() {
	a.until("hawser has the acknowledged records", func() error { return a.lacking(a.hawser) })
}

func (a *trialApps) hasAcknowledged(cluster *kgo.Client) {
	a.t.Helper()
	if err := a.lacking(cluster); err != nil {
		a.t.Error(err)
	}
}
