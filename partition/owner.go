package partition

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// Stream stores the entries of partitions, in order and with checks against lost updates. meta.Meta implements it. Entries are
// always stored before they are applied. A topic without entries returns kafka.UnknownTopicID. decide can return nil to leave a
// topic unchanged.
type Stream interface {
	UpdatePartitions(ctx context.Context, topics []kafka.TopicID, decide func(*meta.Partitions) (*meta.Partitions, error)) error
}

// Config has the settings of the owner.
type Config struct {
	ClusterID      string
	ProducerPrefix uint32        // producer ids with another upper half come from another cluster (rule P3)
	SyncDelay      time.Duration // how long mirrored bytes can wait for the shared sync: 10 ms
	SyncBytes      int64         // unsynced bytes of all partitions that start a sync immediately: 32 MiB
	UnsyncedMax    int64         // unsynced bytes above which appends wait: 64 MiB
	FlushInterval  time.Duration // how long a bucket waits between two uploads, which is no stall
	MarkDelay      time.Duration // how long after a small sync the mark is written; 0: with the sync
	Unsafe         bool          // no sync: the high watermark is the written end (only for comparisons)
	Logger         *slog.Logger
	Events         event.Sink       // gets events about offline partitions and torn logs; nil: the Logger
	Now            func() time.Time // nil: time.Now
	// Refuse returns the reason why producers cannot append to a topic now, because it is about to become read-only (rule R5).
	// Transaction markers are still accepted. It is called for each batch, so it must be fast. nil if there is no such check.
	Refuse func(topic kafka.TopicID) error
	// Gap returns how many offsets a mirror topic leaves unused when it is stopped. nil: none.
	Gap func(topic kafka.TopicID) int64
	// GapMax returns up to which size that gap grows with the rate and the RPO of a partition. nil: it does not.
	GapMax func(topic kafka.TopicID) int64
	// RepeatsLastRecord reports whether the marked gaps of a topic end with a copy of its last record, in place of a marker. nil: none does.
	RepeatsLastRecord func(topic kafka.TopicID) bool
	// GapRules returns the rules of all mirror topics. A stop calls it once. nil: there are none.
	GapRules func() map[kafka.TopicID]GapRule
	// Source returns the last known end of a mirror partition's source, and its offsets per second then. Each is 0 if unknown. nil: both are.
	Source func(id kafka.PartitionID) (end kafka.Offset, rate float32)
	// Hold returns for how long a former mirror topic does not compact its own records. nil: none waits.
	Hold func(topic kafka.TopicID) retain.Hold
	// Unpushed returns the first offset that a push still needs unchanged, so compaction must stay below it (rule F3). nil, or NoOffset: none.
	Unpushed func(id kafka.PartitionID) kafka.Offset
	// Kept returns what a mirror keeps although its source may have removed it, if it keeps anything. It must be fast. nil: none does.
	Kept func(id kafka.PartitionID) (Kept, bool)
	// Purged returns the offset below which a mirror that stops hides its records, or 0. sourceStart is the last log start that it has seen on
	// its source. Spared reports whether an open topic keeps hidden records, and by which configs. nil: none does.
	Purged func(id kafka.PartitionID, sourceStart kafka.Offset) kafka.Offset
	Spared func(topic kafka.TopicID) (retain.Spared, bool)
	// NotesPurges reports whether DeleteRecords stores its offset in the entry, so that a failback can repeat it. nil: it never does.
	NotesPurges func(topic kafka.TopicID) bool
	// Commits returns the producers whose open transactions are committed when a mirror is stopped. nil: none.
	Commits func(id kafka.PartitionID) []kafka.ProducerID
	// SourceRetains reports whether a mirror topic keeps all records that its source keeps. Its own retention configs then have no
	// effect until it is stopped. nil: no topic does.
	SourceRetains func(topic kafka.TopicID) bool
	// BeginsLate reports whether a mirror topic has left out the older records of its source. A new copy then keeps its own, earlier log start.
	// nil: no topic has.
	BeginsLate func(topic kafka.TopicID) bool
	// CaughtUp returns when a mirror partition last had all records of its source, or the zero time if unknown. It is called when
	// mirroring stops. nil: always unknown.
	CaughtUp func(id kafka.PartitionID) time.Time
	// Workers is how many files are synced at once (0: 32). With 1, partitions are also opened and closed one by one, so that a
	// simulation always has the same order of events.
	Workers int
	// Life is the run of this broker. The owner opens and changes only partitions whose entries name it. 0 with embedded storage: it has all.
	Life   int64
	Random func() uint32 // for the epochs of stopped mirrors (rule E1); nil: math/rand
}

