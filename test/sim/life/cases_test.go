package life

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/share/ranges"
	"github.com/hawserio/hawser/test/stubtest"
)

// These cases need a loop, or something that no line gives.

// A batch of a canceled failback lands behind a foreign record, after any one of the requests of the next failback's check.
func TestALateBatchDuringASurveyIsNotPushedAgain(t *testing.T) {
	for requests, checks := 0, true; checks && !t.Failed(); requests++ {
		simulate(t, 0, func(w *world) {
			w.script("outage a=1", "here write t a=2", "hawser mirror failback t --translate-offsets --prepare --wait", "hawser mirror failback t --cancel",
				"until CANCELED", "here write t a=3", "kafka write t x=9", "hawser mirror failback t --translate-offsets", fmt.Sprint("until CHECKING ", requests))
			checks = stored.StageOf(w.push("t")) == pushplan.Checking
			record := read(w.here(), w.partition("t"))[2]
			record.Offset = 0
			late, err := batch.Build(batch.Spec{ProducerID: pushplan.PushProducer, BaseSequence: 1}, []batch.Record{record})
			w.must(err)
			w.must(w.kafka.Deliver(w.partition("t"), late))
			w.do("until COMPLETE")
			w.shows("kafka read t", "[a=1 a=2 x=9 a=3]")
		})
	}
}

func TestRecordsStayThatTheSourceDeletesWhileTheyAreStaged(t *testing.T) {
	tier.Search(t, tier.Seeds(t, "HAWSER_REPLACE_RUNS", 3, 600), func(t *testing.T, seed uint64) {
		simulate(t, seed, func(w *world) {
			method := []string{"", "--recreate", "--translate-offsets"}[w.seed%3]
			tp := w.partition("t")
			w.script("outage a=old", "hawser link update prod --config topic.config.sync.include=cleanup.policy,max.message.bytes,message.timestamp.type,message.timestamp.difference.max.ms", "here write t a=# --batches=4")
			w.work("live", []kafka.TopicPartition{tp}, 20)
			w.endTransactions()
			before, _ := w.here().log(tp)
			w.script("hawser mirror failback t --yes "+method, "until OPENING", "kafka trim t "+pick(w, "95%", "100%"),
				fmt.Sprint("crash in ", w.random.IntN(30)), "until COMPLETE", "network down", "judge copies")
			epoch := before.batches[len(before.batches)-1].LeaderEpoch()
			end := ask[*kmsg.OffsetForLeaderEpochResponse](here{w}, stubtest.Admin, &kmsg.OffsetForLeaderEpochRequest{Version: 3, ReplicaID: -1,
				Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t",
					Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: int32(epoch)}}}},
			}).Topics[0].Partitions[0].EndOffset
			if method != "--translate-offsets" && end != int64(before.end) {
				w.fail("a consumer at offset %d is sent to offset %d", before.end, end)
			}
		})
	})
}

func TestShareGroupsKeepTheirPositionsAndNames(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("outage a=1 a=2", "here write t a=3", "kafka join readers t")
		w.shows("hawser mirror failback t --recreate --yes", "by the groups 'readers'")
		w.do("kafka leave readers")
		w.kafka.DeleteGroup("g")
		w.kafka.SetShare("g", w.partition("t"), ranges.Snapshot{Start: 1})
		w.shows("hawser mirror failback t --recreate --yes --wait", "share groups have these names", "start offsets of the share groups 'g'")
		if now, _ := w.kafka.Share("g", w.partition("t")); now.Start != 1 {
			w.fail("the share group is at %v", now)
		}
	})
}

func TestALateFailbackLacksDeletionsOnlyIfTheSourceHasCompactedItsOwnRecords(t *testing.T) {
	for own, compacts := range map[string]bool{"x=8 y=9": false, "x=8 x=9": true} {
		simulate(t, 0, func(w *world) {
			w.script("outage a=1 cleanup.policy=compact segment.ms=1000 min.cleanable.dirty.ratio=0", "kafka write t "+own, "pass 2s", "here write t b=2",
				"skip 48h", "hawser mirror failback t", "until OPENING", "until FETCHING", "stop", "kafka write t c=3", "skip 1m", "until COMPLETE")
			caughtUp := time.UnixMilli(w.image().Mirrors[w.push("t").Topic].CaughtUpMs)
			if compacts != (time.Since(caughtUp) > 24*time.Hour) {
				w.fail("with %s, the topic has caught up at %v", own, caughtUp)
			}
		})
	}
}

func TestOldBatchesShareTheirRoundTripsAndCrossTwice(t *testing.T) {
	const batches, size = 400, 8000
	simulate(t, 0, func(w *world) {
		w.script("link outage a=1", fmt.Sprintf("here write t a=# --batches=%d --bytes=%d --age=24h", batches, size))
		var appends, crossed int
		w.watch(func() {
			w.onResponse = append(w.onResponse, func(r stubtest.Request, resp kmsg.Response) {
				switch kmsg.Key(r.Key()) {
				case kmsg.Produce:
					appends++
					crossed += len(r.AppendTo(nil))
				case kmsg.Fetch:
					crossed += len(resp.AppendTo(nil))
				}
			})
		})
		w.script("hawser link failback prod --yes", "judge")
		w.watch(func() {
			if appends > batches/20 || crossed > batches*size*21/10 {
				w.fail("%d appends, and %d bytes", appends, crossed)
			}
		})
	})
}

