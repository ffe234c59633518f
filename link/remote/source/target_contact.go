package source

import (
	"fmt"
	"sync"
	"time"
)

// Contact lets other goroutines see how a connection to a broker fares, while its partitions wait for it. A nil Contact notes nothing.
type Contact struct {
	Broker int32

	mu       sync.Mutex // guards the fields below
	answered time.Time
	due      time.Time // from when on the next response is owed; zero if none is awaited
	throttle Throttle
	writeMax int // bytes in one wave; 0 for no limit
}

// Last returns the time of the broker's last response, and the last throttle. Both are zero for none.
func (c *Contact) Last() (answered time.Time, _ Throttle) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answered, c.throttle
}

// RecentQuota names the quota that has throttled the connection in the last seconds, as in "consumer_byte_rate on broker 1". It is empty for none.
func (c *Contact) RecentQuota() string {
	if c == nil {
		return ""
	}
	if _, t := c.Last(); t.Quota != "" && t.Recent(time.Now()) {
		return fmt.Sprintf("%s on broker %d", t.Quota, c.Broker)
	}
	return ""
}

// Owed returns for how long the broker has owed a response. The time of a throttle does not count.
func (c *Contact) Owed() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.due.IsZero() {
		return 0
	}
	return max(min(time.Since(c.due), time.Since(c.answered), time.Since(c.throttle.Until)), 0)
}

// expect notes that a response is awaited, after some bytes that may have to cross a slow network. rest notes that none is.
func (c *Contact) expect(bytes int) {
	c.change(func() { c.due = time.Now().Add(time.Duration(bytes) * time.Second / slowest) })
}

func (c *Contact) rest() { c.change(func() { c.due = time.Time{} }) }

func (c *Contact) change(do func()) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

func (c *Contact) noteAnswer()             { c.change(func() { c.answered = time.Now() }) }
func (c *Contact) noteThrottle(t Throttle) { c.change(func() { c.throttle = t }) }
func (c *Contact) limitWrites(bytes int)   { c.change(func() { c.writeMax = bytes }) }

func (c *Contact) writeLimit() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writeMax
}
