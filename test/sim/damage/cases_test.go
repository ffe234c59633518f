package damage

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/replay"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const saved = meta.QuarantinePrefix

func TestMain(m *testing.M) {
	// The shared encoder makes a channel at its first use, which must not belong to a bubble.
	_, _ = batch.Compress(batch.CodecZstd, []byte("first"))
	m.Run()
}

func simulate(t *testing.T, test func(w *world, k *cluster), configs ...string) {
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, 0, configs...)
		test(w, w.kafka)
	})
}

func (w *world) replays(want int64) {
	w.t.Helper()
	var names []string
	for _, r := range w.Image().Mirrors[w.Image().TopicIDs["orders"]].Rescues {
		names = append(names, r.Quarantine)
	}
	outcomes, err := w.links.Replay(w.t.Context(), replay.Command{Topics: names})
	if err != nil || len(outcomes) != 1 || outcomes[0].Err != nil || outcomes[0].Records() != want {
		w.t.Fatalf("the replay gives %+v, %v, want %d records", outcomes, err, want)
	}
}

func TestALostTailSurvivesACrashAfterEveryWrite(t *testing.T) {
	t.Parallel()
	for writes, crashed := 0, true; crashed && !t.Failed(); writes++ {
		crashed = false
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			bubble.Alone(t, func(t *testing.T) {
				w := newWorld(t, uint64(writes))
				w.crashAfter(writes)
				w.kafka.restart(orders, 6)
				w.kafka.write(orders, 7)
				w.pass(5 * time.Second)
				crashed = w.restart()
				w.pass(5 * time.Second)
				w.has("orders", 13)
				w.has(saved, 4)
				w.finds("SOURCE_LOST_RECORDS orders 4!")
			})
		})
	}
}

func TestAnEmptyDiskBeginsBelowTheLogStart(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.trim(orders, 4)
		k.write(at("orders", 1), 3)
		w.pass(2 * time.Minute)
		w.has("orders", 9)
		k.restart(orders, 0)
		k.restart(at("orders", 1), 0)
		k.write(orders, 2)
		w.pass(2 * time.Minute)
		w.has("orders", 2)
		w.finds("SOURCE_LOST_RECORDS orders 9!")
		w.command(link.Failover, "orders")
		w.pass(moment)
		w.replays(9)
		w.replays(0)
		w.has("orders", 11)
		w.finds()
	}, "recovery.window.ms=30000")
}

func TestALostCommitMarkerSavesItsTransaction(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		end := func(how batch.Marker) {
			l := k.logs[orders]
			l.Append(batch.BuildMarker(batch.Spec{BaseOffset: l.end, LeaderEpoch: l.epoch, ProducerID: 7}, how, 0, time.Now().UnixMilli()))
			l.end++
		}
		k.writeAs(orders, batch.Spec{ProducerID: 7, Transactional: true})
		k.write(orders, 2)
		end(batch.Commit)
		w.pass(moment)
		k.restart(orders, 13)
		end(batch.Abort)
		w.pass(moment)
		w.finds("SOURCE_LOST_RECORDS orders 1!")
		w.command(link.Failover, "orders")
		w.pass(moment)
		w.replays(1)
	})
}

func TestATailWithoutRoomHaltsOnlyItsPartition(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.commit(orders, 6)
		w.pass(moment)
		w.full.Store(true)
		k.restart(orders, 0)
		w.pass(moment)
		k.write(orders, 20)
		k.commit(orders, 20)
		k.write(at("orders", 1), 1)
		w.restart()
		w.pass(hold + moment)
		w.has("orders", 11)
		w.finds("PARTITION_HALTED orders 10!")
		if got := w.groups.Committed("orders")["billing"][0].Offset; got != 6 {
			w.t.Fatalf("the group is at %d, which is an offset of other records", got)
		}
		w.follow()
		w.pass(2 * moment)
		w.has("orders", 21)
		w.finds()
	})
}

func TestAnotherLinkFollowsAndCounts(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.restart(orders, 6)
		k.trim(at("drafts", 0), 10)
		w.pass(moment)
		w.has("", 16)
		if d := w.links.OwnDamage()["prod"]; d.Unsaved != 4 || d.Watches {
			w.t.Fatalf("%+v", d)
		}
	}, "protection.enable=false")
}

func TestAWrongRetentionWaits(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.set("orders", "retention.ms", 1)
		w.pass(moment)
		w.finds("SOURCE_DELETED_RECORDS orders 0")
		k.trim(orders, 10)
		w.pass(moment)
		w.cutOff(true)
		w.restart()
		w.pass(hold) // no wait ends while Kafka is silent
		w.finds("SOURCE_DELETED_RECORDS orders 10!")
		w.has("orders", 10)
		w.hasConfig("orders", "retention.ms", retention.Milliseconds())
		w.cutOff(false)
		w.pass(3 * moment)
		w.has("orders", 0)
		w.hasConfig("orders", "retention.ms", 1)
		w.finds()
	})
}

func TestCompactionThatBeginsWaitsUntilItIsFollowed(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.set("orders", "cleanup.policy", "compact")
		w.pass(2 * moment)
		w.hasConfig("orders", "cleanup.policy", "delete")
		w.finds("SOURCE_DELETED_RECORDS orders 0")
		w.follow()
		w.pass(moment)
		w.hasConfig("orders", "cleanup.policy", "compact")
		w.finds()
	})
}

