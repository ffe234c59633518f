package life

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/stubtest"
)

// judgeGroups wants each group to continue on Kafka with the records that it has not read. It may skip those that the live side never had.
func judgeGroups(w *world) {
	w.judges = append(w.judges, func() {
		for group := range w.groups {
			for _, tp := range w.partitions() {
				next := w.kafka.Committed(group)[tp] // without a commit, it reads all again
				if w.lostEndsOf(tp).count > 0 {
					next = w.there().position(group, tp)
				}
				w.checkGroup(group, tp, next)
			}
		}
	})
}

func (w *world) checkGroup(group string, tp kafka.TopicPartition, next kafka.Offset) {
	t := w.topic(tp.Topic)
	if w.rewritten(tp) {
		return
	}
	repeats := t.intruded || t.discarded
	var coming []string
	if t.abortedByHand && t.translated { // then Kafka has some records twice: see checkReturned
		coming = texts(recordsFrom(w.there(), tp, next))
	}
	for _, r := range read(w.there(), tp) {
		switch e := w.byText[textOf(r)]; {
		case e == nil || r.Value == nil:
		case e.unmirrored:
			repeats = repeats || r.Offset >= next && t.translated // the group goes back to it
		case r.Offset < next && (w.maySkip(group, e) || !e.here && slices.Contains(coming, e.text)):
		case r.Offset >= next && r.Offset < w.lostEndsOf(tp).rewound[group]:
		case r.Offset < next && e.readers[group] == nil:
			w.fail("group %s is at offset %d of %s, and has skipped %s at %d", group, next, tp, e.text, r.Offset)
		case r.Offset >= next && e.readers[group] == w.here() && !repeats && !e.hit:
			w.fail("group %s is at offset %d of %s, and reads %s at %d again", group, next, tp, e.text, r.Offset)
		}
	}
}

// slack is how much later than its limit a step may end. A broker can crash several times in a row.
const slack = 20 * time.Second

// judgeWriters wants one cluster to accept writes: never both during a copy, and neither only for a limited time.
func judgeWriters(w *world) {
	w.onStored = append(w.onStored, w.checkStep, w.checkGaps())
	writers := map[kafka.TopicID]bool{}
	w.onResponse = append(w.onResponse, func(r stubtest.Request, _ kmsg.Response) {
		if key := kmsg.Key(r.Key()); key == kmsg.DeleteACLs || key == kmsg.Produce {
			w.checkLocks(writers)
		}
	})
	var closed time.Time
	var step pushplan.Step
	w.afterLine = append(w.afterLine, func() {
		limit := w.pauseLimit()
		before := step
		step = stored.StepOf(w.image(), w.image().LinkIDs[linkName])
		if limit == 0 || step != before || w.hawser.process == nil {
			closed = time.Now()
		} else if time.Since(closed) > limit+slack {
			w.fail("S2: no cluster has accepted writes for %v: %s", time.Since(closed), states(w.image()))
		}
	})
	w.judges = append(w.judges, func() {
		for _, tp := range w.partitions() {
			if w.live(tp.Topic) == w.here() {
				continue
			}
			if _, err := w.here().Write(app, tp, batch.Record{Key: []byte("probe"), Timestamp: time.Now().UnixMilli()}); err == nil {
				w.fail("the mirror of %s accepts writes", tp)
			}
		}
	})
}

// checkLocks adds the runs that write to writers. They keep their lock if they yield later.
func (w *world) checkLocks(writers map[kafka.TopicID]bool) {
	img := w.image()
	for _, p := range img.Pushes {
		name := p.Target.Name
		writers[p.Run] = writers[p.Run] || stored.MethodOf(p).Writes()
		locked := stored.Running(p) && stored.StageOf(p) != pushplan.Locking && !p.NoLock && !w.unlocked
		if locked && p.Failback && writers[p.Run] && opensHere(img, name) && w.kafka.Allows(app, "WRITE", "TOPIC", name) {
			w.fail("both clusters accept writes to %s in the stage %s", name, p.Stage)
		}
	}
}

func (w *world) checkStep(before, after *meta.Image) {
	for id := range after.Switchovers {
		from := cmp.Or(stored.StepOf(before, id), pushplan.StepEnded)
		to := stored.StepOf(after, id)
		if from == to {
			continue
		}
		if !slices.ContainsFunc(switching.Table(), func(row switching.Row) bool {
			return row.Step == from && slices.Contains(slices.Collect(maps.Values(row.Next)), to)
		}) {
			w.fail("an old decision has taken the link from %s to %s", from, to)
		}
		for _, p := range after.Pushes {
			if to == pushplan.StepOpening && stored.Running(p) && p.Whole != nil && !stored.Handed(p) {
				w.fail("F11: Kafka opens while %s is %s", p.Target.Name, p.Stage)
			}
		}
	}
}

