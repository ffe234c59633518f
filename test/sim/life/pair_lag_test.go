package life

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/test/stubtest"
)

// The standby gets only the batches of a busy partition, and about once a second a read of them.
func TestABusyPartitionNeedsOneRequestForABatch(t *testing.T) {
	const batches = 100
	simulate(t, 0, func(w *world) {
		w.script("target start", "kafka create orders 1", "move --protect --yes", "pass 40s")
		var writes, questions, reads atomic.Int64
		w.target.Load().Observe(func(r stubtest.Request, _ kmsg.Response) {
			switch asked := r.Request.(type) {
			case *kmsg.ProduceRequest:
				if asked.Topics[0].Topic == "orders" {
					writes.Add(1)
				}
			case *kmsg.ListOffsetsRequest:
				questions.Add(1)
			case *kmsg.FetchRequest:
				reads.Add(1)
			}
		})
		for n := range batches {
			w.script(fmt.Sprint("kafka write orders a=", n), "pass 50ms")
		}
		if writes.Load() < batches*9/10 || questions.Load()+reads.Load() > batches/2 || reads.Load() == 0 {
			w.fail("%d batches have cost %d writes, %d questions and %d reads", batches, writes.Load(), questions.Load(), reads.Load())
		}
		w.do("pass 3s")
		w.shows("hawser push list -o json", `"not_compared": 0`)
	})
}

func TestATransactionReachesTheStandbyInHalfASecond(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("target start", "kafka create debits 1", "kafka write debits a=0 --in=pay", "commit pay", "move --protect --yes",
			"pass 40s")
		for n := 1; n <= 12; n++ {
			record := fmt.Sprint("a=", n)
			w.script("kafka write debits "+record+" --in=pay", "commit pay", "pass 450ms")
			w.shows("target read debits", record+"]")
		}
	})
}

func TestAFarStandbyWithTooManyCommitsNamesTheAgent(t *testing.T) {
	const agent = "hawser agent --link prod --allow-writes"
	simulate(t, 0, func(w *world) {
		commitFor := func(seconds int) { // ten times a second
			for n := range 10 * seconds {
				w.script(fmt.Sprint("kafka write debits a=", n, " --in=pay"), "commit pay", "pass 100ms")
			}
		}
		needsNone := func() {
			if plan, ok := w.try("move --protect --dry-run"); !ok || strings.Contains(plan, "AGENT_NEEDED") {
				w.fail("the plan must name no agent: %s", plan)
			}
		}
		w.script("target start", "kafka create debits 1", "network distance 10us", "network far 20ms")
		commitFor(31)
		needsNone()
		w.do("network far 100ms")
		w.shows("move --dry-run", "hawser agent --link prod-target --allow-writes")
		commitFor(31)
		w.shows("move --protect --dry-run", "cannot keep up with the transactions, because it is far from the standby (AGENT_NEEDED)", agent)
		w.do("pass 31s")
		needsNone()
		w.script("move --protect --yes", "pass 60s")
		commitFor(150)
		if check, _ := w.try("hawser link check prod"); !strings.Contains(check, "ERROR AGENT_NEEDED: standby") || !strings.Contains(check, agent) {
			w.fail("the check must have an error that names the agent: %s", check)
		}
	})
}

// Both Kafkas are far here. Each record must be on the standby after three round trips, of which its fetch can take two.
func TestAFarStandbyKeepsUpWithManyBusyPartitions(t *testing.T) {
	const partitions = 20
	simulate(t, 0, func(w *world) {
		w.script("target start", fmt.Sprint("kafka create orders ", partitions), "move --protect --yes", "pass 40s", "network distance 10us",
			"network far 50ms")
		for n := range 50 * partitions {
			w.script(fmt.Sprintf("kafka write orders/%d a=%d", n%partitions, n), "pass 10ms")
			if due := n - 15; due >= 20*partitions {
				w.shows(fmt.Sprint("target read orders/", due%partitions), fmt.Sprint("a=", due))
			}
		}
	})
}

// With three trips at a time, two brokers at 50 ms could get only 120 requests a second.
func TestAFarStandbyGetsMoreTripsAtATime(t *testing.T) {
	const partitions, batches = 40, 1000 // in 5 s
	simulate(t, 0, func(w *world) {
		w.script("target start", fmt.Sprint("kafka create orders ", partitions), "move --protect --yes",
			"target delay 1 50ms", "target delay 2 50ms", "pass 90s")
		var writes atomic.Int64
		w.target.Load().Observe(func(r stubtest.Request, _ kmsg.Response) {
			if _, is := r.Request.(*kmsg.ProduceRequest); is {
				writes.Add(1)
			}
		})
		for n := range batches {
			w.script(fmt.Sprintf("kafka write orders/%d a=%d", n%partitions, n), "pass 5ms")
		}
		if n := writes.Load(); n <= 5*120 {
			w.fail("%d batches have had to share %d requests", batches, n)
		}
	})
}
