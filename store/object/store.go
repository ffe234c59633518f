package object

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Config defines how a store uses its bucket.
type Config struct {
	Stream   string        // the name of this broker's journal, which is its node ID
	Life     layout.Life   // of this broker, higher than all previous ones
	Interval time.Duration // the minimum time between two flushes: 250 ms
	Bytes    int64         // a larger flush is uploaded immediately: 8 MiB
	Memory   int64         // writes wait if more bytes than this are not uploaded yet: 128 MiB
	// MergeMemory limits the bytes of the objects that merges and sorts write at the same time: 256 MiB.
	MergeMemory int64
	CacheDir    string
	CacheMax    int64 // the maximum size of the cache in bytes: 10 GiB
	// CacheRoom returns how many more bytes the cache may use on its disk, which can be negative. If it is nil, the cache may fill the disk.
	CacheRoom func() int64
	// LedgerTroubles lists requests of the ledger that currently fail. It can be nil.
	LedgerTroubles func() []string
	// BeforeFlush must succeed before a flush is uploaded. It can be nil.
	BeforeFlush func(context.Context) error
	// FastAcks lets SettleQuickly return when the ledger has a note with the changes. SetNoteRate must follow.
	FastAcks bool
	// Fast has the buckets for notes beside that of the store.
	Fast FastBuckets
	// Owns reports whether no other ledger can own the bucket now. It can be nil.
	Owns func() bool
	// DeleteDelay is how long an unused object is kept, so that current readers do not fail: 10 min.
	DeleteDelay time.Duration
	// ImageFlushes is the number of flushes after which an image is written, so that the next broker does not have to read them:
	// 512.
	ImageFlushes int64
	// UpkeepInterval is how often the store looks for objects to merge and delete: 1 s.
	UpkeepInterval time.Duration
	// CloseTimeout is how long Close waits for a bucket or a ledger that does not respond: 20 s.
	CloseTimeout time.Duration
	// EraseEvery is how often objects with deleted bytes are rewritten, whatever that costs. With 0, only merges remove such bytes.
	EraseEvery time.Duration
	// ScrubEvery is the pause between two scrubs in the background. With 0, there are none. ScrubRate is their bytes per second: 4 MiB.
	ScrubEvery time.Duration
	ScrubRate  int64
	Logger     *slog.Logger

	random func() string // parts of names
	atOnce int           // objects that are read in parallel
	// sortAbove and sweepMost replace the constants in tests.
	sortAbove, sweepMost int64
	// steps replaces the goroutines in tests that need the same order of events each time. await calls it until the change is
	// committed.
	steps func(*Store)
}

func (c Config) withDefaults() Config {
	c.Interval = orElse(c.Interval, 250*time.Millisecond)
	c.Bytes = orElse(c.Bytes, 8<<20)
	c.Memory = max(orElse(c.Memory, 128<<20), 2*c.Bytes)
	c.MergeMemory = orElse(c.MergeMemory, 4*layout.RunBytes)
	c.CacheMax = orElse(c.CacheMax, 10<<30)
	c.DeleteDelay = orElse(c.DeleteDelay, 10*time.Minute)
	c.ImageFlushes = orElse(c.ImageFlushes, 512)
	c.UpkeepInterval = orElse(c.UpkeepInterval, time.Second)
	c.CloseTimeout = orElse(c.CloseTimeout, 20*time.Second)
	c.ScrubRate = orElse(c.ScrubRate, 4<<20)
	c.sortAbove, c.sweepMost = orElse(c.sortAbove, layout.SortAbove), orElse(c.sweepMost, sweepMost)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.BeforeFlush == nil {
		c.BeforeFlush = func(context.Context) error { return nil }
	}
	if c.Owns == nil {
		c.Owns = func() bool { return true }
	}
	if c.random == nil {
		c.random = rand.Text
	}
	c.atOnce = cmp.Or(c.atOnce, readsAtOnce)
	return c
}

// name returns the end of a new object's key.
func (c Config) name() string { return c.random() + layout.Guarded }