// TopicConfig has the topic configs that a partition needs.
type TopicConfig struct {
	Log                  commitlog.Config
	MaxMessageBytes      int  // of one batch, compressed
	LogAppendTime        bool // message.timestamp.type
	TimestampBeforeMaxMs int64
	TimestampAfterMaxMs  int64
	Compression          string // compression.type: producer, uncompressed, gzip, snappy, lz4, zstd
	Compacted            bool   // cleanup.policy has compact, so records need keys
	Retain               retain.Policy
}

// openAtOnce is how many logs are opened, synced, closed or removed at the same time.
const openAtOnce = 16

// Owner has all partitions of this broker, and the group commit that they share.
type Owner struct {
	cfg        Config
	store      store.Store
	storer     *storer
	syncer     *syncer
	markWriter *markWriter
	syncTimes  event.Histogram
	reconciler *reconciler
	buffers    buffers
	decoding   chan struct{} // has a value for each compressed batch that is being checked
	pieces     chan struct{} // has one for each piece that CopyTail has in memory

	mu         sync.RWMutex // guards partitions and closed
	partitions map[kafka.PartitionID]*Partition
	withheld   map[kafka.PartitionID]error // why a partition must not be opened; guarded by mu
	sizes      map[kafka.TopicID]int       // number of partitions of each topic, on all brokers; guarded by mu
	closed     bool
	turnover   uint64 // guarded by mu
	// opening is held by Open and Delete, by a byte of the topic id. So only one caller opens or deletes a topic, but several topics
	// are processed at once.
	opening [256]sync.Mutex
	busy    sync.RWMutex // held for reading by Open and Delete, for writing by Close
}

