package meta

import (
	"context"
	"strconv"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// NotesHistory is the most history that an etcd with notes may be asked to keep. Deleted notes use its space until it is compacted.
	NotesHistory = 5 * time.Second
	// demandPrefix and a node ID is the bytes per second that a broker wants for notes, in decimal. It ends with the broker's lease.
	demandPrefix = "/hawser/demand/"
	shareEvery   = time.Second
	// notesLimit is the part of etcd's quota, in percent, that may be in use while notes are written. Notes add at most a hundredth of the quota
	// in a second, so etcd stays below half of it although its size is measured late.
	notesLimit = 30
	// leastDemand is the part of the budget that a quiet broker keeps for its next records.
	leastDemand = 64
)

// The reasons why no notes are written.
const (
	StoppedForCompaction = "compaction"
	StoppedForSpace      = "space"
	StoppedForEtcd       = "etcd"
)

// StopReasons says what each reason means.
var StopReasons = map[string]string{
	StoppedForCompaction: "etcd does not let this broker compact its history or read its size. Grant the role root to the user",
	StoppedForSpace:      "etcd uses more than 30 % of its quota. Raise the quota",
	StoppedForEtcd:       "etcd does not respond in time",
}

// NoteWriter is a store that writes notes.
type NoteWriter interface {
	SetNoteRate(bytesPerSecond int64)
	NoteDemand() (spent int64, more bool)
}

// NoteBudget gives this broker its part of the bytes per second that all brokers together may write as notes.
type NoteBudget struct {
	m       *Meta
	total   int64
	rate    atomic.Int64
	stopped atomic.Value
}

// NoteBudget returns the budget of a broker with an external etcd. Run applies it.
func (m *Meta) NoteBudget(total int64) *NoteBudget {
	b := &NoteBudget{m: m, total: total}
	b.stopped.Store("")
	return b
}

// NotesMax lowers the bytes per second of all brokers to what the quota of etcd allows, once that is known.
func (m *Meta) NotesMax(total int64) int64 {
	if quota := m.Space().QuotaBytes; quota > 0 {
		return min(total, quota/100)
	}
	return total
}

// State returns this broker's bytes per second, and one of StopReasons if it has none.
func (b *NoteBudget) State() (rate int64, stopped string) {
	return b.rate.Load(), b.stopped.Load().(string)
}

// Run sets the rate of a store until ctx ends.
func (b *NoteBudget) Run(ctx context.Context, w NoteWriter) {
	ticker := time.NewTicker(shareEvery)
	defer ticker.Stop()
	for {
		asking, cancel := context.WithTimeout(ctx, 2*shareEvery)
		rate, stopped := b.share(asking, w)
		cancel()
		if ctx.Err() != nil {
			return
		}
		w.SetNoteRate(rate)
		b.rate.Store(rate)
		if before := b.stopped.Swap(stopped); stopped != "" && stopped != before {
			b.m.log.Warn("fast acknowledgements have stopped, so producers wait for the bucket", "because", StopReasons[stopped])
		} else if stopped != before {
			b.m.log.Info("fast acknowledgements work again")
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (b *NoteBudget) share(ctx context.Context, w NoteWriter) (rate int64, stopped string) {
	space := b.m.Space()
	total := b.m.NotesMax(b.total)
	switch {
	case b.m.CompactionDenied() || b.m.sizeDenied.Load():
		return 0, StoppedForCompaction
	case !b.m.Measured():
		return 0, StoppedForEtcd
	case space.ReadOnly || space.InUseBytes >= space.QuotaBytes/100*notesLimit:
		return 0, StoppedForSpace
	}
	spent, more := w.NoteDemand()
	want := max(spent+spent/2, total/leastDemand)
	if more {
		want = total
	}
	demands, own, err := b.m.exchangeDemand(ctx, want)
	if err != nil {
		return 0, StoppedForEtcd
	}
	return layout.Share(total, demands, own), ""
}

// exchangeDemand returns the demands of all brokers, and that of this one. It stores a new one only if that differs much.
func (m *Meta) exchangeDemand(ctx context.Context, want int64) (demands []int64, own int64, _ error) {
	resp, err := m.client.Get(ctx, demandPrefix, clientv3.WithPrefix())
	if err != nil {
		return nil, 0, err
	}
	key := demandPrefix + strconv.Itoa(int(m.cfg.NodeID))
	for _, kv := range resp.Kvs {
		demand, _ := strconv.ParseInt(string(kv.Value), 10, 64) // a damaged one asks for nothing
		if string(kv.Key) == key {
			own = demand
		} else {
			demands = append(demands, max(demand, 0))
		}
	}
	if want > own+own/4 || want < own-own/4 {
		own = want
		_, err = m.client.Put(ctx, key, strconv.FormatInt(own, 10), clientv3.WithLease(clientv3.LeaseID(m.registration.currentLease.Load())))
	}
	return append(demands, own), own, err
}
