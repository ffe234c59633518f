package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/test/market"
	"github.com/hawserio/hawser/test/stubtest"
)

// longDay keeps each record and commit hours away from the end of its retention.
const longDay = 25 * time.Hour

// weeks is the story of TestTwinsOfAMove in which days pass between the waves. What its applications get depends on when they run, so their twins
// run beside them. The operator corrects only what the status names, and nothing else may differ.
type weeks struct {
	*moveTwin
	dice   *rand.Rand
	stayed *stubtest.Cluster
	topics []*weekTopic
	jobs   []*weekJob
	number int // of the last record
	// hasSnapshot is false after a step that no restored hawser could know of, which is a new copy.
	hasSnapshot bool
	// hasRepaired is set by a repair after the snapshot, and forgotRepair by its restore.
	hasRepaired, forgotRepair bool
	happened                  map[string]int
}

func moveForWeeks(w *world) map[string]int {
	k := &weeks{moveTwin: newMove(w, market.Plot{Seed: w.seed}), dice: rand.New(rand.NewPCG(w.seed, 100)),
		stayed: stubtest.NewKafka(w.t, w.network.Listen, 1), happened: map[string]int{}}
	k.begin()
	k.dice.Shuffle(len(k.topics), func(a, b int) { k.watch(func() { k.topics[a], k.topics[b] = k.topics[b], k.topics[a] }) })
	for i, t := range k.topics {
		for range max(2-i, 1) {
			k.moveJobs(func(j *weekJob) bool { return k.oneIn(2) && (!strings.HasPrefix(j.name, "nightly") || k.oneIn(4)) })
			k.passDays()
			k.mishap()
		}
		k.moveTopic(t)
	}
	k.finish()
	return k.happened
}

func (k *weeks) oneIn(n int) bool { return k.dice.IntN(n) == 0 }

func (k *weeks) count(event string) {
	k.note("EVENT: %s", event)
	k.happened[event]++
}

func (k *weeks) begin() {
	k.topics = []*weekTopic{{name: "events", retention: 72 * time.Hour}, {name: "ledger"}, {name: "table", isTable: true}}
	command := "move --auto-mirror * --yes"
	if k.oneIn(3) {
		t := k.topics[k.dice.IntN(2)]
		t.translated, command = true, command+" --config target.translated.topics="+t.name
	}
	for _, t := range k.topics {
		k.create(t)
	}
	for range 2 {
		k.produce()
		k.runSome()
		k.sleep(1 + k.dice.IntN(2))
	}
	k.produce()
	k.script("start", "target start")
	k.to = k.target.Load()
	k.to.Observe(func(r stubtest.Request, _ kmsg.Response) {
		if slices.Contains([]kmsg.Key{kmsg.Produce, kmsg.CreateACLs, kmsg.DeleteACLs}, kmsg.Key(r.Key())) {
			k.watch(k.follow)
		}
	})
	if k.oneIn(2) {
		k.beginStorm()
	}
	k.insist(command, k.hasLink)
	k.settle()
}

func (k *weeks) create(t *weekTopic) {
	t.partitions, t.at, t.written, t.givenUp = 1+k.dice.Int32N(2), k.kafka, map[string]bool{}, map[int]bool{}
	configs := map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "segment.ms": "3600000"}
	if t.retention > 0 {
		configs["retention.ms"] = fmt.Sprint(t.retention.Milliseconds())
	}
	if t.isTable {
		t.partitions = 1
		configs["cleanup.policy"], configs["min.cleanable.dirty.ratio"], configs["delete.retention.ms"] = "compact", "0.01", "86400000"
	} else {
		k.jobs = append(k.jobs, &weekJob{name: "nightly-" + t.name, input: t, at: k.kafka}, &weekJob{name: "java-" + t.name, input: t, at: k.kafka},
			&weekJob{name: "workers-" + t.name, input: t, share: true, at: k.kafka})
	}
	k.must(k.kafka.CreateTopic(t.name, t.partitions, configs))
	k.must(k.stayed.CreateTopic(t.name, t.partitions, configs))
}

func (k *weeks) sleep(days int) {
	k.note("%d days pass", days)
	k.happened["days"] += days
	time.Sleep(time.Duration(days) * longDay)
	k.maintain()
	k.stayed.Maintain()
}

func (k *weeks) unmoved() []*weekTopic {
	return slices.DeleteFunc(slices.Clone(k.topics), func(t *weekTopic) bool { return t.at != k.kafka })
}

