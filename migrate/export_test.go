package migrate

// SetFreeBytes sets how much space the temporary directory has.
func (c *Config) SetFreeBytes(n int64) { c.freeBytes = func(string) int64 { return n } }
