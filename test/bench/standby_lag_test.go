//go:build bench

package bench

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hawserio/hawser/rest/api"
)

const (
	heavyRate  = 5000 // batches a second
	turnPeriod = 10 * time.Second
)

// TestStandbyLag measures the lag of plain records on a standby, beside MirrorMaker 2. Each program has two Kafkas of its own, and is suspended during
// the turn of the other. So neither has to catch up, and a noisy minute hits both. Its subtests are named distance/partitions/batches a second.
func TestStandbyLag(t *testing.T) {
	var all table
	t.Run("near", func(t *testing.T) {
		copies := lagCopies{}
		for _, partitions := range []int{900, 1000, 1500} {
			t.Run(fmt.Sprint(partitions), func(sub *testing.T) {
				copies.grow(t, partitions, 0)
				for _, rate := range []int{lightRate, busyRate, heavyRate} {
					copies.compare(sub, &all, fmt.Sprintf("%d partitions, %d a second", partitions, rate), rate, 0.5)
				}
			})
		}
	})
	t.Run("far", func(t *testing.T) {
		copies := lagCopies{}
		copies.grow(t, 1000, farAway)
		for _, rate := range []int{lightRate, busyRate} {
			copies.compare(t, &all, fmt.Sprintf("%v away, %d a second", farAway, rate), rate, 1)
		}
	})
	all.conclude(t, all.programs, all.figures)
}

// lagCopy is a copy from one Kafka to another, which is suspended between its turns.
type lagCopy struct {
	*traffic
	standby
	target *kafkaBroker
}

// lagCopies has a copy for each program.
type lagCopies map[string]*lagCopy

// grow gives each copy this many partitions, and warms it up. It starts those that are missing, with a round trip to their target.
func (copies lagCopies) grow(t *testing.T, partitions int, away time.Duration) {
	for _, program := range withVariants([]string{thisVersion, oldVersion, mirrorMaker}) {
		if binaryOf(t, program) == "" {
			continue
		}
		topics, period := max(3, shrunk(t, partitions/steadyWidth)), turnPeriod
		if c := copies[program]; c != nil {
			c.widen(t, topics)
		} else {
			copies[program] = startLagCopy(t, program, topics, away)
			period = warmUp
		}
		c := copies[program]
		c.measure(t, c.standby, busyRate, window(t, period), 1)
		c.signal(t, unix.SIGSTOP)
	}
}

func startLagCopy(t *testing.T, program string, topics int, away time.Duration) *lagCopy {
	c := &lagCopy{traffic: newTrafficAt(t, guarded)}
	c.grow(t, topics)
	var far farKafka
	if away > 0 {
		far = startBehindLine(t, "target", guarded)
		c.target = far.kafkaBroker
	} else {
		c.target = startKafkaAt(t, "target", guarded)
	}
	if program == mirrorMaker {
		c.standby = c.startMirrorMaker(t, c.target, quickMirrorMaker...)
	} else {
		c.standby = c.startMoveTo(t, program, c.target, "--protect")
	}
	if away > 0 {
		far.line.Set(away, lineWindow)
		c.options = append(c.options, far.near)
		c.delay = away / 2
	}
	return c
}

// quickMirrorMaker has the settings for its lowest lag. By default, its producers linger, and have only one request under way.
var quickMirrorMaker = []string{"dst.producer.linger.ms=0", "producer.override.linger.ms=0", "dst.producer.enable.idempotence=true",
	"dst.producer.max.in.flight.requests.per.connection=5", "refresh.topics.interval.seconds=30"}

// widen wakes the copy, and returns when its target has this many topics.
func (c *lagCopy) widen(t *testing.T, topics int) {
	c.grow(t, topics)
	c.signal(t, unix.SIGCONT)
	c.await(t, c.target.client, c.prefix, 0)
	if c.hawser != nil {
		c.hawser.awaitPushes(t, targetLink, topics, func(p api.Push) bool { return p.KeepsUp })
	}
}

// compare adds a row to a table. medianGoal is the most that hawser's median may be, as a multiple of MirrorMaker's.
func (copies lagCopies) compare(t *testing.T, all *table, row string, rate int, medianGoal float64) {
	t.Run(fmt.Sprint(rate), func(t *testing.T) {
		m := sideBySide(t, []string{thisVersion, oldVersion, mirrorMaker}, nil, func(t *testing.T, program string) figures {
			c := copies[program]
			c.signal(t, unix.SIGCONT)
			defer c.signal(t, unix.SIGSTOP)
			return c.measure(t, c.standby, rate, window(t, turnPeriod), 1)[0]
		})
		for _, column := range [][2]string{{usualLag, "p50 ms"}, {addedLag, "p99 ms"}, {ownCores, "cores"}} {
			for _, program := range []string{thisVersion, mirrorMaker} {
				for _, value := range m.values[[2]string{program, column[0]}] {
					var f figures
					f.add(program+", "+column[1], value)
					all.add(row, f)
				}
			}
		}
		cpuGoal := 0.5
		if rate == lightRate {
			cpuGoal = 1
		}
		atMost(t, usualLag+", against MirrorMaker 2", m.ratio(usualLag, mirrorMaker), medianGoal)
		atMost(t, addedLag+", against MirrorMaker 2", m.ratio(addedLag, mirrorMaker), 1)
		atMost(t, ownCores+", against MirrorMaker 2", m.ratio(ownCores, mirrorMaker), cpuGoal)
	})
}