func orElse[T int64 | time.Duration](value, otherwise T) T {
	if value <= 0 {
		return otherwise
	}
	return value
}

const (
	// uploadsAtOnce is how many flushes are uploaded in parallel. They are committed in order.
	uploadsAtOnce = 8
	// readsAtOnce is how many objects are read in parallel when the store opens.
	readsAtOnce = 32
	// restTime is how long changes stay in memory if nobody waits for them.
	restTime = 10 * time.Second
	// workAtOnce is how many partitions should wait for the same flush.
	workAtOnce = 1024
)

// Store stores files in a bucket.
type Store struct {
	*Files
	cfg               Config
	writer            layout.Writer // this life
	pace              layout.Pace
	bucket            Bucket
	ledger            Ledger
	cache             *cache
	life              context.Context // ends with Close, or when the store is superseded
	end               context.CancelCauseFunc
	work              sync.WaitGroup
	slots             chan struct{} // holds a value for each upload
	wake              chan struct{} // holds a value when the current flush may be due
	queue             chan *flush   // closed flushes, in order
	upkeep            upkeep
	mergeMemory       *semaphore.Weighted
	repairs           repairs
	scrubbing         scrubbing
	fast              fastBucket
	uploads, uploaded atomic.Int64 // objects, and their bytes
	usual             usualTime    // to upload records
	hurried           atomic.Int32 // callers of Hurry that are not done
	hurriedSince      atomic.Pointer[time.Time]
	// stopUpkeep waits until the upkeep has ended.
	stopUpkeep func()

	mu      sync.RWMutex
	moved   *sync.Cond // on mu: done or failed has changed, or there is room for more changes
	live    *layout.Tree
	filling *flush
	ended   []*flush                   // flushes that take no more changes and wait for their upload, in order
	bodies  map[layout.ObjectID]*flush // flushes that can only be read from memory
	changed map[kafka.PartitionID]uint64
	last    uint64       // number of the last change
	done    uint64       // the last change that is durable
	pending store.Buffer // bytes that are in no committed flush
	number  uint64       // of the last flush that has ended
	noting  noting
	closing bool
	failed  error
	// handed are the directories that were handed over and must not change, with the objects that have their file lists.
	handed    map[kafka.PartitionID]string
	sure      uint64     // number of the last committed flush
	sureSince time.Time  // when it was committed
	unkept    []replayed // the committed flushes that kept does not have yet

	spares     spares
	allocating bool // a writer is getting memory for spares

	// kept is the tree after a crash that follows flush keptAt. Both are guarded by keptMu, which is locked before mu. See lockKept.
	keptMu sync.Mutex
	kept   *layout.Tree
	keptAt uint64
}

var _ store.Store = (*Store)(nil)

// flush is a part of the journal that becomes one object.
type flush struct {
	layout.Flush
	n   uint64
	key string
	// body has the data, followed by the encoded entries. The commit reuses its memory, so all but the upload read it only under mu.
	body      []byte
	outgrown  []byte // an earlier body, which notes can refer to until the commit
	hedged    bool   // a second upload can outlast the commit, so the memory is not reused
	warmth    warmth
	afterFull bool   // as in layout.Filling
	last      uint64 // number of its last change
	awaited   bool
	forClient bool      // a client waits for one of its changes
	first     time.Time // of its changes
	latest    time.Time // of its last change
	at        int64     // the start of the entries
	sent      chan struct{}
}

