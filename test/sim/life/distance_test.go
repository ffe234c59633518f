package life

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/clients/agent"
	"github.com/hawserio/hawser/test/stubtest"
)

// farConn delivers nothing until a round trip after its last write. So requests that are sent together share one.
type farConn struct {
	net.Conn
	weather *weather
	due     atomic.Int64
}

func (c *farConn) Write(p []byte) (int, error) {
	c.due.Store(time.Now().UnixNano() + c.weather.roundTrip.Load())
	return c.Conn.Write(p)
}

func (c *farConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	time.Sleep(time.Until(time.Unix(0, c.due.Load())))
	return n, err
}

func distanceVerbs(w *world) {
	w.act("network far", func(args []string) { w.weather.roundTrip.Store(int64(w.duration(args[0]))) })
	w.act("judge records", func([]string) {
		for _, tp := range w.partitions() {
			w.checkReturned(tp)
		}
	})
	login := func(user, servers string) map[string]string {
		return map[string]string{"bootstrap.servers": servers, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
			"sasl.jaas.config": fmt.Sprintf("org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%q;", user, password)}
	}
	start := func(user string, servers []string) {
		w.do("hawser link update prod --config agent.principals=User:other")
		address := w.hawser.broker.KafkaAddress()
		w.hawser.settings["listeners"] = "SASL_PLAINTEXT://" + address // also after a restart
		cfg := agent.Config{Link: linkName, AllowWrites: true, Logger: slog.New(slog.DiscardHandler),
			Source: login(user, strings.Join(servers, ",")), Destination: login("other", address)}
		cfg.Dial = func(ctx context.Context, network, to string) (net.Conn, error) {
			conn, err := w.network.Dial(ctx, network, to)
			if err == nil && to == address {
				conn = &farConn{Conn: conn, weather: &w.weather}
			}
			return conn, err
		}
		go agent.Run(w.t.Context(), cfg)
		w.do("pass 2s")
	}
	w.act("agent", func([]string) { start("hawser", w.kafka.Bootstrap()) })
	w.act("target agent", func([]string) { start("carrier", w.target.Load().Bootstrap()) })
}

// far fails the topics t and u over, and then puts a round trip of 50 ms between the clusters.
func far(t *testing.T, partitions int, story func(*world)) {
	simulate(t, 0, func(w *world) {
		w.script(fmt.Sprint("kafka create t ", partitions), "kafka create u 1", "protect", "hawser link failover prod --yes",
			"network distance 10us", "network far 50ms")
		story(w)
	})
}

// commits has hawser commit transactions that write to each partition of a topic.
func (w *world) commits(topic string, times int) {
	for range times {
		for n := range w.kafka.Topic(topic).Partitions {
			w.do("here write %s/%d a=# --in=p", topic, n)
		}
		w.do("commit p")
	}
}

// afterProduce sees each batch that hawser sends to Kafka.
func (w *world) afterProduce(see func(topic string, b batch.Batch)) {
	w.watch(func() { w.onResponse = append(w.onResponse, produced(see)) })
}

func produced(see func(topic string, b batch.Batch)) func(stubtest.Request, kmsg.Response) {
	return func(r stubtest.Request, _ kmsg.Response) {
		if rq, is := r.Request.(*kmsg.ProduceRequest); is {
			for _, t := range rq.Topics {
				for _, p := range t.Partitions {
					see(t.Topic, p.Records)
				}
			}
		}
	}
}

func (w *world) timed(lines ...string) time.Duration {
	began := time.Now()
	w.script(lines...)
	return time.Since(began)
}

func (w *world) timeFailback() time.Duration {
	return w.timed("hawser mirror failback t", "until t:COMPLETE")
}

func TestTenTimesThePartitionsTakeAtMostTwiceTheTime(t *testing.T) {
	took := map[int]time.Duration{}
	for _, partitions := range []int{20, 200} {
		far(t, partitions, func(w *world) {
			w.commits("t", 3)
			took[partitions] = w.timeFailback()
			w.do("judge records")
		})
	}
	if took[200] > 2*took[20] {
		t.Errorf("by partitions: %v", took)
	}
}

func TestASlowTopicAtMostDoublesTheTimeOfAnother(t *testing.T) {
	took := map[bool]time.Duration{}
	for _, beside := range []bool{false, true} {
		far(t, 1, func(w *world) {
			if beside {
				w.commits("u", 500)
				w.script("hawser mirror failback u --prepare", "pass 10s")
			}
			w.commits("t", 1)
			took[beside] = w.timeFailback()
		})
	}
	if took[true] > 2*took[false] {
		t.Errorf("alone: %v, beside a slow topic: %v", took[false], took[true])
	}
}

