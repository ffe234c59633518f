package life

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/storetest"
	"github.com/hawserio/hawser/test/stubtest"
)

var errCrashed = errors.New("the broker has crashed")

// machine is what outlives a process of hawser. Its store loses what was not synced.
type machine struct {
	w        *world
	dir      string
	settings map[string]string
	memory   *meta.Memory
	store    storetest.Crashable
	full     atomic.Bool
	free     atomic.Int64 // the bytes that the disk reports as free, or 0 if it does not say
	// refusesSwitch makes the metadata refuse the next record of a switch.
	refusesSwitch atomic.Bool
	// otherWriter runs once, before the next write of metadata. See world.watch.
	otherWriter func()
	// landsLate says how long after its failure the next write of metadata is stored. It is nil or returns 0 for a normal write. See world.watch.
	landsLate func() time.Duration
	staysDown bool // after a crash
	*process       // nil while hawser is stopped
}

// process is hawser from a start to a crash.
type process struct {
	m      *machine
	broker *broker.Broker
	meta   *meta.Meta
	http   *http.Transport
	conns  map[string]net.Conn // of clients, by user

	mu      sync.Mutex          // guards the fields below
	crashIn int                 // counts down before each write, and after those of metadata. 0: no crash is planned
	left    storetest.Crashable // by the crash
	dialed  map[*linkConn]bool
}

func newMachine(w *world) *machine {
	memory, err := meta.NewMemory()
	w.must(err)
	users := "org.apache.kafka.common.security.plain.PlainLoginModule required"
	for _, user := range []string{stubtest.Admin, "hawser", "link", app, "other", "shop", "billing", "audit"} {
		users += fmt.Sprintf(" user_%s=%q", user, password)
	}
	return &machine{w: w, dir: w.t.TempDir(), memory: memory, store: storetest.Crashables[[]string{"disk", "journal"}[w.seed%2]](),
		settings: map[string]string{
			"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config": users + ";",
			"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:" + stubtest.Admin,
			"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1",
			"hawser.sync.delay.ms": "0", "log.retention.check.interval.ms": "10000",
		}}
}

func (w *world) image() *meta.Image { return w.hawser.memory.Image() }

// put stores records that no command of this version writes, such as those of an earlier one.
func (w *world) put(changes ...meta.Change) {
	w.hawser.crash()
	w.must(w.hawser.memory.Update(w.t.Context(), func(*meta.Image) ([]meta.Change, error) { return changes, nil }))
	w.look()
}

type preparing = func(*meta.Image, []meta.Change) ([]meta.Change, error)

// refusingSwitch acts as a metadata store that is out of space, for one update that begins a switch.
func (m *machine) refusingSwitch(prepare preparing) preparing {
	return func(img *meta.Image, changes []meta.Change) ([]meta.Change, error) {
		if !m.refusesSwitch.Load() {
			return prepare(img, changes)
		}
		if next, err := img.With(changes); err == nil && len(next.Switchovers) > len(img.Switchovers) {
			m.refusesSwitch.Store(false)
			return nil, meta.ErrReadOnly
		}
		return prepare(img, changes)
	}
}

func hawserVerbs(w *world) {
	m := w.hawser
	w.act("crash", func([]string) { m.crash() })
	w.act("crash in", func(args []string) { m.planCrash(w.number(args, 0)) })
	w.act("stop", func([]string) {
		m.crash()
		m.stop()
	})
	w.act("start", func(args []string) {
		m.stop()
		maps.Copy(m.settings, pairs(args))
		m.start()
	})
	w.act("disk loses-rpo", func([]string) { w.must(os.Remove(filepath.Join(m.dir, "mirrors.journal"))) })
	w.act("disk has", func(args []string) { m.free.Store(int64(w.number(args, 0))) })
	w.act("disk full", func([]string) { m.full.Store(true) })
	w.act("disk free", func([]string) { m.full.Store(false) })
	w.act("metadata refuses-switch", func([]string) { m.refusesSwitch.Store(true) })
	w.act("metadata lacks-positions", func([]string) {
		for _, p := range w.image().Pushes {
			without := *p
			without.Positions = nil
			w.must(m.meta.Update(w.t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutPush(&without)}, nil }))
		}
	})
}

func (m *machine) start() {
	w := m.w
	p := &process{m: m, http: &http.Transport{DialContext: w.network.Dial}, conns: map[string]net.Conn{}, dialed: map[*linkConn]bool{}}
	m.store.Hook(func(storetest.Op) error { return p.write() })
	var err error
	p.broker, err = broker.Start(w.t.Context(), broker.Config{Dir: m.dir, HTTP: "127.0.0.1:0", NodeID: 1, Settings: maps.Clone(m.settings), Logger: slog.New(logger{p}),
		Machine: broker.Machine{
			Store: disk{m.store, &m.full, &m.free},
			Metadata: func(cfg meta.Config) (*meta.Meta, error) {
				cfg.Prepare = m.refusingSwitch(cfg.Prepare)
				p.meta, err = m.memory.Open(cfg, p.commit)
				return p.meta, err
			},
			Listen: func(address string) (net.Listener, error) { return w.network.Listen("tcp", address) },
			Dial:   p.dial,
		}})
	w.must(err)
	m.process = p
}

