package life

import (
	"fmt"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher/stubtest"
)

// groupKinds has a group for each kind of commit: without a leader epoch, with the right one, and with a fixed one.
var groupKinds = []string{"plain", "java", "zero"}

// groupName gives the n-th group of a life one of the kinds.
func (w *world) groupName(n int) string {
	return fmt.Sprint(groupKinds[(w.seed/8+uint64(n))%uint64(len(groupKinds))], n)
}

const createMigration = "hawser link create prod --source-bootstrap-server KAFKA --config-file testdata/admin.properties --purpose migration " +
	"--auto-mirror * --config failover.offset.gap=100,protection.enable=false"

// positionLife loses up to two log ends, and then switches. Each group has a twin that stays on Kafka (rule H3).
type positionLife struct {
	*world
	tp     kafka.TopicPartition
	age    string // of the records, by the clock of their producer
	hidden bool
	losses int
	// unseen says that hawser had none of the records of some loss, and sudden that new ones followed a commit at once.
	unseen, sudden bool
	committed      time.Time
	away           string // the line that brings hawser back
}

// positionCounts adds up the groups of all lives.
type positionCounts struct{ all, afterLoss, repeat, excepted atomic.Int64 }

func TestPositions(t *testing.T) {
	t.Parallel()
	var n positionCounts
	t.Cleanup(func() {
		t.Logf("%d groups, %d of them after a loss: %d repeat records, and %d skip some without evidence of it", n.all.Load(), n.afterLoss.Load(),
			n.repeat.Load(), n.excepted.Load())
	})
	tier.Search(t, tier.Seeds(t, "HAWSER_POSITIONS", 30, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_POSITIONS=1 go test ./test/sim/life -run TestPositions", seed)
		simulate(t, seed, func(w *world) {
			l := &positionLife{world: w, tp: onlyPartition("t"), age: pick(w, "0s", "0s", "0s", "2h", "-10m"), hidden: w.chance(4)}
			l.begin()
			l.live(pick(w, 0, 1, 1, 2))
			l.judge(l.leave(), &n)
		})
	})
}

func (l *positionLife) begin() {
	l.script("kafka create t 1", "kafka create u 1", "kafka write t a=# b=#", "kafka commit u other 0")
	if l.hidden {
		l.do("kafka hide-logs")
	}
	if l.chance(2) {
		l.do("protect --config failover.offset.gap=100")
		return
	}
	l.script(createMigration, "pass 2s")
}

func (l *positionLife) live(losses int) {
	steps := 12 + l.random.IntN(16)
	lost := l.random.Perm(steps)[:losses]
	for step := range steps {
		switch n := l.random.IntN(16); {
		case slices.Contains(lost, step):
			l.lose()
		case n < 5:
			l.do("kafka write t a=# --batches=%d --age=%s", 1+l.random.IntN(3), l.age)
		case n < 11:
			l.consume()
		case n < 13:
			l.do("pass %s", pick(l.world, "1s", "3s", "6s"))
		case n < 14:
			l.do("kafka elect t %d", 1+l.random.IntN(2))
		default:
			l.interrupt()
		}
	}
}

func (l *positionLife) consume() {
	for _, group := range groupKinds {
		if !l.chance(3) {
			l.do("kafka consume t %s %d", group, pick(l.world, 1, 2, 9, 9))
		}
	}
	l.committed = time.Now()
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
	cut, pause := max(end-1-kafka.Offset(l.random.IntN(5)), 1), pick(l.world, "0s", "4s", "4s", "12s")
	if cut >= end {
		return
	}
	lost := texts(slices.DeleteFunc(read(l.there(), l.tp), func(r batch.Record) bool { return r.Offset < cut }))
	mirrored := l.onHawser("t", kafka.ReadUncommitted)
	l.unseen = l.unseen || !mirrored[lost[0]]
	l.losses++
	l.script(fmt.Sprint("kafka lose t ", cut), "pass "+pause)
	l.sudden = l.sudden || time.Since(l.committed) < 3*time.Second
}

// leave returns the plan of the switch.
func (l *positionLife) leave() string {
	if l.away != "" {
		l.do("%s", l.away)
	}
	l.script("pass 12s", "kafka write t z=# --age="+l.age, "kafka write u z=# --in=x", "commit x", "pass 7s")
	switch l.random.IntN(3) {
	case 0:
		return l.do("hawser mirror promote t --link prod --wait")
	case 1:
		return l.do("hawser link failover prod --yes")
	}
	l.do("network down")
	return l.do("%s", emergency)
}

// toRead returns the records that a group would get next on a side.
func (l *positionLife) toRead(s side, group string) []string {
	from := s.position(group, l.tp)
	return texts(slices.DeleteFunc(read(s, l.tp), func(r batch.Record) bool { return r.Offset < from }))
}

func (l *positionLife) judge(plan string, n *positionCounts) {
	for _, group := range groupKinds {
		there, here := l.toRead(l.there(), group), l.toRead(l.here(), group)
		differs := func(a, b []string, read bool) bool {
			return slices.ContainsFunc(a, func(text string) bool {
				return !slices.Contains(b, text) && (l.byText[text].readers[group] != nil) == read
			})
		}
		names := func(warning string) bool {
			return regexp.MustCompile(warning + `.*\b` + group + `\b`).MatchString(plan)
		}
		skips, repeats := differs(there, here, false), differs(here, there, true)
		blind := l.unseen && (l.hidden || l.age != "0s" || l.sudden)
		switch {
		case l.losses == 0 && !slices.Equal(there, here), skips && !blind:
			l.fail("group %s gets %v on Kafka, and %v here", group, there, here)
		case skips && !names("commits with an old leader epoch"), repeats && !names("can get some twice"):
			l.fail("group %s gets %v on Kafka, and %v here, and the plan does not name it", group, there, here)
		case skips:
			n.excepted.Add(1)
		case repeats:
			n.repeat.Add(1)
		}
		n.all.Add(1)
		n.afterLoss.Add(int64(min(l.losses, 1)))
	}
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
