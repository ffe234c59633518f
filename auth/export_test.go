package auth

// Meters returns the number of meters in memory.
func (l *Limiter) Meters() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.meters)
}
