package failback

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/explain"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// play runs a scenario without faults. Kafka's topic has these configs and records, as KEY=VALUE, and hawser has failed over with a gap.
func play(t *testing.T, configs map[string]string, records string, scenario func(*world)) {
	t.Helper()
	_, _ = batch.Filler(1, 0) // as in run
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.gap, w.clientsStopped = 20, true
		w.setUpMirrors()
		defer func() { w.process.stop() }()
		maps.Copy(w.kafka.topics[w.name].configs, configs)
		maps.Copy(w.configs, configs)
		w.there(records)
		w.groups["g"] = make([]kafka.Offset, w.partitions)
		w.commitThere("g", 1)
		w.failOver()
		scenario(w)
		if w.Failure != "" {
			t.Errorf("\n%s", strings.Join(w.Trace, "\n"))
		}
	})
}

func (w *world) keyed(text string) batch.Batch {
	key, value, set := strings.Cut(text, "=")
	r := batch.Record{Key: []byte(key), Timestamp: time.Now().UnixMilli()}
	if set {
		r.Value = []byte(value)
	}
	b, err := batch.Build(batch.Spec{ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, []batch.Record{r})
	w.must(err)
	return b
}

func (w *world) first() *stockLog { return w.kafka.topics[w.name].logs[0] }

func (w *world) there(records string) {
	for text := range strings.FieldsSeq(records) {
		_, err := w.first().produce(w.keyed(text))
		w.must(err)
	}
}

func (w *world) here(records string) {
	for text := range strings.FieldsSeq(records) {
		appended, err := w.part(w.id, 0).Append(w.process.ctx, batch.Batches(w.keyed(text)), nil)
		w.must(err)
		w.must(w.part(w.id, 0).WaitSynced(w.process.ctx, appended.Next))
	}
}

func (w *world) commitThere(group string, offset kafka.Offset) {
	tp := kafka.TopicPartition{Topic: w.name}
	w.kafka.commits[group] = map[kafka.TopicPartition]plan.Commit{tp: {TopicPartition: tp, Offset: offset}}
}

func (w *world) offsetThere(group string) kafka.Offset {
	return w.kafka.commits[group][kafka.TopicPartition{Topic: w.name}].Offset
}

// says gives a command, a failback unless it names another verb, and wants some words in its outcome. "Code:0" means that it is accepted.
func (w *world) says(cmd push.Command, words ...string) {
	cmd.Verb, cmd.Topics, cmd.Principal = cmp.Or(cmd.Verb, push.Failback), []string{w.name}, cmp.Or(cmd.Principal, w.command.Principal)
	outcomes, err := w.process.runner.Command(w.process.ctx, cmd)
	w.must(err)
	if plain := fmt.Sprint(outcomes[0]); strings.Contains(plain, " --") {
		w.fail("only package explain may name a flag: %s", plain)
	}
	said := fmt.Sprintf("%+v", outcomes[0].Worded(func(o obstacle.Obstacle) string { return explain.ForTopic("link", o) }))
	for _, word := range words {
		if !strings.Contains(said, word) {
			w.fail("%q is not in %s", word, said)
		}
	}
}

// idle lets hawser work for 10 s.
func (w *world) idle() {
	for range 20 {
		w.process.runner.Step(w.process.ctx)
		time.Sleep(500 * time.Millisecond)
	}
}

func (w *world) does(cmd push.Command, stage plan.Stage, words ...string) {
	w.says(cmd, append(words, "Code:0")...)
	w.idle()
	w.reach(stage)
}

func (w *world) cancel() { w.does(push.Command{Verb: push.CancelFailback}, plan.Canceled) }

func (w *world) same(want string, got ...any) {
	if text := strings.TrimSpace(fmt.Sprintln(got...)); text != want {
		w.fail("got %s, want %s", text, want)
	}
}

var (
	prepared   = push.Command{Prepare: true}
	translated = push.Command{Method: plan.TranslateOffsets}
	appending  = push.Command{Method: plan.TranslateOffsets, Prepare: true}
	recreated  = push.Command{Method: plan.Recreate}
	compacted  = map[string]string{"cleanup.policy": "compact"}
)

func TestAnotherMethodWritesNothingTwice(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.here("a=2 a=3")
		w.groups["g"][0] = 22
		w.does(appending, plan.Copying)
		w.cancel()
		w.says(push.Command{}, "would write them twice")
		w.says(recreated, "Code:0")
		w.cancel()
		w.does(translated, plan.Complete)
		w.same("[1 2 3] 2 2", values(w.readKafka(0)), w.offsetThere("g"), w.groups["g"][0])
	})
}