// checkGaps wants a fence or a gap for each topic that the failover of a link opens. One that a failback has frozen is judged when it thaws.
func (w *world) checkGaps() func(before, after *meta.Image) {
	opening := map[kafka.TopicID]bool{}
	return func(before, after *meta.Image) {
		for id, m := range after.Mirrors {
			step := stored.StepOf(after, m.Link)
			t := after.Topics[id]
			if t == nil {
				continue
			}
			begins := (step == pushplan.StepPromoting || step == pushplan.StepStopping) && !opensHere(before, t.Name)
			opening[id] = (opening[id] || begins) && opensHere(after, t.Name)
			if !opening[id] || after.Partitions[id].List[0].Frozen != nil {
				continue
			}
			opening[id] = false
			stop := after.Partitions[id].List[0].Stop
			if stop != nil && stop.GapEnd == 0 && !w.unlocked && !w.promotes && w.kafka.Allows(app, "WRITE", "TOPIC", m.SourceTopic) {
				w.fail("S3: %s has neither a fence nor a gap", t.Name)
			}
		}
	}
}

// pauseLimit returns how long the present step may keep both clusters closed, or 0 if it does not close them.
func (w *world) pauseLimit() time.Duration {
	for _, s := range w.image().Switchovers {
		switch step := pushplan.Step(s.Step); {
		case step == pushplan.StepSwitching:
			return switching.ReadOnlyMax
		case step == pushplan.StepPromoting, step == pushplan.StepStopping:
			return time.Minute
		case w.hasReleasedStandby(s.Link), w.preparesPause(s):
		case step == pushplan.StepFencing && s.Terms != nil && len(w.addedACLs()) > 0:
			return s.Terms.Pause()
		}
	}
	return 0
}

// preparesPause reports whether a switch of a pair still copies topics again, while a Kafka really accepts the writes to all topics.
func (w *world) preparesPause(s *meta.Switchover) bool {
	if !stored.IsPair(w.image().Links[s.Link]) || s.Terms == nil || s.Terms.DrainMs != 0 {
		return false
	}
	return slices.ContainsFunc([]*stubtest.Cluster{w.kafka, w.target.Load().Cluster}, func(k *stubtest.Cluster) bool {
		return !slices.ContainsFunc(stored.Mirrors(w.image(), s.Link), func(m stored.Mirror) bool {
			return !kafka.IsInternal(m.Topic.Name) && !k.Allows(app, "WRITE", "TOPIC", m.Topic.Name)
		})
	})
}

// hasReleasedStandby reports whether a release has made the standby of a link live, and it really accepts the writes to all topics.
func (w *world) hasReleasedStandby(link kafka.TopicID) bool {
	rec := w.image().Links[link]
	isClosed := func(m stored.Mirror) bool {
		return !kafka.IsInternal(m.Topic.Name) && !w.target.Load().Allows(app, "WRITE", "TOPIC", m.Topic.Name)
	}
	return rec != nil && rec.Pair != nil && rec.Pair.Released && !slices.ContainsFunc(stored.Mirrors(w.image(), link), isClosed)
}

// judgeRestored wants nothing temporary to be left on Kafka, and the configs that changed on either side to be there.
func judgeRestored(w *world) {
	w.act("judge restored", func([]string) { w.checkRestored() })
	w.judges = append(w.judges, w.checkRestored)
	failed := map[string]string{}
	w.onStored = append(w.onStored, func(_, after *meta.Image) {
		for _, p := range after.Pushes {
			if stored.StageOf(p) == pushplan.PushFailed && stored.MethodOf(p).Writes() {
				failed[p.Target.Name] = p.ErrorText
			}
		}
	})
	w.judges = append(w.judges, func() { w.watch(func() { w.checkFailures(failed) }) })
}

// checkFailures wants a cause for each copy that has failed. Otherwise, an operator who repeats the command would hide the fault.
func (w *world) checkFailures(failed map[string]string) {
	for name, why := range failed {
		if t := w.topic(name); !t.intruded && !t.damaged && !w.refuses {
			w.fail("the copy of %s has failed without a foreign write or damage: %s", name, why)
		}
	}
}

func (w *world) onlyUndosAreLeft() bool {
	fences := slices.Collect(maps.Values(w.image().Fences))
	return len(fences) > 0 && !slices.ContainsFunc(fences, func(f *meta.Fence) bool { return f.Name != meta.AllTopics || len(f.ACLs) > 0 })
}

