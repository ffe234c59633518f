package partition

import (
	"sync"

	"github.com/hawserio/hawser/internal/wakeup"
)

// Alarm says which of many partitions have changed, so that a reader need not look at the others. A Waiter says only that one has.
type Alarm struct {
	C chan struct{} // buffered; has a value after a change

	mu   sync.Mutex
	rung []*Partition
}

// NewAlarm returns an alarm that is set on no partition.
func NewAlarm() *Alarm { return &Alarm{C: make(chan struct{}, 1)} }

// Rung returns the partitions that have changed since its last call. The alarm is no longer set on them.
func (a *Alarm) Rung() []*Partition {
	a.mu.Lock()
	defer a.mu.Unlock()
	rung := a.rung
	a.rung = nil
	return rung
}

func (a *Alarm) ring(p *Partition) {
	a.mu.Lock()
	a.rung = append(a.rung, p)
	a.mu.Unlock()
	wakeup.Send(a.C)
}

// SetAlarm makes a ring once, at the next change that Watch would report. It returns false if readers no longer get the offsets in seen.
func (p *Partition) SetAlarm(a *Alarm, seen Offsets) bool {
	m := &p.visible
	m.mu.Lock()
	defer m.mu.Unlock()
	now := p.offsets()
	now.LogEnd, now.Size, now.Buffer = seen.LogEnd, seen.Size, seen.Buffer // readers do not see these
	if now != seen || m.err != nil {
		return false
	}
	if m.alarms == nil {
		m.alarms = map[*Alarm]*Partition{}
	}
	m.alarms[a] = p
	return true
}

// ClearAlarm undoes SetAlarm.
func (p *Partition) ClearAlarm(a *Alarm) {
	p.visible.mu.Lock()
	defer p.visible.mu.Unlock()
	delete(p.visible.alarms, a)
}