func TestTranslationContinuesAfterTheSourceHasLostRecords(t *testing.T) {
	for foreign, want := range map[string]string{"": "[1 2 3]", "x=8 x=9": "[1 2 8 9 3]"} {
		play(t, nil, "a=1", func(w *world) {
			w.here("a=2")
			w.does(appending, plan.Copying)
			w.here("a=3")
			w.idle()
			w.cancel()
			l := w.first()
			l.batches, l.end = l.batches[:2], 2
			clear(l.producers)
			w.there(foreign)
			w.does(translated, plan.Complete)
			w.same(want, values(w.readKafka(0)))
		})
	}
}

// A batch of a canceled failback lands behind a foreign record, before any one of the requests of the next failback's check.
func TestALateBatchDuringASurveyIsNotPushedAgain(t *testing.T) {
	for before := range 12 {
		play(t, nil, "a=1", func(w *world) {
			w.here("a=2")
			w.does(appending, plan.Copying)
			w.cancel()
			w.here("a=3")
			late := w.keyed("a=3")
			late.Stamp(plan.PushProducer, 1)
			w.there("x=9")
			w.beforeRequest = func() {
				if stored.StageOf(w.push()) != plan.Checking {
					return
				}
				before--
				if before == -1 {
					_, _ = w.first().produce(late)
				}
			}
			w.does(translated, plan.Complete)
			w.same("[1 2 9 3]", values(w.readKafka(0)))
		})
	}
}

func TestChangesOfTheSourceStay(t *testing.T) {
	play(t, nil, "a=1 a=2 a=3", func(w *world) {
		w.here("a=4")
		w.commitThere("g", 3)
		w.configure("max.message.bytes", "2000000")
		w.does(prepared, plan.Copying)
		w.kafka.topics[w.name].configs["retention.ms"] = "999999999"
		w.idle()
		w.same("-1", w.kafka.topics[w.name].configs["retention.ms"])
		w.does(push.Command{}, plan.Complete)
		w.same("map[max.message.bytes:2000000 retention.ms:999999999] 3", w.kafka.topics[w.name].configs, w.offsetThere("g"))
	})
}

func TestAGroupThatWasSetBackReturnsWithoutRecords(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.groups["g"][0] = 0
		w.does(push.Command{}, plan.Complete, "MIRROR_AGAIN", "'g' (partition 0 from 1 to 0)")
		w.same("0", w.offsetThere("g"))
	})
}

func TestAGroupBeyondTheEndOfTheSourceSkipsNothing(t *testing.T) {
	for _, cmd := range []push.Command{{}, translated} {
		play(t, nil, "a=1", func(w *world) {
			w.here("a=2 a=3")
			w.commitThere("g", 22) // the source has lost the records, but not the commit
			w.does(cmd, plan.Complete)
			w.same("1", w.offsetThere("g"))
		})
	}
}

func TestADrillMovesNoGroup(t *testing.T) {
	play(t, nil, "a=1 a=2", func(w *world) {
		w.settings.Prefix, w.groups["g"][0] = "drill.", 2
		w.does(push.Command{}, plan.Complete, "groups 'g' do not return")
		w.same("1", w.offsetThere("g"))
	})
}

// table returns the last value of each key.
func (w *world) table() map[string]string {
	table := map[string]string{}
	for _, b := range w.batchesOf(w.name, 0) {
		for r := range b.Records(1 << 20) {
			if !b.IsControl() && r.Key != nil {
				table[string(r.Key)] = string(r.Value)
			}
		}
	}
	return table
}

func TestTheLiveSideWins(t *testing.T) {
	for _, method := range []plan.Method{"", plan.TranslateOffsets} {
		play(t, compacted, "a=1 b=1 c=1 d=1", func(w *world) {
			w.there("a b=9 c=9 new=9")
			w.here("c=2")
			w.says(push.Command{Method: method, ValidateOnly: true}, `4 keys ("a", "b", "c", "new")`, "--live-wins")
			requests := 0
			w.beforeRequest = func() {
				if stored.StageOf(w.push()) == plan.Opening {
					requests++
					w.faulty = requests < 40
				}
			}
			w.says(push.Command{Method: method, LiveWins: true}, "Code:0")
			w.reach(plan.Complete)
			w.same("map[a:1 b:1 c:2 d:1 new:]", w.table())
		})
	}
}

func TestNoSchemaIDGetsTwoMeanings(t *testing.T) {
	play(t, compacted, "a=1", func(w *world) {
		w.there(`{"keytype":"SCHEMA"}={"id":2}`)
		w.says(push.Command{ValidateOnly: true}, "Code:0")
		w.says(prepared, "Code:400", "such as 2")
		w.says(translated, "Code:400", "--recreate")
	})
}

