package partition

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// One goroutine keeps all buffers of a broker within their limit (rule U2). Each of its looks frees old records if the limit is near, and gives
// each buffer a number of bytes that it may fetch. Appends use those up, and wake the goroutine for the next look.

const (
	// A look follows the last one after lookRarely, or after lookSoon while a buffer is crowded. It can be woken after lookAtOnce.
	lookRarely = 10 * time.Second
	lookSoon   = time.Second
	lookAtOnce = 5 * time.Millisecond
	// lookRestFactor times the time of a look must pass before the next one, so that thousands of full buffers do not keep a core busy.
	lookRestFactor = 9
	// looksPerLimit is how many looks there are at least while the size of the limit is mirrored.
	looksPerLimit = 32
	// recentFor is how long compared records count as recent, and how far a partition must lag to count as behind.
	recentFor = time.Minute
)

// Buffers is what the owner must know to treat partitions as buffers.
type Buffers struct {
	// Limit returns the value of hawser.buffer.bytes.
	Limit func() int64
	// Compared returns the offset below which the target has the records of a partition, if that is a buffer. It must be fast.
	Compared func(id kafka.PartitionID) (below kafka.Offset, isBuffer bool)
	// CaughtUp returns when a partition last had all records of its source, or the zero time.
	CaughtUp func(id kafka.PartitionID) time.Time
	// MayFree returns an error while another broker could not read an entry with freed records.
	MayFree func(ctx context.Context) error
}

// The values of hawser.buffer.bytes that are no sizes.
const (
	limitByVolume = 0
	noLimit       = -1
)

// BufferState says whether a mirror partition may fetch. The zero value is for one without a limit.
type BufferState struct {
	IsLimited bool
	Room      int64 // the bytes that it may fetch now
	// IsCrowded says that it soon needs to free what the target has. IsFull says that it holds all that it may.
	IsCrowded, IsFull bool
	Compared          kafka.Offset // as in Buffers
}

// HasRoom reports whether the partition may fetch records.
func (b BufferState) HasRoom() bool { return !b.IsLimited || b.Room > 0 }

// BufferUse is what the last look has found. Limit is negative if there is none.
type BufferUse struct {
	Limit, Bytes, Held int64
	// Waiting counts the full buffers that had caught up once.
	Waiting int
}

// buffers is the state that all buffers share.
type buffers struct {
	wakes     chan struct{}
	isLimited atomic.Bool
	isTight   atomic.Bool  // more compared records would make room
	space     atomic.Int64 // the bytes that all of them may still fetch
	untilLook atomic.Int64 // the mirrored bytes after which the next look is due
	use       atomic.Pointer[BufferUse]
}

// buffer is the state of one partition.
type buffer struct {
	// granted is nil until the first look. room is what is left of granted.Room.
	granted atomic.Pointer[grant]
	room    atomic.Int64
	// whole is nil unless a comparison has lifted the limit.
	whole atomic.Pointer[exemption]

	// Only the looks use these. old and next are the compared offsets at the last two turns of recentFor.
	old, next kafka.Offset
	turnedAt  time.Time
	aligned   alignment
}

// exemption ends at a time, or when the last stable offset has reached an offset.
type exemption struct {
	until time.Time
	upTo  kafka.Offset
}

func (e *exemption) holds(now time.Time, at Offsets) bool {
	return e != nil && now.Before(e.until) && at.LastStable < e.upTo
}

type grant struct {
	BufferState
	holdsNothing bool // so it may fetch even if the others have used all space
}

// alignment is the beginning of the batch with an offset.
type alignment struct {
	generation   int64
	offset, base kafka.Offset
}

func (p *Partition) bufferState() BufferState {
	all, g := &p.owner.buffers, p.buffer.granted.Load()
	if g == nil {
		if !all.isLimited.Load() {
			return BufferState{}
		}
		// Many new partitions can fetch at once, so none of them may take all the space.
		return BufferState{IsLimited: true, Room: min(all.space.Load(), max(p.owner.BufferUse().Limit/looksPerLimit, 1))}
	}
	state := g.BufferState
	if state.IsLimited {
		room := p.buffer.room.Load()
		state.Room = min(room, all.space.Load())
		if isUnused := room == g.Room; g.holdsNothing && isUnused {
			state.Room = max(state.Room, 1)
		}
	}
	return state
}

// useRoom counts a mirrored append.
func (p *Partition) useRoom(bytes int64) {
	all := &p.owner.buffers
	if !all.isLimited.Load() {
		return
	}
	isDue := all.untilLook.Add(-bytes) <= 0
	if p.bufferState().IsLimited {
		p.buffer.room.Add(-bytes)
		all.space.Add(-bytes)
		isDue = isDue || !p.bufferState().HasRoom()
	}
	if isDue {
		wakeup.Send(all.wakes)
	}
}

