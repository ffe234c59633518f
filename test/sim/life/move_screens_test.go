package life

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
)

// screensStory is a move whose applications stop and start at random, while Kafkas and single brokers hang, throttle or die, also at once.
// Each second, it gives the truth to the judge of the screens. The applications go on writing to a broker that hangs, as if only hawser had lost
// the way to it.
type screensStory struct {
	*screensJudge
	to     *target
	topics []*shownTopic
	groups []*shownGroup
	// lasting has the accidents that have not ended.
	lasting []*accident
	// switches is as in moment. hasGap says that a failover has left one, so that offsets no longer count the records of the target.
	switches, hasGap bool
}

type shownTopic struct {
	name    string
	writes  bool
	written [][]time.Time // by partition and offset
	// lastWritten is the time of its newest record. wasCopied says that the target has had all of its records once.
	lastWritten time.Time
	wasCopied   bool
}

type shownGroup struct {
	name   string
	reads  []*shownTopic
	runsOn string
}

func (t *shownTopic) partitions() (list []kafka.TopicPartition) {
	for p := range t.written {
		list = append(list, kafka.TopicPartition{Topic: t.name, Partition: int32(p)})
	}
	return list
}

func moveWithScreens(w *world) {
	s := &screensStory{screensJudge: &screensJudge{world: w, hadRPO: map[string]bool{}}, to: w.startTarget()}
	for i, name := range []string{"orders", "payments", "clicks"} {
		t := &shownTopic{name: name, writes: true, written: make([][]time.Time, 1+i%2)}
		w.do("kafka create %s %d max.message.bytes=5000", name, len(t.written)) // a joined batch must fit into the small quotas
		s.topics = append(s.topics, t)
	}
	s.groups = []*shownGroup{{name: "billing", reads: s.topics[:2]}, {name: "audit", reads: s.topics[1:2]}}
	for _, g := range s.groups {
		s.run(g, api.RunsOnSource)
	}
	s.second()
	if w.chance(3) {
		s.longFirstCopy()
	} else {
		w.do("move --auto-mirror * --yes")
		s.live(10)
	}
	for range 2 {
		s.accidents()
		s.live(36)
	}
	if w.seed%2 == 0 {
		s.loseSource()
		return
	}
	s.moveAll()
	s.returnAll()
}

// longFirstCopy gives one topic a history, which takes about a minute at the target's quota. Other accidents happen meanwhile.
func (s *screensStory) longFirstCopy() {
	t := pick(s.world, s.topics...)
	for range 300 {
		s.write(t, 0)
	}
	s.do("move --auto-mirror * --yes")
	quota := s.throttle(s.sides()[1], []int32{1, 2}, "write", 2500)
	s.begin(quota)
	s.live(pick(s.world, 4, 40))
	s.accidents()
	s.end(quota)
	s.live(36)
}

// accidents lets up to three overlap. Each begins while the earlier ones last, and they end in any order.
func (s *screensStory) accidents() {
	if len(s.lasting) == 0 && s.chance(7) {
		s.lookAway(pick(s.world, 8, 25, 45))
		return
	}
	s.to.KeepProducers(4 * time.Minute) // as for other late requests
	var begun []*accident
	for range pick(s.world, 1, 2, 2, 3) {
		a := s.drawAccident(s.excuse)
		if !slices.ContainsFunc(s.lasting, func(other *accident) bool { return other.kind == a.kind }) {
			s.begin(a)
			begun = append(begun, a)
			s.live(pick(s.world, 8, 25, 45))
		}
	}
	s.random.Shuffle(len(begun), func(i, j int) { begun[i], begun[j] = begun[j], begun[i] })
	for i, a := range begun {
		if i > 0 {
			s.live(pick(s.world, 4, 20, 36))
		}
		s.end(a)
	}
}

func (s *screensStory) begin(a *accident) {
	s.lasting = append(s.lasting, a)
	a.begin()
}

func (s *screensStory) end(a *accident) {
	a.end()
	s.remember()
	s.lasting = slices.DeleteFunc(s.lasting, func(other *accident) bool { return other == a })
}

// lookAway lets time pass in which no status begins a check.
func (s *screensStory) lookAway(seconds int) {
	for range seconds {
		s.shuffle()
		s.second()
	}
	s.excuse()
}

// live lets the applications come and go, and has the screens judged every other second.
func (s *screensStory) live(seconds int) {
	for i := range seconds {
		if slices.ContainsFunc(s.lasting, func(a *accident) bool { return len(a.silences) > 0 }) {
			s.excuse()
		}
		if i%2 == 0 {
			s.judgeAll()
		}
		s.shuffle()
		s.second()
	}
}

func (s *screensStory) second() {
	s.work()
	s.remember()
	s.do("pass 1s")
	s.remember()
}

func (s *screensStory) shuffle() {
	for _, t := range s.topics {
		if s.chance(25) {
			t.writes = !t.writes
			s.note("the producer of %s runs: %v", t.name, t.writes)
		}
	}
	for _, g := range s.groups {
		if s.chance(12) {
			s.run(g, pick(s.world, api.RunsOnSource, api.RunsNowhere))
		}
	}
}

