package market

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// Clusters is a Kafka that has started with BrokerDefaults, and the destination of its migration. The link is named prod.
type Clusters interface {
	Kafka() Cluster
	Destination() Cluster
	// Members says whether a group has members on Kafka.
	Members(group, topic string, has bool)
	// Lag lets a broker of Kafka fall behind with its metadata, for a time.
	Lag(time.Duration)
	// Migrate creates the link.
	Migrate()
	// Type runs a command, and fails the test if that fails.
	Type(command string) string
	// Status returns the status as data, and as people see it.
	Status() (api.LinkStatus, string)
	TurnOffKafka()
	// Pause lets some seconds pass. Skip lets days pass, if the world can, and lets both clusters apply their retention.
	Pause()
	Skip(time.Duration)
	Note(format string, args ...any)
	Fail(format string, args ...any)
}

// Plot is what both twins have in common.
type Plot struct {
	Seed uint64
	// Compacts adds a table with a history, and lets the cleaner work on it and on changelogs all the time.
	Compacts bool
	// OtherDefaults says that the destination's brokers keep defaults of their own. The operator accepts that, so no tool relies on a default afterwards.
	OtherDefaults bool
}

// Seen is what applications and tools have seen, by moment and subject.
type Seen map[string]string

const (
	// rounds is how often producers get more to write, and a topic can change.
	rounds = 8
	// turnsMax bounds the looks of the operator.
	turnsMax = 200
)

// Staying runs the story of a seed on Kafka alone.
func Staying(plot Plot, w Clusters) Seen {
	e := newEstate(plot, w)
	for range rounds {
		e.round(nil)
	}
	return e.afterwards(w.Kafka())
}

// Migrating runs the same story while an operator migrates it, and fails unless applications and tools see the same as those that have stayed.
func Migrating(plot Plot, w Clusters, stayed Seen) {
	e := newEstate(plot, w)
	o := &mover{estate: e, dice: rand.New(rand.NewPCG(plot.Seed, 92))}
	e.round(nil)
	w.Migrate()
	for range rounds - 1 {
		e.round(o.mayLag)
		for range o.dice.IntN(3) {
			o.turn(false)
		}
	}
	for n := 0; !o.done; n++ {
		if n == turnsMax {
			_, screen := w.Status()
			w.Fail("the operator does not get on:\n%s", screen)
			return
		}
		o.turn(true)
	}
	w.TurnOffKafka()
	moved := e.afterwards(w.Destination())
	for _, subject := range slices.Sorted(maps.Keys(stayed)) {
		if moved[subject] != stayed[subject] {
			w.Fail("%s: %s after the migration, and %s on Kafka", subject, moved[subject], stayed[subject])
		}
	}
}

func (e *estate) round(beforeChange func()) {
	e.produce()
	if e.dice.IntN(4) > 0 {
		if beforeChange != nil {
			beforeChange()
		}
		e.change()
	}
	e.work()
}

// afterwards lets the services finish, and then the tools work.
func (e *estate) afterwards(at Cluster) Seen {
	seen := Seen{}
	for e.work() {
	}
	e.look(at, seen, "1 at once")
	if !e.OtherDefaults {
		e.relyOnDefaults(at, seen)
	}
	for _, t := range e.topics {
		to := kafka.TopicPartition{Topic: t.name}
		seen["4 refusals of "+t.name] = fmt.Sprint(
			at.Write(to, Record{Key: "large", Value: strings.Repeat("l", 30000)}, 0),
			at.Write(to, Record{Key: "future", Value: "future"}, -day),
			at.Write(to, Record{Value: "keyless"}, 0))
	}
	e.look(at, seen, "5 after odd records")
	e.Skip(8 * day)
	e.look(at, seen, "6 after 8 days")
	return seen
}

// relyOnDefaults has tools create a topic, apply old definitions again, and change a default.
func (e *estate) relyOnDefaults(at Cluster, seen Seen) {
	fresh := &topic{name: "fresh", at: at}
	seen["2 a new topic"] = fmt.Sprint(at.Create(fresh.name, -1, nil), at.Create(e.topics[0].name, 1, nil))
	fresh.partitions, _ = at.Describe(fresh.name)
	e.topics = append(e.topics, fresh)
	for _, t := range e.topics {
		if e.maybe() {
			seen["2 the old definition of "+t.name] = fmt.Sprint(at.Define(t.name, t.definition))
		}
	}
	e.Skip(0)
	e.look(at, seen, "3 after the tools")
	change := oneOf(e.dice, [2]string{"log.retention.ms", millis(365 * day)}, [2]string{"message.max.bytes", "40000"})
	seen["4 a new default"] = fmt.Sprint(at.SetDefault(change[0], change[1]))
}

// judged are the configs that applications depend on.
var judged = []string{"cleanup.policy", "compression.type", "delete.retention.ms", "max.compaction.lag.ms", "max.message.bytes", "message.timestamp.type",
	"message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "min.compaction.lag.ms", "retention.bytes", "retention.ms", "segment.ms"}

func (e *estate) look(at Cluster, seen Seen, when string) {
	for _, t := range e.topics {
		partitions, configs := at.Describe(t.name)
		seen[fmt.Sprintf("%s, partitions of %s", when, t.name)] = fmt.Sprint(partitions)
		for _, name := range judged {
			seen[fmt.Sprintf("%s, %s of %s", when, name, t.name)] = configs[name]
		}
		seen[fmt.Sprintf("%s, records of %s", when, t.name)] = fmt.Sprintf("%.20v", contents(at, t))
	}
	for _, s := range e.services {
		seen[fmt.Sprintf("%s, what %s has got", when, s.name)] = fmt.Sprint(slices.Sorted(slices.Values(s.got)), " unsent: ", len(s.unsent))
	}
}
