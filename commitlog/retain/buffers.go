package retain

import (
	"cmp"
	"slices"
)

// A mirror partition whose records go on to another Kafka is a buffer. All buffers of a broker share one limit. This file decides which of them
// free records at that limit, and how much each may fetch (rule U2).

// Buffer is one such partition. Its sizes are in bytes.
type Buffer struct {
	Bytes int64
	// Held is the size of the records that were not compared with the target's yet.
	Held int64
	// Freeable is the size of the records that may be freed. Old is the part of it that was compared more than a minute ago.
	Freeable, Old int64
	// IsBehind says that the partition has not had all records of its source for a minute.
	IsBehind bool
}

// DefaultBufferLimit returns three quarters of the space that the buffers could use.
func DefaultBufferLimit(bufferBytes, freeBytes int64) int64 { return (bufferBytes + freeBytes) / 4 * 3 }

// BufferSegmentBytes returns the size at which the segments of a buffer end, so that freeing one takes only a small part of the limit.
func BufferSegmentBytes(limit int64) int64 { return max(limit/64, 1<<20) }

// MustFree reports whether buffers of some size are so near their limit that fetches would soon wait.
func MustFree(limit, bytes int64) bool { return bytes > limit-limit/16 }

// Freeing is what one buffer frees. TakesRecent says that its old records are not enough.
type Freeing struct {
	Bytes       int64
	TakesRecent bool
}

// Free returns what each buffer frees, so that an eighth of the limit is unused. The largest ones come first, so small topics stay whole. Recent
// records come last, because a power cut can still take them from both Kafkas.
func Free(limit int64, buffers []Buffer) []Freeing {
	plan, order := make([]Freeing, len(buffers)), make([]int, len(buffers))
	var bytes int64
	for i, b := range buffers {
		order[i] = i
		bytes += b.Bytes
	}
	if !MustFree(limit, bytes) {
		return plan
	}
	excess := bytes - (limit - limit/8)
	take := func(isRecent bool, available func(Buffer) int64) {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(available(buffers[b]), available(buffers[a])) })
		for _, i := range order {
			if n := min(available(buffers[i]), excess); n > 0 {
				plan[i] = Freeing{plan[i].Bytes + n, isRecent}
				excess -= n
			}
		}
	}
	// A buffer with less than an equal share of the limit is small. It frees nothing while a large one can.
	share := limit / 2 / int64(len(buffers))
	for _, wantsLarge := range []bool{true, false} {
		ofSize := func(b Buffer, bytes int64) int64 {
			if isLarge := b.Bytes > share; isLarge != wantsLarge {
				return 0
			}
			return bytes
		}
		take(false, func(b Buffer) int64 { return ofSize(b, b.Old) })
		take(true, func(b Buffer) int64 { return ofSize(b, b.Freeable-b.Old) })
	}
	return plan
}

// Room returns how many more bytes a buffer may fetch, if all buffers hold so many. It may hold as much as is left, so one stuck partition takes
// at most half of the limit. One that is behind leaves the last quarter to the others. One that holds nothing may always fetch a batch.
func Room(limit, allHeld int64, b Buffer) int64 {
	left := limit - allHeld
	if b.IsBehind {
		left -= limit / 4
	}
	room := max((left-b.Held)/2, 0)
	if b.Held == 0 {
		return max(room, 1)
	}
	return room
}
