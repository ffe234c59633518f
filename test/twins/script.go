// Package twins shows that a switch changes where applications run, and nothing else. One script runs twice: once only on Kafka, and once with a
// switch at some moment. Compare then says what the applications have seen differently.
//
// Invariants:
//   - A seed alone determines the script. It names records by their numbers, and never depends on what a cluster answers.
//   - The upkeep runs only while Kafka is live.
//   - The judge reads no output of hawser. It ignores a record only if retention or compaction is free to keep or remove it. A purged record is
//     not free: nobody may get it.
//   - Kafka loses up to two log ends before the switch, in both twins. Groups of such a partition may differ afterwards, so Compare leaves them to
//     the caller, who knows the plan.
//
// The life simulator and the end-to-end tests each implement World:
//
//	script := twins.NewScript(seed)
//	problems, readings := twins.Compare(script, twins.Run(script, onlyKafka), twins.Run(script, switching))
package twins

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Switch is the way in which applications move.
type Switch string

// The switches. A drill is a planned failover and a failback.
const (
	Failover  Switch = "failover"
	Promotion Switch = "promotion"
	Drill     Switch = "drill"
)

type verb string

// The upkeep, the applications, and the operator.
const (
	create      verb = "create"
	drop        verb = "delete"
	widen       verb = "widen"
	set         verb = "set"
	purge       verb = "purge below"
	empty       verb = "empty by retention"
	deleteGroup verb = "delete group"
	reset       verb = "reset"
	lose        verb = "lose from"
	hideLogs    verb = "hide the logs"

	write   verb = "write"
	consume verb = "consume"
	scan    verb = "read whole"

	protect  verb = "protect"
	pass     verb = "pass"
	skipDays verb = "skip 8 days"
	leave    verb = "switch"
	comeBack verb = "fail back"
)

type step struct {
	verb        verb
	tp          kafka.TopicPartition
	group       string
	name, value string // of a config
	record      Record
	time        time.Duration
}

func (s step) String() string {
	switch s.verb {
	case write:
		return fmt.Sprintf("%s %s %+v", s.verb, s.tp, s.record)
	case set:
		return fmt.Sprintf("%s %s %s=%s", s.verb, s.tp.Topic, s.name, s.value)
	case purge, reset, lose:
		return fmt.Sprintf("%s %s %s #%d", s.verb, s.group, s.tp, s.record.Number)
	case pass:
		return fmt.Sprint(s.verb, " ", s.time)
	}
	return fmt.Sprint(s.verb, " ", s.group, " ", s.tp)
}

// Script is the life of one cluster.
type Script struct {
	Switch Switch
	steps  []step
}

func (s Script) String() (text string) {
	for i, one := range s.steps {
		text += fmt.Sprintln(i, one)
	}
	return text
}

// values has those that the upkeep gives each synced config, in any order. "" removes the config from the topic.
var values = map[string][]string{
	"cleanup.policy":                  {"", "compact", "compact", "compact,delete"},
	"retention.ms":                    {"", "-1", "3600000", "2592000000"},
	"retention.bytes":                 {"", "2000"},
	"delete.retention.ms":             {"", "1000", "2592000000"},
	"min.compaction.lag.ms":           {"", "1000"},
	"max.compaction.lag.ms":           {"", "2000"},
	"max.message.bytes":               {"", "600"},
	"message.timestamp.type":          {"", "LogAppendTime"},
	"message.timestamp.before.max.ms": {"", "600000"},
	"message.timestamp.after.max.ms":  {"", "60000"},
	"segment.ms":                      {"", "1000"},
	"min.cleanable.dirty.ratio":       {"", "0.01"},
	"compression.type":                {"", "gzip"},
}

var (
	groups = []string{"billing", "audit"}
	// quiet topics keep the purges of the others from being a mass deletion, after which the kept records do return.
	quiet = []string{"quiet1", "quiet2", "quiet3", "quiet4"}
	busy  = []string{"orders", "prices", "jobs"}
)

type writer struct {
	*rand.Rand
	Script
	partitions map[string]int32
	written    map[kafka.TopicPartition][]int
	records    int
}

func pick[T any](w *writer, list ...T) T { return list[w.IntN(len(list))] }

