package life

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/stubtest"
)

func releaseVerbs(w *world) {
	w.verbs["release"] = func(flags []string) (string, error) {
		w.watch(func() { w.unlocked = true })
		return w.command(append(strings.Fields("link release prod --source-bootstrap-server KAFKA --admin-config testdata/admin.properties --yes"), flags...))
	}
	w.act("obey all", func([]string) { // a protected link can still advise a repair
		w.do("obey")
		w.follow(w.status().NextCommand)
		w.do("pass 10s")
		if status := w.status(); status.State != api.Protected || status.NextCommand != "" {
			w.fail("the link is %s, and advises %q", status.State, status.NextCommand)
		}
	})
	w.verbs["here join"] = func(args []string) (string, error) {
		joined := ask[*kmsg.JoinGroupResponse](here{w}, app, &kmsg.JoinGroupRequest{Version: 2, Group: args[0], SessionTimeoutMillis: 45_000,
			RebalanceTimeoutMillis: 45_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}})
		return "", refusal(joined.ErrorCode)
	}
	w.verbs["here join-share"] = func(args []string) (string, error) {
		joined := ask[*kmsg.ShareGroupHeartbeatResponse](here{w}, app, &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: args[0],
			MemberID: kafka.NewTopicID().String(), SubscribedTopicNames: args[1:]})
		return "", refusal(joined.ErrorCode)
	}
	w.verbs["here finished"] = func(args []string) (string, error) {
		found := ask[*kmsg.DescribeShareGroupOffsetsResponse](here{w}, app, &kmsg.DescribeShareGroupOffsetsRequest{
			Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: args[1]}}}).Groups[0]
		for _, t := range found.Topics {
			if t.Topic == args[0] {
				return fmt.Sprint(t.Partitions[0].StartOffset), nil
			}
		}
		return "none", refusal(found.ErrorCode)
	}
	w.act("kafka forge", func(args []string) {
		b, err := batch.Build(batch.Spec{ProducerID: pushplan.PushProducer}, []batch.Record{{Key: []byte("forged"), Value: []byte("1"), Timestamp: time.Now().UnixMilli()}})
		w.must(err)
		w.must(w.kafka.Deliver(w.partition(args[0]), b))
	})
	w.act("here disconnect", func([]string) {
		for _, conn := range w.hawser.conns {
			conn.Close()
		}
		clear(w.hawser.conns)
	})
}

func (w *world) undoTopic() string {
	return stored.LinkFence(w.image(), w.image().LinkIDs[linkName]).Undo
}

func TestAReleaseInAnyPhaseLeavesOneWritableCluster(t *testing.T) {
	phases := []string{"link:FENCING", "link:PROMOTING", "link:HERE", "LOCKING", "CHECKING", "PREPARING", "COPYING", "DRAINING", "HANDING_OVER", "OPENING"}
	for n := range tier.Rounds(t, "HAWSER_RELEASES", 2*len(phases), 30*len(phases)) {
		phase, requests := phases[n%len(phases)], n/len(phases)*7%60
		t.Run(fmt.Sprint(phase, "+", requests), func(t *testing.T) {
			simulate(t, uint64(n), func(w *world) {
				w.script("kafka create t 1 compression.type=gzip", "kafka write t a=1", "protect --config failover.offset.gap=20")
				want := "[a=1 c=3 e=5]"
				if strings.HasPrefix(phase, "link:") {
					w.do("hawser link failover prod --yes --no-wait")
				} else {
					w.script("hawser link failover prod --yes", "here write t b=2", "hawser link failback prod --yes --no-wait")
					want = "[a=1 b=2 c=3 e=5]"
				}
				w.do("until %s %d", phase, requests)
				w.script("stop", "release", "kafka write t c=3", "start", "pass 20s")
				if _, accepted := w.try("here write t d=4"); accepted {
					w.fail("both clusters accept writes")
				}
				w.script("kafka write t e=5", "obey all", "try hawser link repair prod --deliver-unread t --yes") // t has no known readers
				if got := fmt.Sprint(slices.Sorted(strings.FieldsSeq(strings.Trim(w.do("kafka read t"), "[]")))); got != want {
					w.fail("Kafka has %s, want %s", got, want)
				}
				w.shows("kafka configs t", "map[compression.type:gzip]")
				if added := slices.DeleteFunc(w.addedACLs(), isMark); len(added) > 0 {
					w.fail("Kafka has more ACLs than the marks: %v", added)
				}
			})
		})
	}
}

// fencesAgain wants a later emergency failover to work, whatever marks Kafka has.
func (w *world) fencesAgain(newLink bool) {
	if newLink {
		w.script("hawser link delete prod --with-live-mirrors --force", "hawser topic delete t", "protect --config failover.offset.gap=20")
	}
	w.script("network down", "pass 1s", emergency, "network up", "pass 20s", "crash", "pass 20s", "here write t later=1")
	w.shows("kafka allows app WRITE t", "false")
}

