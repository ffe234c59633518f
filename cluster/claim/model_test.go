package claim_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/cluster/claim"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
)

// world has one bucket, and an etcd with its copies. Processes start on any of them, write, pause, stop and are killed.
type world struct {
	t       *testing.T
	mu      sync.Mutex // guards the whole world
	rng     *rand.Rand
	objects map[string][]byte
	etcds   []*etcd
	owner   *etcd    // of the process that took the bucket last
	holders []string // the names of all claims that were held
	faults  bool
	seen    map[string]int
}

type etcd struct {
	claims   map[string]meta.Claim
	revision int64
}

// process is the bucket and the etcd as one process reaches them.
type process struct {
	w          *world
	etcd       *etcd
	registered int64
	dead       bool
	resumes    time.Time // it is paused until then
	revoked    bool      // the bucket refuses its uploads
	unanswered bool      // the responses of etcd are lost
	landedFor  *etcd     // the owner when its last record arrived in the bucket
	*claim.Holder
}

var errDown = errors.New("no answer")

// request runs act after a delay. The process can be paused before and after it, and the response can be lost.
func (p *process) request(_ context.Context, act func() error) error {
	for _, step := range []func() error{act, func() error { return nil }} {
		p.w.mu.Lock()
		delay, pick := time.Duration(p.w.rng.Int64N(int64(40*time.Millisecond))), p.w.rng.IntN(300)
		if !p.w.faults {
			pick = -1
		}
		if pick == 0 {
			delay *= 1000
		}
		delay = max(delay, time.Until(p.resumes))
		p.w.mu.Unlock()
		time.Sleep(delay)
		p.w.mu.Lock()
		err := errDown
		if !p.dead && pick != 1 {
			err = step()
		}
		p.w.mu.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}

type bucket struct{ *process }

func (b bucket) Put(ctx context.Context, key string, body []byte) error {
	return b.request(ctx, func() error {
		if b.revoked {
			return object.ErrDenied
		}
		b.w.objects[key] = body
		if key == "record" {
			b.landedFor = b.w.owner
		}
		return nil
	})
}

func (b bucket) Get(ctx context.Context, key string, _, _ int64) (body []byte, err error) {
	err = b.request(ctx, func() error {
		body = b.w.objects[key]
		if body == nil {
			return object.ErrNoObject
		}
		return nil
	})
	return body, err
}

func (b bucket) List(ctx context.Context, prefix, _ string) (list []object.Info, err error) {
	err = b.request(ctx, func() error {
		for key := range b.w.objects {
			if strings.HasPrefix(key, prefix) {
				list = append(list, object.Info{Key: key})
			}
		}
		return nil
	})
	return list, err
}

func (b bucket) Page(context.Context, string, int) ([]object.Info, error) {
	return nil, errors.ErrUnsupported
}

func (b bucket) Delete(ctx context.Context, keys ...string) error {
	return b.request(ctx, func() error { delete(b.w.objects, keys[0]); return nil })
}

type records struct{ *process }

func (r records) All(ctx context.Context) (all map[string]meta.Claim, err error) {
	err = r.request(ctx, func() error {
		all = maps.Clone(r.etcd.claims)
		if r.unanswered {
			return errDown
		}
		return nil
	})
	return all, err
}

func (r records) One(ctx context.Context, name string) (meta.Claim, error) {
	all, err := r.All(ctx)
	return all[name], err
}

func (r records) Put(ctx context.Context, name string, c meta.Claim) error {
	return r.request(ctx, func() error {
		if r.etcd.claims[name].Revision != c.Revision {
			return meta.ErrConflict
		}
		r.etcd.revision++
		c.Revision = r.etcd.revision
		r.etcd.claims[name] = c
		return nil
	})
}

func (r records) Delete(ctx context.Context, name string, _ meta.Claim) error {
	return r.request(ctx, func() error { delete(r.etcd.claims, name); return nil })
}

func (r records) Registered() int64                { return r.registered }
func (records) Newest() int64                      { return 0 }
func (records) Notify(chan struct{}) (stop func()) { return func() {} }
func (records) Stop(error)                         {}

func newWorld(t *testing.T, seed uint64, seen map[string]int) *world {
	return &world{t: t, rng: rand.New(rand.NewPCG(seed, 3)), objects: map[string][]byte{}, etcds: []*etcd{{claims: map[string]meta.Claim{}}}, seen: seen}
}

func (w *world) pick(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.rng.IntN(n)
}

func (w *world) copyOf(e *etcd) *etcd {
	w.mu.Lock()
	defer w.mu.Unlock()
	same := &etcd{maps.Clone(e.claims), e.revision}
	w.etcds = append(w.etcds, same)
	return same
}

// start takes the bucket for a new process. Its etcd must know every claim that was ever held.
func (w *world) start(e *etcd) (*process, error) {
	w.mu.Lock()
	e.revision++
	p := &process{w: w, etcd: e, registered: e.revision}
	self := meta.Process{NodeID: 1, Token: fmt.Sprint(w.rng.Uint64())}
	w.mu.Unlock()
	p.Holder = claim.New(self, bucket{p}, records{p}, slog.New(slog.DiscardHandler))
	err := p.Take(w.t.Context(), func(context.Context) error { return nil })
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.seen["refused"]++
		return nil, err
	}
	for _, name := range w.holders {
		if e.claims[name].Revision == 0 && e != w.owner && !w.superseded(e) {
			w.t.Errorf("an etcd without the claim %s has taken the bucket", name)
		}
	}
	if w.superseded(e) {
		return p, nil // it was paused after it had taken the bucket
	}
	if w.owner != nil && w.owner != e {
		w.seen["a copy became the owner"]++
	}
	w.owner, w.holders = e, append(w.holders, "1-"+self.Token)
	return p, nil
}

