// Package coordinator keeps the entries of a Kafka coordinator: groups, transactional IDs or the states of share groups. Packages group, txn
// and share use it.
//
// Each entry belongs to one partition of an internal topic, its shard. Take reads a partition and serves its entries. Release stops
// serving them. A request locks an entry, decides, appends records and applies them to memory. It then unlocks the entry, and waits until
// the records are durable before it responds. So the state in memory is always the same as after reading the partition.
//
// The package does not depend on the content of the records.
package coordinator

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Entry is the common part of a consumer group and a transactional id, which embed it. Its lock is held while a request decides and
// appends, but not while it waits until the records are durable.
type Entry struct {
	sync.Mutex
	ID   string
	Gone bool         // no longer served: look up the id again
	End  kafka.Offset // exclusive end of the last record about the entry
}

func (e *Entry) common() *Entry { return e }

// Item is a pointer to a struct that embeds Entry.
type Item interface {
	comparable
	common() *Entry
}

// Config describes a coordinator. E is the type of its entries. X is its data for each shard, whose zero value must be usable.
type Config[E Item, X any] struct {
	Topic string // the internal topic
	// Partitions returns the number of partitions of the topic. It can change until the topic exists, because a broker with another config
	// can create it.
	Partitions func() int32
	// Exists reports whether the topic exists. If it does not, there is nothing to read, and the first write creates it.
	Exists func() bool
	// Open returns partition n. It creates the topic if needed.
	Open func(ctx context.Context, n int32) (Log, error)
	// New returns an entry about which nothing is stored.
	New func(id string, s *Shard[E, X]) E
	// Replay applies a stored batch while a partition is read. Nobody else uses the entries yet.
	Replay func(r *Reading[E, X], b batch.Batch) error
	// Start starts the timers and the unfinished work of an entry that was read. Stop ends them, and responds to waiting requests with
	// NOT_COORDINATOR. The entry's lock is held.
	Start, Stop func(e E)
	// Alive reports whether it is certain that no other broker has taken over the partitions of this one. nil: always.
	Alive  func() bool
	Logger *slog.Logger
}

// Table has the entries of all shards that this broker serves.
type Table[E Item, X any] struct {
	cfg  Config[E, X]
	made atomic.Pointer[[]*slot[E, X]] // see slots
	// Life ends with Close. It bounds work that belongs to no request and to no shard.
	Life context.Context
	end  context.CancelFunc
}

// slot is one partition of the topic, served or not.
type slot[E Item, X any] struct {
	// moving is held while the partition is taken or released.
	moving sync.Mutex
	shard  atomic.Pointer[Shard[E, X]] // nil if this broker does not serve it
}

// New returns a table that serves no partitions yet.
func New[E Item, X any](cfg Config[E, X]) *Table[E, X] {
	t := &Table[E, X]{cfg: cfg}
	t.made.Store(new([]*slot[E, X]))
	t.Life, t.end = context.WithCancel(context.Background())
	return t
}

// slots returns a slot for each partition of the topic. A partition always has the same one.
func (t *Table[E, X]) slots() []*slot[E, X] {
	n := int(t.cfg.Partitions())
	for {
		made := t.made.Load()
		if len(*made) >= n {
			return (*made)[:n]
		}
		more := slices.Clone(*made)
		for len(more) < n {
			more = append(more, &slot[E, X]{})
		}
		t.made.CompareAndSwap(made, &more)
	}
}

// slot returns nil if the topic has no partition n.
func (t *Table[E, X]) slot(n int32) *slot[E, X] {
	if slots := t.slots(); n >= 0 && int(n) < len(slots) {
		return slots[n]
	}
	return nil
}

// PartitionOf returns the partition of the topic that stores the id.
func (t *Table[E, X]) PartitionOf(id string) int32 {
	return kafka.PartitionFor(id, t.cfg.Partitions())
}

// Shard returns partition n of the topic, or why this broker does not serve it now.
func (t *Table[E, X]) Shard(n int32) (*Shard[E, X], kafka.ErrorCode) {
	at := t.slot(n)
	if at == nil {
		return nil, kafka.UnknownTopicOrPartition
	}
	s := at.shard.Load()
	if s == nil || t.cfg.Alive != nil && !t.cfg.Alive() {
		return nil, kafka.NotCoordinator
	}
	return s, s.phase.Load().code()
}

// Serves returns NONE if this broker serves the ID now, or the error for the client.
func (t *Table[E, X]) Serves(id string) kafka.ErrorCode {
	_, code := t.Shard(t.PartitionOf(id))
	return code
}

// Find returns the entry of an ID, locked. It returns the zero value and NONE if the ID does not exist, and an error code if this broker
// does not serve it.
func (t *Table[E, X]) Find(id string) (E, kafka.ErrorCode) { return t.find(id, false) }

// Enter is Find, but creates an entry that does not exist.
func (t *Table[E, X]) Enter(id string) (E, kafka.ErrorCode) { return t.find(id, true) }

func (t *Table[E, X]) find(id string, create bool) (E, kafka.ErrorCode) {
	var none E
	for {
		s, code := t.Shard(t.PartitionOf(id))
		if code != kafka.None {
			return none, code
		}
		e, code := s.get(id, create)
		if code != kafka.None || e == none {
			return none, code
		}
		e.common().Lock()
		if !e.common().Gone {
			return e, kafka.None
		}
		e.common().Unlock()
	}
}

// Shards lists the partitions that have been read and were not released.
func (t *Table[E, X]) Shards() (list []*Shard[E, X]) {
	for _, at := range t.slots() {
		if s := at.shard.Load(); s != nil && s.phase.Load() == ready {
			list = append(list, s)
		}
	}
	return list
}

// All lists the entries that this broker serves, by ID. They are not locked.
func (t *Table[E, X]) All() []E {
	var list []E
	for _, s := range t.Shards() {
		list = append(list, s.all()...)
	}
	sortByID(list)
	return list
}

// Listable returns NONE if All is complete, or the error for a client that asks for a list.
func (t *Table[E, X]) Listable() kafka.ErrorCode {
	if t.Life.Err() != nil {
		return kafka.NotCoordinator
	}
	for _, at := range t.slots() {
		if s := at.shard.Load(); s != nil && s.phase.Load() == loading {
			return kafka.CoordinatorLoadInProgress
		}
	}
	return kafka.None
}

// Served lists the partitions whose entries this broker serves.
func (t *Table[E, X]) Served() []int32 {
	var list []int32
	for n := range t.slots() {
		if _, code := t.Shard(int32(n)); code == kafka.None {
			list = append(list, int32(n))
		}
	}
	return list
}

func sortByID[E Item](list []E) {
	slices.SortFunc(list, func(a, b E) int { return cmp.Compare(a.common().ID, b.common().ID) })
}
