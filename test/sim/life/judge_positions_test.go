package life

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/stored"
)

// Rule H3: a group skips no record on hawser that it would get on Kafka. In doubt, it repeats records, and the plan names it. Without a loss, its
// position is exact, unless it always commits epoch 0.

// lostEnds is what the applications know of the log ends that a partition has lost.
type lostEnds struct {
	count  int
	lowest kafka.Offset // of the lost records
	// unseen says that hawser had none of the records of some loss, and sudden that new ones could follow a commit at once.
	unseen, sudden bool
	committed      time.Time               // when a group last did so
	beyond         map[string]kafka.Offset // where the losses have left each group on Kafka
	rewound        map[string]kafka.Offset // from where a repair has moved a group back, and has said so
	offered        map[string][]string     // what each group had still to get here after the last failover
}

func (w *world) lostEndsOf(tp kafka.TopicPartition) *lostEnds {
	if w.lostEnds[tp] == nil {
		w.lostEnds[tp] = &lostEnds{beyond: map[string]kafka.Offset{}, rewound: map[string]kafka.Offset{}, offered: map[string][]string{}}
	}
	return w.lostEnds[tp]
}

// loseEnd lets Kafka lose the records from an offset on. Nothing is written for the pause after that.
func (w *world) loseEnd(tp kafka.TopicPartition, cut kafka.Offset, pause time.Duration) {
	l, lost := w.lostEndsOf(tp), recordsFrom(w.there(), tp, cut)
	mirrored := len(lost) > 0 && w.hawser.process != nil && slices.ContainsFunc(read(w.here(), tp), func(r batch.Record) bool {
		return r.Offset == lost[0].Offset && r.Timestamp == lost[0].Timestamp && textOf(r) == textOf(lost[0])
	})
	l.unseen = l.unseen || !mirrored
	if l.count == 0 || cut < l.lowest {
		l.lowest = cut
	}
	l.count++
	w.script(fmt.Sprintf("kafka lose %s %d", placeOf(tp), cut), fmt.Sprint("pass ", pause))
	l.sudden = l.sudden || time.Since(l.committed) < 3*time.Second
	for group := range w.groups {
		l.beyond[group] = w.there().position(group, tp)
	}
}

// skippersOf returns the groups that a loss has left beyond a new record. Kafka alone does not give it to them either.
func (w *world) skippersOf(tp kafka.TopicPartition, offset kafka.Offset) map[string]bool {
	groups := map[string]bool{}
	for group, at := range w.lostEndsOf(tp).beyond {
		groups[group] = offset < at && w.there().position(group, tp) == at
	}
	return groups
}

// maySkip excuses what a group would skip on Kafka alone. If hawser has seen the loss, a failback that writes must not take away what the failover
// has given back to the group.
func (w *world) maySkip(group string, e *entry) bool {
	p, l := w.push(e.tp.Topic), w.lostEndsOf(e.tp)
	corrects := p != nil && stored.MethodOf(p).Writes() && !l.unseen
	return e.skippers[group] && (!corrects || !slices.Contains(l.offered[group], e.text))
}

var rewindLine = regexp.MustCompile(`Rewind +group (\w+) on (\w+)-(\d+), from offset (\d+) to (\d+)`)

// noteRewinds reads what a repair has shown. Only a loss excuses them, and only as far back as it goes.
func (w *world) noteRewinds(shown string) {
	for _, found := range rewindLine.FindAllStringSubmatch(shown, -1) {
		l := w.lostEndsOf(w.partition(found[2] + "/" + found[3]))
		if l.count > 0 && kafka.Offset(w.number(found, 5)) >= l.lowest {
			l.rewound[found[1]] = kafka.Offset(w.number(found, 4))
		}
	}
}

func recordsFrom(s side, tp kafka.TopicPartition, from kafka.Offset) []batch.Record {
	return slices.DeleteFunc(read(s, tp), func(r batch.Record) bool { return r.Offset < from })
}

// toRead returns the records that a group would get next on a side.
func toRead(s side, group string, tp kafka.TopicPartition) []string {
	return texts(recordsFrom(s, tp, s.position(group, tp)))
}

// reading is what a group gets of a partition after a switch.
type reading struct {
	group             string
	tp                kafka.TopicPartition
	there, here       []string
	skipped, repeated []string
	mayLag            bool // the switch could not wait for the last commits
	// tooLate has the records that the group has committed on the fenced Kafka after the last sync. It may get them again.
	tooLate []string
	// result is what the switch has said at its end. It counts only if hawser has found the loss after the plan.
	result string
}

// newReading has a record as skipped only if its group has never had it.
func (w *world) newReading(group string, tp kafka.TopicPartition, there, here []string) reading {
	only := func(a, b []string, read bool) []string {
		return slices.DeleteFunc(slices.Clone(a), func(text string) bool {
			return slices.Contains(b, text) || (w.byText[text].readers[group] != nil) != read
		})
	}
	return reading{group: group, tp: tp, there: there, here: here, skipped: only(there, here, false), repeated: only(here, there, true)}
}

// positionCounts adds up the readings of a search.
type positionCounts struct{ all, afterLoss, repeat, late, deletions atomic.Int64 }

func countPositions(t *testing.T) *positionCounts {
	n := &positionCounts{}
	t.Cleanup(func() {
		t.Logf("%d positions, %d of them after a loss: %d repeat records, and %d more are named only by the result. "+
			"%d deletions need a command", n.all.Load(), n.afterLoss.Load(), n.repeat.Load(), n.late.Load(), n.deletions.Load())
	})
	return n
}

// judgeReading applies the rule. plan is what the switch has shown.
func (w *world) judgeReading(r reading, plan string, n *positionCounts) {
	names := func(text, warning string) bool {
		return regexp.MustCompile(warning + `.*\b` + r.group + `\b`).MatchString(text)
	}
	l := w.lostEndsOf(r.tp)
	skips, repeats := len(r.skipped) > 0, len(r.repeated) > 0
	unnamed := repeats && !names(plan, "can get some twice")
	due := slices.DeleteFunc(slices.Clone(r.here), func(text string) bool { return slices.Contains(r.tooLate, text) })
	mayGoBack := strings.HasPrefix(r.group, "zero") && repeats
	inexact := l.count == 0 && !r.mayLag && !mayGoBack && !slices.Equal(r.there, due)
	switch {
	case inexact, skips:
		w.fail("group %s gets %v of %s on Kafka, and %v here", r.group, r.there, r.tp, r.here)
	case unnamed && names(r.result, "could get some twice"):
		n.late.Add(1)
	case unnamed:
		w.fail("group %s gets %v of %s on Kafka, and %v here, and the plan does not name it", r.group, r.there, r.tp, r.here)
	case repeats:
		n.repeat.Add(1)
	}
	n.all.Add(1)
	n.afterLoss.Add(int64(min(l.count, 1)))
}
