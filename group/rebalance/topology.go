package rebalance

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
)

// Topology has the topics of a Kafka Streams application. It is never changed in place. Empty lists are nil.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology
}

// Subtopology is a part of a topology that has one task for each partition of its inputs.
type Subtopology struct {
	ID           string
	Sources      []string
	Changelogs   []InternalTopic
	Sinks        []string        // repartition topics that it writes
	Repartitions []InternalTopic // repartition topics that it reads
	Copartitions []Copartition
}

// InternalTopic is a topic that the broker creates for an application.
type InternalTopic struct {
	Name              string
	Partitions        int32 // 0: derived from the topology
	ReplicationFactor int16 // 0 or -1: the default
	Configs           []TopicConfig
}

// TopicConfig is a config of an internal topic.
type TopicConfig struct{ Name, Value string }

// Copartition names inputs that must have the same number of partitions, by their indexes.
type Copartition struct{ Sources, Repartitions []int16 }

// Inputs returns the topics that the tasks read.
func (s *Subtopology) Inputs() []string {
	names := slices.Clone(s.Sources)
	for _, t := range s.Repartitions {
		names = append(names, t.Name)
	}
	return names
}

const (
	// Deriving the partition counts can take one pass over all topics for each subtopology.
	subtopologiesMax = 5000
	topicsMax        = 20_000
	// tasksMax bounds the memory of the assignor. Many subtopologies can name the same large topic.
	tasksMax = 100_000
)

// Check returns an error if no cluster could run the topology.
func (t *Topology) Check() error {
	if len(t.Subtopologies) > subtopologiesMax {
		return invalidTopology("The topology has more than %d subtopologies. Divide it into several applications.", subtopologiesMax)
	}
	ids, sources, topics := map[string]bool{}, map[string]int32{}, 0
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		if ids[s.ID] {
			return invalidTopology("Subtopology %s is in the topology twice.", s.ID)
		}
		ids[s.ID] = true
		topics += len(s.Sources) + len(s.Sinks) + len(s.Repartitions) + len(s.Changelogs)
		if topics > topicsMax {
			return invalidTopology("The topology names more than %d topics. Divide it into several applications.", topicsMax)
		}
		if err := s.check(); err != nil {
			return err
		}
		for _, name := range s.Sources {
			sources[name] = 1
		}
	}
	derived := t.repartitionCounts(sources)
	for _, s := range t.Subtopologies {
		for _, topic := range s.Repartitions {
			if derived[topic.Name] == 0 {
				return invalidTopology("Failed to compute number of partitions for repartition topic %s, because it is never used as a sink "+
					"topic, or only in a loop.", topic.Name)
			}
		}
	}
	return nil
}

func (s *Subtopology) check() error {
	if len(s.Sources)+len(s.Repartitions) == 0 {
		return invalidTopology("No source topics found for subtopology %s", s.ID)
	}
	for _, t := range s.Changelogs {
		if t.Partitions != 0 {
			return invalidTopology("Changelog topic %s must have an undefined partition count, but it is set to %d.", t.Name, t.Partitions)
		}
	}
	for _, t := range s.Repartitions {
		if t.Partitions < 0 {
			return invalidTopology("Repartition topic %s cannot have %d partitions.", t.Name, t.Partitions)
		}
	}
	outside := func(list []int16, n int) bool {
		return slices.ContainsFunc(list, func(i int16) bool { return i < 0 || int(i) >= n })
	}
	for _, c := range s.Copartitions {
		if outside(c.Sources, len(s.Sources)) || outside(c.Repartitions, len(s.Repartitions)) {
			return invalidTopology("A copartition group of subtopology %s names a topic that the subtopology does not read.", s.ID)
		}
	}
	return nil
}

func invalidTopology(format string, args ...any) error {
	return kafka.Errorf(kafka.StreamsInvalidTopology, format, args...)
}

// repartitionCounts gives each repartition topic without a count of its own as many partitions as its writer has tasks.
func (t *Topology) repartitionCounts(sources map[string]int32) map[string]int32 {
	counts := map[string]int32{}
	for _, s := range t.Subtopologies {
		for _, topic := range s.Repartitions {
			if topic.Partitions > 0 {
				counts[topic.Name] = topic.Partitions
			}
		}
	}
	for changed := true; changed; {
		changed = false
		for _, s := range t.Subtopologies {
			var tasks int32
			for _, name := range s.Sources {
				tasks = max(tasks, sources[name])
			}
			for _, topic := range s.Repartitions {
				tasks = max(tasks, counts[topic.Name])
			}
			for _, name := range s.Sinks {
				if counts[name] == 0 && tasks > 0 {
					counts[name], changed = tasks, true
				}
			}
		}
	}
	return counts
}

// StatusCode says why a streams group does not work as usual, with Kafka's numbers.
type StatusCode int8

// The codes.
const (
	StaleTopology StatusCode = iota
	MissingSourceTopics
	IncorrectlyPartitionedTopics
	MissingInternalTopics
	ShutdownApplication
	AssignmentDelayed
	MissingClientTags
)

// Status is a condition of a streams group. Unlike an error, it does not end the membership.
type Status struct {
	Code   StatusCode
	Detail string
}

// Layout is a topology on the topics of one revision of the catalog.
type Layout struct {
	Problem  *Status          // nil if tasks can be assigned
	Missing  []InternalTopic  // to create, with their partition counts
	Internal map[string]int32 // partitions that the internal topics need; nil if they cannot be derived

	topology *Topology
	revision int64
	hash     uint64           // of the existing topics
	existing map[string]int32 // their partitions
}

