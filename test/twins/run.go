package twins

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Record is what an application writes.
type Record struct {
	Number    int
	Key       string
	Tombstone bool
	Bytes     int           // of the value, at least
	Age       time.Duration // of its timestamp
}

// World is one twin. Its methods fail the test if a cluster does something that the script does not allow for.
type World interface {
	Upkeep
	// Write, Read, Committed and Commit use the cluster that is live. Write returns NoOffset if that refuses the record. Read returns the
	// offsets of all records that a client gets, from the earliest on. Committed returns where a group continues, or NoOffset.
	Write(tp kafka.TopicPartition, r Record) kafka.Offset
	Read(tp kafka.TopicPartition) []kafka.Offset
	Committed(group string, tp kafka.TopicPartition) kafka.Offset
	Commit(group string, tp kafka.TopicPartition, offset kafka.Offset)
	// Protect, Leave and ComeBack do nothing in the twin that stays on Kafka.
	Protect()
	Leave(Switch)
	ComeBack()
	Pass(time.Duration)
	SkipDays()
}

// Upkeep is what the administrators of Kafka do.
type Upkeep interface {
	Create(topic string)
	Delete(topic string)
	Widen(topic string, partitions int32)
	Set(topic, name, value string) // "" removes the config
	Purge(tp kafka.TopicPartition, below kafka.Offset)
	DeleteGroup(group string)
}

// Mishaps is what only some worlds can do to their Kafka. The others leave out those steps.
type Mishaps interface {
	Lose(tp kafka.TopicPartition, from kafka.Offset, pause time.Duration)
	HideLogs()
}

// Seen is what the applications of a twin have seen, by step.
type Seen struct {
	refused map[int]bool
	got     map[int][]int        // the numbers of records
	free    map[int]map[int]bool // the records that a cluster may or may not have then
	lost    map[int]bool         // the partition has lost a log end before
}

type stored struct {
	Record
	offset       kafka.Offset
	at           time.Time
	free, purged bool
}

type topic struct {
	configs map[string]string
	logs    map[int32][]*stored
	lost    map[int32]bool
}

type run struct {
	World
	Seen
	topics map[string]*topic
}

// Run carries out a script.
func Run(s Script, w World) Seen {
	r := &run{World: w, Seen: Seen{map[int]bool{}, map[int][]int{}, map[int]map[int]bool{}, map[int]bool{}}, topics: map[string]*topic{}}
	for i, one := range s.steps {
		r.markFree() // before and after, because a step can change a config
		r.operate(s, one)
		r.keepUp(one)
		r.suffer(one)
		r.work(i, one)
		r.markFree()
	}
	return r.Seen
}

func (r *run) operate(script Script, s step) {
	switch s.verb {
	case protect:
		r.Protect()
	case leave:
		r.Leave(script.Switch)
	case comeBack:
		r.ComeBack()
	case pass:
		r.Pass(s.time)
	case skipDays:
		r.SkipDays()
	}
}

func (r *run) keepUp(s step) {
	name, t := s.tp.Topic, r.topics[s.tp.Topic]
	switch s.verb {
	case create:
		r.topics[name] = &topic{map[string]string{}, map[int32][]*stored{}, map[int32]bool{}}
		r.Create(name)
	case drop:
		delete(r.topics, name)
		r.Delete(name)
	case widen:
		r.Widen(name, s.tp.Partition+1)
	case set:
		t.configs[s.name] = s.value
		r.Set(name, s.name, s.value)
	case deleteGroup:
		r.DeleteGroup(s.group)
	case empty:
		r.empty(name, t)
	case purge, reset:
		log := t.logs[s.tp.Partition]
		i := slices.IndexFunc(log, func(one *stored) bool { return one.Number == s.record.Number })
		switch {
		case i < 0: // it was refused
		case s.verb == reset:
			r.Commit(s.group, s.tp, log[i].offset)
		case t.deletes(): // Kafka refuses DeleteRecords otherwise
			r.Purge(s.tp, log[i].offset)
			markPurged(log[:i])
		}
	}
}

