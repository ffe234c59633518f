package life

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/test/stubtest"
)

// groupKinds has a group for each kind of commit: without a leader epoch, with the right one, and with a fixed one.
var groupKinds = []string{"plain", "java", "zero"}

// groupName gives the n-th group of a life one of the kinds.
func (w *world) groupName(n int) string {
	return fmt.Sprint(groupKinds[(w.seed/8+uint64(n))%uint64(len(groupKinds))], n)
}

const createMigration = "hawser link create prod --source-bootstrap-server KAFKA --config-file testdata/admin.properties --purpose migration " +
	"--auto-mirror * --config failover.offset.gap=100,protection.enable=false"

// positionLife loses up to two log ends of a partition, while a group of each kind reads it.
type positionLife struct {
	*world
	tp      kafka.TopicPartition
	readers []string
	floor   kafka.Offset // no loss goes below it
	away    string       // the line that brings hawser back
}

// pickEvidence gives some lives a producer with a wrong clock, and hides the logs of some.
func (w *world) pickEvidence() {
	w.age = pick(w, 0, 0, 0, 2*time.Hour, -10*time.Minute)
	if w.chance(4) {
		w.do("kafka hide-logs")
	}
}

// Each group has a twin that stays on Kafka.
func TestPositions(t *testing.T) {
	t.Parallel()
	n := countPositions(t)
	tier.Search(t, tier.Seeds(t, "HAWSER_POSITIONS", 30, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_POSITIONS=1 go test ./test/sim/life -run TestPositions", seed)
		simulate(t, seed, func(w *world) {
			l := &positionLife{world: w, tp: onlyPartition("t"), readers: groupKinds, floor: 1}
			l.begin()
			l.live(12+w.random.IntN(16), pick(w, 0, 1, 1, 2))
			plan := l.leave()
			for _, group := range groupKinds {
				w.judgeReading(w.newReading(group, l.tp, toRead(w.there(), group, l.tp), toRead(w.here(), group, l.tp)), plan, n)
			}
		})
	})
}

func (l *positionLife) begin() {
	l.script("kafka create t 1", "kafka create u 1", "kafka write t a=# b=#", "kafka commit u other 0")
	l.pickEvidence()
	if l.chance(2) {
		l.do("protect --config failover.offset.gap=100")
		return
	}
	l.script(createMigration, "pass 2s")
}

// live ends when hawser has caught up.
func (l *positionLife) live(steps, losses int) {
	lost := l.random.Perm(steps)[:losses]
	for step := range steps {
		switch n := l.random.IntN(16); {
		case slices.Contains(lost, step):
			l.lose()
		case n < 5:
			l.produce(1 + l.random.IntN(3))
		case n < 11:
			l.consume()
		case n < 13:
			l.do("pass %s", pick(l.world, "1s", "3s", "6s"))
		case n < 14:
			l.do("kafka elect %s %d", placeOf(l.tp), 1+l.random.IntN(2))
		default:
			l.interrupt()
		}
	}
	if l.away != "" {
		l.do("%s", l.away)
	}
	l.do("pass 12s")
	l.produce(1)
}

func (l *positionLife) produce(batches int) {
	l.do("kafka write %s a=# --batches=%d --age=%s", placeOf(l.tp), batches, l.age)
}

func (l *positionLife) consume() {
	for _, group := range l.readers {
		if !l.chance(3) {
			l.do("kafka consume %s %s %d", placeOf(l.tp), group, pick(l.world, 1, 2, 9, 9))
		}
	}
}

// interrupt takes hawser away, or brings it back.
func (l *positionLife) interrupt() {
	lines := pick(l.world, [2]string{"network down", "network up"}, [2]string{"stop", "start"})
	if l.away != "" {
		lines = [2]string{l.away, ""}
	}
	l.do("%s", lines[0])
	l.away = lines[1]
}

func (l *positionLife) lose() {
	end := l.kafka.Partition(l.tp).Bounds().End
	cut, pause := max(end-1-kafka.Offset(l.random.IntN(5)), l.floor), pick(l.world, 0, 4*time.Second, 4*time.Second, 12*time.Second)
	if cut < end {
		l.loseEnd(l.tp, cut, pause)
	}
}

// leave returns the plan of the switch.
func (l *positionLife) leave() string {
	l.script("kafka write u z=# --in=x", "commit x", "pass 7s")
	switch l.random.IntN(3) {
	case 0:
		return l.do("hawser mirror promote t --link prod --wait")
	case 1:
		return l.do("hawser link failover prod --yes")
	}
	l.do("network down")
	return l.do("%s", emergency)
}

func TestWithoutALossOnlyAFixedEpochCostsOneReading(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		var asked atomic.Int64 // each reading begins with the bounds of the log
		w.watch(func() {
			w.onResponse = append(w.onResponse, func(_ stubtest.Request, resp kmsg.Response) {
				if list, is := resp.(*kmsg.ListOffsetsResponse); is && len(list.Topics) > 0 && list.Topics[0].Topic == kafka.ConsumerOffsetsTopic {
					asked.Add(1)
				}
			})
		})
		w.script("kafka create t 1", "kafka write t a=#", "kafka consume t java 9", createMigration, "pass 10s")
		work := func(groups ...string) int64 {
			before := asked.Load()
			for range 4 {
				w.script("kafka elect t 1", "kafka write t a=#", "pass 2s")
				for _, group := range groups {
					w.do("kafka consume t %s 9", group)
				}
				w.do("pass 2s")
			}
			return asked.Load() - before
		}
		if exact, first, later := work("java", "plain"), work("zero"), work("zero"); exact != 0 || first == 0 || later != 0 {
			t.Errorf("requests for the offsets log: %d without a fixed epoch, then %d and %d with one", exact, first, later)
		}
	})
}

func TestACommitIsDatedInALongOffsetsLog(t *testing.T) {
	tier.Long(t, "it commits 150,000 offsets")
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.script("kafka create t 1", "kafka create u 1", "kafka write t a=1 b=1", createMigration, "pass 5s", "stop",
			"kafka write t c=1 d=1", "kafka consume t java 9", "kafka lose t 2", "pass 5s", "kafka write t n=1 n=2 n=3", "pass 1s")
		for range 150_000 {
			w.must(w.kafka.Commit(app, "java", onlyPartition("u"), 0))
		}
		w.script("start", "pass 20s", "hawser mirror promote t --link prod --wait")
		w.shows("here consume t java 9", "[n=1 n=2 n=3]")
	})
}
