//go:build bench

package bench

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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

// The figures that have goals, or are in the manual.
const (
	writesEach = "device writes a batch"
	cpuEach    = "CPU µs a batch"
	memory     = "peak MB"
	kafkaCores = "cores of the source"
	ownCores   = "cores of the copier"
	ownMemory  = "peak MB of the copier"
	busyCores  = "busy cores"
	batchRate  = "batches a second"
	usualLag   = "added lag p50 ms"
	addedLag   = "added lag p99 ms"
)

func binaryOf(t *testing.T, program string) string {
	switch {
	case program == oldVersion:
		return os.Getenv("HAWSER_BENCH_BESIDE")
	case slices.Contains(variants(), program):
		return filepath.Join(os.Getenv("HAWSER_BENCH_VARIANTS"), program)
	}
	return hawserBinary(t)
}

// variants returns the names of further binaries, such as builds with other constants. They join each comparison, but not the manual.
func variants() (names []string) {
	files, _ := os.ReadDir(os.Getenv("HAWSER_BENCH_VARIANTS"))
	for _, file := range files {
		names = append(names, file.Name())
	}
	return names
}

// shrunk divides a size of Steady, to try the benchmark itself.
func shrunk(t *testing.T, n int) int { return max(1, n/envInt(t, "HAWSER_STEADY_SHRINK", 1)) }

const (
	usualRate, lightRate = 2000, 100 // batches a second
	lightPeriod          = 15 * time.Second
	// cycle is about how long that rate takes to fill a file of the journal. A shorter window could miss the syncs that follow.
	cycle = 25 * time.Second
	// warmUp lets a JVM compile its code.
	warmUp = 45 * time.Second
	// steadyWarm lets a link find its busy partitions.
	steadyWarm = 7 * time.Second
	// windowsMax limits the wait for figures that have stopped improving.
	windowsMax = 10
)

// window returns how long to measure.
func window(t *testing.T, usual time.Duration) time.Duration {
	return time.Duration(envInt(t, "HAWSER_BENCH_SECONDS", int(usual.Seconds()))) * time.Second
}

// TestSteadyLink measures a protecting link under the traffic that a standby has for most of its life. Its subtests are named
// partitions/batches a second/program. They share one Kafka, whose topics grow from row to row.
func TestSteadyLink(t *testing.T) {
	tr := newTraffic(t)
	var few table
	tr.with(t, 300, func(t *testing.T) {
		few = tr.compare(t, row{rate: usualRate, period: cycle, programs: []string{thisVersion}})
	})
	tr.with(t, 1000, func(t *testing.T) {
		m := tr.compare(t, row{rate: usualRate, period: cycle, programs: bothVersions})
		atMost(t, addedLag, m.of(thisVersion, addedLag), 20)
		atMost(t, addedLag+", with the other binary as the goal", m.of(thisVersion, addedLag), m.of(oldVersion, addedLag))
	})
	tr.with(t, 3000, tr.besideMirrorMaker)
	tr.with(t, 10000, func(t *testing.T) {
		m := tr.compare(t, row{rate: usualRate, period: cycle, programs: bothVersions})
		atMost(t, "CPU at 10,000 partitions, against 300", m.of(thisVersion, cpuEach)/few.of(thisVersion, cpuEach), 1.3)
		atMost(t, "memory at 10,000 partitions, against the other binary", m.ratio(memory, oldVersion), 1.1)
	})
}

// besideMirrorMaker has the rows of the manual. Its goals against the other binary are for the release c77f4e6d.
func (tr *traffic) besideMirrorMaker(t *testing.T) {
	tr.maker = sync.OnceValue(func() standby { return tr.warmMirrorMaker(t, usualRate) })
	all, lags := []string{thisVersion, oldVersion, mirrorMaker}, []string{usualLag, addedLag}
	shown := []string{usualLag, addedLag, cpuEach, kafkaCores}

	m := tr.compare(t, row{rate: lightRate, period: lightPeriod, programs: append(all, noCopy), shown: shown})
	added := func(program string) float64 { return m.of(program, kafkaCores) - m.of(noCopy, kafkaCores) }
	atMost(t, "added "+kafkaCores+" under light traffic, against MirrorMaker 2", added(thisVersion)/added(mirrorMaker), 1)
	for _, lag := range lags {
		atMost(t, lag+" under light traffic, against MirrorMaker 2", m.ratio(lag, mirrorMaker), 0.2)
	}

	m = tr.compare(t, row{rate: usualRate, period: cycle, programs: all, shown: append(shown, memory, writesEach)})
	for _, lag := range lags {
		atMost(t, lag+", against the other binary", m.ratio(lag, oldVersion), 1.1)
	}
	for _, cost := range []string{cpuEach, memory, writesEach} {
		atMost(t, cost+", against the other binary", m.ratio(cost, oldVersion), 1.1)
	}
	tr.compare(t, row{name: inBucket, rate: usualRate, period: cycle, programs: []string{inBucket}})
}