// suffer begins a loss at a record that both twins are sure to have.
func (r *run) suffer(s step) {
	m, can := r.World.(Mishaps)
	switch {
	case can && s.verb == hideLogs:
		m.HideLogs()
	case can && s.verb == lose:
		t := r.topics[s.tp.Topic]
		log := t.logs[s.tp.Partition]
		i := slices.IndexFunc(log, func(one *stored) bool { return one.Number >= s.record.Number && !one.free && !one.purged })
		if i >= 0 {
			m.Lose(s.tp, log[i].offset, s.time)
			t.logs[s.tp.Partition], t.lost[s.tp.Partition] = log[:i], true
		}
	}
}

func markPurged(list []*stored) {
	for _, one := range list {
		one.purged = true
	}
}

// emptyTries bounds the seconds for which a purge waits for Kafka's retention.
const emptyTries = 120

// empty drops a backlog as operators do, with a short retention. A record from the future would keep its segment.
func (r *run) empty(name string, t *topic) {
	all := slices.Concat(slices.Collect(maps.Values(t.logs))...)
	if !t.deletes() || slices.ContainsFunc(all, func(one *stored) bool { return one.Age < 0 }) {
		return
	}
	r.Set(name, "retention.ms", "1")
	left := func() bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(t.logs)), func(p int32) bool { return len(r.Read(kafka.TopicPartition{Topic: name, Partition: p})) > 0 })
	}
	for try := 0; try < emptyTries && left(); try++ {
		r.Pass(time.Second)
	}
	r.Set(name, "retention.ms", t.configs["retention.ms"])
	markPurged(all)
}

func (r *run) work(i int, s step) {
	t := r.topics[s.tp.Topic]
	switch s.verb {
	case write:
		at, offset := time.Now().Add(-max(s.record.Age, 0)), r.Write(s.tp, s.record)
		r.refused[i] = offset == kafka.NoOffset
		if offset != kafka.NoOffset {
			t.logs[s.tp.Partition] = append(t.logs[s.tp.Partition], &stored{Record: s.record, offset: offset, at: at})
		}
	case consume, scan:
		offsets := r.Read(s.tp)
		if s.verb == consume {
			from := r.Committed(s.group, s.tp)
			offsets = slices.DeleteFunc(offsets, func(offset kafka.Offset) bool { return offset < from })
			if len(offsets) > 0 {
				r.Commit(s.group, s.tp, offsets[len(offsets)-1]+1)
			}
		}
		r.lost[i] = t.lost[s.tp.Partition]
		r.note(i, t.logs[s.tp.Partition], offsets)
	}
}

// unknown is the number of a record that nobody has written to this topic.
const unknown = -1

func (r *run) note(step int, log []*stored, offsets []kafka.Offset) {
	r.markFree()
	numbers := map[kafka.Offset]int{}
	r.free[step] = map[int]bool{}
	for _, one := range log {
		numbers[one.offset] = one.Number
		r.free[step][one.Number] = one.free && !one.purged
	}
	for _, offset := range offsets {
		r.got[step] = append(r.got[step], cmp.Or(numbers[offset], unknown))
	}
}

func (t *topic) deletes() bool {
	return strings.Contains(cmp.Or(t.configs["cleanup.policy"], "delete"), "delete")
}

// markFree notes the records that the present configs allow a cluster to remove. When it does so depends on its segments.
func (r *run) markFree() {
	const week = "604800000"
	for _, t := range r.topics {
		ms, _ := strconv.Atoi(cmp.Or(t.configs["retention.ms"], week))
		compacts := strings.Contains(t.configs["cleanup.policy"], "compact")
		for _, log := range t.logs {
			newer, behind := map[string]bool{}, 0
			for _, one := range slices.Backward(log) {
				old := ms >= 0 && time.Since(one.at) > time.Duration(ms)*time.Millisecond
				most, limited := strconv.Atoi(t.configs["retention.bytes"])
				one.free = one.free || t.deletes() && (old || limited == nil && behind >= most) || compacts && (newer[one.Key] || one.Tombstone)
				newer[one.Key] = true
				behind += one.Bytes + batchBytes
			}
		}
	}
}

// batchBytes is more than a batch with one small record has.
const batchBytes = 150
