package nearby

import (
	"context"
	"sync"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
)

// Caller calls a method of another broker, like peers.Peers.Call.
type Caller func(ctx context.Context, node int32, method string, in, out any) error

// Bucket is what a Reader needs of an object.Store.
type Bucket interface {
	Assemble(head []byte, places []object.Place) (store.File, error)
	Troubles() []string
}

// Reader reads partitions that brokers in other racks lead.
type Reader struct {
	view  cluster.View
	rack  string
	call  Caller
	store Bucket

	mu sync.Mutex // guards the following fields
	// known has a map for each leader that is asked for changes. A change removes its partition from the map.
	known   map[int32]map[kafka.PartitionID]*lastHeard
	changed chan struct{}
}

// lastHeard lets consumers wait at the end of a partition without calls to its leader.
type lastHeard struct {
	offsets
	valid bool
}

// Result is what partition.Partition.Read has returned on the leader. Its slice need not be closed.
type Result struct {
	partition.Answer
	Err error
}

// NewReader makes a Reader, which works while Run does.
func NewReader(view cluster.View, rack string, call Caller, bucket Bucket) *Reader {
	return &Reader{view: view, rack: rack, call: call, store: bucket, known: map[int32]map[kafka.PartitionID]*lastHeard{}, changed: make(chan struct{})}
}

// asking is a call to one leader.
type asking struct {
	wants   []Want
	results []*Result
	heard   []*lastHeard
}

// Read has a result for each want, with up to maxBytes from each leader. changed is closed when another Read may find more. If a leader
// does not respond, the error is NOT_LEADER_OR_FOLLOWER, which sends the consumer back to that leader.
func (r *Reader) Read(ctx context.Context, wants []Want, isolation kafka.Isolation, maxBytes int) (results []Result, changed <-chan struct{}) {
	results = make([]Result, len(wants))
	calls := map[int32]*asking{}
	r.mu.Lock()
	changed = r.changed
	for i, w := range wants {
		results[i].Err = kafka.NotLeaderForPartition
		node, _, led := r.view.Leader(w.ID)
		known := r.known[node]
		if !led || known == nil {
			continue
		}
		if known[w.ID] == nil {
			known[w.ID] = &lastHeard{}
		}
		if heard := known[w.ID]; heard.hasNothingFor(w, isolation) {
			results[i] = r.result(&Located{Offsets: heard.offsets})
			continue
		}
		if calls[node] == nil {
			calls[node] = &asking{}
		}
		a := calls[node]
		a.wants, a.results, a.heard = append(a.wants, w), append(a.results, &results[i]), append(a.heard, known[w.ID])
	}
	r.mu.Unlock()
	var running sync.WaitGroup
	for node, a := range calls {
		running.Go(func() {
			r.ask(ctx, node, Question{Node: r.view.Self(), Isolation: isolation, MaxBytes: maxBytes, Wants: a.wants}, a)
		})
	}
	running.Wait()
	return results, changed
}

func (h *lastHeard) hasNothingFor(w Want, isolation kafka.Isolation) bool {
	end := h.HighWatermark
	if isolation == kafka.ReadCommitted {
		end = h.LastStable
	}
	return h.valid && w.From == end && w.LastEpoch == kafka.NoEpoch && (w.CurrentEpoch == kafka.NoEpoch || w.CurrentEpoch == h.Epoch)
}

func (r *Reader) ask(ctx context.Context, node int32, q Question, a *asking) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	var list []Located
	if err := r.call(ctx, node, CallLocate, q, &list); err != nil || len(list) != len(q.Wants) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range list {
		*a.results[i] = r.result(&list[i])
		// If a change was reported during the call, this entry is no longer in the map.
		*a.heard[i] = lastHeard{list[i].Offsets, list[i].Code == kafka.None}
	}
}

func (r *Reader) result(l *Located) (out Result) {
	if l.Code != kafka.None {
		return Result{Err: l.Code}
	}
	m := l.Offsets
	out.Offsets = partition.Offsets{LogStart: m.LogStart, LastStable: m.LastStable, HighWatermark: m.HighWatermark, Epoch: m.Epoch}
	out.Aborted = l.Aborted
	if d := l.Diverging; d != nil {
		out.Diverging, out.DivergingEpoch, out.DivergingEnd = true, d.Epoch, d.End
	}
	if len(l.Records)+len(l.Places) > 0 {
		file, err := r.store.Assemble(l.Records, l.Places)
		if err != nil {
			return Result{Err: err}
		}
		out.Slice = commitlog.Slice{File: file, Length: file.Size()}
	}
	return out
}