// KeepWhole lets a buffer grow beyond its share for some time, because a comparison needs all records below an offset at once.
func (p *Partition) KeepWhole(d time.Duration, upTo kafka.Offset) {
	p.buffer.whole.Store(&exemption{p.now().Add(d), upTo})
	wakeup.Send(p.owner.buffers.wakes)
}

// NoteCompared is called when Buffers.Compared may have changed.
func (o *Owner) NoteCompared() {
	if o.buffers.isTight.Load() {
		wakeup.Send(o.buffers.wakes)
	}
}

// BufferUse returns what the buffers of this broker use.
func (o *Owner) BufferUse() BufferUse {
	if use := o.buffers.use.Load(); use != nil {
		return *use
	}
	return BufferUse{Limit: noLimit}
}

// FitsBesideBuffers reports whether a second copy of some records leaves the buffers half of their limit.
func (o *Owner) FitsBesideBuffers(bytes int64) bool {
	limit := o.BufferUse().Limit
	return limit < 0 || bytes <= limit/2
}

// FitsOnVolume reports whether some records take at most half of the space that the buffers could use. A bucket has room for any.
func (o *Owner) FitsOnVolume(bytes int64) bool {
	free, isKnown := o.freeBytes()
	return !isKnown || bytes <= (free+o.BufferUse().Bytes)/2
}

func (o *Owner) freeBytes() (_ int64, isKnown bool) {
	if volume, is := o.store.(store.Spacer); is {
		return volume.FreeBytes()
	}
	return 0, false
}

// KeepBuffers looks at the buffers once, and returns the function that goes on with that until its context ends.
func (o *Owner) KeepBuffers(ctx context.Context, of Buffers) func(context.Context) {
	next, _ := o.lookAtBuffers(ctx, of)
	return func(ctx context.Context) {
		for rest := lookAtOnce; backoff.Sleep(ctx, rest); {
			select {
			case <-ctx.Done():
				return
			case <-o.buffers.wakes:
			case <-time.After(next):
			}
			var took time.Duration
			next, took = o.lookAtBuffers(ctx, of)
			rest = max(lookAtOnce, lookRestFactor*took)
		}
	}
}

// measured is a buffer as one look has found it.
type measured struct {
	retain.Buffer
	p           *Partition
	at          Offsets
	compared    kafka.Offset
	hasCaughtUp bool
	// Records may be freed below freeableTo, and those below oldTo are not recent.
	freeableTo, oldTo kafka.Offset
}

// lookAtBuffers returns the time until the next look, and how long this one has needed to measure the buffers.
func (o *Owner) lookAtBuffers(ctx context.Context, of Buffers) (next, took time.Duration) {
	began := time.Now()
	list := o.measureBuffers(of)
	use := o.useOf(list, of.Limit())
	isTight := use.Limit >= 0 && len(list) > 0 && (retain.MustFree(use.Limit, use.Bytes) || use.Held > use.Limit/8)
	for i := 0; isTight && i < len(list); i++ {
		caughtUp := of.CaughtUp(list[i].p.id)
		list[i].hasCaughtUp, list[i].IsBehind = !caughtUp.IsZero(), o.cfg.Now().Sub(caughtUp) > recentFor
	}
	took = time.Since(began)
	if isTight && of.MayFree(ctx) != nil {
		use.Limit, isTight = noLimit, false
	}
	o.buffers.isTight.Store(isTight)
	if isTight && retain.MustFree(use.Limit, use.Bytes) {
		o.freeBuffers(list, use.Limit)
		use = o.useOf(list, use.Limit)
	}
	return o.grantRoom(list, use), took
}

func (o *Owner) measureBuffers(of Buffers) (list []*measured) {
	now := o.cfg.Now()
	for _, p := range o.all(nil) {
		compared, isBuffer := of.Compared(p.id)
		if !isBuffer || p.Err() != nil || p.buffer.whole.Load().holds(now, p.Offsets()) {
			p.buffer.granted.Store(&unlimited)
			continue
		}
		m := &measured{p: p, at: p.Offsets(), compared: compared}
		if b := &p.buffer; now.Sub(b.turnedAt) >= recentFor {
			b.old, b.next, b.turnedAt = b.next, compared, now
		}
		m.measure()
		list = append(list, m)
	}
	return list
}

var unlimited grant

func (m *measured) measure() {
	m.Bytes, m.Held = m.p.log.Size(), m.p.bufferedFrom(m.compared)
}

// bufferedFrom estimates the bytes that stay if the log begins at an offset. A shrunk segment has no bytes below the start of the log.
func (p *Partition) bufferedFrom(from kafka.Offset) (bytes int64) {
	start := p.log.StartOffset()
	for _, s := range p.log.Segments() {
		if base := max(s.Base, start); s.Next > max(from, base) {
			bytes += int64(math.Ceil(float64(s.Bytes) * float64(s.Next-max(from, base)) / float64(s.Next-base)))
		}
	}
	return bytes
}

