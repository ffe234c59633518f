package partition

import (
	"sync"
	"testing"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/meta"
)

// TestNoAppendBeginsWhileAppendsAreStopped holds stopAppends just before producers can see it. An append that began now would still run
// after stopAppends, and the stated end would not be synced (rule R3).
func TestNoAppendBeginsWhileAppendsAreStopped(t *testing.T) {
	p := newBed(t, meta.RoleOpen, 1).p(0)
	var stopping sync.WaitGroup
	defer stopping.Wait()
	p.marks.mu.RLock()
	defer p.marks.mu.RUnlock()
	stopping.Go(p.stopAppends)
	eventually.True(t, "stopAppends waits for the marks", func() bool { return hasWriter(&p.marks.mu) })
	if p.mu.TryLock() {
		p.mu.Unlock()
		t.Error("an append can begin")
	}
}

// hasWriter reports whether a writer has the lock or waits for it.
func hasWriter(mu *sync.RWMutex) bool {
	if !mu.TryRLock() {
		return true
	}
	mu.RUnlock()
	return false
}