// Open ends the previous broker's life, reads what it has committed, and starts a new life.
func Open(ctx context.Context, cfg Config, bucket Bucket, ledger Ledger) (*Store, error) {
	cfg = cfg.withDefaults()
	s := &Store{
		cfg: cfg, writer: layout.Writer{Stream: cfg.Stream, Life: cfg.Life}, pace: layout.Pace{Interval: cfg.Interval, Bytes: cfg.Bytes, Rest: restTime}, bucket: bucket, ledger: ledger,
		slots: make(chan struct{}, uploadsAtOnce), wake: make(chan struct{}, 1), queue: make(chan *flush, uploadsAtOnce),
		bodies: map[layout.ObjectID]*flush{}, changed: map[kafka.PartitionID]uint64{},
		handed: map[kafka.PartitionID]string{}, mergeMemory: semaphore.NewWeighted(cfg.MergeMemory),
	}
	s.Files, s.scrubbing.asked = NewFiles(s), make(chan struct{}, 1)
	s.moved, s.noting.work, s.noting.durable = sync.NewCond(&s.mu), sync.NewCond(&s.mu), sync.NewCond(&s.mu)
	s.noting.names = sync.NewCond(&s.mu)
	s.noting.objects = make(chan struct{}, 1)
	if cfg.FastAcks {
		s.noting.queues = layout.NewQueues()
	}
	s.life, s.end = context.WithCancelCause(context.Background())
	if err := s.load(ctx); err != nil {
		s.end(err)
		return nil, fmt.Errorf("open the bucket: %w", err)
	}
	var err error
	if s.cache, err = openCache(cfg, bucket, s.life); err != nil {
		s.end(err)
		return nil, fmt.Errorf("open the cache: %w", err)
	}
	s.fill()
	if cfg.steps != nil {
		s.stopUpkeep = func() {}
		return s, nil
	}
	s.start()
	return s, nil
}

// start starts the goroutines that upload flushes and delete unused objects.
func (s *Store) start() {
	s.work.Go(s.closeFlushes)
	s.work.Go(s.commitFlushes)
	for i := 0; i < notesAtOnce && s.cfg.FastAcks; i++ {
		s.work.Go(func() { s.writeNotes(true) })
		s.work.Go(func() { s.writeNotes(false) })
	}
	keeping, stop := context.WithCancel(s.life)
	var loops sync.WaitGroup
	s.stopUpkeep = func() { stop(); loops.Wait() }
	for _, loop := range []func(context.Context){s.keepUp, s.keepMerging, s.keepDeleting, s.keepSweeping, s.keepRepairing, s.keepScrubbing} {
		loops.Go(func() { loop(keeping) })
	}
	for below := range layout.LastLevel {
		loops.Go(func() { s.keepSorting(keeping, below+1) })
	}
	if s.cfg.FastAcks {
		s.work.Go(s.uploadNotes)
		s.work.Go(s.nameNotes)
		loops.Go(func() { s.keepDeletingNotes(keeping, &s.noting.trash) })
	}
	if s.cfg.Fast.URL != "" {
		loops.Go(func() { s.keepFastBucket(keeping) })
		loops.Go(func() { s.keepDeletingNotes(keeping, &s.fast.trash) })
	}
}

// load builds the trees from the latest image and the flushes after it, and stores them as the first image of this life.
func (s *Store) load(ctx context.Context) error {
	before, err := s.ledger.Take(ctx, s.writer)
	if errors.Is(err, layout.ErrLaterLife) {
		return fmt.Errorf("%w: %w", store.ErrSuperseded, err)
	}
	if err != nil {
		return err
	}
	if s.live, err = s.readEnded(ctx, s.cfg.Stream, &before); err != nil {
		return err
	}
	// The image leaves out unused objects, so forgetUnused would never find them, and sweep would keep them.
	for _, id := range s.live.Unused() {
		s.live.Forget(id)
	}
	s.live.IndexKeys() // now, while nobody waits for the tree
	image := s.live.Encode()
	if s.kept, err = layout.DecodeTree(image); err != nil {
		return err
	}
	s.kept.ShareBytes(s.live)
	s.kept.RunLimit = min(layout.RunBytes, s.cfg.MergeMemory)
	ref, err := s.putImage(ctx, 0, image)
	if err != nil {
		return err
	}
	s.upkeep.image = ref
	s.upkeep.imageBytes.Store(ref.Size)
	if before.Image.Key != "" {
		s.upkeep.dropTwins(before.Image.Key)
	}
	return s.ledger.Begin(ctx, s.writer, ref, before)
}

// AtOnce implements store.Batcher.
func (s *Store) AtOnce() int { return workAtOnce }