// NewOwner returns an owner without partitions. Sizes and delays of zero get the values in the comments of Config.
func NewOwner(cfg Config, st store.Store, stream Stream) *Owner {
	if cfg.SyncDelay <= 0 {
		cfg.SyncDelay = 10 * time.Millisecond
	}
	if cfg.SyncBytes <= 0 {
		cfg.SyncBytes = 32 << 20
	}
	if cfg.UnsyncedMax <= 0 {
		cfg.UnsyncedMax = 64 << 20
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Events == nil {
		cfg.Events = event.Log(cfg.Logger)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Random == nil {
		cfg.Random = rand.Uint32
	}
	if cfg.Workers == 0 {
		cfg.Workers = store.AtOnce(st, syncWorkers)
	}
	o := &Owner{cfg: cfg, store: st, storer: &storer{stream: stream, life: cfg.Life}, syncer: newSyncer(cfg, st),
		markWriter: newMarkWriter(cfg.MarkDelay), partitions: map[kafka.PartitionID]*Partition{}, withheld: map[kafka.PartitionID]error{},
		sizes: map[kafka.TopicID]int{}}
	o.buffers.wakes = make(chan struct{}, 1)
	o.pieces = make(chan struct{}, piecesAtOnce)
	o.decoding = make(chan struct{}, max(4, 2*runtime.GOMAXPROCS(0)))
	o.reconciler = newReconciler(o)
	return o
}

// Get returns an open partition, nil if it is not on this broker.
func (o *Owner) Get(id kafka.PartitionID) *Partition {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.partitions[id]
}

// Turnover rises whenever Get would return something else for any partition.
func (o *Owner) Turnover() uint64 {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.turnover
}

// put needs mu.
func (o *Owner) put(id kafka.PartitionID, p *Partition) {
	o.partitions[id] = p
	o.turnover++
}

// takeOut needs mu.
func (o *Owner) takeOut(id kafka.PartitionID) {
	delete(o.partitions, id)
	o.turnover++
}

// Withhold keeps a partition offline with an error: Open does not open or create it. This is for a partition that would look intact
// although its records are missing. It applies until the topic is deleted or the process ends.
func (o *Owner) Withhold(id kafka.PartitionID, why error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.withheld[id] = why
}

func (o *Owner) withholds(id kafka.PartitionID) error {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.withheld[id]
}

// size is the number of partitions of the topic on all brokers.
func (o *Owner) size(topic kafka.TopicID) int {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.sizes[topic]
}

// all returns the partitions of these topics, or of all topics for nil, in any order.
func (o *Owner) all(topics map[kafka.TopicID]bool) []*Partition {
	o.mu.RLock()
	defer o.mu.RUnlock()
	var list []*Partition
	for id, p := range o.partitions {
		if topics == nil || topics[id.Topic] {
			list = append(list, p)
		}
	}
	return list
}

// Configure applies new topic configs to the open partitions.
func (o *Owner) Configure(topic kafka.TopicID, cfg TopicConfig) {
	for _, p := range o.all(map[kafka.TopicID]bool{topic: true}) {
		p.cfg.Store(&cfg)
		if p.log != nil {
			p.log.Configure(cfg.Log)
		}
	}
}

// UnsyncedBytes is the number of bytes that a crash would lose now, over all partitions.
func (o *Owner) UnsyncedBytes() int64 { return o.syncer.total() }

// SyncTimes has the durations of log syncs.
func (o *Owner) SyncTimes() event.Times { return o.syncTimes.Read() }

// changing locks the topic for opening or deleting its partitions, until the returned function is called.
func (o *Owner) changing(topic kafka.TopicID) (done func()) {
	o.busy.RLock()
	lock := &o.opening[topic[15]]
	lock.Lock()
	return func() {
		lock.Unlock()
		o.busy.RUnlock()
	}
}

// HighestProducerID returns the highest producer id in all logs with the prefix of this cluster, NoProducerID for none. New ids must
// be above it (rule P3).
func (o *Owner) HighestProducerID() kafka.ProducerID {
	highest := kafka.NoProducerID
	for _, p := range o.all(nil) {
		p.mu.Lock()
		if p.derived != nil {
			for id := range p.derived.byID {
				if id > highest && !isForeign(id, o.cfg.ProducerPrefix) {
					highest = id
				}
			}
		}
		p.mu.Unlock()
	}
	return highest
}

// Delete closes the partitions of a topic, notifies their waiters and removes their directories. It can be repeated.
func (o *Owner) Delete(topic kafka.TopicID, partitions int32) error {
	defer o.changing(topic)()
	gone := errDeleted(topic)
	o.mu.Lock()
	delete(o.sizes, topic)
	o.mu.Unlock()
	errs := make([]error, partitions)
	// Each removal waits for the disk several times, so thousands of them run in parallel.
	var g errgroup.Group
	g.SetLimit(o.atOnce())
	for n := range partitions {
		id := kafka.PartitionID{Topic: topic, Partition: n}
		o.mu.Lock()
		p := o.partitions[id]
		o.takeOut(id)
		delete(o.withheld, id)
		o.mu.Unlock()
		g.Go(func() error {
			logIDs := []kafka.PartitionID{id}
			if p != nil {
				p.discard(gone)
				logIDs = p.logIDs()
			}
			errs[n] = o.removeDirs(logIDs)
			return nil
		})
	}
	_ = g.Wait() // each keeps its own error
	return errors.Join(errs...)
}

func (o *Owner) removeDirs(ids []kafka.PartitionID) error {
	for _, id := range ids {
		if err := o.store.Remove(id); err != nil {
			return fmt.Errorf("remove partition %s: %w", id, err)
		}
	}
	return nil
}

// Close syncs and closes everything.
func (o *Owner) Close() error {
	o.busy.Lock()
	defer o.busy.Unlock()
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		return nil
	}
	o.closed = true
	o.mu.Unlock()
	o.reconciler.close()
	o.syncer.close()
	o.markWriter.close()
	leaving := kafka.Errorf(kafka.NotLeaderForPartition, "The broker is shutting down.")
	return o.inParallel(o.all(nil), func(p *Partition) error { return p.close(leaving) })
}

// close takes the partition offline for good, then syncs and closes its log.
func (p *Partition) close(why error) (err error) {
	healthy := p.Err() == nil
	p.retire(why, func() {
		var errs []error
		if healthy && p.unsaved > snapshotAtClose {
			errs = append(errs, p.saveSnapshot(p.derived.end, p.derived.encode()))
		}
		err = errors.Join(append(errs, p.log.Close())...)
	})
	if err != nil {
		return fmt.Errorf("close partition %s: %w", p.name, err)
	}
	return nil
}

// discard takes the partition offline for good. Nothing is synced, because its log is about to be removed.
func (p *Partition) discard(why error) { p.retire(why, func() { p.log.Discard() }) }

// retire stops all work on the partition and calls end to close its log, if it has one.
func (p *Partition) retire(why error, end func()) {
	p.fail(why)
	p.cleaning.Lock() // a running compaction then notices that and stops
	defer p.cleaning.Unlock()
	p.transition <- struct{}{}
	defer p.unlockTransition()
	p.syncing.Lock()
	defer p.syncing.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shut = true
	if p.log != nil {
		end()
	}
}

// atOnce is how many partitions are opened, closed or removed in parallel.
func (o *Owner) atOnce() int {
	if o.cfg.Workers == 1 {
		return 1
	}
	return store.AtOnce(o.store, openAtOnce)
}

// inParallel calls do for each partition, some at a time, and joins the errors.
func (o *Owner) inParallel(list []*Partition, do func(*Partition) error) error {
	return o.upTo(o.atOnce(), list, do)
}

// upTo is inParallel with another limit.
func (o *Owner) upTo(limit int, list []*Partition, do func(*Partition) error) error {
	if o.cfg.Workers == 1 {
		limit = 1
		slices.SortFunc(list, byID)
	}
	return errors.Join(parallel.Errors(limit, list, func(_ int, p *Partition) error { return do(p) })...)
}

func byID(a, b *Partition) int {
	return cmp.Or(bytes.Compare(a.id.Topic[:], b.id.Topic[:]), cmp.Compare(a.id.Partition, b.id.Partition))
}