// passDays has hawser down, because its timers would cost minutes. In an outage, the applications go on meanwhile.
func (k *weeks) passDays() {
	k.produce()
	k.do("pass 2s")
	k.runSome()
	k.do("pass %ds", k.dice.IntN(7))
	stop := "stop"
	if k.hasSnapshot && k.oneIn(2) {
		k.count("restore")
		stop, k.hasSnapshot = "snapshot returns", false
		if k.hasRepaired {
			k.count("restore across a repair")
			k.forgotRepair = true
		}
	}
	k.script("crash in 0", stop, "pass "+lateMax.String())
	ends := map[kafka.TopicPartition]kafka.Offset{}
	for _, tp := range partitionsOf(k.kafka, k.kafka.Topics()...) {
		ends[tp] = k.kafka.Partition(tp).Bounds().End
	}
	if k.oneIn(2) {
		k.count("outage")
		for range 1 + k.dice.IntN(4) {
			k.produce()
			k.runSome()
			k.sleep(1 + k.dice.IntN(2))
		}
	} else {
		k.sleep([]int{1, 1, 2, 2, 4, 8}[k.dice.IntN(6)])
	}
	for _, t := range k.unmoved() {
		t.gap = slices.ContainsFunc(t.parts(), func(tp kafka.TopicPartition) bool { return k.kafka.Partition(tp).Bounds().Start > ends[tp] })
	}
	k.do("start")
	if k.last != nil {
		k.calmAt.Store(time.Now().Add(time.Minute).UnixMilli())
		k.do("network faults 10")
	}
	k.settle()
	k.runSome()
}

// mishap happens to a topic that has not moved.
func (k *weeks) mishap() {
	left := k.unmoved()
	t := left[k.dice.IntN(len(left))]
	j := k.jobs[k.dice.IntN(len(k.jobs))]
	if i := slices.IndexFunc(k.jobs, func(j *weekJob) bool { return j.at == k.kafka && !j.share }); i >= 0 {
		j = k.jobs[i]
	}
	switch n := k.dice.IntN(8); {
	case n == 0:
		k.count("lagging target")
		k.do("network slow Produce 6s")
		k.produce()
		k.runSome()
		k.do("pass 6s")
		k.runSome()
		k.do("network slow Produce 0s")
	case n == 1:
		k.copyAgain(t)
	case n <= 3 && !t.isTable:
		k.loseHistory(t)
	case n == 4 && !j.share && j.at == k.kafka:
		k.count("group deleted on the source")
		k.kafka.DeleteGroup(j.name)
		k.stayed.DeleteGroup(j.name)
	case n == 5 && !j.share && j.at == k.kafka:
		k.tryOut(j)
	case !k.hasSnapshot:
		k.snapshot()
	}
	k.settle()
}

func (k *weeks) snapshot() {
	k.script("crash in 0", "snapshot")
	k.hasSnapshot, k.hasRepaired = true, false
}

// loseHistory is a retention on the target that was short for a moment.
func (k *weeks) loseHistory(t *weekTopic) {
	tp := t.parts()[0]
	records := read(there{k.to.Cluster}, tp)
	if len(records) < 2 || len(t.givenUp) > 0 || !t.counts(records[len(records)-2]) {
		return
	}
	k.count("history lost on the target")
	k.do("target trim %s %d", t.name, records[len(records)-1].Offset)
	k.await("cannot move: the target " + lacksHistory) // a topic that has moved can have a warning with the same words
}

// tryOut reads on the target with a group that stays on the source.
func (k *weeks) tryOut(j *weekJob) {
	tp := j.input.parts()[0]
	if _, has := j.state(k.kafka, tp); has {
		k.settle()
		k.count("group tried out")
		_, err := j.finish(k.to.Cluster, tp, k.number, 0)
		k.must(err)
	}
}

// moveJobs starts jobs on the target. The status has said that their offsets have arrived.
func (k *weeks) moveJobs(which func(*weekJob) bool) {
	for _, j := range k.jobs {
		if j.at == k.kafka && which(j) {
			j.at = k.to.Cluster
			k.run(j)
		}
	}
}

func (k *weeks) moveTopic(t *weekTopic) {
	if t.gap {
		k.fail("the status has not named the records of %s that the source has deleted before they were copied", t.name)
	}
	forgets := k.oneIn(3)
	flags := " --link prod --wait"
	if forgets {
		flags += " --no-fence"
	}
	k.moveJobs(func(j *weekJob) bool { return j.input == t && (j.share || !forgets) })
	if k.oneIn(4) {
		k.count("failover")
		k.script("crash in 0", "stop")
		k.write(t, k.kafka)
		k.script("kafka down", "start")
		k.enter("hawser mirror failover " + t.name + flags)
		k.do("kafka up")
		t.at = k.to.Cluster
		k.await(onlyOnSource)
	} else {
		k.enter("hawser mirror promote " + t.name + flags)
		t.at = k.to.Cluster
		k.compare(t)
	}
	if forgets {
		k.forget(t)
	}
	k.settle()
	k.compare(t)
	k.moveJobs(func(j *weekJob) bool { return j.input == t })
}

// forget lets applications use a topic on the source once more.
func (k *weeks) forget(t *weekTopic) {
	k.settle()
	for _, j := range k.jobsOf(t) {
		if j.at == k.kafka && k.image().Mirrors[k.image().TopicIDs[t.name]].Promoted {
			k.count("forgotten job")
			k.run(j)
		}
	}
	k.settle()
	if k.oneIn(2) {
		k.count("forgotten producer")
		if !k.hasSnapshot {
			k.snapshot()
		}
		k.write(t, k.kafka)
		k.await(onlyOnSource)
	}
}

func (k *weeks) finish() {
	if k.oneIn(2) {
		k.passDays()
	}
	k.settle()
	k.deleteLinks(deleteTheLink)
	k.script("stop", "pass "+lateMax.String(), "kafka down")
	k.produce()
	k.watch(k.follow)
	for _, t := range k.topics {
		k.compare(t)
	}
}
