package fetcher

import "slices"

// takeTurn keeps the stretches of a broker within its share of the memory, however many partitions are behind and however slow their appends
// are. A stream without a stretch waits in line, and meanwhile no other one plans further ahead.
func (s *stream) takeTurn(bytes int64) (turn int64, ok bool) {
	l := s.lanes
	turn = min(bytes*lanesMost/l.most.Load(), l.memory) // a semaphore cannot shrink with the share, so bytes weigh more
	if len(s.queue) > 0 {
		return turn, l.turns.TryAcquire(turn)
	}
	return turn, l.turns.Acquire(s.ctx, turn) == nil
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
