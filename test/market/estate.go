package market

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// This file has the applications of a migration. What they end with does not depend on when they run, so a twin that stops them for a while must
// end with the same.

// Cluster is a Kafka or a hawser, as applications and tools use it. An error is a refusal by the cluster.
type Cluster interface {
	// Write gives the record a timestamp that is age old.
	Write(to kafka.TopicPartition, r Record, age time.Duration) error
	// Read returns all committed records.
	Read(from kafka.TopicPartition) []Record
	// Committed is 0 or less without a commit.
	Committed(group string, at kafka.TopicPartition) kafka.Offset
	Commit(group string, at kafka.TopicPartition, next kafka.Offset) error
	// Transact writes records and commits in one transaction.
	Transact(group string, at kafka.TopicPartition, next kafka.Offset, to kafka.TopicPartition, records []Record) error
	// Create takes the default for -1 partitions.
	Create(topic string, partitions int32, configs map[string]string) error
	// Define replaces all configs that are set on a topic.
	Define(topic string, configs map[string]string) error
	Grow(topic string, partitions int32) error
	SetDefault(name, value string) error
	Describe(topic string) (partitions int32, configs map[string]string)
}

const (
	day = 24 * time.Hour
	// hopsMax ends the way of a record through a cycle of services.
	hopsMax = 3
	// oldAge is that of the first records in a topic that keeps them for at least 90 days.
	oldAge = 30 * day
)

func millis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

type serviceKind int

const (
	producing     serviceKind = iota // only writes
	reading                          // only reads, as mail does
	plain                            // as billing: it commits automatically, and only logs a failed write
	transactional                    // as billing, exactly once
	counting                         // as count and exact: it writes only its changelog
)

type service struct {
	name          string
	kind          serviceKind
	input, output *topic  // nil for none
	at            Cluster // nil while it is stopped
	moved         bool
	hasCommitted  bool
	unsent        []Record
	got           []string
}

type topic struct {
	name       string
	at         Cluster // where it is writable
	partitions int32
	isTable    bool              // only the last value of each key counts
	definition map[string]string // as it was created
	set        map[string]string
}

// estate is all topics and services of a seed.
type estate struct {
	Clusters
	Plot
	dice     *rand.Rand // only for what both twins do
	defaults map[string]string
	topics   []*topic
	services []*service
	number   int
}

func oneOf[T any](dice *rand.Rand, list ...T) T { return list[dice.IntN(len(list))] }

// some returns a value or none for each name.
func some(dice *rand.Rand, choices map[string][]string) map[string]string {
	set := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(choices)) {
		if dice.IntN(2) == 0 {
			set[name] = oneOf(dice, choices[name]...)
		}
	}
	return set
}

// BrokerDefaults returns the configs that the Kafka of a seed starts with.
func BrokerDefaults(seed uint64) map[string]string {
	return some(rand.New(rand.NewPCG(seed, 90)), map[string][]string{
		"log.retention.hours": {"72", "2160", "2160", "-1"}, "num.partitions": {"2", "6"}, "message.max.bytes": {"20000", "2000000"},
		"log.cleanup.policy": {"delete", "compact,delete"}, "log.cleaner.delete.retention.ms": {millis(3 * day)},
		"log.message.timestamp.before.max.ms": {millis(50 * day)}})
}

// ownConfigs never keep records shorter than 90 days. So no record is due before the end, when it would depend on segments whether it is gone.
var ownConfigs = map[string][]string{"retention.ms": {millis(90 * day), "-1"}, "max.message.bytes": {"10000", "60000"},
	"min.compaction.lag.ms": {"60000"}, "segment.ms": {millis(day)}}

func newEstate(plot Plot, w Clusters) *estate {
	e := &estate{Clusters: w, Plot: plot, dice: rand.New(rand.NewPCG(plot.Seed, 91)), defaults: BrokerDefaults(plot.Seed)}
	var streams []*topic
	for range 2 + e.dice.IntN(3) {
		streams = append(streams, e.addTopic(fmt.Sprint("t", len(e.topics)), false))
	}
	e.add(producing, nil, streams[0])
	for _, t := range streams[1:] {
		e.add(oneOf(e.dice, plain, plain, transactional), oneOf(e.dice, streams...), t)
		if e.maybe() {
			e.add(producing, nil, t)
		}
	}
	if e.maybe() { // often a cycle
		e.add(oneOf(e.dice, plain, transactional), streams[len(streams)-1], streams[0])
	}
	for range 1 + e.dice.IntN(2) {
		e.add(reading, oneOf(e.dice, streams...), nil)
	}
	if e.maybe() {
		name := fmt.Sprint("s", len(e.services))
		e.add(counting, oneOf(e.dice, streams...), e.addTopic(ChangelogOf(name), true))
	}
	e.add(producing, nil, e.addTopic("rows", true))
	if e.Compacts {
		e.addPrices()
	}
	return e
}

// addPrices adds a table in which the cleaner leaves holes before the link exists.
func (e *estate) addPrices() {
	t := e.addTopic("prices", true)
	for age := 5 + e.dice.IntN(40); age > 0; age-- {
		r := Record{Key: fmt.Sprint("k", e.dice.IntN(8)), Value: fmt.Sprint("was", age)}
		e.must("write an old price", t.at.Write(t.partitionFor(r), r, time.Duration(age)*time.Minute))
	}
	e.add(producing, nil, t)
	e.Skip(0)
}

func (e *estate) maybe() bool { return e.dice.IntN(2) == 0 }

func (e *estate) must(what string, err error) {
	if err != nil {
		e.Fail("%s: %v", what, err)
	}
}

