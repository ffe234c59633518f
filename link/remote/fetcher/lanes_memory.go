package fetcher

import (
	"context"
	"slices"
	"time"
)

// allTurns stands for the memory that the stretches of a broker can plan. Turns are fractions of it, because it changes with the number of
// brokers and links. They keep the limit however many partitions are behind, and however slow their appends are.
const allTurns = 1 << 20

// turnFor leaves an eighth of the memory free, like portion.
func (l *lanes) turnFor(bytes int64) int64 {
	return min(1+bytes*allTurns/max(l.ownMemory()/8*7, 1), allTurns)
}

// awaitTurn waits in line while the partition has the same leader. Meanwhile, no other stream plans further ahead.
func (s *stream) awaitTurn(turn int64) error {
	ctx, cancel := context.WithCancelCause(s.ctx)
	defer cancel(nil)
	acquired := make(chan error, 1)
	go func() { acquired <- s.lanes.turns.Acquire(ctx, turn) }()
	look := time.NewTicker(time.Second)
	defer look.Stop()
	for {
		select {
		case err := <-acquired:
			if err != nil {
				return context.Cause(ctx)
			}
			return nil
		case <-look.C:
			if err := s.checkLeader(); err != nil {
				cancel(err)
			}
		}
	}
}

// takeMemory returns memory for the first response of a stretch. It uses a spare buffer that is too large only if the link has memory for it.
func (l *lanes) takeMemory(x *stretch) *Memory {
	if l.fresh {
		return nil
	}
	room := roomFor(x.size + x.margin)
	if m := l.takeSpare(room); m != nil && l.reserve(x, cap(m.bytes)-room) {
		l.lend(x, cap(m.bytes))
		return m
	}
	l.lend(x, room)
	return &Memory{bytes: make([]byte, room)}
}

// takeSpare returns the last used buffer of a suitable size in bytes. If there is none, it drops the oldest one, which the caller replaces.
func (l *lanes) takeSpare(room int) *Memory {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, m := range slices.Backward(l.spare) {
		if cap(m.bytes) >= room && cap(m.bytes) <= 2*room {
			l.spare = slices.Delete(l.spare, i, i+1)
			return m
		}
	}
	l.spare = slices.Delete(l.spare, 0, min(len(l.spare), 1))
	return nil
}

// reserve takes more bytes from the memory of the link for a stretch. It reports false if there are not enough.
func (l *lanes) reserve(x *stretch, bytes int) bool {
	if !l.share(int64(bytes)) {
		return false
	}
	x.held += int64(bytes)
	return true
}

// lend counts the buffer of a stretch.
func (l *lanes) lend(x *stretch, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x.lent = int64(bytes)
	l.lent += x.lent
	l.trimSpares()
}

// returnMemory takes back the memory of a stretch.
func (l *lanes) returnMemory(x *stretch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lent -= x.lent
	if x.memory != nil {
		l.spare = append(l.spare, x.memory)
		l.trimSpares()
	}
	x.lent = 0
	x.memory = nil
	x.answers = nil
}

// dropMemory is returnMemory after a failed fetch, whose response can still arrive in the buffer.
func (l *lanes) dropMemory(x *stretch) {
	x.memory = nil
	l.returnMemory(x)
}

// trimSpares drops the oldest spare buffers, until they fit into the broker's share beside those in use. It needs mu.
func (l *lanes) trimSpares() {
	room := l.ownMemory() - l.lent
	for i, m := range slices.Backward(l.spare) {
		room -= int64(cap(m.bytes))
		if room < 0 {
			l.spare = slices.Delete(l.spare, 0, i+1)
			return
		}
	}
}
