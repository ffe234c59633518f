package partition

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// syncWorkers is how many files are synced at once. At most half of them sync mirrored bytes, which can wait. The file system
// combines syncs that wait for its journal at the same time, so many small syncs together cost little more than one. With 100
// mirrored partitions of 10 records per second each, the median delay was 72 ms with 4 workers and 18 ms with 24.
const syncWorkers = 32

// sharedSyncs is how many small syncs of a store.Sharer run in the place of one. Otherwise, a few busy partitions would keep all workers
// waiting for the next write, while the records of the others are already durable.
const sharedSyncs = 8

// quietSyncs is how many syncs in a row can skip the delay. In the long run, all partitions together get one turn in each delay.
const quietSyncs = 8

// unsafeDelay is how long bytes can wait if nobody waits for their sync. The system itself also writes them after about this time.
const unsafeDelay = 5 * time.Second

// unsafeBytes is how many of these bytes start an earlier sync. This matters only if the disk is too slow, and the system has its
// own limit.
const unsafeBytes = 512 << 20

// syncer is the group commit of all partitions. Appends that arrive during a sync of their partition are synced together afterwards.
type syncer struct {
	many        int  // number of workers
	unsafeMode  bool // nobody ever waits for a sync, which only limits what a crash can lose
	delay       time.Duration
	lazyBytes   int64         // unsynced bytes above which no partition waits
	maxBytes    int64         // unsynced bytes above which appends wait
	buffer      *store.Buffer // nil on a disk
	sharedBelow int64         // 0 unless the store is a store.Sharer

	mu sync.Mutex // guards the following fields, and dirty of each partition
	// work signals that there may be work for a worker.
	work *sync.Cond
	// unsynced is the number of bytes that were appended or reserved and are not synced.
	unsynced int64
	// reserved is the part of unsynced that is not appended yet.
	reserved int64
	// room is closed and replaced when unsynced has decreased while a caller waits for that.
	room    chan struct{}
	waiting int
	urgent  []*Partition
	ready   []*Partition // partitions that no request waits for, and whose turn has come
	lazy    []*Partition // partitions that wait for the delay
	bursts  int          // how many of them had no more appends after theirs
	// needsTurn says that one of them has records for consumers. Otherwise, their sync does not move paidUntil.
	needsTurn bool
	// paidUntil moves ahead by one delay whenever partitions become ready. On a disk, each time costs a write of the journal.
	paidUntil   time.Time
	timer       *time.Timer
	lazyRunning int
	stall       stallState
	closed      bool
	workers     sync.WaitGroup
}

// dirtiness is the sync state of a partition.
type dirtiness struct {
	bytes   int64 // appended since its last sync began
	need    need
	running bool      // a worker syncs it; need then applies to the next sync
	ended   time.Time // of its last sync
	last    appendHint
	wait    clientWait
}

// appendHint has Mirrored.More, Mirrored.Unhurried and Mirrored.Pushed of an append.
type appendHint struct{ more, unhurried, pushed bool }

// need says how soon a partition must be synced.
type need int8

const (
	clean need = iota
	soon       // within the delay
	atOnce
)

func newSyncer(cfg Config, st store.Store) *syncer {
	s := &syncer{many: cmp.Or(cfg.Workers, syncWorkers), delay: cfg.SyncDelay,
		lazyBytes: cfg.SyncBytes, maxBytes: cfg.UnsyncedMax, buffer: store.BufferOf(st), room: make(chan struct{})}
	if sharer, is := st.(store.Sharer); is && s.many > 1 {
		s.many *= sharedSyncs
		s.sharedBelow = sharer.SharedBelow()
	}
	if cfg.Unsafe {
		s.unsafeMode, s.delay = true, max(s.delay, unsafeDelay)
		s.lazyBytes, s.maxBytes = max(s.lazyBytes, unsafeBytes), max(s.maxBytes, 2*unsafeBytes)
	}
	s.stall.pause = cfg.FlushInterval
	if cfg.Unsafe {
		s.stall.pause += s.delay
	}
	s.work = sync.NewCond(&s.mu)
	s.timer = time.AfterFunc(time.Hour, s.due)
	s.timer.Stop()
	for range s.many {
		s.workers.Go(s.run)
	}
	return s
}

// reserve waits until n more bytes can be unsynced, and counts them. If they are not appended, return them with release.
func (s *syncer) reserve(ctx context.Context, n int) error {
	return s.reserveBelow(ctx, n, s.maxBytes, nil)
}

// reserveRecords is reserve for an append to p that ends with ErrStalled if the store stops.
func (s *syncer) reserveRecords(ctx context.Context, n int, p *Partition) error {
	return s.reserveBelow(ctx, n, s.maxBytes, p)
}

