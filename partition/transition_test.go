package partition

import (
	"context"
	"sync"
	"testing"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// TestNoAppendBeginsWhileAppendsAreStopped holds stopAppends just before producers can see it. An append that began now would still run
// after stopAppends, and the stated end would not be synced (rule R3).
func TestNoAppendBeginsWhileAppendsAreStopped(t *testing.T) {
	p := newBed(t, meta.RoleOpen, 1).p(0)
	var stopping sync.WaitGroup
	defer stopping.Wait()
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	stopping.Go(p.stopAppends)
	eventually.True(t, "stopAppends waits for the offsets", func() bool { return hasWriter(&p.visible.mu) })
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

// TestEpochIsPublishedDuringATruncation shows records to consumers after their truncation was planned (rule E2).
func TestEpochIsPublishedDuringATruncation(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	p := b.p(0)
	b.mustMirror(0, made{epoch: 12}.build(t))
	storing, slow := make(chan struct{}), make(chan struct{})
	b.stream.mu.Lock()
	b.stream.before = sync.OnceFunc(func() {
		close(storing)
		<-slow
	})
	b.stream.mu.Unlock()
	b.must(b.mirror(0, made{base: 1, epoch: 13}.build(t)))
	<-storing
	done := make(chan error)
	go func() { done <- errOf(p.TruncateMirror(t.Context(), 1, 1, "test")) }()
	eventually.True(t, "the truncation waits for the stream", func() bool {
		b.storer.mu.Lock()
		defer b.storer.mu.Unlock()
		return len(b.storer.queue) > 0
	})
	close(slow)
	b.must(<-done)
	if entry := p.Entry(); entry.Epoch != 14 || len(entry.Cuts) != 1 {
		t.Errorf("consumers cannot notice the truncation: epoch %d, truncations %v", entry.Epoch, entry.Cuts)
	}
}

// waitedFor is a context that reports when a caller begins to wait.
type waitedFor struct {
	context.Context
	waits func()
}

func (c waitedFor) Done() <-chan struct{} {
	c.waits()
	return c.Context.Done()
}

// TestCopyIsDroppedWhileTheOwnerCloses lets both calls wait for the same transition.
func TestCopyIsDroppedWhileTheOwnerCloses(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	b.beginCopy(copyID)
	p, waits, done := b.p(0), make(chan struct{}), make(chan error, 2)
	b.must(p.lockTransition(t.Context()))
	ctx := waitedFor{t.Context(), sync.OnceFunc(func() { close(waits) })}
	go func() { done <- b.DropCopy(ctx, b.topic.ID, copyID, 1) }()
	<-waits
	go func() { done <- b.Owner.Close() }()
	eventually.True(t, "Close has begun", func() bool { return hasWriter(&b.busy) })
	p.unlockTransition()
	b.must(<-done)
	b.must(<-done)
	if b.Get(kafka.PartitionID{Topic: copyID}) != nil {
		t.Error("the copy is still there")
	}
}
