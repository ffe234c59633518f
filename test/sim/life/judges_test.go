package life

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher/stubtest"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
)

// judgeGroups wants each group to continue on Kafka with the records that it has not read. It may skip those that the live side never had.
func judgeGroups(w *world) {
	w.judges = append(w.judges, func() {
		for group := range w.groups {
			for tp, offset := range w.kafka.Committed(group) {
				w.checkGroup(group, tp, offset)
			}
		}
	})
}

func (w *world) checkGroup(group string, tp kafka.TopicPartition, next kafka.Offset) {
	t := w.topic(tp.Topic)
	repeats := t.intruded || t.discarded
	for _, r := range read(w.there(), tp) {
		switch e := w.byText[textOf(r)]; {
		case e == nil || t.damaged || t.compacted():
		case e.unmirrored:
			repeats = repeats || r.Offset >= next && t.translated // the group goes back to it
		case r.Offset < next && e.readers[group] == nil:
			w.fail("group %s is at offset %d of %s, and has skipped %s at %d", group, next, tp, e.text, r.Offset)
		case r.Offset >= next && e.here && e.readers[group] == w.here() && !repeats:
			w.fail("group %s is at offset %d of %s, and reads %s at %d again", group, next, tp, e.text, r.Offset)
		}
	}
}

// slack is how much later than its limit a step may end. A broker can crash several times in a row.
const slack = 20 * time.Second

// judgeWriters wants one cluster to accept writes: never both during a copy, and neither only for a limited time.
func judgeWriters(w *world) {
	w.onStored = append(w.onStored, w.checkStep)
	writers := map[kafka.TopicID]bool{}
	w.onResponse = append(w.onResponse, func(r stubtest.Request, _ kmsg.Response) {
		if key := kmsg.Key(r.Key()); key == kmsg.DeleteACLs || key == kmsg.Produce {
			w.checkLocks(writers)
		}
	})
	var closed time.Time
	w.afterLine = append(w.afterLine, func() {
		limit := w.pauseLimit()
		if limit == 0 || w.hawser.process == nil {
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
		locked := stored.Running(p) && stored.StageOf(p) != plan.Locking && !p.NoLock && !w.unlocked
		if locked && p.Failback && writers[p.Run] && opensHere(img, name) && w.kafka.Allows(app, "WRITE", "TOPIC", name) {
			w.fail("both clusters accept writes to %s in the stage %s", name, p.Stage)
		}
	}
}

func (w *world) checkStep(before, after *meta.Image) {
	for id := range after.Switchovers {
		from := cmp.Or(stored.StepOf(before, id), plan.StepEnded)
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
			if to == plan.StepOpening && stored.Running(p) && p.Whole != nil && !stored.Handed(p) {
				w.fail("F11: Kafka opens while %s is %s", p.Target.Name, p.Stage)
			}
		}
	}
}

// pauseLimit returns how long the present step may keep both clusters closed, or 0 if it does not close them.
func (w *world) pauseLimit() time.Duration {
	for _, s := range w.image().Switchovers {
		switch step := plan.Step(s.Step); {
		case step == plan.StepSwitching:
			return switching.ReadOnlyMax
		case step == plan.StepPromoting, step == plan.StepStopping:
			return 2 * time.Minute
		case step == plan.StepFencing && s.Terms != nil && len(w.addedACLs()) > 0:
			return s.Terms.Pause()
		}
	}
	return 0
}

// judgeRestored wants nothing temporary to be left on Kafka, and the configs that changed on either side to be there.
func judgeRestored(w *world) {
	w.act("judge restored", func([]string) { w.checkRestored() })
	w.judges = append(w.judges, w.checkRestored)
}

func (w *world) checkRestored() {
	if added, lost := w.addedACLs(), plan.WithoutACLs(w.acls, w.kafka.ACLs()); len(added)+len(lost) > 0 {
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