// reserveMirrored is reserve, but leaves room for producers while mirror topics catch up.
func (s *syncer) reserveMirrored(ctx context.Context, n int) error {
	return s.reserveBelow(ctx, n, s.maxBytes-s.maxBytes/8, nil)
}

func (s *syncer) reserveBelow(ctx context.Context, n int, limit int64, refusing *Partition) error {
	s.mu.Lock()
	for !s.closed {
		atRisk, uploaded := s.atRisk()
		if atRisk == 0 || atRisk+int64(n) <= limit {
			break
		}
		room := s.room
		s.waiting++
		s.hurry()
		s.mu.Unlock()
		var err error
		var check <-chan time.Time
		if refusing != nil {
			check = time.After(stallCheck)
		}
		select {
		case <-check:
			err = s.refusal(refusing)
		case <-room:
		case <-uploaded:
		case <-ctx.Done():
			err = ctx.Err()
		}
		s.mu.Lock()
		s.waiting--
		if err != nil {
			s.mu.Unlock()
			return err
		}
	}
	s.unsynced += int64(n)
	s.reserved += int64(n)
	s.mu.Unlock()
	return nil
}

// atRisk returns how many bytes a crash could lose at most. In a bucket, the syncs of busy partitions all wait for the newest upload. If only
// their end made room, no upload could begin until all others have ended. uploaded is closed after the next one. It needs mu.
func (s *syncer) atRisk() (bytes int64, uploaded <-chan struct{}) {
	if s.buffer == nil {
		return s.unsynced, nil
	}
	bytes, uploaded = s.buffer.Watch()
	return min(s.unsynced, s.reserved+bytes), uploaded
}

// release subtracts reserved bytes that were not appended.
func (s *syncer) release(n int64) {
	s.mu.Lock()
	s.reserved -= n
	s.free(n)
	s.mu.Unlock()
}

func (s *syncer) free(n int64) {
	s.unsynced -= n
	if s.waiting > 0 && n > 0 {
		close(s.room)
		s.room = make(chan struct{})
	}
}

// appended notes that n reserved bytes are now in the log of p.
func (s *syncer) appended(p *Partition, n int, how need, hint appendHint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unsafeMode {
		how = soon
	}
	s.reserved -= int64(n)
	p.dirty.bytes += int64(n)
	p.dirty.last = hint
	s.raise(p, how)
	if s.unsynced >= s.lazyBytes {
		s.hurry()
	}
}

// urge syncs p immediately, because a request waits for it.
func (s *syncer) urge(p *Partition) {
	s.mu.Lock()
	s.raise(p, atOnce)
	s.mu.Unlock()
}

// raise raises the need of p to at least how, and queues it. It needs mu.
func (s *syncer) raise(p *Partition, how need) {
	if how <= p.dirty.need {
		return
	}
	p.dirty.need = how
	if !p.dirty.running {
		s.enqueue(p)
	}
}

func (s *syncer) enqueue(p *Partition) {
	if p.dirty.need == atOnce {
		// It may still be in the list of partitions that can wait. next skips it there.
		s.urgent = append(s.urgent, p)
		s.work.Signal()
		return
	}
	s.lazy = append(s.lazy, p)
	s.needsTurn = s.needsTurn || !p.dirty.last.unhurried
	if s.needsTurn && !p.dirty.last.more {
		s.bursts++
	}
	switch {
	case s.closed || s.waiting > 0 || s.unsynced >= s.lazyBytes:
		s.hurry()
	case s.isAwaitedByPush(p), s.isQuiet(p):
		s.hurry()
	case len(s.lazy) == 1:
		s.timer.Reset(s.delay)
	}
}

// isAwaitedByPush reports whether the delay would add to the lag of a standby. The journal still collects the appends that arrive during its write.
func (s *syncer) isAwaitedByPush(p *Partition) bool {
	return p.dirty.last.pushed && !s.unsafeMode && p.dirty.bytes < s.sharedBelow
}

// isQuiet reports whether waiting would probably collect nothing more, in this partition or in others. If nobody waits for syncs, the
// delay always applies.
func (s *syncer) isQuiet(p *Partition) bool {
	expectsMore := p.dirty.last.more || s.bursts > 1
	if s.unsafeMode || !s.needsTurn || expectsMore {
		return false
	}
	now := time.Now()
	return now.Sub(p.dirty.ended) >= s.delay && s.paidUntil.Sub(now) < quietSyncs*s.delay
}

// hurry ends the delay of the partitions that wait now.
func (s *syncer) hurry() {
	if len(s.lazy) == 0 {
		return
	}
	if s.needsTurn {
		now := time.Now()
		s.paidUntil = now.Add(min(max(s.paidUntil.Sub(now), 0), (quietSyncs+1)*s.delay) + s.delay)
	}
	s.ready = append(s.ready, s.lazy...)
	s.lazy = nil
	s.bursts = 0
	s.needsTurn = false
	s.work.Signal() // each worker that finds more wakes the next one
}