// Buffer implements store.Buffered.
func (s *Store) Buffer() *store.Buffer { return &s.pending }

// fill starts the next flush. The caller must hold mu, except for the first one.
func (s *Store) fill() {
	s.filling = &flush{sent: make(chan struct{})}
	s.filling.Object = s.live.NextObject
	s.live.AddObject(s.filling.Object, "", 0)
	s.bodies[s.filling.Object] = s.filling
}

// Do makes a change.
func (s *Store) Do(e *layout.Entry, data []byte, check func(*layout.Tree) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.failed == nil && s.pending.Bytes() > 0 && s.pending.Bytes()+int64(len(data)) > s.cfg.Memory {
		s.nudge()
		s.moved.Wait()
	}
	s.makeRoom(len(data))
	if s.failed != nil {
		return s.failed
	}
	if _, handed := s.handed[e.Dir]; handed && e.Op != layout.OpRemoveDir {
		return fmt.Errorf("change %s: %w", e.Dir, errHandedOver)
	}
	if check != nil {
		if err := check(s.live); err != nil {
			return err
		}
	}
	return s.record(e, data)
}

// record adds a change to the current tree and the current flush. The caller must hold mu.
func (s *Store) record(e *layout.Entry, data []byte) error {
	f, records := s.filling, e.Op == layout.OpAppend
	data = s.live.Prepare(e, data)
	if len(data) > 0 {
		e.At, e.Len = int64(len(f.body)), int64(len(data))
	}
	if err := s.live.Apply(e, f.Object); err != nil {
		return err
	}
	f.latest = time.Now()
	if len(f.Entries) == 0 {
		f.first = f.latest
	}
	if records {
		f.warmth.add(e)
	}
	f.body = append(f.body, data...)
	f.Entries = append(f.Entries, *e)
	s.last++
	if s.noting.queues != nil {
		s.noting.queues.Add(layout.Change{Number: s.last, Flush: s.number + 1, Entry: *e, Data: f.body[len(f.body)-len(data):]})
	}
	s.pending.Add(int64(len(data)))
	s.changed[e.Dir], f.last = s.last, s.last
	if int64(len(f.body)) >= s.cfg.Bytes/2 || len(f.Entries) == 1 {
		s.nudge()
	}
	return nil
}

// nudge makes closeFlushes check the current flush.
func (s *Store) nudge() {
	wakeup.Send(s.wake)
}

// View shows the tree.
func (s *Store) View(look func(*layout.Tree)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	look(s.live)
}

// Change passes the tree to a function that opens or closes a file.
func (s *Store) Change(f func(*layout.Tree)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s.live)
}

// Settle waits until all changes to a directory are committed.
func (s *Store) Settle(id kafka.PartitionID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.await(s.changed[id])
}

// Changes returns the number of the last change, and that of the last one in a committed flush.
func (s *Store) Changes() (last, durable uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.last, s.done
}

// await waits until a change is committed. The caller must hold mu, which is released while it waits.
func (s *Store) await(want uint64) error {
	for s.failed == nil && s.done < want {
		s.awaitFlush(want)
		s.step(s.moved)
	}
	if s.done < want {
		return s.failed
	}
	return nil
}

// commitAll waits until all changes so far are committed. Unlike await, it ends with ctx, because Close waits for the upkeep.
func (s *Store) commitAll(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.moved.Broadcast()
	})()
	for want := s.last; s.done < want; s.step(s.moved) {
		if err := cmp.Or(s.failed, ctx.Err()); err != nil {
			return err
		}
		s.awaitFlush(want)
	}
	return nil
}

// awaitFlush makes the flush with a change due. The caller must hold mu.
func (s *Store) awaitFlush(change uint64) {
	if f := s.filling; !f.awaited && f.has(change) {
		f.awaited = true
		s.nudge()
	}
}

// has reports whether a change is in the current flush.
func (f *flush) has(change uint64) bool {
	return len(f.Entries) > 0 && change > f.last-uint64(len(f.Entries))
}