func TestABacklogLargerThanTheMemoryTakesTurns(t *testing.T) {
	// The size of a batch is known only after it was read. So each of the 8 workers of the 8 connections can read one too many.
	const partitions, size, readers = 256, 200_000, 8 * 8
	far(t, partitions, func(w *world) {
		for n := range partitions {
			w.do("here write t/%d a=# --bytes=%d", n, size)
		}
		var began time.Time
		wave := 0
		w.afterProduce(func(_ string, b batch.Batch) {
			if time.Since(began) > 40*time.Millisecond {
				began = time.Now()
				wave = 0
			}
			wave += len(b)
			if wave > 32<<20+readers*(size+100) {
				w.fail("%d bytes are on their way at once", wave)
			}
		})
		w.do("hawser mirror failback t --prepare --wait")
		for n := range partitions {
			w.shows(fmt.Sprint("kafka bounds t/", n), "from 0 to 1 ")
		}
	})
}

func TestATopicStaysWritableWhileItsCopyLosesGround(t *testing.T) {
	far(t, 2, func(w *world) {
		w.commits("t", 300)
		w.shows("hawser mirror failback t --dry-run", "about 600 round trips of 50ms", "at least 30s", "fewer than 10 transactions", "search by time")
		w.do("hawser link failback prod --yes --no-wait")
		for range 30 {
			w.commits("t", 12)
			w.do("pass 1s")
		}
		w.shows("hawser push list", "COPYING", "slow down its producers")
		w.do("pass 25s")
		predicted := time.Duration(*w.status().Progress.LeftMs) * time.Millisecond
		if took := w.timed("until t:DRAINING"); predicted < took*2/3 || predicted > took*3/2 {
			w.fail("%v were predicted, and it took %v", predicted, took)
		}
		w.script("obey", "judge")
	})
}

func TestABurstInTheLastRoundDelaysTheFreeze(t *testing.T) {
	far(t, 1, func(w *world) {
		left := func() kafka.Offset {
			l, _ := w.here().log(w.partition("t"))
			return l.end - w.kafka.Partition(w.partition("t")).Bounds().End
		}
		w.do("hawser mirror failback t --prepare --wait")
		w.commits("t", 20)
		w.script("hawser mirror failback t", "pass 100ms")
		w.commits("t", 300)
		w.do("until DRAINING")
		if left() > 100 {
			w.fail("read-only with %d offsets left", left())
		}
		w.script("until COMPLETE", "judge records")
	})
}

func TestAnAgentCopiesTenTimesAsFastAsAnApplicationCommits(t *testing.T) {
	const commits, every = 600, 100 * time.Millisecond
	far(t, 4, func(w *world) {
		w.do("agent")
		w.commits("t", commits)
		w.script("hawser mirror failback t", "until COPYING")
		if took := w.timed("until HANDING_OVER"); took > commits*every/10 {
			w.fail("%d commits took %v", commits, took)
		}
		w.script("until COMPLETE", "judge records")
	})
}

func TestManyFencesShareTheirRoundTrips(t *testing.T) {
	took := map[int]time.Duration{}
	for _, topics := range []int{10, 200} {
		simulate(t, 0, func(w *world) {
			for n := range topics {
				w.do("kafka create t%d 1", n)
			}
			w.script("mirror", "hawser mirror failover --pattern .* --link prod --wait", "network far 200ms")
			took[topics] = w.timed("hawser link fence prod --wait")
			for n := range topics {
				w.shows(fmt.Sprint("kafka allows app WRITE t", n), "false")
			}
		})
	}
	if took[200] > took[10]+time.Second {
		t.Errorf("by topics: %v", took)
	}
}

func TestALinkThroughAnAgentKnowsItsPrincipal(t *testing.T) {
	for named, want := range map[string]string{"": "User:hawser", ",login.principal=User:named": "User:named"} {
		simulate(t, 0, func(w *world) {
			w.script("kafka create t 1", "hawser link create prod --source-cluster stub --config connection.mode=INBOUND"+named, "agent",
				"hawser mirror create t --link prod", "hawser mirror failover t --wait", "kafka super-users hawser")
			w.kafka.Revoke(w.kafka.ACLs()...)
			w.do("hawser link fence prod --wait")
			w.shows("kafka acls", "ALLOW "+want+" ")
			w.do("hawser mirror failback t --prepare --wait")
			if got := w.push("t").Principal; got != want {
				w.fail("the failback writes as %s", got)
			}
		})
	}
}

// Each of the two plans compares the groups. One sync comes before the fence, and one while producers wait.
func TestAPlannedFailoverReadsAGroupFourTimes(t *testing.T) {
	simulate(t, 1, func(w *world) {
		for _, topic := range []string{"a", "b", "c"} {
			w.script("kafka create "+topic+" 1", "kafka write "+topic+" k=1", "kafka commit "+topic+" g 1")
		}
		w.script("protect --config consumer.offset.sync.ms=3600000", "pass 10s")
		var reads atomic.Int64
		w.watch(func() {
			w.onResponse = append(w.onResponse, func(r stubtest.Request, _ kmsg.Response) {
				if rq, is := r.Request.(*kmsg.OffsetFetchRequest); is && len(rq.Groups) > 0 && rq.Groups[0].Group == "g" {
					reads.Add(1)
				}
			})
		})
		w.do("hawser link failover prod --yes")
		if n := reads.Load(); n == 0 || n > 4 {
			w.fail("the failover has read the group %d times", n)
		}
	})
}
