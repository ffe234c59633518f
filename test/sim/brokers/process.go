package brokers

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/cluster/moves"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

// leaseTime is shorter than that of real brokers, so that a run has more takeovers.
const leaseTime = 4 * time.Second

// process is one life of a broker.
type process struct {
	*world
	node  int32
	life  int64
	alive context.Context
	die   context.CancelFunc
	store *object.Store

	// mu guards the following fields.
	mover            *moves.Mover // nil until it serves
	member           meta.Member
	members, records watch
	watchers         map[chan struct{}]bool
	open             map[kafka.PartitionID]*openLog
	pausedUntil      time.Time
}

func (p *process) String() string { return fmt.Sprintf("broker %d/%d", p.node, p.life) }

// supervise starts a broker again after it has ended, and sometimes replaces one that is only paused. After the storm, only broker 1
// is started again: the cluster must not depend on the others.
func (w *world) supervise(node int32) {
	dice := w.dice("supervisor", node)
	for backoff.Sleep(w.ctx, upTo(dice, 3*time.Second)) && (w.storming() || node == 1) {
		w.locked(func() {
			if p := w.latest[node]; p == nil || p.alive.Err() != nil && dice.IntN(3) == 0 || !p.registered() && dice.IntN(6) == 0 {
				w.start(node)
			}
		})
	}
}

// overtake sometimes starts the missing brokers while this one pauses in the middle of a takeover. The caller must hold mu.
func (p *process) overtake() {
	dice := p.dice(p.life, "overtake")
	for node := range p.nodes {
		if p.storming() && p.etcd.lifeOf(node+1) == 0 && dice.IntN(10) == 0 {
			p.pause(upTo(dice, leaseTime))
			p.start(node + 1)
		}
	}
}

// start registers a new life. The caller must hold mu.
func (w *world) start(node int32) {
	p := &process{world: w, node: node, life: w.etcd.revision + 1, watchers: map[chan struct{}]bool{}, open: map[kafka.PartitionID]*openLog{}}
	p.alive, p.die = context.WithCancel(w.ctx)
	p.member = meta.Member{Process: meta.Process{NodeID: node}, Life: p.life}
	w.note("%v starts", p)
	w.putMember(node, p.member)
	p.members.etcd, p.records.etcd = w.etcd, w.etcd
	w.processes, w.latest[node] = append(w.processes, p), p
	w.tasks.Go(p.keepLease)
	w.tasks.Go(func() {
		if p.serve() != nil {
			p.locked(func() { p.exit("exits with an error") })
		}
		if p.store != nil {
			_ = p.store.Close() // its requests no longer arrive
		}
	})
}

// serve does what package broker does, until the process ends.
func (p *process) serve() (err error) {
	to, cache := remote{p.cloud, p}, filepath.Join(p.dir, fmt.Sprint(p.life))
	// The odd nanoseconds keep these timers apart from all others.
	p.store, err = object.Open(p.alive, object.Config{Stream: fmt.Sprint(p.node), Life: layout.Life(p.life), CacheDir: cache,
		Interval: 250*time.Millisecond + 137, UpkeepInterval: 3*time.Second + 1009, ImageFlushes: 16,
		FastAcks: p.fast != nil, Fast: p.fastBuckets()}, to, to)
	if err != nil {
		return err
	}
	if p.fast != nil {
		p.store.SetNoteRate(paddingBytes / 4)
	}
	_ = os.RemoveAll(cache) // the cache then uses memory, which is faster
	mover := moves.New(moves.Env{View: &cluster.Several{ID: p.node, Source: p}, Life: p.life, Metadata: p, Partitions: p, Journal: journal{p.store},
		Open: p.openTopic, Changed: p.closeDeleted, Leads: func([]kafka.PartitionID) {}, Leaves: func([]kafka.PartitionID) {},
		Logger: slog.New(slog.DiscardHandler)})
	if err := mover.Begin(p.alive); err != nil {
		return err
	}
	p.locked(func() {
		p.mover, p.member.Listeners = mover, []meta.Listener{{}}
		p.announce()
	})
	p.tasks.Go(p.produce)
	p.tasks.Go(func() {
		backoff.Sleep(p.alive, upTo(p.dice(p.life, "run"), time.Second)) // clients can be faster
		mover.Run(p.alive)
	})
	select {
	case <-p.alive.Done():
	case <-p.store.Failed():
		time.Sleep(time.Microsecond)
	}
	return p.store.Err()
}

// keepLease lets the registration expire while the process does not run, and registers it again if its life has not been ended.
func (p *process) keepLease() {
	dice, renewed := p.dice(p.life, "lease"), time.Now()
	for needed := true; needed && backoff.Sleep(p.ctx, upTo(dice, 2*time.Second)); {
		p.mu.Lock()
		switch {
		case p.alive.Err() != nil || time.Now().Before(p.pausedUntil):
			if p.registered() && time.Since(renewed) > leaseTime {
				p.note("%v loses its lease", p)
				p.putMember(p.node)
			}
		case p.registered():
			renewed = time.Now()
		case p.etcd.lifeOf(p.node) == 0 && p.mayCommit():
			p.note("%v registers again", p)
			p.putMember(p.node, p.member)
			renewed = time.Now()
		default:
			p.kill("was replaced")
		}
		needed = p.alive.Err() == nil || p.registered()
		p.mu.Unlock()
	}
}

// mayCommit reports whether nobody has ended this life.
func (p *process) mayCommit() bool {
	refs, err := p.cloud.References(p.ctx)
	return err == nil && refs.Alive[layout.Life(p.life)]
}

// runs waits while the process is paused, and reports whether it is alive.
func (p *process) runs(dice *rand.Rand) bool {
	for {
		var left time.Duration
		p.locked(func() { left = time.Until(p.pausedUntil) })
		if left <= 0 || !backoff.Sleep(p.alive, left+upTo(dice, usualDelay)) {
			return p.alive.Err() == nil
		}
	}
}

// The following methods need mu.

func (p *process) registered() bool { return p.etcd.lifeOf(p.node) == p.life }

func (p *process) announce() {
	if p.registered() {
		p.putMember(p.node, p.member)
	}
}

func (p *process) pause(d time.Duration) {
	p.note("%v is paused for %v", p, d)
	p.pausedUntil = time.Now().Add(d)
}

func (p *process) kill(how string) {
	if p.alive.Err() == nil {
		p.note("%v %s", p, how)
		p.die()
	}
}

// exit is kill for a process that can still remove its registration.
func (p *process) exit(how string) {
	if p.alive.Err() == nil && p.registered() {
		p.putMember(p.node)
	}
	p.kill(how)
}