func TestNothingIsDeletedThatCannotBeWrittenAgain(t *testing.T) {
	play(t, nil, "a="+strings.Repeat("x", 500), func(w *world) {
		topic := w.kafka.topics[w.name]
		w.kafka.refused = []string{"retention.ms=-1"}
		w.says(recreated, "Code:400", "the policy refuses retention.ms")
		w.kafka.refused, w.kafka.noMarkers = nil, true
		w.says(recreated, "Code:400", "markers")

		w.configure("max.message.bytes", "200")
		topic.configs["max.message.bytes"] = "200"
		w.kafka.refused, w.kafka.noMarkers = []string{fmt.Sprint("max.message.bytes=", len(w.first().batches[0]))}, false
		w.does(recreated, plan.PushFailed)
		w.same("true", w.kafka.topics[w.name] == topic)
		w.kafka.refused = nil
		w.does(recreated, plan.Complete)
		w.same("1 map[max.message.bytes:200]", len(w.readKafka(0)), w.kafka.topics[w.name].configs)
	})
}

// Another topic has other bytes and leader epochs, also if a failback has given it the same records. A restored backup meets that.
func TestDiscardingCopiesAnotherTopicWithTheSameRecordsAgain(t *testing.T) {
	play(t, nil, "a=1 a=2", func(w *world) {
		w.here("a=3")
		w.kafka.topics[w.name].id = kafka.NewTopicID()
		w.does(push.Command{Method: plan.DiscardWrites}, plan.Complete)
		part := w.img.FailbackOf(w.id).Parts[0]
		w.same("-1 0", part.Kept, part.Cut)
	})
}

func TestShareGroupsKeepTheirPositionsAndNames(t *testing.T) {
	play(t, nil, "a=1 a=2", func(w *world) {
		w.here("a=3")
		w.kafka.others["app"] = plan.TargetGroup{Active: true, Topics: []string{w.name}}
		w.says(recreated, "Code:400", "by the groups 'app'")
		delete(w.kafka.commits, "g")
		tp := kafka.TopicPartition{Topic: w.name}
		w.kafka.others = map[string]plan.TargetGroup{"g": {Share: true}}
		w.kafka.shares = map[string]map[kafka.TopicPartition]ranges.Snapshot{"g": {tp: {Start: 1}}}
		w.does(recreated, plan.Complete, "share groups have these names", "start offsets of the share groups 'g'")
		w.same("{1 []}", w.kafka.shares["g"][tp])
	})
}

func TestARecoveryOfACompactedTopicIsNotUndone(t *testing.T) {
	play(t, compacted, "a=1 b=1", func(w *world) {
		time.Sleep(8 * 24 * time.Hour) // longer than retention.ms, which does not apply
		w.first().start, w.img.Mirrors[w.id].Rewind = 2, &meta.Rewind{Done: true}
		w.says(push.Command{}, "would undo its recovery")
	})
}

func TestTheLockFollowsTheACLsAndThePrincipal(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.does(prepared, plan.Copying)
		other := applicationWrites(w.name)
		other.Principal = "User:other"
		w.kafka.acls = []plan.ACL{applicationWrites(w.name), other}
		w.idle()
		w.same("false false 1", w.kafka.lets(application, w.name), w.kafka.lets(other.Principal, w.name), len(w.push().Warnings))
		w.does(push.Command{Prepare: true, Principal: other.Principal}, plan.Copying)
		w.same("false true", w.kafka.lets(application, w.name), w.kafka.lets(other.Principal, w.name))
	})
}

func (w *world) fence() {
	_, err := w.process.runner.Fence(w.process.ctx, fence.Command{Principal: "User:link"})
	w.must(err)
	w.idle()
}

func TestACancellationWaitsForItsPermissionsButAFenceDoesNot(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.does(prepared, plan.Copying)
		w.kafka.hidden = true
		w.does(push.Command{Verb: push.CancelFailback}, plan.Canceling)
		w.fence()
		w.same("FENCED", w.process.runner.Fences()[0].State)
		w.kafka.hidden = false
		w.reach(plan.Canceled)
		w.same("map[] false", w.kafka.topics[w.name].configs, w.kafka.lets(application, w.name))
		w.does(push.Command{}, plan.Complete)
		w.checkRestored()
	})
}

func TestAFenceOnAnOpenTopicLetsTheFailbackIn(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.kafka.acls = nil
		w.fence()
		w.does(prepared, plan.Copying)
		w.same("true", slices.ContainsFunc(w.kafka.acls, func(a plan.ACL) bool { return a.Principal == "User:hawser" && a.LetsWrite(w.name) }))
		w.does(push.Command{}, plan.Complete)
		w.same("[]", w.kafka.acls)
	})
}