func TestFollowDeletesAtOnceAndOnlyWhatItsPlanHas(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.commit(orders, 1)
		w.pass(moment)
		k.trim(orders, 3)
		w.pass(moment)
		w.finds("SOURCE_DELETED_RECORDS orders 3!")
		p, err := w.links.FollowSource(w.t.Context(), "prod", api.FollowRequest{}, true)
		w.must(err)
		k.restart(at("drafts", 0), 5)
		w.pass(moment)
		if _, err := w.links.FollowSource(w.t.Context(), "prod", api.FollowRequest{PlanID: p.ID}, false); err == nil {
			w.t.Fatal("an outdated plan deletes")
		}
		w.has("", 30)
		w.follow("orders")
		w.has("orders", 7)
		w.finds("SOURCE_LOST_RECORDS drafts 5!")
	}, "recovery.window.ms=900000")
}

func TestABudgetShortensTheWait(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.trim(orders, 10)
		k.trim(at("drafts", 0), 6)
		w.pass(moment)
		w.finds("SOURCE_DELETED_RECORDS drafts 6!", "SOURCE_DELETED_RECORDS orders 10!")
		if f := w.findings(); f[0].Crowded || time.Until(f[0].Until) < 23*time.Hour || !f[1].Crowded || time.Until(f[1].Until).Round(10*time.Minute) != time.Hour {
			w.t.Fatalf("%+v", f)
		}
	}, "protection.hold.bytes=700", "protection.hold.ms=86400000")
}

func acl(permission, user, operation, topic string) plan.ACL {
	return plan.ACL{ResourceType: "TOPIC", Resource: topic, PatternType: "LITERAL", Principal: "User:" + user, Host: "*", Operation: operation,
		Permission: permission}
}

var (
	linkReads = acl("ALLOW", "link", "READ", "*")
	appReads  = acl("ALLOW", "app", "READ", "orders")
	appWrites = acl("ALLOW", "app", "WRITE", "orders")
)

func TestOrdinaryLifeIsNoDamage(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.grant(linkReads, appReads, appWrites)
		k.commit(orders, 0) // a group that has stopped long ago
		k.commit(at("drafts", 0), 0)
		k.set("drafts", "retention.bytes", 1_000_000)
		w.pass(moment)
		k.revoke(appWrites)
		k.restart(orders, 10)
		k.trim(at("app-x-repartition", 0), 10)
		k.commit(at("drafts", 0), 4)
		k.trim(at("drafts", 0), 4)
		for range retention / moment {
			w.pass(moment)
			w.finds()
			w.has("", 16)
		}
		k.expire()
		w.pass(moment)
		w.finds()
		w.has("", 0)
		w.hasACLs(linkReads, appReads)
		w.hasConfig("drafts", "retention.bytes", 1_000_000)
	})
}

func TestADenyLastsAsLongAsTheCopy(t *testing.T) {
	for name, pause := range map[string]time.Duration{"together": 0, "the ACL first": moment} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world, k *cluster) {
				deny := acl("DENY", "intern", "READ", "dra")
				deny.PatternType = "PREFIXED"
				k.grant(linkReads, deny)
				w.pass(moment)
				k.revoke(deny)
				w.pass(pause)
				k.drop("drafts")
				w.pass(hold)
				w.restart()
				w.pass(hold)
				w.finds("SOURCE_TOPIC_DELETED drafts 10")
				w.hasACLs(linkReads, acl("DENY", "intern", "READ", "drafts"))
				w.follow()
				w.has("drafts", 0)
				w.hasACLs(linkReads)
			})
		})
	}
}

func TestACLSyncWaitsForADamagedKafka(t *testing.T) {
	for name, damage := range map[string]func(*cluster){
		"restored": func(k *cluster) { k.restart(orders, 5) },
		"rebuilt": func(k *cluster) {
			k.drop("drafts")
			k.create("orders")
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world, k *cluster) {
				former := acl("ALLOW", "former", "READ", "*")
				k.grant(linkReads, appReads, appWrites)
				w.pass(moment)
				w.cutOff(true)
				w.pass(moment)
				damage(k)
				k.revoke(appReads, appWrites)
				k.grant(former)
				w.cutOff(false)
				w.pass(hold)
				w.hasACLs(linkReads, appReads, appWrites)
				w.follow()
				w.pass(moment)
				w.hasACLs(linkReads, former)
				w.finds()
			})
		})
	}
}

func TestAnOutageCountsOnlyIfItLasts(t *testing.T) {
	simulate(t, func(w *world, k *cluster) {
		k.logs[orders].Lead(-1, 0)
		k.change(func() { k.noController = true })
		w.pass(moment)
		w.finds("SOURCE_NO_LEADER orders 0", "SOURCE_NO_CONTROLLER")
		w.pass(moment)
		w.finds("SOURCE_NO_LEADER orders 0!", "SOURCE_NO_CONTROLLER!")
		k.restart(orders, 10)
		k.change(func() { k.noController = false })
		w.pass(moment)
		w.finds()
	})
}
