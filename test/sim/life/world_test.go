package life

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/resttest"
	"github.com/hawserio/hawser/test/stubtest"
)

const (
	linkName = "prod"
	password = "secret"
	// app is the user of all applications.
	app = "app"
)

// parts add the verbs and judges of a world.
var parts = []func(*world){asideVerbs, hiddenLogVerbs, neighborVerbs, clockVerbs, hawserVerbs, kafkaVerbs, clientVerbs, operatorVerbs, networkVerbs, distanceVerbs, judgeRecords, judgeGroups, judgeWriters,
	judgeFootprint, shapeVerbs, historyVerbs, slowBrokerVerbs, restrictionVerbs,
	judgeRestored, judgeFillers, flinkVerbs, releaseVerbs, shopVerbs, targetVerbs, lostVerbs, accessVerbs, copyVerbs, movedGroupVerbs, groupConfigVerbs,
	pairVerbs, judgeBuffer}

// verb carries out a line, and returns what it shows. args are the words after its name.
type verb func(args []string) (string, error)

// world is a Kafka, a hawser, their applications and their operator. All that happens in it is a line of text: see do.
type world struct {
	t       *testing.T
	seed    uint64
	random  *rand.Rand // for generators
	network bubble.Network
	kafka   *stubtest.Cluster
	target  atomic.Pointer[target] // nil until a line starts it
	hawser  *machine
	ledger
	weather weather
	room    *roomJudge
	restful bool          // see mayRest
	age     time.Duration // of the records that generators write, by the clock of their producer
	shaker  *shaker       // nil if generators lose no log end before their failovers

	openAPI *resttest.Checker // judges the responses in scenarios. Searches have none, to save time

	verbs map[string]verb // by their one or two words
	// passUntil lets at most some time pass. It asks done each second, and after each call of interrupt.
	passUntil func(most time.Duration, done func() bool)
	// judges run at the line "judge". afterLine runs after each line, and each second while time passes.
	judges, afterLine []func()
	// onStored sees each change of the metadata, onResponse each request that Kafka has served, and onLog each line of hawser's log. They run in
	// other goroutines, one at a time, and must not wait.
	onStored   []func(before, after *meta.Image)
	onResponse []func(stubtest.Request, kmsg.Response)
	onLog      []func(slog.Record)
	watching   sync.Mutex    // is held while they run
	wake       chan struct{} // ends a wait early
	unseen     string        // a line that runs while the operator reads the next plan
	verdicts   io.Writer     // if set, it gets the broken rules, and the test does not fail
	folds      bool          // plans have hawser's steps in one line, as without --steps
	depth      int           // of lines that other lines run

	mu    sync.Mutex // guards trace
	trace []string
}

func TestMain(m *testing.M) {
	// The shared codecs make channels at their first use, which must not belong to a bubble.
	filler, _ := batch.Filler(1000, 0)
	for range filler.Records(1 << 20) {
	}
	debug.SetGCPercent(800)
	m.Run()
}

// simulate runs a story in a new world. If it fails, it prints what has happened.
func simulate(t *testing.T, seed uint64, story func(*world), beforeStart ...func(*world)) {
	var running atomic.Pointer[world]
	// A loop that never waits stops the clock, and the timeout of the test would show no events.
	stuck := time.Hour
	if deadline, has := t.Deadline(); has {
		stuck = max(time.Until(deadline)-2*time.Second, time.Second)
	}
	defer time.AfterFunc(stuck, func() { running.Load().printEvents(os.Stderr) }).Stop()
	bubble.Alone(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 12, 26, 14, 0, 0, 0, time.UTC)))
		w := &world{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), verbs: map[string]verb{}, wake: make(chan struct{}, 1), ledger: newLedger()}
		running.Store(w)
		w.startKafka()
		w.hawser = newMachine(w)
		for _, add := range slices.Concat(beforeStart, parts) {
			add(w)
		}
		defer w.end()
		w.hawser.start()
		story(w)
	})
}

func (w *world) printEvents(to io.Writer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fmt.Fprintf(to, "The events of seed %d:\n%s\n", w.seed, strings.Join(w.trace, "\n"))
}

func (w *world) end() {
	if w.t.Failed() && !tier.IsRepeat(w.t) || os.Getenv("HAWSER_TRACE") != "" {
		w.printEvents(w.t.Output())
	}
	w.hawser.stop()
}

