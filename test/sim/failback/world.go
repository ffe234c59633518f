// Package failback runs the shipped code of link/switchover/push, with real partitions, against a simulated Kafka. A seed chooses the data, the commands,
// the crashes, and the requests that get lost or arrive late. Run must be called in a bubble of testing/synctest.
package failback

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/storetest"
)

// A run has faults in its first steps, and must end within stepsMax.
const faultySteps, stepsMax = 120, 400

// Result is what a run has found.
type Result struct {
	Failure string // empty if all checks have passed
	Ending  string // the kind of command, its method and its last stage
	Trace   []string
}

type world struct {
	Result
	durable
	seed     uint64
	random   *rand.Rand
	serial   int
	faulty   bool
	kafka    stock
	stalls   []*connection
	process  *process
	settings settings.Settings
	// beforeRequest lets a scenario act before each request to Kafka. It may be nil.
	beforeRequest      func()
	agent              bool          // runs beside Kafka
	brokers            int           // of Kafka, that lead partitions
	distance           time.Duration // of a round trip
	trips, largestWave int           // so far. The latter is in bytes of batches
	crossed            int           // bytes of batches, in both directions

	// ledger is that of the topic which the clients use at the moment.
	*ledger
	ledgers []*ledger

	partitions int // of each topic
	gap        int64
	command    push.Command // that begins the push or failback
	// intrudes lets the application write to Kafka once during the copy. There is no lock then.
	intrudes, intruded bool
	retried            bool // after the failure that this has caused
	clientsStopped     bool
}

// ledger has the clients of one topic, and what they have seen since its last failover.
type ledger struct {
	name   string
	id     kafka.TopicID             // on hawser
	open   []*transaction            // by partition
	groups map[string][]kafka.Offset // on hawser, by partition. They survive a crash

	// What the checks compare with:
	acked     [][]record                // by partition: written to hawser, and committed
	original  [][]record                // by partition: on Kafka before the failback
	mirrored  [][]record                // by partition: on hawser after the failover
	stops     []kafka.Offset            // by partition: where mirroring stopped
	configs   map[string]string         // of Kafka's topic before the failback
	committed map[string][]kafka.Offset // on hawser, by group and partition
}

func newWorld(seed uint64) *world {
	w := &world{seed: seed, random: rand.New(rand.NewPCG(seed, 0)),
		kafka: stock{topics: map[string]*stockTopic{}, others: map[string]plan.TargetGroup{},
			commits: map[string]map[kafka.TopicPartition]plan.Commit{}}}
	w.store, w.partitions, w.intrudes = storetest.NewMemory(), 1+w.random.IntN(2), w.chance(6)
	w.agent = seed%4 == 2
	w.brokers, w.ledger = 1+int(seed%3/2), w.addLedger(firstTopic)
	w.command = push.Command{Verb: push.Failback, Topics: []string{w.name}, Principal: "User:hawser", NoLock: w.intrudes, Prepare: w.chance(3)}
	return w
}

func (w *world) addLedger(name string) *ledger {
	l := &ledger{name: name, id: kafka.TopicID{name[0]}, open: make([]*transaction, w.partitions), groups: map[string][]kafka.Offset{},
		acked: make([][]record, w.partitions), committed: map[string][]kafka.Offset{}}
	w.ledgers, w.kafka.acls = append(w.ledgers, l), append(w.kafka.acls, applicationWrites(name))
	return l
}

func (w *world) ledgerOf(topic string) *ledger {
	return w.ledgers[slices.IndexFunc(w.ledgers, func(l *ledger) bool { return l.name == topic })]
}

// turnTo makes the clients use another topic, until its result is called.
func (w *world) turnTo(l *ledger) (back func()) {
	before := w.ledger
	w.ledger = l
	return func() { w.ledger = before }
}

// eachTopic turns to one topic after the other.
func (w *world) eachTopic(yield func() bool) {
	defer w.turnTo(w.ledger)()
	for _, w.ledger = range w.ledgers {
		if !yield() {
			return
		}
	}
}

// Run runs the schedule of one seed.
func Run(seed uint64) Result {
	w := newWorld(seed)
	if w.chance(4) {
		w.command.Verb, w.command.Method = push.Create, []plan.Method{"", "", plan.TranslateOffsets}[w.random.IntN(3)]
		w.setUpPush()
	} else {
		w.setUpFailover()
	}
	defer func() { w.process.stop() }()
	w.clientsStopped = w.command.Verb == push.Failback && w.chance(10)
	for range w.random.IntN(20) {
		w.useHawser()
	}
	for step := 0; step < stepsMax && w.Failure == "" && w.Ending == ""; step++ {
		w.faulty = step < faultySteps
		w.step(w.operate)
	}
	if w.Ending == "" {
		w.fail("no end after %d steps: %+v", stepsMax, w.process.runner.Infos(w.process.Image(), w.process.Image().Links[linkID]))
	}
	return w.Result
}