func (e *estate) addTopic(name string, isTable bool) *topic {
	t := &topic{name: name, at: e.Kafka(), partitions: 1 + e.dice.Int32N(2), isTable: isTable, definition: some(e.dice, ownConfigs)}
	if strings.HasSuffix(name, "changelog") || name == "prices" {
		t.definition["cleanup.policy"] = "compact"
		if e.Compacts {
			t.definition["segment.ms"], t.definition["min.cleanable.dirty.ratio"] = "1000", "0.01"
		}
	}
	t.set = maps.Clone(t.definition)
	e.must("create "+name, t.at.Create(name, t.partitions, t.definition))
	e.topics = append(e.topics, t)
	hours := e.defaults["log.retention.hours"]
	if keepsLong := t.set["retention.ms"] != "" || hours == "2160" || hours == "-1"; keepsLong && !isTable {
		e.must("write an old record", t.at.Write(kafka.TopicPartition{Topic: name}, Record{Key: name, Value: "old" + name}, oldAge))
	}
	e.Note("topic %s has %v", name, t.definition)
	return t
}

func (e *estate) add(kind serviceKind, input, output *topic) {
	s := &service{name: fmt.Sprint("s", len(e.services)), kind: kind, input: input, output: output, at: e.Kafka()}
	e.services = append(e.services, s)
	if input != nil {
		e.Members(s.name, input.name, true)
		e.Note("%s of kind %d reads %s", s.name, kind, input.name)
	}
	if output != nil {
		e.Note("%s writes %s", s.name, output.name)
	}
}

// produce gives each producer more to write.
func (e *estate) produce() {
	for _, s := range e.services {
		for n := e.dice.IntN(3); n >= 0 && s.kind == producing; n-- {
			e.number++
			r := Record{Key: strconv.Itoa(e.number), Value: strconv.Itoa(e.number)}
			if s.output.isTable {
				r.Key = fmt.Sprint("k", e.dice.IntN(4))
			}
			s.unsent = append(s.unsent, r)
		}
	}
}

// change creates, alters or grows a topic, where it is writable.
func (e *estate) change() {
	t := oneOf(e.dice, e.topics...)
	switch e.dice.IntN(5) {
	case 0:
		t = e.addTopic(fmt.Sprint("t", len(e.topics)), false)
		e.add(producing, nil, t)
		e.add(reading, t, nil)
	case 1:
		t.partitions++
		e.Note("%s grows to %d", t.name, t.partitions)
		e.must("grow "+t.name, t.at.Grow(t.name, t.partitions))
	default:
		maps.Copy(t.set, some(e.dice, ownConfigs))
		if t.isTable {
			t.set["cleanup.policy"] = "compact"
		}
		e.Note("%s gets %v", t.name, t.set)
		e.must("alter "+t.name, t.at.Define(t.name, t.set))
	}
}

// partitionFor keeps a table in one partition, because its keys would move when it grows.
func (t *topic) partitionFor(r Record) kafka.TopicPartition {
	if t.isTable {
		return kafka.TopicPartition{Topic: t.name}
	}
	return kafka.TopicPartition{Topic: t.name, Partition: int32(r.Value[0]) % t.partitions}
}

// work lets each running service do what it can, and reports whether any has done something.
func (e *estate) work() (worked bool) {
	for _, s := range e.services {
		for s.at != nil && len(s.unsent) > 0 && s.at.Write(s.output.partitionFor(s.unsent[0]), s.unsent[0], 0) == nil {
			s.unsent, worked = s.unsent[1:], true
		}
		for p := int32(0); s.at != nil && s.input != nil && p < s.input.partitions; p++ {
			worked = e.process(s, kafka.TopicPartition{Topic: s.input.name, Partition: p}) || worked
		}
	}
	return worked
}

func (e *estate) process(s *service, from kafka.TopicPartition) bool {
	at := s.at.Committed(s.name, from)
	unread := slices.DeleteFunc(s.at.Read(from), func(r Record) bool { return r.Offset < at })
	if len(unread) == 0 {
		return false
	}
	var results []Record
	for _, r := range unread {
		if value := r.Value + ">" + s.name; s.kind != reading && strings.Count(r.Value, ">") < hopsMax {
			results = append(results, Record{Key: value, Value: value})
		}
	}
	if s.kind == counting {
		sum, _ := strconv.Atoi(contents(s.at, s.output)["sum"])
		results = []Record{{Key: "sum", Value: strconv.Itoa(sum + len(unread))}}
	}
	next := unread[len(unread)-1].Offset + 1
	var err error
	if len(results) > 0 && s.kind != plain {
		err = s.at.Transact(s.name, from, next, s.output.partitionFor(results[0]), results)
	} else {
		for _, r := range results {
			if failed := s.at.Write(s.output.partitionFor(r), r, 0); failed != nil {
				e.Note("%s logs: %v", s.name, failed)
			}
		}
		err = s.at.Commit(s.name, from, next)
	}
	if err != nil {
		e.Note("%s fails, and will try again: %v", s.name, err)
		return false
	}
	s.hasCommitted = true
	for _, r := range unread {
		s.got = append(s.got, r.Value)
	}
	return true
}

// contents returns the last value of each key in a table. For another topic, it returns how often it has each value.
func contents(at Cluster, t *topic) map[string]string {
	found, counts := map[string]string{}, map[string]int{}
	for p := range t.partitions {
		for _, r := range at.Read(kafka.TopicPartition{Topic: t.name, Partition: p}) {
			if t.isTable {
				found[r.Key] = r.Value
				continue
			}
			counts[r.Value]++
			found[r.Value] = strconv.Itoa(counts[r.Value])
		}
	}
	return found
}
