package life

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/share/ranges"
	"github.com/hawserio/hawser/test/stubtest"
)

// The applications of a move that takes weeks. Each does the same at the same time on a Kafka that stays, and must get the same.

// weekTopic has records whose values are rising numbers.
type weekTopic struct {
	name                string
	partitions          int32
	retention           time.Duration // 0 for none
	isTable, translated bool
	at                  *stubtest.Cluster // where its producers are
	givenUp             map[int]bool      // history that the operator does without, after the status has named it
	// gap says that the source has deleted records which hawser never had, until the status names that.
	gap bool

	// See world.watch:
	written map[string]bool
	watched bool // a reader without a group follows it on the target
}

func (t *weekTopic) parts() (list []kafka.TopicPartition) {
	for p := range t.partitions {
		list = append(list, kafka.TopicPartition{Topic: t.name, Partition: p})
	}
	return list
}

func numberOf(r batch.Record) int {
	n, _ := strconv.Atoi(string(r.Value))
	return n
}

// counts is false for a record that a Kafka may have deleted. That depends on its segments.
func (t *weekTopic) counts(r batch.Record) bool {
	isDue := t.retention > 0 && time.Since(time.UnixMilli(r.Timestamp)) > t.retention
	return !isDue && !t.givenUp[numberOf(r)]
}

func (t *weekTopic) numbers(records []batch.Record) (list []int) {
	for _, r := range records {
		if t.counts(r) {
			list = append(list, numberOf(r))
		}
	}
	return list
}

func (k *weeks) write(t *weekTopic, to *stubtest.Cluster) {
	for range 2 + k.dice.IntN(4) {
		k.number++
		r := batch.Record{Key: fmt.Append(nil, k.number), Value: fmt.Append(nil, k.number), Timestamp: time.Now().UnixMilli()}
		if t.isTable {
			r.Key = fmt.Append(nil, "k", k.dice.IntN(5))
		}
		if t.isTable && k.oneIn(4) {
			r.Value = nil
		}
		k.watch(func() { t.written[stampedText(r)] = true })
		tp := t.parts()[k.dice.Int32N(t.partitions)]
		for _, c := range []*stubtest.Cluster{to, k.stayed} {
			_, err := c.Write(app, tp, r)
			k.must(err)
		}
	}
	k.note("%s has got the records up to %d", t.name, k.number)
}

func (k *weeks) produce() {
	for _, t := range k.topics {
		k.write(t, t.at)
	}
}

// weekJob is a group that has members only for a moment. Without a position, it begins at the log start.
type weekJob struct {
	name  string
	input *weekTopic
	share bool
	at    *stubtest.Cluster
}

func (j *weekJob) state(c *stubtest.Cluster, tp kafka.TopicPartition) (_ ranges.Snapshot, has bool) {
	if j.share {
		return c.Share(j.name, tp)
	}
	offset, has := c.Committed(j.name)[tp]
	return ranges.Snapshot{Start: offset}, has
}

// unread returns what the job would get now.
func (j *weekJob) unread(c *stubtest.Cluster, tp kafka.TopicPartition) []batch.Record {
	s, _ := j.state(c, tp)
	return slices.DeleteFunc(read(there{c}, tp), func(r batch.Record) bool {
		return r.Offset < s.Start || slices.ContainsFunc(s.Ranges, func(done ranges.Range) bool {
			return done.State.Finished() && done.First <= r.Offset && r.Offset <= done.Last
		})
	})
}

// finish takes the records up to the number last. A share group leaves the one with the number open unfinished.
func (j *weekJob) finish(c *stubtest.Cluster, tp kafka.TopicPartition, last, open int) (got []batch.Record, _ error) {
	s, _ := j.state(c, tp)
	edges := append(offsetplan.ShareEdges(s), 0, c.Partition(tp).Bounds().Start)
	var from kafka.Offset
	for _, r := range j.unread(c, tp) {
		if n := numberOf(r); j.share && n == open {
			from = r.Offset + 1
		} else if n <= last {
			got, edges = append(got, r), append(edges, from, r.Offset+1)
		}
	}
	s = offsetplan.ShareOfEdges(edges)
	if j.share {
		return got, c.SetShare(j.name, tp, s)
	}
	return got, c.Commit(app, j.name, tp, s.Start)
}

// run lets a job take some of its records. Its twin takes none that a lagging target lacks.
func (k *weeks) run(j *weekJob) {
	for _, tp := range j.input.parts() {
		var last, open int
		if all := read(there{j.at}, tp); len(all) > 0 {
			recent := func(n int) int { return numberOf(all[max(len(all)-1-k.dice.IntN(n), 0)]) }
			last, open = recent(3), recent(6)
		}
		got, err := j.finish(j.at, tp, last, open)
		k.must(err)
		twin, err := j.finish(k.stayed, tp, last, open)
		k.must(err)
		s, _ := j.state(j.at, tp)
		k.note("%s gets %v of %s, and is at %v. On the target: %t", j.name, texts(got), tp, offsetplan.ShareEdges(s), j.at != k.kafka)
		if is, was := j.input.numbers(got), j.input.numbers(twin); !slices.Equal(is, was) {
			k.fail("%s gets %v of %s, and its twin %v", j.name, is, tp, was)
		}
	}
}

func (k *weeks) runSome() {
	for _, j := range k.jobs {
		if !k.oneIn(3) {
			k.run(j)
		}
	}
}

// follow is the reader that stays on the target. It looks after each append and each change of ACLs there.
func (k *weeks) follow() {
	for _, t := range k.topics {
		if !t.watched {
			continue
		}
		if !k.to.Allows(app, "READ", "TOPIC", t.name) {
			k.fail("the reader of %s on the target has lost READ", t.name)
		}
		for _, tp := range t.parts() {
			for _, r := range read(there{k.to.Cluster}, tp) {
				if !t.written[stampedText(r)] {
					k.fail("the reader on the target gets %q at offset %d of %s, which nobody wrote", stampedText(r), r.Offset, tp)
				}
			}
		}
	}
}

func lastValues(records []batch.Record) map[string]string {
	values := map[string]string{}
	for _, r := range records {
		values[string(r.Key)] = string(r.Value)
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	return values
}

// compare wants a moved topic and its jobs to be as their twins.
func (k *weeks) compare(t *weekTopic) {
	for _, tp := range t.parts() {
		is, was := read(there{k.to.Cluster}, tp), read(there{k.stayed}, tp)
		if t.isTable && !maps.Equal(lastValues(is), lastValues(was)) || !t.isTable && !slices.Equal(t.numbers(is), t.numbers(was)) {
			k.fail("the target has %v in %s, and the twin %v", texts(is), tp, texts(was))
		}
		for _, j := range k.jobsOf(t) {
			if is, was := t.numbers(j.unread(k.to.Cluster, tp)), t.numbers(j.unread(k.stayed, tp)); !slices.Equal(is, was) {
				k.fail("on the target, %s would get %v of %s, and its twin %v", j.name, is, tp, was)
			}
		}
	}
}

func (k *weeks) jobsOf(t *weekTopic) []*weekJob {
	return slices.DeleteFunc(slices.Clone(k.jobs), func(j *weekJob) bool { return j.input != t })
}