// superseded reports whether the owner is a later copy of an etcd.
func (w *world) superseded(e *etcd) bool {
	if w.owner == nil || w.owner == e {
		return false
	}
	for name, c := range e.claims {
		if c.Beat >= 2 && w.owner.claims[name].Revision == 0 {
			return false
		}
	}
	return true
}

// write stores a record. If that succeeds, the bucket had no other owner when the record arrived.
func (p *process) write() error {
	ctx, cancel := context.WithTimeout(p.w.t.Context(), 10*time.Second)
	defer cancel()
	err := p.Guard().Put(ctx, "record", []byte("x"))
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if err == nil && p.landedFor != p.etcd {
		p.w.t.Error("a record was acknowledged that arrived after another etcd had taken the bucket")
	}
	return err
}

func (p *process) kill() {
	p.w.mu.Lock()
	p.dead = true
	p.w.mu.Unlock()
	p.Release()
}

func (w *world) live(e *etcd) {
	p, err := w.start(e)
	if err != nil {
		return
	}
	for range 20 + w.pick(100) {
		_ = p.write()
	}
	if w.pick(2) == 0 {
		p.kill()
	}
	p.Release()
}

func TestOnlyOneEtcdWrites(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	first := tier.Seed(t) - 1
	for round := range tier.Rounds(t, "HAWSER_CLAIM_RUNS", 100, 5000) {
		seed := first + uint64(round)
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed, seen)
			w.faults = true
			var all sync.WaitGroup
			for range 12 {
				w.mu.Lock()
				e := w.etcds[w.rng.IntN(len(w.etcds))]
				if w.owner != nil && w.rng.IntN(4) > 0 {
					e = w.owner
				}
				w.mu.Unlock()
				if w.pick(2) == 0 {
					e = w.copyOf(e)
				}
				all.Go(func() { w.live(e) })
				time.Sleep(time.Duration(w.pick(3)*w.pick(8000)) * time.Millisecond)
			}
			all.Wait()
		})
		if t.Failed() {
			t.Fatalf("with seed %d", seed)
		}
	}
	if seen["refused"] == 0 || seen["a copy became the owner"] == 0 {
		t.Errorf("the runs had only %v", seen)
	}
}

// The copy is as new as it can be, so only the next beat of the running broker tells the two apart.
func TestADrillWritesNothingAndStopsNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int{})
		running, err := w.start(w.etcds[0])
		if err != nil {
			t.Fatal(err)
		}
		defer running.Release()
		time.Sleep(time.Second)
		drill := w.copyOf(w.etcds[0])
		if p, err := w.start(drill); err == nil {
			p.Release()
			t.Error("the drill starts")
		} else if !strings.Contains(err.Error(), "this etcd is a copy") {
			t.Errorf("the drill is refused with %v", err)
		}
		if len(drill.claims) != 1 {
			t.Errorf("the drill has begun a claim: %v", drill.claims)
		}
		if err := running.write(); err != nil {
			t.Error(err)
		}
	})
}

func TestAnUploadAfterATakeoverIsNotAcknowledged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int{})
		paused, err := w.start(w.etcds[0])
		if err != nil {
			t.Fatal(err)
		}
		defer paused.Release()
		w.mu.Lock()
		paused.resumes = time.Now().Add(10 * time.Minute)
		w.mu.Unlock()
		written := make(chan error, 1)
		go func() { written <- paused.write() }()
		time.Sleep(time.Second)
		next, err := w.start(w.copyOf(w.etcds[0]))
		if err != nil {
			t.Fatal(err)
		}
		defer next.Release()
		err = <-written
		w.mu.Lock()
		defer w.mu.Unlock()
		if err == nil || paused.landedFor != next.etcd {
			t.Errorf("the write ended with %v, and arrived after the takeover: %t", err, paused.landedFor == next.etcd)
		}
	})
}