// step waits for progress. The caller must hold mu, which is released meanwhile.
func (s *Store) step(progress *sync.Cond) {
	if s.cfg.steps == nil {
		progress.Wait()
		return
	}
	s.mu.Unlock()
	s.cfg.steps(s)
	s.mu.Lock()
}

// Read reads from memory, the cache or the bucket.
func (s *Store) Read(_ *File, e layout.Extent, from int64, p []byte) error {
	s.mu.RLock()
	at := e.At + from
	if f := s.bodies[e.Object]; f != nil {
		copy(p, f.body[at:at+int64(len(p))])
		s.mu.RUnlock()
		return nil
	}
	o := s.live.Object(e.Object)
	if o == nil {
		s.mu.RUnlock()
		return errMoved
	}
	key, size := o.Key, o.Size
	s.mu.RUnlock()
	return s.cache.read(key, size, at, p)
}

// Ahead makes the cache fetch what will be read soon.
func (s *Store) Ahead(extents []layout.Extent) {
	for _, e := range extents {
		s.mu.RLock()
		var key string
		var size int64
		if o := s.live.Object(e.Object); o != nil && s.bodies[e.Object] == nil {
			key, size = o.Key, o.Size
		}
		s.mu.RUnlock()
		if key != "" && !s.cache.ahead(key, size, e.At, e.Len) {
			return
		}
	}
}

// Close makes everything durable and writes an image, so that the next broker opens quickly. If the bucket does not respond, Close
// gives up after a while. This can lose records, but only records that were never acknowledged.
func (s *Store) Close() error {
	defer time.AfterFunc(s.cfg.CloseTimeout, func() { s.fail(errOverdue) }).Stop()
	s.stopUpkeep()
	s.mu.Lock()
	s.closing = true
	want := s.last
	s.filling.awaited = true
	s.nudge()
	for s.failed == nil && s.done < want {
		s.moved.Wait()
	}
	err := s.failed
	s.mu.Unlock()
	if err == nil {
		if err := s.writeImage(s.life); err != nil {
			s.cfg.Logger.Warn("cannot write the final index of the bucket. The next start takes longer", "error", err)
		}
	}
	s.fail(ErrClosed)
	s.work.Wait()
	s.cache.close()
	if err != nil {
		return fmt.Errorf("close the bucket: %w", err)
	}
	s.leaveFastBucket()
	return nil
}

// Stopping announces Close. Partitions are closed before the store, and would wait forever for a bucket that does not respond. From now on,
// the store fails if changes wait and nothing is committed for CloseTimeout.
func (s *Store) Stopping() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.filling.awaited = true
	s.nudge()
	done, since := s.done, time.Now()
	s.work.Go(func() {
		ticker := time.NewTicker(s.cfg.CloseTimeout / 20)
		defer ticker.Stop()
		for time.Since(since) < s.cfg.CloseTimeout {
			select {
			case <-ticker.C:
			case <-s.life.Done():
				return
			}
			s.mu.RLock()
			if s.done != done || s.done == s.last {
				done, since = s.done, time.Now()
			}
			s.mu.RUnlock()
		}
		s.fail(errOverdue)
	})
}

// Abort stops the store at once, for example because its ledger has stopped.
func (s *Store) Abort(why error) { s.fail(why) }

// errOverdue ends a store that could not be closed in time.
var errOverdue = errors.New("the bucket or etcd did not answer, so the last records are lost. No producer was told that they are safe")

// ErrClosed means that the store was closed.
var ErrClosed = errors.New("the store is closed")

// fail ends the life of the store. All waiting calls return the error.
func (s *Store) fail(why error) {
	s.mu.Lock()
	if s.failed == nil {
		s.failed = why
	}
	s.moved.Broadcast()
	s.noting.wake()
	s.mu.Unlock()
	s.end(why)
	s.nudge()
}

// Failed returns a channel that is closed when the store has stopped. Err returns the reason.
func (s *Store) Failed() <-chan struct{} { return s.life.Done() }

// Err returns why the store has stopped.
func (s *Store) Err() error { return context.Cause(s.life) }
