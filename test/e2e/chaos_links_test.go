//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
)

// chaosLinks has the failing cluster mirror a topic of Apache Kafka, and reverse another topic with a second cluster again and again.
type chaosLinks struct {
	t        *testing.T
	sites    twins
	brokers  [2][]*rest.Client // by site
	kafka    *kgo.Client
	mirrored string // the topic there
	random   *rand.Rand
	cancel   context.CancelFunc
	running  sync.WaitGroup

	written   tally
	reversals int
}

const (
	chaosReversed = "chaos-reversed"
	// chaosReversal bounds a reversal, which several faults in a row can delay.
	chaosReversal = 5 * time.Minute
)

func startChaosLinks(c *chaos, source *Kafka, pace time.Duration) *chaosLinks {
	t := c.T
	ctx, cancel := context.WithCancel(testContext(t))
	l := &chaosLinks{t: t, sites: twins{c.all, StartHawser(t)}.linked(), kafka: byHand(t, source.Bootstrap()), random: tier.Rand(t), cancel: cancel}
	t.Cleanup(cancel)
	for site, brokers := range [][]*Hawser{c.brokers, l.sites[1:]} {
		for _, h := range brokers {
			client, err := rest.New(h.HTTP, rest.Options{Token: h.Token()})
			fatal(t, err)
			l.brokers[site] = append(l.brokers[site], client)
		}
	}
	l.mirrored = strings.ReplaceAll(t.Name(), "/", "-")
	CreateTopic(t, l.kafka, l.mirrored, chaosPartitions, 1, nil)
	c.all.CreateLink("kafka", source.Bootstrap(), nil)
	c.all.CreateMirror("kafka", l.mirrored)
	l.running.Go(func() {
		for n := int32(0); ctx.Err() == nil; n++ {
			// Only what the source has stored counts, so an error does not matter.
			l.kafka.ProduceSync(context.WithoutCancel(ctx), &kgo.Record{Topic: l.mirrored, Partition: n % chaosPartitions, Value: fmt.Append(nil, n)})
			backoff.Sleep(ctx, 30*pace)
		}
	})
	CreateTopic(t, Client(t, c.all.Kafka), chaosReversed, chaosPartitions, 1, nil)
	l.sites[1].CreateMirror("ab", chaosReversed)
	producer := func(name string, options ...kgo.Opt) *rider {
		return &rider{tally: &l.written, sites: l.sites, topic: chaosReversed, partitions: chaosPartitions, name: name, rest: 10 * pace, options: options}
	}
	l.running.Go(func() { producer("plain").ride(ctx, t) })
	l.running.Go(func() {
		producer("tx", kgo.TransactionalID("tx"), kgo.TransactionTimeout(10*time.Second)).rideInTransactions(ctx, t)
	})
	l.running.Go(func() {
		for ; ctx.Err() == nil && l.reverse(1-l.reversals%2); l.reversals++ {
			backoff.Sleep(ctx, time.Duration(l.random.IntN(2000))*time.Millisecond)
		}
	})
	return l
}

// reverse makes a site's mirror topic writable. It asks a random broker each time, and repeats a command that fails, as an operator would.
func (l *chaosLinks) reverse(site int) bool {
	all, end := context.WithTimeout(l.t.Context(), chaosReversal)
	defer end()
	var seen [2]api.Mirror
	for all.Err() == nil {
		ctx, cancel := context.WithTimeout(all, 5*time.Second)
		for i := range seen {
			seen[i], _ = l.anyBroker(i).Mirror(ctx, "ab", chaosReversed) // without an answer, the status is empty
		}
		if seen[site].MirrorStatus == "ACTIVE" {
			_, _ = l.anyBroker(site).AlterMirrors(ctx, "ab", rest.MirrorCommand{Verb: "reverse-and-start-mirror"}, api.AlterMirrorsRequest{MirrorTopicNames: []string{chaosReversed}}, rest.Do)
		}
		cancel()
		if seen[site].MirrorStatus == "STOPPED" && seen[1-site].MirrorStatus == "ACTIVE" {
			return true
		}
		backoff.Sleep(all, 200*time.Millisecond)
	}
	if l.t.Context().Err() == nil {
		text, _ := json.Marshal(seen)
		l.t.Errorf("reversal %d has not made site %d writable: %s", l.reversals, site, text)
	}
	return false
}

func (l *chaosLinks) anyBroker(site int) *rest.Client {
	return l.brokers[site][l.random.IntN(len(l.brokers[site]))]
}

// check ends the load, and compares both mirror topics with their sources byte for byte.
func (l *chaosLinks) check() {
	t := l.t
	l.cancel()
	l.running.Wait()
	clients := [2]*kgo.Client{Client(t, l.sites[0].Kafka), Client(t, l.sites[1].Kafka)}
	for topic, pair := range map[string][2]*kgo.Client{l.mirrored: {l.kafka, clients[0]}, chaosReversed: clients} {
		WaitCaughtUp(t, pair[0], pair[1], topic, chaosPartitions, time.Minute)
		SameAll(t, pair[0], pair[1], topic, chaosPartitions)
	}
	checkTally(t, l.sites, chaosReversed, chaosPartitions, &l.written)
	checkOneWritable(t, &l.written, l.reversals)
	t.Logf("%d reversals with %d acknowledged records", l.reversals, len(l.written.acked))
}