// NewScript returns the script of a seed.
func NewScript(seed uint64) Script {
	w := &writer{Rand: rand.New(rand.NewPCG(seed, 76)), partitions: map[string]int32{}, written: map[kafka.TopicPartition][]int{}}
	w.Switch = pick(w, Failover, Promotion, Drill)
	for _, name := range quiet {
		w.add(step{verb: create, tp: kafka.TopicPartition{Topic: name}})
	}
	for _, name := range busy {
		w.create(name)
	}
	if w.IntN(4) == 0 {
		w.add(step{verb: hideLogs})
	}
	w.live(4+w.IntN(6), true)
	w.add(step{verb: protect})
	steps := 10 + w.IntN(30)
	for range pick(w, 0, 1, 1, 2) {
		before := w.IntN(steps + 1)
		steps -= before
		w.live(before, true)
		w.loseEnd()
	}
	w.live(steps, true)
	w.add(step{verb: leave})
	w.observe()
	w.live(4+w.IntN(8), false)
	if w.Switch == Drill {
		w.add(step{verb: comeBack})
		w.observe()
		w.live(w.IntN(10), true)
	}
	w.add(step{verb: skipDays})
	w.live(4, false)
	w.observe()
	return w.Script
}

func (w *writer) add(s step) { w.steps = append(w.steps, s) }

func (w *writer) create(topic string) {
	w.partitions[topic] = 1
	w.add(step{verb: create, tp: kafka.TopicPartition{Topic: topic}})
}

func (w *writer) observe() {
	for _, topic := range slices.Sorted(maps.Keys(w.partitions)) {
		for p := range w.partitions[topic] {
			tp := kafka.TopicPartition{Topic: topic, Partition: p}
			w.add(step{verb: scan, tp: tp})
			w.add(step{verb: consume, tp: tp, group: pick(w, groups...)})
		}
	}
}

func (w *writer) live(steps int, onKafka bool) {
	for range steps {
		topic := pick(w, busy...)
		if w.partitions[topic] == 0 {
			if onKafka {
				w.create(topic)
			}
			continue
		}
		tp := kafka.TopicPartition{Topic: topic, Partition: w.Int32N(w.partitions[topic])}
		switch n := w.IntN(10); {
		case n < 4 && onKafka:
			w.upkeep(tp)
		case n < 8:
			w.write(tp)
		case n < 9:
			w.add(step{verb: consume, tp: tp, group: pick(w, groups...)})
		default:
			w.add(step{verb: pass, time: pick(w, time.Second, 2*time.Second, 8*time.Second)})
		}
	}
}

func (w *writer) write(tp kafka.TopicPartition) {
	for range 1 + w.IntN(4) {
		w.records++
		r := Record{Number: w.records, Key: pick(w, "a", "b", "c", "d"), Tombstone: w.IntN(12) == 0, Bytes: pick(w, 0, 0, 0, 700),
			Age: pick(w, 0, 0, 0, 0, 0, 2*time.Hour, -10*time.Minute)}
		w.written[tp] = append(w.written[tp], r.Number)
		w.add(step{verb: write, tp: tp, record: r})
	}
}

// loseEnd takes records that hawser and each group may or may not have had. New ones follow at their offsets.
func (w *writer) loseEnd() {
	topic := pick(w, busy...)
	if w.partitions[topic] == 0 {
		w.create(topic)
	}
	tp := kafka.TopicPartition{Topic: topic, Partition: w.Int32N(w.partitions[topic])}
	pause := func() time.Duration { return pick(w, 0, 4*time.Second, 4*time.Second, 12*time.Second) }
	work := func(oneIn int) {
		w.write(tp)
		for _, group := range groups {
			if w.IntN(oneIn) == 0 {
				w.add(step{verb: consume, tp: tp, group: group})
			}
		}
	}
	w.write(tp)
	work(2)
	w.add(step{verb: pass, time: pause()})
	if w.IntN(2) == 0 {
		work(1 + w.IntN(2))
	}
	list := w.written[tp]
	kept := max(len(list)-1-w.IntN(6), 1)
	w.add(step{verb: lose, tp: tp, record: Record{Number: list[kept]}, time: pause()})
	w.written[tp] = list[:kept]
	for range 1 + w.IntN(2) {
		work(3)
		w.add(step{verb: pass, time: pause()})
	}
}

func (w *writer) upkeep(tp kafka.TopicPartition) {
	s := step{tp: tp, group: pick(w, groups...)}
	if list := w.written[tp]; len(list) > 0 {
		s.record.Number = pick(w, list...)
	}
	s.verb = pick(w, set, set, set, set, set, set, purge, purge, empty, deleteGroup, deleteGroup, reset, widen, drop)
	switch s.verb {
	case set:
		s.name = pick(w, append(slices.Sorted(maps.Keys(values)), "cleanup.policy", "cleanup.policy", "retention.ms")...)
		s.value = pick(w, values[s.name]...)
	case widen:
		s.tp.Partition = w.partitions[tp.Topic]
		w.partitions[tp.Topic]++
	case drop:
		delete(w.partitions, tp.Topic)
		maps.DeleteFunc(w.written, func(at kafka.TopicPartition, _ []int) bool { return at.Topic == tp.Topic })
	}
	w.add(s)
}