// stop shuts hawser down. After a crash, that changes neither its store and metadata nor Kafka.
func (m *machine) stop() {
	if m.process == nil {
		return
	}
	m.planCrash(0)
	m.http.CloseIdleConnections()
	for _, conn := range m.conns {
		conn.Close()
	}
	err := m.broker.Close(context.Background())
	if err != nil && !m.dead() {
		m.w.fail("hawser stops with an error: %v", err)
	}
	m.crash()
	m.store = m.left
	m.process = nil
}

func (m *machine) supervise() {
	if m.process != nil && m.dead() {
		m.w.note("hawser has crashed")
		m.stop()
		if !m.staysDown {
			m.start()
		}
	}
}

// copyDisk takes a snapshot of a stopped hawser, and returns what brings a stopped one back to it.
func (m *machine) copyDisk() (restore func()) {
	store, memory := m.store.AfterCrash(m.w.seed), m.memory.Clone()
	return func() { m.store, m.memory = store, memory }
}

func (p *process) dead() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.left != nil
}

// planCrash returns the plan before.
func (p *process) planCrash(in int) (before int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before = p.crashIn
	p.crashIn = in
	return before
}

func (p *process) crash() {
	p.planCrash(1)
	p.write()
}

// write is a moment at which the process can crash. It fails from then on.
func (p *process) write() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.crashIn == 1 && p.left == nil {
		p.left = p.m.store.AfterCrash(p.m.w.seed)
		for conn := range p.dialed {
			conn.Conn.Close()
		}
		p.meta.Close() // otherwise, writers would try again while they hold a mutex, which stops the clock
		p.m.w.interrupt()
	}
	p.crashIn = max(p.crashIn-1, 0)
	if p.left != nil {
		return errCrashed
	}
	return nil
}

func (p *process) commit(store func() error) error {
	w := p.m.w
	w.watching.Lock()
	defer w.watching.Unlock()
	if err := p.write(); err != nil {
		return err
	}
	if p.m.otherWriter != nil {
		p.m.otherWriter()
		p.m.otherWriter = nil
	}
	if p.m.landsLate != nil && isWriteOfLink() {
		if delay := p.m.landsLate(); delay > 0 {
			return p.storeLate(store, delay)
		}
	}
	if err := w.store(store); err != nil {
		return err
	}
	return p.write()
}

// store runs a transaction, and shows its changes to the judges. The caller holds watching.
func (w *world) store(transaction func() error) error {
	before := w.image()
	if err := transaction(); err != nil {
		return err
	}
	for _, see := range w.onStored {
		see(before, w.image())
	}
	return nil
}

// linkConn leads to Kafka, until its process crashes.
type linkConn struct {
	net.Conn
	p *process
}

func (c *linkConn) Close() error {
	c.p.mu.Lock()
	defer c.p.mu.Unlock()
	delete(c.p.dialed, c)
	return c.Conn.Close()
}

func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if p.m.w.weather.cut.Load() || p.dead() {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	conn, err := p.m.w.network.Dial(ctx, network, address)
	if err != nil && p.m.w.weather.hasProxy.Load() {
		conn = proxyWithoutBroker()
	} else if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.left != nil {
		conn.Close()
	}
	c := &linkConn{&farConn{Conn: conn, weather: &p.m.w.weather}, p}
	p.dialed[c] = true
	return c, nil
}

// disk is a store that can be full.
type disk struct {
	store.Store
	full *atomic.Bool
	free *atomic.Int64
}

func (d disk) FreeBytes() (int64, bool) { return d.free.Load(), d.free.Load() > 0 }

func (d disk) Room(int64) error {
	if d.full.Load() {
		return syscall.ENOSPC
	}
	return nil
}

// logger puts the warnings of a process into the trace.
type logger struct{ p *process }

func (l logger) Enabled(context.Context, slog.Level) bool { return !l.p.dead() }
func (l logger) WithAttrs([]slog.Attr) slog.Handler       { return l }
func (l logger) WithGroup(string) slog.Handler            { return l }

func (l logger) Handle(_ context.Context, r slog.Record) error {
	w := l.p.m.w
	switch {
	case r.Level >= slog.LevelError: // it can have the stack of a panic
		w.note("%s %.4000s", r.Message, fmt.Sprint(slices.Collect(r.Attrs)))
	case r.Level >= slog.LevelWarn:
		w.note("%s %.500s", r.Message, fmt.Sprint(slices.Collect(r.Attrs)))
	}
	w.watch(func() {
		for _, see := range w.onLog {
			see(r)
		}
	})
	return nil
}
