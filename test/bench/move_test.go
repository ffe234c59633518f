//go:build bench

package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
)

const busyRate = 1000 // batches a second

// guarded is a Kafka whose topics hawser can lock.
var guarded = place{host: here.host, buffers: here.buffers, dialer: here.dialer, more: authorizer + "\nsuper.users=User:ANONYMOUS\n"}

// TestMoveTail looks for the cause of the highest lags. One move runs without each kind of periodic work in turn.
func TestMoveTail(t *testing.T) {
	const usual, noGroups, noChecks = "usual", "no sync of groups", "no periodic checks"
	periods := map[string]map[string]int{
		noGroups: {"consumer.offset.sync.ms": 5000},
		noChecks: {"topic.config.sync.ms": 5000, "acl.sync.ms": 5000, "quota.sync.ms": 5000, "availability.check.ms": 5000, "metadata.max.age.ms": 10_000,
			"check.interval.ms": 60_000, "auto.create.mirror.topics.interval.ms": 5000},
	}
	tr := newTraffic(t)
	tr.grow(t, max(3, shrunk(t, 1000/steadyWidth)))
	s := tr.startMove(t, thisVersion)
	tr.measure(t, s, busyRate, window(t, warmUp), 1)
	sideBySide(t, []string{usual, noGroups, noChecks}, nil, func(t *testing.T, form string) figures {
		flags := fmt.Sprint(" --config consumer.offset.sync.enable=", form != noGroups)
		for without, configs := range periods {
			for name, ms := range configs {
				if without == form {
					ms = 900_000
				}
				flags += fmt.Sprintf(" --config %s=%d", name, ms)
			}
		}
		s.hawser.mustSay(t, "link update move"+flags, "Updated")
		every := map[bool]int{false: 5000, true: 900_000}[form == noChecks]
		s.hawser.mustSay(t, fmt.Sprintf("link update %s --config topic.config.sync.ms=%d,availability.check.ms=%[2]d", targetLink, every), "Updated")
		backoff.Sleep(t.Context(), window(t, steadyWarm))
		return tr.measure(t, s, lightRate, window(t, lightPeriod), 1)[0]
	})
}

// startMove returns when the target has all topics.
func (tr *traffic) startMove(t *testing.T, program string) standby {
	return tr.startMoveTo(t, program, startKafkaAt(t, "target", guarded))
}

func (tr *traffic) startMoveTo(t *testing.T, program string, target *kafkaBroker, flags ...string) standby {
	h := startIn(t, t.TempDir(), binaryOf(t, program), profilesOn)
	began := time.Now()
	h.mustSay(t, moveCommand(tr.source, target, "steady-*")+" "+strings.Join(flags, " "), "Created") // MirrorMaker 2 leaves a topic of its own on the source
	tr.await(t, target.client, "", 0)
	h.awaitPushes(t, targetLink, len(tr.topics), func(p api.Push) bool { return p.KeepsUp })
	fmt.Println("the target keeps up after", time.Since(began).Round(time.Second))
	return standby{address: target.bootstrap, pids: []int{h.pid(), target.pid()}, hawser: h}
}

// TestMoveSize measures what more partitions cost at the same traffic. All programs but the first have 10,000.
func TestMoveSize(t *testing.T) {
	const few = "hawser with 1000 partitions"
	tr := newTraffic(t)
	programs := []string{few, thisVersion, oldVersion, mirrorMaker}
	m := oneByOne(t, programs, []string{usualLag, addedLag, ownCores, ownMemory, kafkaCores}, func(t *testing.T, program string) []figures {
		partitions := 10_000
		if program == few {
			partitions = 1000
		}
		tr.grow(t, max(3, shrunk(t, partitions/steadyWidth)))
		tr.trim(t)
		if program == mirrorMaker {
			s := tr.warmMirrorMaker(t, lightRate) // with so many partitions, it cannot keep up with the usual rate on two CPUs
			s.signal(t, unix.SIGCONT)
			return tr.measure(t, s, lightRate, window(t, lightPeriod), runsEach(t))
		}
		return tr.measure(t, tr.startMove(t, program), lightRate, window(t, lightPeriod), runsEach(t))
	})
	atMost(t, usualLag+", against MirrorMaker 2", m.ratio(usualLag, mirrorMaker), 1)
	atMost(t, ownCores+", against the other binary", m.ratio(ownCores, oldVersion), 1.1)
	atMost(t, ownCores+" at 10,000 partitions, against 1,000", m.ratio(ownCores, few), 3)
	atMost(t, ownMemory, m.of(thisVersion, ownMemory), 1000)
}

// targetLink is the PUSH link that moveCommand creates.
const targetLink = "move-target"

func moveCommand(source, target *kafkaBroker, topics string) string {
	return fmt.Sprintf("link create move --source-bootstrap-server %s --target-bootstrap-server %s --auto-mirror %s --yes", source.bootstrap,
		target.bootstrap, topics)
}
