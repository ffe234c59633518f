package store

import (
	"sync"
	"time"
)

// Buffered is a Store that makes written bytes durable by itself, often long before the sync of their file returns.
type Buffered interface {
	Buffer() *Buffer
}

// BufferOf returns nil for a store whose bytes are only known to be durable after a sync.
func BufferOf(st Store) *Buffer {
	if b, ok := st.(Buffered); ok {
		return b.Buffer()
	}
	return nil
}

// Buffer counts the bytes that a store has taken and not yet made durable. The zero value is empty. It has its own lock, because a store
// holds its lock while it copies megabytes.
type Buffer struct {
	mu     sync.Mutex
	bytes  int64
	shrunk chan struct{} // nil while nobody waits
	last   time.Time     // of Remove
	left   int64         // bytes after it
}

// Add counts bytes before their write returns.
func (b *Buffer) Add(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bytes += n
}

// Remove subtracts bytes that have become durable.
func (b *Buffer) Remove(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bytes -= n
	b.last, b.left = time.Now(), b.bytes
	if b.shrunk != nil {
		close(b.shrunk)
		b.shrunk = nil
	}
}

// Bytes returns the current count.
func (b *Buffer) Bytes() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.bytes
}

// Shrunk returns when bytes last became durable, and how many were left then.
func (b *Buffer) Shrunk() (at time.Time, left int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last, b.left
}

// Watch returns the current count, and a channel that the next Remove closes.
func (b *Buffer) Watch() (bytes int64, shrunk <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.shrunk == nil {
		b.shrunk = make(chan struct{})
	}
	return b.bytes, b.shrunk
}
