//go:build bench

package bench

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"github.com/hawserio/hawser/internal/backoff"
)

// The programs that Steady compares. They are the names of subtests, so a pattern can select them.
const (
	noCopy      = "nothing"
	thisVersion = "hawser"
	oldVersion  = "beside"
	inBucket    = "bucket"
	mirrorMaker = "mm2"
)

// The figures that have goals.
const (
	writesEach = "device writes a batch"
	cpuEach    = "CPU µs a batch"
	memory     = "peak MB"
	kafkaCores = "cores of the source"
	addedLag   = "added lag p99 ms"
)

// medians has the figures of each program.
type medians map[string]map[string]float64

// of returns NaN for a figure that was not measured.
func (m medians) of(program, figure string) float64 {
	if value, is := m[program][figure]; is {
		return value
	}
	return math.NaN()
}

func (m medians) ratio(figure, to string) float64 {
	return m.of(thisVersion, figure) / m.of(to, figure)
}

// sideBySide measures the programs in turn, and prints the medians.
func sideBySide(t *testing.T, programs []string, measure func(t *testing.T, program string) figures) medians {
	turns := map[string][]figures{}
	for run := range envInt(t, "HAWSER_BENCH_RUNS", 3) {
		for i := range programs {
			if program := programs[(run+i)%len(programs)]; binaryOf(t, program) != "" {
				t.Run(program, func(t *testing.T) { turns[program] = append(turns[program], measure(t, program)) })
			}
		}
	}
	m := medians{}
	for _, program := range programs {
		if len(turns[program]) == 0 {
			continue
		}
		m[program] = map[string]float64{}
		var words []string
		for i, name := range turns[program][0].names {
			m[program][name] = middle(turns[program], i)
			words = append(words, fmt.Sprintf("%s %.4g", name, m[program][name]))
		}
		fmt.Printf("%s | %s | %s | load %.1f\n", t.Name(), program, strings.Join(words, ", "), load())
	}
	return m
}

func binaryOf(t *testing.T, program string) string {
	if program == oldVersion {
		return os.Getenv("HAWSER_BENCH_BESIDE")
	}
	return hawserBinary(t)
}

func atMost(t *testing.T, what string, value, goal float64) {
	t.Helper()
	switch {
	case math.IsNaN(value) || math.IsNaN(goal):
		fmt.Printf("goal | %s | not measured\n", what)
	case value > goal:
		t.Errorf("goal | %s | %.3g misses %.3g", what, value, goal)
	default:
		fmt.Printf("goal | %s | %.3g meets %.3g\n", what, value, goal)
	}
}

// shrunk divides a size of Steady, to try the benchmark itself.
func shrunk(t *testing.T, n int) int { return max(1, n/envInt(t, "HAWSER_STEADY_SHRINK", 1)) }

// TestSteadyLink measures a protecting link under the traffic that a standby has for most of its life.
func TestSteadyLink(t *testing.T) {
	measure := func(partitions, rate int, counted bool) (m medians) {
		t.Run(fmt.Sprintf("%dx%d", partitions, rate), func(t *testing.T) {
			tr := newTraffic(t, max(3, shrunk(t, partitions/steadyWidth))*steadyWidth)
			tr.rate = shrunk(t, rate)
			m = sideBySide(t, []string{noCopy, thisVersion, oldVersion, inBucket, mirrorMaker}, func(t *testing.T, program string) figures {
				tr.trim(t)
				return tr.measure(t, tr.startCopy(t, program, counted))
			})
		})
		return m
	}
	few := measure(300, 2000, true)
	lag := measure(1000, 2000, false) // a loop device would add to the lag
	usual := measure(3000, 2000, true)
	quiet := measure(3000, 100, true)
	many := measure(10000, 2000, true)
	atMost(t, writesEach, usual.of(thisVersion, writesEach), 0.3)
	atMost(t, "CPU, against the other binary", usual.ratio(cpuEach, oldVersion), 0.5)
	atMost(t, "CPU, against MirrorMaker 2 with its target", usual.ratio(cpuEach, mirrorMaker), 1.0/8)
	atMost(t, "CPU at 10,000 partitions, against 300", many.of(thisVersion, cpuEach)/few.of(thisVersion, cpuEach), 1.3)
	atMost(t, "memory at 10,000 partitions, against the other binary", many.ratio(memory, oldVersion), 1)
	for what, m := range map[string]medians{"2,000": usual, "100": quiet} {
		alone := m.of(noCopy, kafkaCores)
		atMost(t, "added cores of the source at "+what+" batches a second", m.of(thisVersion, kafkaCores)-alone, m.of(mirrorMaker, kafkaCores)-alone)
	}
	atMost(t, addedLag, lag.of(thisVersion, addedLag), 20)
	atMost(t, addedLag+", with the other binary as the goal", lag.of(thisVersion, addedLag), lag.of(oldVersion, addedLag))
}

// standby is a running copy of the source. Without a copy, it is the source itself.
type standby struct {
	address string
	prefix  string // of its topics
	skipped int64  // offsets of the source that it does not have
	pids    []int
	volume  *volume // nil if its writes are not counted
	hawser  *hawser
}