// Layout derives the partition counts of the internal topics, and compares them with the topics that exist. The topology has passed Check.
func (t *Topology) Layout(topics Catalog) *Layout {
	l := &Layout{topology: t, revision: topics.Revision(), existing: map[string]int32{}}
	var missing []string
	h := fnv.New64a()
	for _, s := range t.Subtopologies {
		names := s.Inputs()
		for _, topic := range s.Changelogs {
			names = append(names, topic.Name)
		}
		for i, name := range names {
			if id, n, ok := topics.Topic(name); ok {
				l.existing[name] = n
				_, _ = h.Write(binary.BigEndian.AppendUint32(append([]byte(name), id[:]...), uint32(n)))
			} else if i < len(s.Sources) {
				missing = append(missing, name)
			}
		}
	}
	l.hash = h.Sum64()
	if len(missing) > 0 {
		l.Problem = &Status{MissingSourceTopics, "Source topics " + summarize(missing) + " are missing."}
		return l
	}
	if problem := l.derive(); problem != "" {
		l.Problem, l.Missing, l.Internal = &Status{IncorrectlyPartitionedTopics, problem}, nil, nil
		return l
	}
	for _, topic := range l.Missing {
		missing = append(missing, topic.Name)
	}
	if len(missing) > 0 {
		l.Problem = &Status{MissingInternalTopics, "Internal topics are missing: " + summarize(missing)}
	}
	return l
}

// derive sets Internal and Missing. It returns what is wrong with the existing topics.
func (l *Layout) derive() (problem string) {
	subs := l.topology.Subtopologies
	l.Internal = l.topology.repartitionCounts(l.existing)
	l.adopt()
	for i := range subs {
		for _, c := range subs[i].Copartitions {
			if problem := l.copartition(&subs[i], c); problem != "" {
				return problem
			}
		}
	}
	var total int64
	for i := range subs {
		tasks := l.tasks(&subs[i])
		total += int64(tasks)
		for _, topic := range subs[i].Changelogs {
			l.Internal[topic.Name] = max(l.Internal[topic.Name], tasks)
		}
	}
	if total > tasksMax {
		return fmt.Sprintf("The topology has %d tasks, and the limit is %d. Divide it into several applications.", total, tasksMax)
	}
	seen := map[string]bool{}
	for _, s := range subs {
		for _, topic := range slices.Concat(s.Repartitions, s.Changelogs) {
			topic.Partitions = l.Internal[topic.Name]
			switch found, exists := l.existing[topic.Name]; {
			case exists && found != topic.Partitions:
				return fmt.Sprintf("Existing topic %s has different number of partitions: expected %d, found %d", topic.Name, topic.Partitions, found)
			case !exists && !seen[topic.Name]:
				l.Missing, seen[topic.Name] = append(l.Missing, topic), true
			}
		}
	}
	return ""
}

// adopt accepts a repartition topic that has as many partitions as any input of a writer. With several inputs or writers, Kafka's result depends
// on the order of a hash map, and the topic that it has created must still fit after a failover.
func (l *Layout) adopt() {
	flexible := map[string]bool{}
	for _, s := range l.topology.Subtopologies {
		for _, topic := range s.Repartitions {
			flexible[topic.Name] = topic.Partitions == 0
		}
	}
	for _, s := range l.topology.Subtopologies {
		inputs := map[int32]bool{}
		for _, name := range s.Inputs() {
			inputs[l.count(name)] = true
		}
		for _, name := range s.Sinks {
			if found, exists := l.existing[name]; exists && flexible[name] && inputs[found] {
				l.Internal[name] = found
			}
		}
	}
}

// copartition gives the repartition topics of a group the count of its other topics, or else the highest one among them.
func (l *Layout) copartition(s *Subtopology, c Copartition) (problem string) {
	fixed := map[string]int32{}
	var flexible []string
	for _, i := range c.Sources {
		fixed[s.Sources[i]] = l.count(s.Sources[i])
	}
	var n int32
	for _, i := range c.Repartitions {
		if t := s.Repartitions[i]; t.Partitions > 0 {
			fixed[t.Name] = t.Partitions
		} else {
			flexible, n = append(flexible, t.Name), max(n, l.count(t.Name))
		}
	}
	switch counts := slices.Compact(slices.Sorted(maps.Values(fixed))); len(counts) {
	case 0:
	case 1:
		n = counts[0]
	default:
		var list []string
		for _, name := range slices.Sorted(maps.Keys(fixed)) {
			list = append(list, fmt.Sprintf("%s=%d", name, fixed[name]))
		}
		return "Following topics do not have the same number of partitions: [{" + strings.Join(list, ", ") + "}]"
	}
	for _, name := range flexible {
		l.Internal[name] = n
	}
	return ""
}

// count returns the partitions that a topic has, or will have.
func (l *Layout) count(topic string) int32 { return cmp.Or(l.existing[topic], l.Internal[topic]) }

func (l *Layout) tasks(s *Subtopology) (n int32) {
	for _, name := range s.Inputs() {
		n = max(n, l.count(name))
	}
	return n
}

// summarize lists names in Kafka's words.
func summarize(names []string) string {
	const shown = 3
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(names[:shown], ", "), len(names)-shown)
}
