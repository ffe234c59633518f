// Package brokers simulates two or three brokers of one cluster. They run cluster/moves and store/object with all their goroutines, on
// the fake clock of testing/synctest. etcd and the bucket are in memory, and a partition is one file.
//
// A seed determines the duration and the fate of every request. Durations differ by nanoseconds, so the clock puts all events in
// the same order in each run.
package brokers

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store/storetest"
)

// Result is the outcome of a run.
type Result struct {
	Failure string // the first broken rule, or ""
	Trace   []string
}

// world is a cluster with everything around it.
type world struct {
	seed    uint64
	dir     string
	begun   time.Time
	nodes   int32
	weather weather
	cloud   *storetest.Cloud
	fast    *storetest.Cloud // the fast bucket. In runs without fast acknowledgements, it is nil
	ctx     context.Context  // ends with the run
	tasks   sync.WaitGroup

	mu sync.Mutex // guards the following fields and those of all processes; never held while time passes
	Result
	etcd      etcd
	processes []*process
	latest    map[int32]*process           // by broker
	topics    byte                         // created so far
	acked     map[kafka.PartitionID]string // the records that clients know of
	ackedAt   map[kafka.PartitionID]time.Time
}

const (
	// stormTime is how long things fail. healTime is how long the cluster then has to become complete.
	stormTime = 90 * time.Second
	healTime  = 90 * time.Second
)

// Run simulates a cluster. Call it in a synctest bubble. dir is for the caches of the brokers.
func Run(seed uint64, dir string) Result {
	ctx, end := context.WithCancel(context.Background())
	w := &world{seed: seed, dir: dir, begun: time.Now(), nodes: 2 + int32(seed%2), cloud: storetest.NewCloud(), ctx: ctx, etcd: newEtcd(),
		latest: map[int32]*process{}, acked: map[kafka.PartitionID]string{}, ackedAt: map[kafka.PartitionID]time.Time{}}
	if seed%5 == 4 {
		w.fast = storetest.NewCloud()
		w.fast.SetFault(w.fastBucketFault)
	}
	dice := w.dice("operator")
	w.weather = drawWeather(dice)
	for node := range w.nodes {
		w.tasks.Go(func() { w.supervise(node + 1) })
	}
	for w.storming() {
		time.Sleep(upTo(dice, w.weather.commands))
		w.locked(func() { w.operate(dice) })
	}
	w.heal()
	var result Result
	w.locked(func() { result = w.Result })
	end()
	w.tasks.Wait()
	time.Sleep(time.Minute) // a closed store does not wait for its uploads
	return result
}

func (w *world) storming() bool { return time.Since(w.begun) < stormTime }

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// dice returns random numbers that depend on the seed, the time and their purpose, but not on which goroutine asks first.
func (w *world) dice(purpose ...any) *rand.Rand {
	sum := fnv.New64a()
	_, _ = fmt.Fprint(sum, int64(time.Since(w.begun)), purpose) // it cannot fail
	return rand.New(rand.NewPCG(w.seed, sum.Sum64()))
}

func upTo(dice *rand.Rand, most time.Duration) time.Duration {
	return 1 + time.Duration(dice.Int64N(int64(most)))
}

// note adds a line to the trace, which ends at the first failure. The caller must hold mu.
func (w *world) note(format string, args ...any) {
	if w.Failure == "" {
		w.Trace = append(w.Trace, fmt.Sprintf("%13.9f ", time.Since(w.begun).Seconds())+fmt.Sprintf(format, args...))
	}
}

// fail records a broken rule. The caller must hold mu.
func (w *world) fail(format string, args ...any) {
	if w.Failure == "" {
		w.note(format, args...)
		w.Failure = fmt.Sprintf(format, args...)
	}
}

func name(id kafka.PartitionID) string { return fmt.Sprintf("t%d-%d", id.Topic[0], id.Partition) }