func (w *world) checkRestored() {
	// Nothing waits for the deletion of an undo, which is tried again after a rest.
	for left := 20; left > 0 && w.onlyUndosAreLeft(); left-- {
		w.do("pass 1s")
	}
	if added, lost := w.addedACLs(), aclplan.WithoutACLs(w.acls, w.kafka.ACLs()); len(added)+len(lost) > 0 {
		w.fail("Kafka has the ACLs %v, and lacks %v", added, lost)
	}
	for _, name := range w.kafka.Topics() {
		t := w.topics[name]
		if t == nil {
			w.fail("Kafka has the topic %s", name)
			return
		}
		want := maps.Clone(t.configs)
		got := maps.Clone(w.kafka.Topic(name).Set)
		for config, value := range t.configsHere {
			want[config] = value
			if t.discarded || t.keepsConfigs {
				want[config] = got[config]
			}
		}
		maps.DeleteFunc(want, func(_, value string) bool { return value == "" })
		maps.DeleteFunc(got, func(config, value string) bool { return want[config] == "" && t.pushed[config] == value })
		if !maps.Equal(got, want) && !t.damaged {
			w.fail("Kafka has topic %s with the configs %v, and not %v", name, got, want)
		}
	}
}

// Otherwise, the check of rule S1 would be off.
func TestTheLedgerReadsThePromiseOfAPlan(t *testing.T) {
	for flag, want := range map[string]bool{"": true, "--no-fence --accept-loss": false} {
		simulate(t, 0, func(w *world) {
			w.script("kafka create t 1", "protect", "hawser link failover prod --yes --no-wait "+flag)
			if w.promised != want {
				w.fail("with %q, the promise is %v", flag, w.promised)
			}
		})
	}
}

// Kafka changes behind the back of the ledger, as if a failback had done it.
func TestTheJudgesObject(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("kafka create u 1", "kafka create table 1 cleanup.policy=compact", "link outage a=1", "kafka write table k=old", "here write table k=new",
			"here write t a=2 a=3", "here write u b=1", "here consume t g 1", "here consume t h 1",
			"hawser link failback prod --yes --accept-difference", "judge", "network down")
		w.kafka.Write(app, w.partition("table"), batch.Record{Key: []byte("k"), Value: []byte("old")})
		w.kafka.Write(app, w.partition("t"), batch.Record{Key: []byte("a"), Value: []byte("3")})
		w.kafka.Commit(app, "g", w.partition("t"), 23)
		w.kafka.DeleteGroup("h")
		w.kafka.Partition(w.partition("u")).Lose(0)
		w.kafka.SetConfig("t", "retention.ms", "-1")
		w.kafka.Grant(acls("DENY", strings.Fields("app WRITE TOPIC t"))...)
		var verdicts strings.Builder
		w.watch(func() { w.verdicts = &verdicts })
		w.do("judge")
		for _, want := range []string{"ends with k=old", "a=3 twice", "has skipped a=3", "group h is at offset 0", "Kafka lacks b=1", "the mirror of u-0",
			"retention.ms:-1", "DENY User:app"} {
			if !strings.Contains(verdicts.String(), want) {
				w.t.Errorf("no judge says %q:\n%s", want, &verdicts)
			}
		}
	})
}

// The hold after a failover covers only new records. So hawser's cleaner can remove an old value that a group has yet to read, while Kafka's keeps it.
func TestAGroupMayPassOnlyWhatWasCompactedBeforeItRead(t *testing.T) {
	for name, c := range map[string]struct{ before, verdict string }{
		"it reads on":       {"pass 0s", ""},
		"it was moved past": {"here commit table g 2", "has skipped b=2"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				w.shaker = newShaker(w, &positionCounts{})
				w.shaker.left = 0
				w.script("kafka create table 1 cleanup.policy=compact segment.ms=10000 min.cleanable.dirty.ratio=0",
					"kafka write table a=1 b=2 b=3 --age=2h", "kafka consume table g 1", "protect", "pass 7s")
				w.shake(w.partitions())
				w.script("hawser link failover prod --yes", c.before, "pass 12s", "here write table c=4", "pass 20s")
				w.shows("here consume table g 1", "[b=3]")
				w.do("hawser link failback prod --yes")
				w.shows("kafka read table", "b=2")
				var verdicts strings.Builder
				w.watch(func() { w.verdicts = &verdicts })
				w.do("judge")
				if got := verdicts.String(); !strings.Contains(got, c.verdict) || c.verdict == "" && got != "" {
					w.t.Errorf("the judges say %q, and not %q", got, c.verdict)
				}
			})
		})
	}
}
