package market

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
)

// Record has no key if Key is empty.
type Record struct {
	Offset     kafka.Offset
	Key, Value string
}

// World is a Kafka and a hawser. Each topic has one partition, and the link is named prod.
type World interface {
	Clients
	Operator
	Create(topic string, compacted bool)
	Await(Moment)
	// Line cuts or mends the connection between the two, and Power stops or starts Kafka.
	Line(up bool)
	Power(on bool)
	// PowerCut takes from Kafka what it has got since Flush: from one topic, or with "" from all logs.
	Flush()
	PowerCut(topic string)
	Note(format string, args ...any)
	Fail(format string, args ...any)
}

// Clients use the cluster that is live.
type Clients interface {
	Write(topic string, r Record) error
	// Read returns all committed records.
	Read(topic string) []Record
	Committed(group, topic string) kafka.Offset
	Commit(group, topic string, next kafka.Offset) error
	// Count lets a Streams application without local state count its unread input, and stops it.
	Count(group, input string, exactlyOnce bool, unread []Record) error
}

// Operator works with hawser.
type Operator interface {
	Protect()
	// Type runs a command, confirms its plan, and returns its output. It fails the test if the command fails.
	Type(command string) string
	Status() api.LinkStatus
	// Choices returns those that a repair would leave open.
	Choices() []api.RepairChoice
	// Held returns the records that are in an open choice, by their topic.
	Held() map[string][]Record
}

// Moment is what a story waits for.
type Moment int

// The moments.
const (
	Mirrored Moment = iota // hawser has the records and commits of Kafka
	Missed                 // it has noticed that Kafka does not answer
	Heard                  // it gives its first advice since Kafka answers again
	Compared               // it has noticed what a power cut has taken
	Pause                  // some seconds have passed
)