// try runs a line. What it shows ends with the error, if a cluster refuses it.
func (w *world) try(format string, args ...any) (shown string, ok bool) {
	line := fmt.Sprintf(format, args...)
	if w.depth > 0 {
		w.note("%s", line)
	} else {
		w.record(line)
	}
	w.depth++
	defer func() { w.depth-- }()
	run, words := w.parse(line)
	shown, err := run(words)
	if err != nil && !errors.Is(err, errExit) {
		shown += "Error: " + err.Error()
	}
	for text := range strings.Lines(shown) {
		w.record(fmt.Sprintf("#   %.600s", strings.TrimRight(text, "\n")))
	}
	w.look()
	return shown, err == nil
}

// do runs a line that must succeed.
func (w *world) do(format string, args ...any) string {
	w.t.Helper()
	shown, ok := w.try(format, args...)
	if !ok {
		w.t.Fatalf("%s has failed:\n%s", fmt.Sprintf(format, args...), shown)
	}
	return shown
}

func (w *world) script(lines ...string) {
	w.t.Helper()
	for _, line := range lines {
		w.do("%s", line)
	}
}

// shows runs a line that must show some texts. It must succeed, unless one of them is in its error.
func (w *world) shows(line string, parts ...string) {
	w.t.Helper()
	shown, ok := w.try("%s", line)
	if !ok && !namesError(line, shown, parts) {
		w.t.Fatalf("%s has failed:\n%s", line, shown)
	}
	for _, part := range parts {
		if !strings.Contains(shown, part) {
			w.t.Fatalf("%s does not show %q:\n%s", line, part, shown)
		}
	}
}

func (w *world) parse(line string) (verb, []string) {
	words := strings.Fields(strings.ReplaceAll(line, "'", ""))
	for n := min(len(words), 2); n > 0; n-- {
		if run := w.verbs[strings.Join(words[:n], " ")]; run != nil {
			return run, words[n:]
		}
	}
	w.t.Fatalf("%q begins with none of %q", line, slices.Sorted(maps.Keys(w.verbs)))
	return nil, nil
}

// act adds a verb that shows nothing, and that nobody can refuse.
func (w *world) act(name string, do func(args []string)) {
	w.verbs[name] = func(args []string) (string, error) {
		do(args)
		return "", nil
	}
}

// look lets all goroutines finish what they do at this instant, starts a hawser that has crashed, and ends a run that has failed.
func (w *world) look() {
	time.Sleep(time.Nanosecond)
	w.hawser.supervise()
	for _, check := range w.afterLine {
		check()
	}
	if w.t.Failed() {
		w.t.FailNow()
	}
}

func (w *world) record(line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.trace = append(w.trace, line)
}

// note adds a comment to the trace, which is a scenario.
func (w *world) note(format string, args ...any) {
	w.record("# " + time.Now().UTC().Format("Jan 2 15:04:05.000 ") + fmt.Sprintf(format, args...))
}

// fail reports the first broken rule. Any goroutine may call it.
func (w *world) fail(format string, args ...any) {
	if w.verdicts != nil {
		fmt.Fprintf(w.verdicts, format+"\n", args...)
	} else if !w.t.Failed() {
		w.note("FAILURE: "+format, args...)
		w.t.Errorf(format, args...)
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// watch runs code that shares state with onStored, onResponse or onLog.
func (w *world) watch(do func()) {
	w.watching.Lock()
	defer w.watching.Unlock()
	do()
}

// number reads the argument i. A missing one is 0.
func (w *world) number(args []string, i int) int {
	if i >= len(args) {
		return 0
	}
	n, err := strconv.Atoi(args[i])
	w.must(err)
	return n
}

func (w *world) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	w.must(err)
	return d
}

// partition reads TOPIC/N, or TOPIC for its first partition.
func (w *world) partition(text string) kafka.TopicPartition {
	words := strings.Split(text, "/")
	return kafka.TopicPartition{Topic: words[0], Partition: int32(w.number(words, 1))}
}

// placeOf returns what partition reads.
func placeOf(tp kafka.TopicPartition) string { return fmt.Sprint(tp.Topic, "/", tp.Partition) }

func pairs(args []string) map[string]string {
	set := map[string]string{}
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		set[name] = value
	}
	return set
}

func (w *world) chance(oneIn int) bool { return w.random.IntN(oneIn) == 0 }

func pick[T any](w *world, list ...T) T { return list[w.random.IntN(len(list))] }
