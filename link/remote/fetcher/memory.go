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
// than two current responses or was mostly empty, so that idle loops keep no memory.
func (l *loop) returnMemory(x *exchange, bytes int) {
	if bytes >= aheadLeast && cap(x.memory.bytes) <= 2*x.limit {
		l.memory = append(l.memory, x.memory)
	} else {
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