// changePush stores the push of t as an earlier version has left it.
func (w *world) changePush(change func(*meta.Push)) {
	rec := *w.push("t")
	rec.Parts = slices.Clone(rec.Parts)
	change(&rec)
	w.put(meta.PutPush(&rec))
}

func TestAFailbackOfAnEarlierVersionDoesNotIgnoreLiveWins(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("outage a=1 cleanup.policy=compact", "kafka write t a=9", "here write t b=2", "hawser mirror failback t --prepare --wait")
		w.changePush(func(rec *meta.Push) { rec.Merge = nil })
		w.shows("hawser mirror failback t --live-wins", "Cancel it first")
		w.script("hawser mirror failback t --cancel", "until CANCELED", "hawser mirror failback t --live-wins --wait")
		w.shows("here table t", "[a=1 b=2]")
	})
}

func TestStagingOfAnEarlierVersionBeginsAgain(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("outage a=1", "here write t a=2", "hawser mirror failback t", "until FETCHING", "kafka trim t 1")
		w.changePush(func(rec *meta.Push) {
			rec.Staging = "hawser.cut.old"
			rec.Parts[0].Cut = kafka.NoOffset
			rec.Ranges = []meta.OffsetRange{{From: 1, To: 22}}
		})
		w.do("until COMPLETE")
		w.shows("here read t", "[a=1 a=2]")
	})
}

func (w *world) switchover() meta.Switchover {
	return *slices.Collect(maps.Values(w.image().Switchovers))[0]
}

func TestAFailoverOfFeatureLevel3Ends(t *testing.T) {
	for step, writer := range map[pushplan.Step]string{pushplan.StepFencing: app, pushplan.StepPromoting: stubtest.Admin} {
		simulate(t, 0, func(w *world) {
			w.script("kafka create t 1", "protect", "kafka write t a=0", "hawser link failover prod --yes --no-wait", "pass 2s", "each producer kafka write t a=# --user="+writer)
			rec := w.switchover()
			rec.Terms = nil
			rec.Step = string(step)
			w.promised = false
			w.put(meta.PutSwitchover(rec))
			w.do("until link:HERE")
		})
	}
}

// post sends a command that the command line cannot give.
func (w *world) post(verb, body string) (answer api.SwitchPlan) {
	rq, err := http.NewRequest(http.MethodPost, fmt.Sprintf("http://%s/kafka/v3/clusters/%s/links/prod/switchover:%s", w.hawser.broker.HTTPAddress(),
		w.hawser.broker.ClusterID(), verb), strings.NewReader(body))
	w.must(err)
	rq.SetBasicAuth(stubtest.Admin, password)
	rq.Header.Set("Content-Type", "application/json")
	resp, err := w.hawser.RoundTrip(rq)
	w.must(err)
	defer resp.Body.Close()
	w.must(json.NewDecoder(resp.Body).Decode(&answer))
	return answer
}

// A script for version 0.4 confirms no risks, and relies on the mode.
func TestTheModePlannedAloneLosesNothing(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("kafka create t 1", "protect", "kafka elect t -1")
		if p := w.post("failover", fmt.Sprintf(`{"mode":%q}`, api.Planned)); len(p.Obstacles) == 0 || len(w.image().Switchovers) > 0 {
			w.fail("the plan is %+v", p)
		}
	})
}

// overtake changes the record of the link just before hawser stores its next change, as a broker does that has taken the link.
func (w *world) overtake(change func(*meta.Switchover)) {
	w.watch(func() {
		w.hawser.otherWriter = func() {
			rec := w.switchover()
			change(&rec)
			w.hawser.memory.Update(w.t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutSwitchover(rec)}, nil })
		}
	})
}

func TestAnOldDecisionIsNotStored(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("kafka create t 1", "protect", "kafka write t a=1", "hawser link failover prod --yes --no-wait", "pass 4s")
		w.overtake(func(rec *meta.Switchover) { rec.Step = string(pushplan.StepEnded) })
		w.do("pass 10s")
		w.shows("states", "link:ENDED t:ACTIVE")
	})
}

// A command interrupts the running look, but etcd can still store the change of that look.
func TestACommandSurvivesALateChangeOfTheRecord(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("link outage a=1", "pass 5s")
		w.overtake(func(rec *meta.Switchover) { rec.StepMs++ })
		w.script("hawser link failback prod --yes", "judge")
	})
}

func TestDamageInAPlannedFailover(t *testing.T) {
	tier.Search(t, tier.Seeds(t, "HAWSER_DAMAGE_ROUNDS", 4, 300), func(t *testing.T, seed uint64) {
		simulate(t, seed, func(w *world) {
			all := w.populate("orders", "payments")
			w.endTransactions()
			w.script("protect", "kafka write orders a=# --batches=5", "hawser link failover prod --yes --no-wait "+pick(w, "", "--no-fence"))
			w.do("pass %dms", w.random.IntN(5000))
			w.storm(all, 2, func() { w.harm(pick(w, all...)) })
			w.script("pass 15s", "judge copies")
		})
	})
}