func TestAFenceEndsWhenAnotherTopicMirrorsItsSource(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.fence()
		w.put(meta.DeleteTopic(w.id, w.name), meta.DeleteMirror(w.id))
		w.idle()
		w.same("false", w.kafka.lets(application, w.name))
		id := w.newID()
		w.put(meta.PutTopic(&meta.Topic{ID: id, Name: w.name}), meta.PutMirror(&meta.Mirror{Topic: id, Link: linkID, SourceTopic: w.name, State: "ACTIVE"}))
		w.idle()
		w.checkRestored()
	})
}

func TestAFailbackEndsIfTheSourceLosesItsTopic(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.here("a=2")
		w.does(push.Command{Verb: push.Failback, Prepare: true}, plan.Copying)
		w.kafka.deleteTopic(w.name)
		w.runUntil(plan.PushFailed, 2*time.Minute)
		w.contains(w.push().ErrorText, "no longer exists")
	})
}

func TestAPushWaitsForItsProducersAndRemembersItsRecords(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		create, complete := push.Command{Verb: push.Create, Method: plan.TranslateOffsets}, push.Command{Verb: push.Complete}
		w.says(create, "Code:400", "hawser mirror failback")
		w.put(meta.DeleteMirror(w.id))
		w.says(create, "Code:400", "has records of this topic already")
		w.kafka.deleteTopic(w.name)
		w.img.Topics[w.id].ReplicationFactor = 5
		w.does(create, plan.Copying, "gets the defaults: 5 replicas")
		w.does(push.Command{Verb: push.Delete}, "")
		w.does(create, plan.Copying)
		w.says(complete, "Code:0")
		for range 8 {
			w.here("a=2")
			w.process.runner.Step(w.process.ctx)
			time.Sleep(time.Second)
		}
		w.same("DRAINING", w.push().Stage)
		w.reach(plan.Complete)
		w.same("[1 2 2 2 2 2 2 2 2]", values(w.readKafka(0)))
	})
}

func TestTheLiveSideWinsAfterAnInterruptedFailback(t *testing.T) {
	for _, wonBefore := range []bool{false, true} {
		play(t, compacted, "a=1 b=1", func(w *world) {
			w.there("a=9")
			w.here("c=2")
			w.says(push.Command{LiveWins: wonBefore}, "Code:0")
			w.reachFetching()
			w.there("b=9 c=9")
			w.does(push.Command{Verb: push.Abandon, Gap: 20}, plan.Canceled)
			w.here("d=3")
			w.does(push.Command{LiveWins: true}, plan.Complete, "3 keys")
			w.same("map[a:1 b:1 c:2 d:3]", w.table())
		})
	}
}

func TestAFailbackOfAnEarlierVersionDoesNotIgnoreLiveWins(t *testing.T) {
	play(t, compacted, "a=1", func(w *world) {
		w.there("a=9")
		w.here("b=2")
		w.does(prepared, plan.Copying)
		w.push().Merge = nil
		w.says(push.Command{LiveWins: true}, "Code:400", "Cancel it first")
		w.cancel()
		w.does(push.Command{LiveWins: true}, plan.Complete)
		w.same("map[a:1 b:2]", w.table())
	})
}

func TestASourceThatDeletesNoTopicsIsUnlocked(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.kafka.noDeletions = true
		w.says(push.Command{Method: plan.Recreate, ValidateOnly: true}, "Code:400", "delete.topic.enable=false")
		w.kafka.noDeletions = false
		w.beforeRequest = func() { w.kafka.noDeletions = w.push() != nil && stored.StageOf(w.push()) == plan.Deleting }
		w.writeToKafka(0, 7, new(batch.Commit))
		w.does(recreated, plan.PushFailed, "loses records of committed transactions")
		w.checkRestored()
		w.does(translated, plan.Complete)
	})
}

func TestAnAcceptedDifferenceNamesTornTransactions(t *testing.T) {
	play(t, nil, "a=1", func(w *world) {
		w.writeToKafka(0, 7, new(batch.Commit))
		id := w.newID()
		w.put(meta.PutTopic(&meta.Topic{ID: id, Name: "u"}), meta.PutPush(&meta.Push{Link: linkID, Topic: id, Failback: true,
			Stage: string(plan.Complete), SinceMs: time.Now().UnixMilli(), Merge: &meta.PushMerge{Producers: []kafka.ProducerID{7}}}))
		w.says(recreated, "Code:400", "with topic 'u'")
		w.says(push.Command{Method: plan.Recreate, AcceptDifference: true}, "Code:0", "tears transactions")
	})
}
