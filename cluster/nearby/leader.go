package nearby

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store/object"
)

const (
	// placeBytes is about the size of a place in a response. Fewer bytes of records are sent themselves.
	placeBytes = 200
	// gatherTime lets all partitions of a flush change, so that one response names them all.
	gatherTime = 2 * time.Millisecond
	// pollGap is how long a broker may take to ask for changes again before it gets no more consumers.
	pollGap = 2 * time.Second
	// readersMost bounds the number of brokers that ask.
	readersMost = 1000
)

// Leader answers the brokers that read the partitions of this one.
type Leader struct {
	find     func(kafka.PartitionID) *partition.Partition
	store    *object.Store
	stopping <-chan struct{}

	mu      sync.Mutex // guards readers and their fields
	readers map[int32]*remoteReader
}

// remoteReader is another broker. It is notified once of the next change of each partition that it has read.
type remoteReader struct {
	waiter *partition.Waiter
	told   map[*partition.Partition]offsets
	until  time.Time // it counts as working until then
	// redirected are the partitions whose consumers were sent to it.
	redirected map[*partition.Partition]bool
}

// NewLeader makes a Leader. find returns nil for a partition that this broker must not serve. All waits end when stopping is closed.
func NewLeader(find func(kafka.PartitionID) *partition.Partition, store *object.Store, stopping <-chan struct{}) *Leader {
	return &Leader{find: find, store: store, stopping: stopping, readers: map[int32]*remoteReader{}}
}

func (l *Leader) reader(node int32) (*remoteReader, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.readers[node] == nil {
		if len(l.readers) == readersMost {
			return nil, kafka.Errorf(kafka.BrokerNotAvailable, "More than %d brokers read from this one.", readersMost)
		}
		l.readers[node] = &remoteReader{waiter: partition.NewWaiter(), told: map[*partition.Partition]offsets{}, until: time.Now(),
			redirected: map[*partition.Partition]bool{}}
	}
	return l.readers[node], nil
}

// Locate reads partitions as for a consumer, and says where the records are. It does not wait for records.
func (l *Leader) Locate(_ context.Context, q Question) ([]Located, error) {
	r, err := l.reader(q.Node)
	if err != nil {
		return nil, err
	}
	list, bytes := make([]Located, len(q.Wants)), 0
	for i, w := range q.Wants {
		p := l.find(w.ID)
		if p == nil {
			list[i].Code = kafka.NotLeaderForPartition
			continue
		}
		l.watch(r, p) // before the read, so that no later change is missed
		answer, err := p.Read(partition.Read{From: w.From, MaxBytes: max(0, min(w.MaxBytes, min(q.MaxBytes, locateMost)-bytes)),
			AtLeastOne: bytes == 0, Isolation: q.Isolation, CurrentEpoch: w.CurrentEpoch, LastEpoch: w.LastEpoch, Consumer: true, Client: true, ToEnd: true})
		if err != nil {
			list[i].Code = kafka.CodeOf(err)
			continue
		}
		bytes += int(answer.Slice.Length)
		list[i] = l.describe(answer)
	}
	return list, nil
}

// describe closes the slice of the answer.
func (l *Leader) describe(answer partition.Answer) Located {
	slice := answer.Slice
	defer slice.Close()
	out := Located{Offsets: offsetsOf(answer.Offsets)}
	if answer.Diverging {
		out.Diverging = &diverging{answer.DivergingEpoch, answer.DivergingEnd}
	}
	if slice.Length == 0 {
		return out
	}
	out.Aborted = answer.Aborted
	if places := l.store.Places(slice.File, slice.Position, slice.Length); places != nil && int64(len(places))*placeBytes < slice.Length {
		out.Places = places
		return out
	}
	var err error
	if out.Records, err = slice.Bytes(); err != nil {
		return Located{Code: kafka.KafkaStorageError}
	}
	return out
}

func (l *Leader) watch(r *remoteReader, p *partition.Partition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, watched := r.told[p]; !watched {
		p.Watch(r.waiter)
		now, _ := p.Shown() // the read reports the error
		r.told[p] = offsetsOf(now)
	}
}

// Changes waits until partitions have changed that a broker has located, for some seconds at most, and returns them.
func (l *Leader) Changes(ctx context.Context, node int32) (ids []kafka.PartitionID, err error) {
	r, err := l.reader(node)
	if err != nil {
		return nil, err
	}
	l.trust(r, pollTime+pollGap)
	for limit := time.After(pollTime); ; {
		ids = l.changed(r)
		if len(ids) > 0 {
			l.trust(r, pollGap)
			return ids, nil
		}
		select {
		case <-r.waiter.C:
			time.Sleep(gatherTime)
		case <-limit:
			return nil, nil
		case <-l.stopping:
			return nil, kafka.Errorf(kafka.BrokerNotAvailable, "This broker is stopping.")
		case <-ctx.Done():
			l.trust(r, 0)
			return nil, ctx.Err()
		}
	}
}

func (l *Leader) trust(r *remoteReader, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.until = time.Now().Add(d)
}

// changed returns the partitions that have changed, and no longer watches them.
func (l *Leader) changed(r *remoteReader) (ids []kafka.PartitionID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p, told := range r.told {
		if now, err := p.Shown(); err != nil || offsetsOf(now) != told {
			p.Unwatch(r.waiter)
			delete(r.told, p)
			ids = append(ids, p.ID())
		}
	}
	return ids
}
