package event

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Entry is an event in the timeline.
type Entry struct {
	Seq       int64     `json:"seq"` // starts at 1, without gaps
	At        time.Time `json:"at"`
	Name      string    `json:"name"`
	Level     string    `json:"level"` // INFO or WARN
	Text      string    `json:"text"`
	Link      string    `json:"link,omitempty"`
	Topic     string    `json:"topic,omitempty"`
	Partition *int32    `json:"partition,omitempty"`
	Broker    *int32    `json:"broker,omitempty"` // that has the event, in a list of several brokers
}

// Ring is a sink that keeps the newest events for the timeline, and counts all of them for the metrics. Events without a partition
// are kept separately. Otherwise, an unavailable source would cause an event for each partition, and these would replace the event
// that explains them.
type Ring struct {
	mu     sync.Mutex // guards the following fields
	all    kept
	wide   kept // events without a partition
	last   int64
	counts map[string]int64
	now    func() time.Time
	file   *ringFile // nil if events are not kept after a restart
}

// kept are the newest entries, the oldest first.
type kept struct {
	list []Entry
	most int
}

func (k *kept) add(e Entry) {
	if len(k.list) >= 2*k.most { // entries are moved rarely, so that adding is fast
		k.list = append(k.list[:0], k.list[len(k.list)-k.most+1:]...)
	}
	k.list = append(k.list, e)
}

// after returns at most limit of the newest entries whose Seq is higher than after.
func (k *kept) after(after int64, limit int) []Entry {
	list := k.list[max(len(k.list)-k.most, len(k.list)-limit, 0):]
	first, _ := slices.BinarySearchFunc(list, after+1, func(e Entry, seq int64) int { return int(e.Seq - seq) })
	return slices.Clone(list[first:])
}

// NewRing returns a ring for n events. If now is nil, it uses time.Now.
func NewRing(n int, now func() time.Time) *Ring {
	if now == nil {
		now = time.Now
	}
	n = max(n, 1)
	return &Ring{all: kept{most: n}, wide: kept{most: n}, counts: map[string]int64{}, now: now}
}

// Emit adds an event. If the ring is full, the oldest one is removed.
func (r *Ring) Emit(e Event) {
	l := e.Line()
	entry := Entry{At: r.now(), Name: l.Name, Level: l.Level.String(), Text: e.String(), Link: l.Link, Topic: l.Topic}
	if l.Partition >= 0 {
		entry.Partition = &l.Partition
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[l.Name]++
	r.keep(entry)
	r.file.wake()
}

// keep assigns the next number to an entry. The caller must hold mu.
func (r *Ring) keep(e Entry) {
	r.last++
	e.Seq = r.last
	r.all.add(e)
	if e.Partition == nil {
		r.wide.add(e)
	}
}

// After returns at most limit of the newest entries whose Seq is higher than after, the oldest first.
func (r *Ring) After(after int64, limit int) []Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all.after(after, limit)
}

// WideAfter is After without events of single partitions.
func (r *Ring) WideAfter(after int64, limit int) []Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wide.after(after, limit)
}

// Counts returns how many events of each name happened since the start.
func (r *Ring) Counts() map[string]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.counts)
}