// stayOpen fails as soon as Kafka denies its producers, until the result is called.
func (w *world) stayOpen() (end func()) {
	open := true
	w.afterLine = append(w.afterLine, func() {
		if open && !w.kafka.Allows(app, "WRITE", "TOPIC", "t") {
			w.fail("hawser has closed the live Kafka")
		}
	})
	return func() { open = false }
}

// Each write of hawser is a step. In a disaster, Kafka returns before hawser is lost, or after it.
func TestAReleaseAfterAnyWriteKeepsKafkaOpen(t *testing.T) {
	stories := map[string][]string{
		"drill":    {"hawser link failover prod --yes", "hawser link failback prod --yes"},
		"disaster": {"network down", emergency, "pass 12s", "network up", "pass 8s", "hawser link failback prod --yes"},
	}
	stride := tier.Size("HAWSER_RELEASE_STRIDE", 31, 1)
	for name, lines := range stories {
		for writes, lost := 2, true; lost && !t.Failed(); writes += stride {
			lost = false
			t.Run(fmt.Sprint(name, writes), func(t *testing.T) {
				simulate(t, uint64(writes), func(w *world) {
					w.script("kafka create t 1", "kafka write t a=1", "protect --config failover.offset.gap=20")
					w.hawser.staysDown = true
					w.do("crash in %d", writes)
					for i := 0; i < len(lines) && w.hawser.process != nil; i++ {
						w.try("%s", lines[i])
					}
					lost = w.hawser.process == nil
					if !lost {
						return
					}
					w.hawser.staysDown = false
					w.script("network up", "pass 2s", "release")
					end := w.stayOpen()
					w.script("kafka write t b=2", "start", "pass 30s")
					if _, accepted := w.try("here write t c=3"); accepted {
						w.fail("both clusters accept writes")
					}
					w.do("obey")
					end()
					w.fencesAgain(writes%2 == 1)
				})
			})
		}
	}
}

func TestACopyOfTheDiskFromADrillKeepsKafkaOpen(t *testing.T) {
	for n, state := range []string{"link:PROMOTING", "link:HERE", "LOCKING", "COPYING"} {
		t.Run(state, func(t *testing.T) {
			simulate(t, uint64(n), func(w *world) {
				w.script("kafka create t 1", "kafka write t a=1", "protect --config failover.offset.gap=20", "hawser link failover prod --yes --no-wait")
				if !strings.HasPrefix(state, "link:") {
					w.script("until link:HERE", "here write t b=2", "hawser link failback prod --prepare --yes --no-wait")
				}
				w.script("until "+state, "stop")
				restore := w.hawser.copyDisk()
				w.script("start", "pass 20s", "obey")
				end := w.stayOpen()
				w.script("kafka write t c=3", "stop")
				restore()
				w.watch(func() { w.unlocked = true })
				w.promised = false // the copy opens a topic that lacks the later records
				w.script("start", "pass 2m")
				w.shows("hawser link status prod", "\n      hawser link release prod\n")
				w.script("release", "pass 20s", "obey")
				end()
				w.fencesAgain(n%2 == 1)
			})
		})
	}
}

func TestFenceAndLockDoNotMultiplyACLs(t *testing.T) {
	const writers = 32
	topics := tier.Size("HAWSER_FENCED_TOPICS", 20, 400)
	simulate(t, 0, func(w *world) {
		w.do("kafka create __CruiseControlMetrics 1")
		for n := range topics {
			w.do("kafka create %s-%d 1", []string{"orders", "payments"}[n%2], n)
		}
		for n := range writers - 1 {
			w.do("kafka grant service-%d WRITE TOPIC *", n)
		}
		w.do("protect --config failover.offset.gap=20")
		most := 0
		w.watch(func() {
			w.onResponse = append(w.onResponse, func(r stubtest.Request, _ kmsg.Response) {
				if kmsg.Key(r.Key()) == kmsg.CreateACLs {
					most = max(most, len(w.addedACLs()))
				}
			})
		})
		w.script("hawser link failover prod --yes", "here write orders-0 a=1", "hawser link failback prod --prepare --yes")
		w.shows("kafka allows service-7 WRITE payments-1", "false")
		w.script("hawser link failback prod --yes", "judge restored")
		t.Logf("at most %d ACLs for %d topics", most, topics)
		if most > topics+3*writers+4 { // two prefixes and the undo for each writer, and two pairs of vouchers
			w.fail("fence and lock have had %d ACLs", most)
		}
	})
}