func (s *syncer) due() {
	s.mu.Lock()
	s.hurry()
	s.mu.Unlock()
}

// next waits for a partition to sync. It returns nil when the syncer is closed. bytes is how much the sync will cover.
func (s *syncer) next() (p *Partition, how need, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		p, how = s.pick()
		if p != nil {
			bytes, p.dirty.bytes = p.dirty.bytes, 0
			p.dirty.need, p.dirty.running = clean, true
			if len(s.ready) > 0 {
				s.work.Signal()
			}
			return p, how, bytes
		}
		if s.closed {
			return nil, clean, 0
		}
		s.work.Wait()
	}
}

func (s *syncer) pick() (*Partition, need) {
	for len(s.urgent) > 0 {
		p := s.urgent[0]
		s.urgent = s.urgent[1:]
		if !p.dirty.running && p.dirty.need == atOnce {
			return p, atOnce
		}
	}
	for len(s.ready) > 0 && s.lazyRunning < max(1, s.many/2) {
		p := s.ready[0]
		s.ready = s.ready[1:]
		if !p.dirty.running && p.dirty.need == soon {
			s.lazyRunning += s.weight(p.dirty.bytes)
			return p, soon
		}
	}
	return nil, clean
}

// weight returns for how many workers a sync counts.
func (s *syncer) weight(bytes int64) int {
	if s.sharedBelow > 0 && bytes >= s.sharedBelow {
		return sharedSyncs
	}
	return 1
}

func (s *syncer) done(p *Partition, how need, bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.dirty.running, p.dirty.ended = false, time.Now()
	s.free(bytes)
	if bytes > 0 {
		s.progressed(p)
	}
	s.endWait(p)
	if p.dirty.need != clean {
		s.enqueue(p)
	}
	if how == soon {
		s.lazyRunning -= s.weight(bytes)
	}
}

func (s *syncer) run() {
	for {
		p, how, bytes := s.next()
		if p == nil {
			return
		}
		p.syncAs(how)
		s.done(p, how, bytes)
	}
}

// total is the number of unsynced bytes of all partitions.
func (s *syncer) total() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	bytes, _ := s.atRisk()
	return bytes
}

// close stops the workers after they have synced what is queued.
func (s *syncer) close() {
	s.mu.Lock()
	s.closed = true
	s.hurry()
	close(s.room)
	s.room = make(chan struct{})
	s.work.Broadcast()
	s.mu.Unlock()
	s.workers.Wait()
	s.timer.Stop()
}

// syncForClient syncs n appended bytes at once. A bucket begins with them while an earlier sync still waits for its upload.
func (p *Partition) syncForClient(n int) {
	if !p.owner.cfg.Unsafe {
		p.log.Expedite()
	}
	p.owner.syncer.appended(p, n, atOnce, appendHint{})
}

// syncLog makes appended batches durable. The mark is written now or soon.
func (p *Partition) syncLog(how need) (kafka.Offset, error) {
	var progress func(kafka.Offset)
	if how == atOnce {
		progress = p.showProgress
	}
	synced, owed, err := p.log.SyncBytes(progress)
	if owed && p.owner.markWriter.delay <= 0 {
		return synced, p.log.Mark()
	}
	if owed {
		p.owner.markWriter.owe(p)
	}
	return synced, err
}

// syncOnce makes appended batches durable and visible.
func (p *Partition) syncOnce() { p.syncAs(soon) }

// syncAs is syncOnce. Only a sync that a request waits for is acknowledged from etcd.
func (p *Partition) syncAs(how need) {
	p.syncing.Lock()
	defer p.syncing.Unlock()
	if p.Err() != nil {
		return
	}
	begun := time.Now()
	synced, err := p.log.EndOffset(), error(nil)
	if !plant.On("sync-skipped") {
		synced, err = p.syncLog(how)
	}
	p.owner.syncTimes.Observe(time.Since(begun))
	if err != nil {
		p.fail(p.diskError("sync the log", err))
		return
	}
	p.showSynced(synced)
	p.saveSnapshotIfDue()
}

// showProgress is showSynced while the sync continues.
func (p *Partition) showProgress(synced kafka.Offset) {
	s := p.owner.syncer
	s.mu.Lock()
	s.progressed(p)
	s.mu.Unlock()
	p.showSynced(synced)
}

// showSynced moves the high watermark after the log has become durable up to an exclusive end. It needs syncing.
func (p *Partition) showSynced(synced kafka.Offset) {
	m := &p.visible
	m.mu.Lock()
	m.synced = max(synced, m.synced)
	err := m.move()
	// During a transition, its own entry may publish them.
	gated := len(m.gates) > 0 && !m.frozen
	m.mu.Unlock()
	p.failOn(err)
	if gated {
		p.owner.reconciler.add(p)
	}
}