func (s *screensStory) run(g *shownGroup, on string) {
	var topics []string
	for _, t := range g.reads {
		topics = append(topics, t.name)
	}
	s.note("%s runs on: %s", g.name, on)
	g.runsOn = on
	switch on {
	case api.RunsOnSource:
		s.kafka.Join(g.name, true, topics...)
	case api.RunsOnTarget:
		s.to.Join(g.name, true, topics...)
	default:
		s.kafka.Leave(g.name)
	}
}

func (s *screensStory) write(t *shownTopic, partition int) {
	if _, err := s.kafka.Write(app, t.partitions()[partition], batch.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, 300)}); err == nil {
		t.written[partition] = append(t.written[partition], time.Now())
		t.lastWritten = time.Now()
	}
}

func (s *screensStory) work() {
	for _, t := range s.topics {
		for p := range t.written {
			if t.writes {
				s.write(t, p)
			}
		}
	}
	for _, g := range s.groups {
		for _, t := range g.reads {
			for p, tp := range t.partitions() {
				if g.runsOn == api.RunsOnSource {
					s.kafka.Commit(app, g.name, tp, kafka.Offset(len(t.written[p]))) // a Kafka that is down refuses it
				}
			}
		}
	}
}

// remember gives the judge the present truth.
func (s *screensStory) remember() {
	now := moment{at: time.Now(), disturbed: len(s.lasting) > 0, switches: s.switches, topics: map[string]topicTruth{}, groups: map[string]groupTruth{}}
	now.targetIsGone = slices.ContainsFunc(s.lasting, func(a *accident) bool { return a.ofTarget && len(a.silences) == 2 })
	for _, t := range s.topics {
		truth := topicTruth{inUse: t.writes, offsets: true, open: s.to.Allows(app, "WRITE", "TOPIC", t.name), quietFor: time.Since(t.lastWritten)}
		truth.openOnSource = s.kafka.Allows(app, "WRITE", "TOPIC", t.name)
		for p, tp := range t.partitions() {
			lacking := t.written[p]
			if s.hasGap {
				lacking = lacking[len(read(there{s.to.Cluster}, tp)):]
			} else if slices.Contains(s.to.Topics(), t.name) {
				lacking = lacking[s.to.Partition(tp).Bounds().End:]
			}
			truth.copied += len(t.written[p]) - len(lacking)
			truth.lag += int64(len(lacking))
			if len(lacking) > 0 {
				truth.rpo = max(truth.rpo, time.Since(lacking[0]))
			}
		}
		t.wasCopied = t.wasCopied || truth.lag == 0
		truth.wasCopied = t.wasCopied
		now.topics[t.name] = truth
	}
	for _, g := range s.groups {
		here, there := s.kafka.Committed(g.name), s.to.Committed(g.name)
		hasAll := true
		for _, t := range g.reads {
			has := !slices.ContainsFunc(t.partitions(), func(tp kafka.TopicPartition) bool { return here[tp] != there[tp] })
			truth := now.topics[t.name]
			truth.inUse = truth.inUse || g.runsOn == api.RunsOnSource
			truth.offsets = truth.offsets && has
			now.topics[t.name] = truth
			hasAll = hasAll && has
		}
		now.groups[g.name] = groupTruth{runsOn: g.runsOn, offsets: hasAll}
	}
	s.moments = append(s.moments, now)
}

// moveAll shows that the screens lead to the end. Rows that never let a topic move would satisfy the judge too.
func (s *screensStory) moveAll() {
	for _, t := range s.topics {
		t.writes = false
	}
	for _, g := range s.groups {
		s.run(g, api.RunsNowhere)
	}
	allCanMove := func(m *api.Migration) bool { return len(m.CanMove) == len(s.topics) }
	s.await("all topics can move", allCanMove)
	s.startUnwatched(s.groups[0])
	s.await("all topics can move again", allCanMove)
	s.do("hawser mirror promote --pattern .* --link prod --wait")
	for _, g := range s.groups {
		s.run(g, api.RunsOnTarget)
	}
	s.await("all has moved", func(m *api.Migration) bool {
		return m.TopicsMoved == len(s.topics) && !slices.ContainsFunc(m.GroupRows, func(g api.GroupRow) bool { return g.RunsOn != api.RunsOnTarget })
	})
}

// startUnwatched runs a stopped group again while nobody looks. The next status still has the list of groups from before.
func (s *screensStory) startUnwatched(g *shownGroup) {
	s.second()
	s.run(g, api.RunsOnSource)
	for range 17 {
		s.second()
	}
	s.judgeAll()
	s.run(g, api.RunsNowhere)
}

func (s *screensStory) await(what string, is func(*api.Migration) bool) {
	var last api.LinkStatus
	for range 60 {
		s.second()
		s.second()
		last = s.judgeAll()
		if is(last.Migration) {
			return
		}
	}
	s.t.Fatalf("the screens never say that %s: %+v %+v", what, last.Migration, last.Causes)
}