// Only a lock needs a DENY for each writer and prefix, because it must let hawser through.
func TestTopicsOfOthersDoNotMultiplyAFence(t *testing.T) {
	const writers = 32
	topics := tier.Size("HAWSER_FENCED_TOPICS", 20, 400)
	simulate(t, 0, func(w *world) {
		var others []string
		for n := range topics {
			w.script(fmt.Sprintf("kafka create team%d.own 1", n), fmt.Sprintf("kafka create team%d.foreign 1", n))
			others = append(others, fmt.Sprintf("!team%d.foreign", n))
		}
		for n := range writers - 1 {
			w.do("kafka grant service-%d WRITE TOPIC *", n)
		}
		w.script("protect --auto-mirror *,"+strings.Join(others, ","), "hawser link failover prod --yes", "pass 10s")
		w.shows("kafka allows service-7 WRITE team1.own", "false")
		w.shows("kafka allows service-7 WRITE team1.foreign", "true")
		n := len(w.addedACLs())
		t.Logf("%d ACLs for %d topics", n, topics)
		if n > 2*(topics+writers+1) {
			w.fail("the fence has %d ACLs", n)
		}
	})
}

func TestOnlyAnAdministratorStopsTheCopy(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("link outage a=1", "hawser link failback prod --prepare --yes")
		w.shows("kafka allows app WRITE "+w.undoTopic(), "false")
		w.script("kafka create "+undo.Marker(w.undoTopic())+" 1", "pass 10s", "here write t b=2", "pass 10s")
		w.shows("kafka read t", "[a=1 b=2]")
		w.kafka.Grant(undo.Marks(w.undoTopic())[0])
		w.script("pass 10s", "here write t c=3", "pass 10s")
		w.shows("kafka read t", "[a=1 b=2]")
		w.shows("kafka allows app WRITE t", "false")
	})
}

// A hawser that runs removes the foreign records. Otherwise, the undo counts as one of an earlier version.
func TestAForeignRecordInAnUndoGrantsNothing(t *testing.T) {
	grant, _ := json.Marshal(undo.Access{ACL: stored.MetaACL(acls("ALLOW", strings.Fields("other READ TOPIC t"))[0], kafka.TopicID{})})
	for _, c := range []struct{ value, then, shown string }{
		{string(grant), "pass 30s", "The source is live"},
		{string(grant), "stop", "kafka-acls.sh"},
		{"junk", "stop", "kafka-acls.sh"},
	} {
		simulate(t, 0, func(w *world) {
			w.script("link outage a=1", "hawser link failback prod --prepare --yes")
			_, err := w.kafka.Write(stubtest.Admin, kafka.TopicPartition{Topic: w.undoTopic()}, batch.Record{Key: []byte(undo.KeyAccess), Value: []byte(c.value)})
			w.must(err)
			w.do("%s", c.then)
			w.shows("release", c.shown)
			w.shows("kafka allows other READ t", "false")
		})
	}
}

func TestAReleaseRemovesTheFillersOfPurgedRecords(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("kafka create a-repartition 1", "kafka write a-repartition a=1", "kafka trim a-repartition 1",
			"protect --config failover.offset.gap=20", "hawser link failover prod --yes",
			"here write a-repartition a=# --records=5000", "here write a-repartition b=last", "here trim a-repartition 5001", "network slow DeleteRecords 1h",
			"hawser link failback prod --prepare --yes --no-wait", "until COPYING", "pass 3s", "stop", "network slow DeleteRecords 0s")
		before := w.kafka.Partition(w.partition("a-repartition")).Bounds()
		w.shows("release", "Empty    the partitions of a-repartition")
		if after := w.kafka.Partition(w.partition("a-repartition")).Bounds(); before.Start == before.End || after.Start != before.End {
			w.fail("the release has changed %+v to %+v", before, after)
		}
	})
}

func TestACancelWithoutALockRemovesOnlyItsOwnFillers(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("link outage a=1", "hawser topic create fresh --partitions 2", "here write fresh b=2",
			"here write fresh/1 a=# --records=5000", "here trim fresh/1 5000", "network next DeleteRecords"+strings.Repeat(" lost", 3),
			"hawser link failback prod --prepare --yes --no-lock --no-wait", "until fresh:COPYING")
		purged := w.kafka.Partition(w.partition("fresh/1"))
		for i := 0; i < 1000 && (purged.Bounds().End < 5000 || w.do("kafka read fresh") != "[b=2]"); i++ {
			w.do("pass 2ms")
		}
		w.do("network down")
		before := purged.Bounds()
		filler, err := undo.Filler(1, time.Now().UnixMilli())
		w.must(err)
		filler.Stamp(pushplan.PushProducer, 1)
		w.must(w.kafka.Deliver(w.partition("fresh"), filler))
		w.script("hawser link failback prod --cancel --no-wait", "network up", "until fresh:CANCELED")
		w.shows("kafka read fresh", "b=2")
		if after := purged.Bounds(); before.Start == before.End || after.Start != after.End {
			w.fail("the cancel has changed %+v to %+v", before, after)
		}
	})
}
