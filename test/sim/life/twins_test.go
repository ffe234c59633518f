package life

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/test/twins"
)

// twin is a world as package twins uses it. Its applications do not use the ledger.
type twin struct {
	*world
	switches, moved bool
}

func (w *twin) side() side {
	if w.moved {
		return w.here()
	}
	return w.there()
}

// named gives a group one of the kinds of commits.
func (w *twin) named(group string) string { return w.groupName(len(group)) + group }

func (w *twin) Create(topic string)                  { w.do("kafka create %s 1", topic) }
func (w *twin) Delete(topic string)                  { w.do("kafka delete %s", topic) }
func (w *twin) Widen(topic string, partitions int32) { w.do("kafka widen %s %d", topic, partitions) }
func (w *twin) Set(topic, name, value string)        { w.do("kafka set %s %s=%s", topic, name, value) }
func (w *twin) DeleteGroup(group string)             { w.do("kafka delete-group %s", w.named(group)) }
func (w *twin) Pass(d time.Duration)                 { w.do("pass %v", d) }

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
	if offset, has := w.side().Committed(w.named(group))[tp]; has {
		return offset
	}
	return kafka.NoOffset
}

func (w *twin) Commit(group string, tp kafka.TopicPartition, offset kafka.Offset) {
	w.note("commit %s %s %d", tp, group, offset)
	w.must(w.side().Commit(app, w.named(group), tp, offset))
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
	switch {
	case !w.switches:
		return
	case how == twins.Promotion:
		w.do("pass 8s") // a promotion is for the mirror topics that exist
		w.do("hawser mirror promote --pattern .* --link prod --wait")
	default:
		w.do("hawser link failover prod --yes")
	}
	w.moved = true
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
	tier.Search(t, tier.Seeds(t, "HAWSER_TWINS", 12, 2000), func(t *testing.T, seed uint64) {
		script := twins.NewScript(seed)
		var alone twins.Seen
		for _, switches := range []bool{false, true} {
			simulate(t, seed, func(w *world) {
				const year = "offsets.retention.minutes 525600" // the groups must outlast the 8 days
				w.script("stop", "kafka broker-config "+year)
				if switches {
					w.do("start %s", strings.ReplaceAll(year, " ", "="))
				}
				seen := twins.Run(script, &twin{world: w, switches: switches})
				if !switches {
					alone = seen
				} else if problems := twins.Compare(script, alone, seen); len(problems) > 0 {
					w.fail("%s\nTo repeat it: HAWSER_SEED=%d HAWSER_TWINS=1 go test ./test/sim/life -run TestTwins", strings.Join(problems, "\n"), seed)
				}
			})
		}
	})
}