func (o *Owner) useOf(list []*measured, limit int64) BufferUse {
	use := BufferUse{Limit: limit}
	for _, m := range list {
		use.Bytes += m.Bytes
		use.Held += m.Held
	}
	if limit == limitByVolume {
		use.Limit = noLimit
		if free, isKnown := o.freeBytes(); isKnown {
			use.Limit = retain.DefaultBufferLimit(use.Bytes, free)
		}
	}
	return use
}

func (o *Owner) freeBuffers(list []*measured, limit int64) {
	sizes, byPartition := make([]retain.Buffer, len(list)), map[*Partition]int{}
	for i, m := range list {
		m.findFreeable()
		sizes[i] = m.Buffer
	}
	plan := retain.Free(limit, sizes)
	var chosen []*Partition
	for i, m := range list {
		if plan[i].Bytes > 0 {
			chosen, byPartition[m.p] = append(chosen, m.p), i
		}
	}
	_ = o.inParallel(chosen, func(p *Partition) error { // the next look tries again
		m, freeing := list[byPartition[p]], plan[byPartition[p]]
		below := m.oldTo
		if freeing.TakesRecent {
			below = m.freeableTo
		}
		err := p.free(m.at.Generation, freeing.Bytes, below)
		if err != nil && !errors.Is(err, ErrStale) && !errors.Is(err, commitlog.ErrReplaced) {
			o.cfg.Logger.Warn("cannot free records of a buffer yet", "topic", p.name.Topic, "partition", p.name.Partition, "error", err)
		}
		m.measure()
		return nil
	})
}

// findFreeable keeps the last compared batch. With it, the fetcher and the writer notice a Kafka that has used its offset again (rules E6 and F17).
func (m *measured) findFreeable() {
	p := m.p
	keptFrom := min(m.compared, m.at.LastStable, p.neededByRepair(), p.log.EndOffset()) - 1
	if keptFrom <= m.at.BufferStart() {
		return
	}
	if a := p.buffer.aligned; a.offset != keptFrom || a.generation != m.at.Generation {
		header, err := p.HeaderAt(keptFrom)
		if err != nil || header == nil {
			return
		}
		p.buffer.aligned = alignment{m.at.Generation, keptFrom, min(keptFrom, header.BaseOffset())}
	}
	m.freeableTo = p.buffer.aligned.base
	m.oldTo = m.freeableTo
	if !m.IsBehind {
		m.oldTo = min(m.oldTo, p.buffer.old)
	}
	m.Freeable, m.Old = m.Bytes-p.bufferedFrom(m.freeableTo), m.Bytes-p.bufferedFrom(m.oldTo)
}

// neededByRepair returns the first offset of the transactions that the stop of a mirror has aborted, or else where it has stopped.
func (p *Partition) neededByRepair() kafka.Offset {
	v, err := p.view()
	stop := p.Entry().Stop
	switch {
	case err != nil:
		return 0
	case stop == nil || v.Role == meta.RoleMirror:
		return math.MaxInt64
	}
	first := stop.Offset
	for _, a := range v.aborted.between(stop.Offset, math.MaxInt64) {
		first = min(first, a.FirstOffset)
	}
	return first
}

// grantRoom returns the time until the next look.
func (o *Owner) grantRoom(list []*measured, use BufferUse) (next time.Duration) {
	next = lookRarely
	for _, m := range list {
		g, cfg := &grant{}, m.p.cfg.Load().Log
		if use.Limit >= 0 {
			room := retain.Room(use.Limit, use.Held, m.Buffer)
			isCrowded := room < m.Held || m.Held > 0 && retain.MustFree(use.Limit, use.Bytes)
			g = &grant{BufferState{IsLimited: true, Room: room, IsCrowded: isCrowded, IsFull: room == 0, Compared: m.compared}, m.Held == 0}
			cfg.SegmentBytes = min(cfg.SegmentBytes, retain.BufferSegmentBytes(use.Limit))
		}
		m.p.log.Configure(cfg)
		grown := max(m.p.log.Size()-m.Bytes, 0) // since it was measured
		m.p.buffer.room.Store(g.Room - grown)
		use.Bytes += grown
		m.p.buffer.granted.Store(g)
		if g.IsFull && m.hasCaughtUp {
			use.Waiting++
		}
		if g.IsCrowded {
			next = lookSoon
		}
	}
	all := &o.buffers
	all.space.Store(use.Limit - use.Bytes)
	all.untilLook.Store(use.Limit / looksPerLimit)
	all.use.Store(&use)
	all.isLimited.Store(use.Limit >= 0)
	return next
}
