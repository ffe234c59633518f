package stubtest

// Hang freezes the broker until Resume. It accepts connections, but carries out no request, and sends no response. The other brokers do not notice,
// so it keeps its partitions and groups.
func (b *Broker) Hang() {
	defer b.cluster.lock()()
	if b.resumed == nil {
		b.resumed = make(chan struct{})
	}
}

// Resume ends Hang. The broker carries out the requests that have waited, even if their clients have given up.
func (b *Broker) Resume() {
	defer b.cluster.lock()()
	if b.resumed != nil {
		close(b.resumed)
		b.resumed = nil
	}
}

// awaitResume waits while the broker hangs. It reports false if the broker has stopped.
func (c *connection) awaitResume() bool {
	c.mu.Lock()
	resumed := c.broker.resumed
	c.mu.Unlock()
	if resumed == nil {
		return true
	}
	select {
	case <-resumed:
		return true
	case <-c.stop:
		return false
	}
}
