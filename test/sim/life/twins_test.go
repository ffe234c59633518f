package life

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/twins"
)

// twin is a world as package twins uses it. Its applications do not use the ledger.
type twin struct {
	*world
	switches, moved, hasLost bool
	counts                   *positionCounts
	shown                    string                        // by the switch
	foundLate                map[kafka.TopicPartition]bool // hawser has found a loss during the switch
}

var _ twins.Mishaps = &twin{}

func (w *twin) side() side {
	if w.moved {
		return w.here()
	}
	return w.there()
}

// named gives a group one of the kinds of commits.
func (w *twin) named(group string) string { return w.groupName(len(group)) + group }

func (w *twin) Create(topic string)                  { w.do("kafka create %s 1", topic) }
func (w *twin) HideLogs()                            { w.do("kafka hide-logs") }
func (w *twin) Widen(topic string, partitions int32) { w.do("kafka widen %s %d", topic, partitions) }
func (w *twin) Set(topic, name, value string)        { w.do("kafka set %s %s=%s", topic, name, value) }
func (w *twin) DeleteGroup(group string)             { w.do("kafka delete-group %s", w.named(group)) }
func (w *twin) Pass(d time.Duration)                 { w.do("pass %v", d) }

func (w *twin) Delete(topic string) {
	w.do("kafka delete %s", topic)
	if w.shown == "" { // afterwards, the judge needs them
		maps.DeleteFunc(w.lostEnds, func(tp kafka.TopicPartition, _ *lostEnds) bool { return tp.Topic == topic })
	}
}

func (w *twin) Lose(tp kafka.TopicPartition, from kafka.Offset, pause time.Duration) {
	w.hasLost = true
	w.loseEnd(tp, from, pause)
}

func (w *twin) Purge(tp kafka.TopicPartition, below kafka.Offset) {
	if below > w.kafka.Partition(tp).Bounds().Start {
		w.do("kafka trim %s/%d %d", tp.Topic, tp.Partition, below)
	}
}

func (w *twin) Write(tp kafka.TopicPartition, r twins.Record) kafka.Offset {
	record := batch.Record{Timestamp: time.Now().Add(-r.Age).UnixMilli(), Key: []byte(r.Key)}
	if !r.Tombstone {
		record.Value = fmt.Appendf(nil, "%-*d", r.Bytes, r.Number)
	}
	offset, err := w.side().Write(app, tp, record)
	w.note("write %s %+v: offset %d, %v", tp, r, offset, err)
	if err != nil {
		return kafka.NoOffset
	}
	return offset
}

func (w *twin) Read(tp kafka.TopicPartition) (offsets []kafka.Offset) {
	l, err := w.side().log(tp)
	w.must(err)
	for _, r := range l.records(kafka.ReadCommitted) {
		offsets = append(offsets, r.Offset)
	}
	return offsets
}

func (w *twin) Committed(group string, tp kafka.TopicPartition) kafka.Offset {
	return w.side().position(w.named(group), tp)
}

func (w *twin) Commit(group string, tp kafka.TopicPartition, offset kafka.Offset) {
	w.note("commit %s %s %d", tp, group, offset)
	w.must(w.side().Commit(app, w.named(group), tp, offset))
	w.lostEndsOf(tp).committed = time.Now()
	if !w.moved && offset%3 == 0 { // so the epochs of the commits get old
		w.do("kafka elect %s/%d %d", tp.Topic, tp.Partition, 1+offset%2)
	}
}

func (w *twin) Protect() {
	if w.switches {
		w.do("protect")
	}
}

func (w *twin) Leave(how twins.Switch) {
	if !w.switches {
		return
	}
	command := "hawser link failover prod --yes"
	if how == twins.Promotion {
		w.do("pass 8s") // a promotion is for the mirror topics that exist
		command = "hawser mirror promote --pattern .* --link prod --wait"
	}
	beganMs := time.Now().UnixMilli()
	w.plans = ""
	w.shown, w.moved = w.do("%s", command), true
	if how == twins.Promotion {
		w.plans, _, _ = strings.Cut(w.shown, "stopped, these groups went back") // the result follows
	}
	img := w.image()
	for tp := range w.lostEnds {
		if parts := img.Partitions[img.TopicIDs[tp.Topic]]; parts != nil && int(tp.Partition) < len(parts.List) {
			w.foundLate[tp] = slices.ContainsFunc(parts.List[tp.Partition].Cuts, func(cut meta.Cut) bool { return cut.AtMs > beganMs })
		}
	}
	if w.hidesLogs || w.hasLost { // then nothing proves that a group was deleted (rule G8), and the operator knows better
		for _, command := range slices.Compact(slices.Sorted(slices.Values(removalCommand.FindAllString(w.shown, -1)))) {
			w.do("%s", confirmed(command))
			w.counts.deletions.Add(1)
		}
	}
}

var removalCommand = regexp.MustCompile(`hawser group delete-offsets \w+( --topic '?\w+:[\d,]*\d)+`)

func (w *twin) judge(script twins.Script, alone, switched twins.Seen) {
	problems, readings := twins.Compare(script, alone, switched)
	if len(problems) > 0 {
		w.fail("%s", strings.Join(problems, "\n"))
	}
	named := func(numbers []int) (list []string) {
		for _, number := range numbers {
			list = append(list, fmt.Sprint("#", number))
		}
		return list
	}
	for reader, r := range readings {
		var result string
		if w.foundLate[reader.TopicPartition] {
			result = w.shown
		}
		w.judgeReading(reading{group: w.named(reader.Group), tp: reader.TopicPartition, there: named(r.Alone), here: named(r.Switched),
			skipped: named(r.Skipped), repeated: named(r.Repeated), result: result}, w.plans, w.counts)
	}
}

func (w *twin) ComeBack() {
	if w.switches {
		w.do("hawser link failback prod --yes")
	}
	w.moved = false
}

func (w *twin) SkipDays() {
	if w.switches {
		w.script("skip 192h", "pass 21s")
		return
	}
	time.Sleep(192 * time.Hour)
	w.do("pass 6s")
}

func TestTwins(t *testing.T) {
	t.Parallel()
	n := countPositions(t)
	tier.Search(t, tier.Seeds(t, "HAWSER_TWINS", 12, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_TWINS=1 go test ./test/sim/life -run 'TestTwins$'", seed)
		script := twins.NewScript(seed)
		var alone twins.Seen
		for _, switches := range []bool{false, true} {
			simulate(t, seed, func(w *world) {
				const year = "offsets.retention.minutes 525600" // the groups must outlast the 8 days
				w.script("stop", "kafka broker-config "+year)
				if switches {
					w.do("start %s", strings.ReplaceAll(year, " ", "="))
				}
				one := &twin{world: w, switches: switches, counts: n, foundLate: map[kafka.TopicPartition]bool{}}
				seen := twins.Run(script, one)
				if switches {
					one.judge(script, alone, seen)
				} else {
					alone = seen
				}
			})
		}
	})
}