// with runs rows that have this many partitions.
func (tr *traffic) with(t *testing.T, partitions int, rows func(*testing.T)) {
	t.Run(fmt.Sprint(partitions), func(t *testing.T) {
		cold := len(tr.topics) == 0
		tr.grow(t, max(3, shrunk(t, partitions/steadyWidth)))
		if cold { // Kafka compiles its code
			s := tr.startCopy(t, thisVersion, false)
			tr.measure(t, s, usualRate, window(t, 15*time.Second), 1)
			s.hawser.remove()
		}
		rows(t)
	})
}

// row is a comparison.
type row struct {
	name     string // if not the rate
	rate     int
	period   time.Duration
	programs []string
	shown    []string // figures for the manual. Device writes need a loop device, which adds to the lag
}

func (tr *traffic) compare(t *testing.T, r row) (m table) {
	t.Run(cmp.Or(r.name, fmt.Sprint(r.rate)), func(t *testing.T) {
		m = oneByOne(t, r.programs, r.shown, func(t *testing.T, program string) []figures {
			period := r.period
			if program == mirrorMaker {
				period = min(period, lightPeriod) // it has no journal
			}
			tr.tapped = r.rate < usualRate || os.Getenv("HAWSER_BENCH_PROFILES") != "" // a full machine has no CPU for the tap
			s := tr.startCopy(t, program, slices.Contains(r.shown, writesEach))
			if program == mirrorMaker {
				defer s.signal(t, unix.SIGSTOP)
			}
			return tr.measure(t, s, r.rate, window(t, period), runsEach(t))
		})
	})
	return m
}

// standby is a running copy of the source. Without a copy, it is the source itself.
type standby struct {
	address string
	prefix  string  // of its topics
	skipped int64   // offsets of the source that it does not have
	pids    []int   // the copier, and then its target if that is another process
	volume  *volume // nil if its writes are not counted
	hawser  *hawser
	options []kgo.Opt     // with which clients reach it without a line
	delay   time.Duration // of that line, one way. It does not count as lag
}

// warmMirrorMaker leaves it suspended. Its session outlasts that, so it keeps its tasks and its compiled code for all runs.
func (tr *traffic) warmMirrorMaker(t *testing.T, rate int) standby {
	s := tr.startMirrorMaker(t, startKafka(t, "target"))
	tr.measure(t, s, rate, window(t, warmUp), 1)
	s.signal(t, unix.SIGSTOP)
	return s
}

func (tr *traffic) startMirrorMaker(t *testing.T, target *kafkaBroker, settings ...string) standby {
	tr.createTopics(t, target.client, "src.", 0)
	// With batches of 1 MiB, its memory would hold only 128 partitions.
	always := []string{"dst.producer.batch.size=32768", "producer.override.batch.size=32768", "dst.session.timeout.ms=1800000",
		"dst.rebalance.timeout.ms=1800000"}
	mm := startMirrorMaker(t, "src", tr.source, target, "steady-.*", "5", append(always, settings...)...)
	return standby{address: target.bootstrap, prefix: "src.", skipped: tr.records.Load(), pids: []int{mm.pid(), target.pid()}}
}

func (s standby) signal(t *testing.T, signal unix.Signal) {
	if err := unix.Kill(s.pids[0], signal); err != nil {
		t.Fatal(err)
	}
	backoff.Sleep(context.Background(), time.Second) // its last long polls end without records of the next run
}