func (tr *traffic) startCopy(t *testing.T, program string, counted bool) standby {
	var s standby
	dir, settings := t.TempDir(), []string{profilesOn, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
	switch {
	case program == noCopy:
		return standby{address: tr.source.bootstrap}
	case program == mirrorMaker:
		target := startKafka(t, "target")
		tr.createTopics(t, target.client, "src.")
		// With batches of 1 MiB, its memory would hold only 128 partitions.
		mm := startMirrorMaker(t, "src", tr.source, target, "steady-.*", "5", "dst.producer.batch.size=32768", "producer.override.batch.size=32768")
		return standby{address: target.bootstrap, prefix: "src.", skipped: tr.records.Load(), pids: []int{mm.pid(), target.pid()}}
	case program == inBucket:
		settings = append(settings, startCloud(t, 1).settings(250)...)
	case counted && os.Geteuid() == 0:
		s.volume = mountVolume(t, dir)
	}
	s.hawser = startIn(t, dir, binaryOf(t, program), settings...)
	s.address = s.hawser.kafka
	s.pids = []int{s.hawser.pid()}
	url, _, _ := strings.Cut(s.hawser.cluster, "/kafka/")
	mustRun(t, binaryOf(t, program), "link", "create", "prod", "--protect", "--source-bootstrap-server", tr.source.bootstrap, "--url", url)
	return s
}

// measure warms the copy up for as long as it then measures it.
func (tr *traffic) measure(t *testing.T, s standby) figures {
	period := time.Duration(envInt(t, "HAWSER_BENCH_SECONDS", 60)) * time.Second
	producer, reader := tr.producer(t), client(t, s.address)
	tr.touchAll(t, producer)
	tr.await(t, reader, s.prefix, tr.records.Load()-s.skipped)
	began := time.Now().Add(period - lagWarm) // ages leaves out the records before lagWarm
	ctx, stop := context.WithCancel(t.Context())
	var running, consuming sync.WaitGroup
	t.Cleanup(consuming.Wait)
	defer running.Wait()
	defer stop()
	follow := func(address, prefix string) *ages {
		a, c := &ages{}, client(t, address, kgo.ConsumeTopics(prefix+tr.topics[0]))
		consuming.Go(func() { a.follow(t.Context(), c, began) })
		return a
	}
	atSource := follow(tr.source.bootstrap, "")
	atCopy := atSource
	if s.pids != nil {
		atCopy = follow(s.address, s.prefix)
	}
	running.Go(func() { tr.run(ctx, t, producer, began) })
	backoff.Sleep(ctx, period)
	if s.hawser != nil {
		defer s.hawser.profileAfter(t, 0, strings.ReplaceAll(t.Name(), "/", "-"))()
	}
	f := tr.costs(t, s, period)
	stop()
	running.Wait()
	tr.await(t, reader, s.prefix, tr.records.Load()-s.skipped)
	if s.pids != nil {
		f.add("added lag p50 ms", ms(atCopy.quantile(0.5)-atSource.quantile(0.5)))
		f.add(addedLag, ms(atCopy.quantile(0.99)-atSource.quantile(0.99)))
	}
	return f
}

// costs watches the running traffic.
func (tr *traffic) costs(t *testing.T, s standby, period time.Duration) (f figures) {
	batches, bytes := tr.batches.Load(), tr.bytes.Load()
	cpu, sourceCPU := cpuSeconds(t, s.pids...), cpuSeconds(t, tr.source.pid())
	requests, written := s.volume.written(t)
	backoff.Sleep(t.Context(), period)
	n := float64(tr.batches.Load() - batches)
	f.add("batches a second", n/period.Seconds())
	f.add(kafkaCores, (cpuSeconds(t, tr.source.pid())-sourceCPU)/period.Seconds())
	if s.pids == nil {
		return f
	}
	f.add(cpuEach, (cpuSeconds(t, s.pids...)-cpu)*1e6/n)
	var peak float64
	for _, pid := range s.pids {
		peak += peakMB(t, pid)
	}
	f.add(memory, peak)
	if s.volume != nil {
		requestsNow, writtenNow := s.volume.written(t)
		f.add(writesEach, (requestsNow-requests)/n)
		f.add("device bytes a byte", (writtenNow-written)/float64(tr.bytes.Load()-bytes))
	}
	return f
}

// volume is a block device with ext4 for one broker, so that the kernel counts what a cloud volume would get.
type volume struct{ stat string }

func mountVolume(t *testing.T, dir string) *volume {
	image := filepath.Join(t.TempDir(), "image")
	mustRun(t, "truncate", "-s", "20G", image)
	mustRun(t, "mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image)
	mustRun(t, "mount", "-o", "loop", image, dir)
	t.Cleanup(func() { mustRun(t, "umount", "-l", dir) })
	var info unix.Stat_t
	if err := unix.Stat(dir, &info); err != nil {
		t.Fatal(err)
	}
	return &volume{fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(info.Dev), unix.Minor(info.Dev))}
}

func (v *volume) written(t *testing.T) (requests, bytes float64) {
	if v == nil {
		return 0, 0
	}
	text, _ := os.ReadFile(v.stat)
	var other, sectors float64
	if _, err := fmt.Sscan(string(text), &other, &other, &other, &other, &requests, &other, &sectors); err != nil {
		t.Fatalf("read %s: %v", v.stat, err)
	}
	return requests, sectors * 512
}

func mustRun(t *testing.T, line ...string) {
	t.Helper()
	if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", line, err, out)
	}
}