func (w *world) push() *meta.Push { return w.process.Image().Pushes[meta.PushID(linkID, w.id)] }

func (w *world) step(operate func()) {
	w.process.planCrash(0)
	if w.fault(6) {
		w.process.planCrash(1 + w.random.IntN(4))
	}
	operate()
	if w.Ending != "" {
		return
	}
	before := stored.StageOf(w.push())
	time.Sleep(min(w.process.runner.Step(w.process.ctx), time.Second) + 50*time.Millisecond)
	if rec := w.push(); rec != nil && stored.StageOf(rec) != before {
		w.log("the stage of %s is %s %s", w.name, rec.Stage, rec.ErrorText)
	}
	w.meanwhile()
	if w.process.dead() {
		w.log("hawser has crashed, and starts again")
		w.process.stop()
		w.start()
	}
}

// meanwhile is what can happen before any request to Kafka.
func (w *world) meanwhile() {
	if w.beforeRequest != nil {
		w.beforeRequest()
	}
	if len(w.ledgers) > 1 {
		defer w.turnTo(w.ledgers[w.random.IntN(len(w.ledgers))])()
	}
	stage := stored.StageOf(w.push())
	switch {
	case w.fault(12):
		w.useHawser()
	case w.chance(12):
		w.deliver()
	case w.fault(40):
		time.Sleep(600 * time.Millisecond)
	case w.fault(150):
		w.process.crash()
	case w.intrudes && !w.intruded && stage == plan.Copying && w.fault(20):
		w.intruded = true
		w.writeToKafka(w.random.IntN(w.partitions), kafka.NoProducerID, nil)
	case stage == plan.Copying && w.kafka.topics[w.name] != nil && len(w.ledgers) == 1 && w.configs != nil && w.fault(100):
		w.log("a tool resets the configs of %s", w.name)
		w.kafka.topics[w.name].configs = maps.Clone(w.configs)
	case stage == plan.Fetching && w.fault(10):
		w.writeToKafka(w.random.IntN(w.partitions), w.newProducer(), w.anyEnd())
	}
}

// operate gives the commands that the runbook has for each stage.
func (w *world) operate() {
	rec := w.push()
	switch stage := stored.StageOf(rec); {
	case stage == plan.PushFailed && w.intruded && rec.Failback && !rec.Target.Deleted && !w.retried && w.chance(2):
		w.retried, w.command.Method = true, plan.TranslateOffsets
		w.begin()
	case stage == plan.Complete && rec.Staging == "", stage == plan.PushFailed:
		w.checkEnd(rec)
	case stage == "", stage == plan.Canceled:
		w.begin()
	case stage == plan.Copying && !rec.Finish && w.chance(4):
		w.finish()
	case rec.Failback && w.fault(25):
		w.order(push.Command{Verb: push.CancelFailback, Topics: w.command.Topics})
	}
}

func (w *world) begin() {
	if w.push() != nil {
		w.checkRestored()
	}
	cmd := w.command
	if refusal := w.order(cmd); cmd.Verb == push.Failback && cmd.Method == "" && refusal.Offers(obstacle.Recreate) {
		w.command.Method = []plan.Method{plan.TranslateOffsets, plan.Recreate, plan.DiscardWrites}[w.random.IntN(3)]
		w.command.Prepare = w.command.Prepare && w.command.Method.Writes()
	}
}

func (w *world) finish() {
	if w.command.Verb == push.Failback {
		w.order(push.Command{Verb: push.Failback, Topics: w.command.Topics})
		return
	}
	w.clientsStopped = true // a push leaves that to the operator
	_, _ = w.process.AbortOn(w.process.ctx, w.name)
	w.order(push.Command{Verb: push.Complete, Topics: w.command.Topics})
}

// order gives a command, and returns why it was refused.
func (w *world) order(cmd push.Command) obstacle.Obstacle {
	outcomes, err := w.process.runner.Command(w.process.ctx, cmd)
	w.log("command %s %s: %s %s, error %v", cmd.Verb, cmd.Method, outcomes[0].Method, outcomes[0].Text, err)
	return outcomes[0].Obstacle
}

func (w *world) chance(oneIn int) bool { return w.random.IntN(oneIn) == 0 }
func (w *world) fault(oneIn int) bool  { return w.faulty && w.chance(oneIn) }

func (w *world) newID() kafka.TopicID {
	w.serial++
	return kafka.TopicID{'n', byte(w.serial >> 8), byte(w.serial)}
}

func (w *world) log(format string, args ...any) {
	w.Trace = append(w.Trace, fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	if w.Failure == "" {
		w.Failure = fmt.Sprintf(format, args...)
		w.log("FAILURE: %s", w.Failure)
	}
}

func (w *world) must(err error) {
	if err != nil {
		w.fail("unexpected error: %v", err)
	}
}
