//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// committed reads a topic up to its first open transactions. Unlike readCommitted, it works while producers write.
func (s *sites) committed(k *kafkaSite, topic string) (records []*kgo.Record) {
	s.t.Helper()
	var stable kadm.ListedOffsets
	s.until(topic+" has leaders on "+k.name, func() (err error) {
		stable, err = k.admin.ListCommittedOffsets(testContext(s.t), topic)
		return errors.Join(err, stable.Error())
	})
	upTo := map[int32]int64{}
	stable.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			upTo[o.Partition] = o.Offset
		}
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(splitComma(k.Bootstrap())...), kgo.ConsumeTopics(topic), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond))
	fatal(s.t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(testContext(s.t), pushPatience)
	defer cancel()
	for len(upTo) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			s.t.Fatalf("read %s on %s up to %v: %v", topic, k.name, upTo, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
			if r.Offset+1 >= upTo[r.Partition] {
				delete(upTo, r.Partition)
			}
		})
	}
	return records
}

func (s *sites) countValues(k *kafkaSite, topic string) map[string]int {
	counts := map[string]int{}
	for _, r := range s.committed(k, topic) {
		counts[string(r.Value)]++
	}
	return counts
}

// notDiscarded leaves out the old tail of A, whose last orders had no results yet when A died.
func (a *sitesApps) notDiscarded(k *kafkaSite, topic string) []*kgo.Record {
	return slices.DeleteFunc(a.committed(k, topic), func(r *kgo.Record) bool { return a.discarded[placeOf(r)] != "" })
}

// judgeSwitch is for a Kafka that has just become live. No application has run there since.
func (a *sitesApps) judgeSwitch(k *kafkaSite) {
	a.t.Helper()
	a.expectWholePayments(k)
	a.expectMailsBelowTheGroup(k)
	a.expectOneMeaning(k)
}

func (a *sitesApps) expectWholePayments(k *kafkaSite) {
	a.t.Helper()
	debits, credits := a.countValues(k, "debits"), a.countValues(k, "credits")
	payments := maps.Clone(debits)
	maps.Copy(payments, credits)
	for payment := range payments {
		number, _ := strconv.Atoi(payment[1:])
		if isAborted := number%7 == 0; isAborted || debits[payment] != 1 || credits[payment] != 1 {
			a.t.Errorf("%s has %d debits and %d credits of the payment %s (aborted: %v)", k.name, debits[payment], credits[payment], payment, isAborted)
		}
	}
	if len(payments) == 0 {
		a.t.Errorf("%s has no payment", k.name)
	}
}

func (a *sitesApps) expectMailsBelowTheGroup(k *kafkaSite) {
	a.t.Helper()
	offsets, err := k.admin.FetchOffsets(testContext(a.t), "mail")
	fatal(a.t, err)
	mails, orders, passed := a.countValues(k, "mails"), a.notDiscarded(k, "orders"), 0
	for _, order := range orders {
		if at, has := offsets.Lookup("orders", order.Partition); has && order.Offset < at.At {
			passed++
			if mails[string(order.Value)] == 0 {
				a.t.Errorf("on %s, the group is at %d, but the order at %v has no mail", k.name, at.At, placeOf(order))
			}
		}
	}
	a.note("on %s, the group of the mails has passed %d of %d orders", k.name, passed, len(orders))
	if passed == 0 {
		a.t.Errorf("%s lacks the offsets of the group", k.name)
	}
}

// expectOneMeaning wants each acknowledged offset to have its record, or none. It returns the number of those that have none.
func (a *sitesApps) expectOneMeaning(k *kafkaSite) (lacks int) {
	a.t.Helper()
	has := a.valuesByPlace(k)
	for place, value := range a.acknowledged {
		switch found, exists := has[place]; {
		case !exists:
			lacks++
		case found != value:
			a.t.Errorf("%v was acknowledged for %s, but %s has %s there", place, value, k.name, found)
		}
	}
	a.note("%s lacks %d of %d acknowledged records", k.name, lacks, len(a.acknowledged))
	return lacks
}

func (a *sitesApps) valuesByPlace(k *kafkaSite) map[trialPlace]string {
	values := map[trialPlace]string{}
	for _, topic := range sitesTopics {
		for _, r := range a.committed(k, topic) {
			values[placeOf(r)] = string(r.Value)
		}
	}
	return values
}

func (a *sitesApps) expectNoLoss(k *kafkaSite) {
	a.t.Helper()
	if lacks := a.expectOneMeaning(k); lacks > 0 {
		a.t.Errorf("%s lacks %d acknowledged records", k.name, lacks)
	}
}

// expectExactTotals wants one total for each order, with the sum of its key up to that order.
func (a *sitesApps) expectExactTotals(k *kafkaSite) {
	a.t.Helper()
	sums, want, got := map[string]int{}, map[string][]string{}, map[string][]string{}
	for _, order := range a.committed(k, "orders") {
		key := "sum-" + string(order.Key)
		number, err := strconv.Atoi(string(order.Value))
		fatal(a.t, err)
		sums[key] += number
		want[key] = append(want[key], strconv.Itoa(sums[key]))
	}
	for _, total := range a.committed(k, "totals") {
		got[string(total.Key)] = append(got[string(total.Key)], string(total.Value))
	}
	if len(want) == 0 || !maps.EqualFunc(got, want, slices.Equal) {
		a.t.Errorf("the totals on %s are\n%v\nwant\n%v", k.name, got, want)
	}
}

// awaitEqual returns when both Kafkas have the same records at the same offsets.
func (a *sitesApps) awaitEqual() {
	a.t.Helper()
	a.until("both Kafkas have the same records", func() error {
		if onA, onB := a.valuesByPlace(a.a), a.valuesByPlace(a.b); !maps.Equal(onA, onB) {
			return fmt.Errorf("A has %d records, and B %d", len(onA), len(onB))
		}
		return nil
	})
}

// expectClosed tries to write to a Kafka that is not live.
func (a *sitesApps) expectClosed(k *kafkaSite) {
	a.t.Helper()
	client := Client(a.t, k.logins, asApplication, kgo.DisableIdempotentWrite())
	defer client.Close()
	ctx, cancel := context.WithTimeout(testContext(a.t), pushPatience)
	defer cancel()
	for _, topic := range sitesTopics {
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("00")}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			a.t.Errorf("a write to %s on %s gets %v", topic, k.name, err)
		}
	}
}
