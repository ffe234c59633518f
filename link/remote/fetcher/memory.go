package fetcher

// Memory is a reusable buffer for responses. The zero value is empty. It must not be used concurrently.
type Memory struct{ bytes []byte }

// memoryStep is the unit to which the size is rounded up, in bytes, so that responses of similar length fit into
// the same buffer.
const memoryStep = 256 << 10

// Take returns a buffer of n bytes with any content.
func (m *Memory) Take(n int) []byte {
	if cap(m.bytes) < n {
		m.bytes = make([]byte, (n+memoryStep-1)/memoryStep*memoryStep)
	}
	return m.bytes[:n]
}

// Forget leaves the buffer to its current users.
func (m *Memory) Forget() { m.bytes = nil }

// takeMemory returns memory for the response of an exchange.
func (l *loop) takeMemory() *Memory {
	if n := len(l.memory); n > 0 {
		m := l.memory[n-1]
		l.memory = l.memory[:n-1]
		return m
	}
	return new(Memory)
}

// returnMemory takes the memory of a response back after all of it is stored. It drops a buffer that is larger
// than two current responses, or that is large and was mostly empty. Idle loops keep no memory.
func (l *loop) returnMemory(x *exchange, bytes int) {
	size := cap(x.memory.bytes)
	switch {
	case bytes == 0 || size > 2*x.limit:
		l.memory = nil
	case bytes >= aheadLeast:
		l.memory = append(l.memory, x.memory)
	case size <= aheadLeast:
		l.memory = []*Memory{x.memory}
	default:
		l.memory = nil
	}
	x.memory = nil
}

// releaseMemory gives all memory of a loop without partitions back to the link.
func (l *loop) releaseMemory() {
	l.memory = nil
	l.pool.share(-l.frame.held)
	l.frame.held = 0
	l.frame.sampling = false
}