// startCopy wakes MirrorMaker 2, or starts a new hawser for each row. A suspended one would have to catch up, which would raise its peak memory.
func (tr *traffic) startCopy(t *testing.T, program string, counted bool) standby {
	if program == noCopy {
		return standby{address: tr.source.bootstrap}
	}
	tr.trim(t)
	var s standby
	dir, settings := t.TempDir(), []string{profilesOn, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
	switch {
	case program == mirrorMaker:
		s = tr.maker()
		s.skipped = tr.records.Load() - tr.await(t, client(t, s.address), s.prefix, 0)
		s.signal(t, unix.SIGCONT)
		return s
	case program == inBucket:
		settings = append(settings, startCloud(t, 1).settings(250)...)
	case counted && os.Geteuid() == 0:
		s.volume = mountVolume(t, dir)
	}
	s.hawser = startIn(t, dir, binaryOf(t, program), settings...)
	s.address = s.hawser.kafka
	s.pids = []int{s.hawser.pid()}
	url, _, _ := strings.Cut(s.hawser.cluster, "/kafka/")
	source := tr.source.bootstrap
	if tr.tapped {
		source = tr.tap.address
	}
	mustRun(t, binaryOf(t, program), "link", "create", "prod", "--protect", "--source-bootstrap-server", source, "--url", url)
	return s
}

// measure counts the traffic after its first seconds, in windows of a period. It returns the first n in a row that do not improve.
func (tr *traffic) measure(t *testing.T, s standby, rate int, period time.Duration, n int) (windows []figures) {
	tr.rate = shrunk(t, rate)
	producer, reader := tr.producer(t), client(t, s.address, s.options...)
	defer producer.Close()
	defer reader.Close()
	if s.pids != nil {
		tr.touchAll(t, producer)
		tr.await(t, reader, s.prefix, tr.records.Load()-s.skipped)
	}
	if s.volume != nil {
		mustRun(t, "sync", "-f", s.hawser.dir) // the creation of the topics does not count
	}
	syncDisk(t)
	lags := newLags(rate)
	lags.delay = s.delay
	defer tr.tap.watch(lags)()
	warm := 2 * time.Second
	if s.pids != nil {
		defer lags.follow(t, s.address, tr.named(s.prefix), s.options...)()
		warm = 4 * time.Second
	}
	if s.hawser != nil {
		warm = steadyWarm
	}
	var running sync.WaitGroup
	defer running.Wait()
	writing, stop := context.WithCancel(t.Context())
	defer stop()
	running.Go(func() { tr.run(writing, t, producer, lags) })
	name := strings.ReplaceAll(t.Name(), "/", "-")
	requests := tr.source.sampleRequests(t, name)
	backoff.Sleep(writing, warm)
	if s.hawser != nil {
		defer s.hawser.profileAfter(t, 0, name)()
	}
	for len(windows) < n || len(windows) < windowsMax && improving(windows[len(windows)-n:]) {
		syncs := s.hawser.meanSync(t)
		lags.counting.Store(s.pids != nil)
		f := tr.costs(t, s, period)
		lags.counting.Store(false)
		if s.pids != nil {
			lags.report(t, &f, syncs())
		}
		windows = append(windows, f)
		fmt.Println(f.line())
	}
	stop()
	running.Wait()
	requests(&windows[len(windows)-1])
	tr.await(t, reader, s.prefix, tr.records.Load()-s.skipped)
	return windows[len(windows)-n:]
}

// improving reports whether the last window has clearly less lag or CPU time than the first one.
func improving(windows []figures) bool {
	first, last := windows[0], windows[len(windows)-1]
	for i, name := range first.names {
		hasFallen := first.values[i] > 0 && last.values[i] < 0.85*first.values[i] // a late acknowledgement can make a lag negative
		if (name == usualLag || name == cpuEach) && hasFallen {
			return true
		}
	}
	return false
}

// costs watches the running traffic.
func (tr *traffic) costs(t *testing.T, s standby, period time.Duration) (f figures) {
	batches, bytes := tr.batches.Load(), tr.bytes.Load()
	cpu, sourceCPU := cpuSeconds(t, s.pids...), cpuSeconds(t, tr.source.pid())
	copier := s.pids[:min(1, len(s.pids))]
	copierCPU := cpuSeconds(t, copier...)
	requests, written := s.volume.written(t)
	machine := busy(t)
	backoff.Sleep(t.Context(), period)
	f.add(busyCores, (busy(t)-machine)/period.Seconds()) // if all are busy, the lag is a wait for them
	n := float64(tr.batches.Load() - batches)
	f.add(batchRate, n/period.Seconds())
	f.add(kafkaCores, (cpuSeconds(t, tr.source.pid())-sourceCPU)/period.Seconds())
	if s.pids == nil {
		return f
	}
	f.add(cpuEach, (cpuSeconds(t, s.pids...)-cpu)*1e6/n)
	f.add(ownCores, (cpuSeconds(t, copier...)-copierCPU)/period.Seconds())
	var peak float64
	for _, pid := range s.pids {
		peak += peakMB(t, pid)
	}
	f.add(memory, peak)
	f.add(ownMemory, peakMB(t, copier[0]))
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
