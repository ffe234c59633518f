package partition

import (
	"sync"
	"time"
)

// Each mark is a write to another file. So after many marks, the next ones wait longer.
const (
	markPause     = 20 * time.Millisecond // for each mark
	markPauseMost = 15 * time.Second
)

// markWriter writes how far logs are synced, shortly after their syncs. Nobody waits for it. After a crash, this mark tells a torn write
// from corruption. The high watermark does not depend on it.
type markWriter struct {
	delay time.Duration // 0: each sync also writes the mark

	mu        sync.Mutex // guards the following fields, and owing of each partition
	owing     []*Partition
	timer     *time.Timer
	ended     bool
	notBefore time.Time // the end of the pause

	paying sync.Mutex // held while marks are written
}

func newMarkWriter(delay time.Duration) *markWriter {
	m := &markWriter{delay: delay}
	m.timer = time.AfterFunc(time.Hour, m.pay)
	m.timer.Stop()
	return m
}

// owe writes the mark of p after the delay or the pause.
func (m *markWriter) owe(p *Partition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.owing || m.ended {
		return
	}
	p.owing = true
	m.owing = append(m.owing, p)
	if len(m.owing) == 1 {
		m.timer.Reset(max(m.delay, time.Until(m.notBefore)))
	}
}

// pay writes all marks that are due.
func (m *markWriter) pay() {
	m.paying.Lock()
	defer m.paying.Unlock()
	m.mu.Lock()
	owing := m.owing
	m.owing = nil
	m.notBefore = time.Now().Add(min(time.Duration(len(owing))*markPause, markPauseMost))
	if m.ended {
		owing = nil
	}
	for _, p := range owing {
		p.owing = false
	}
	m.mu.Unlock()
	for _, p := range owing {
		if p.Err() != nil {
			continue
		}
		if err := p.log.Mark(); err != nil {
			p.fail(p.diskError("mark the log", err))
		}
	}
}

// close stops the markWriter after a running write. Other marks are not written, because logs that are closed in an orderly way need
// none.
func (m *markWriter) close() {
	m.paying.Lock()
	defer m.paying.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ended = true
	m.timer.Stop()
}
