package footprint

// HasConfigs reports whether a temporary config of a topic may still appear.
func (d *Doubts) HasConfigs(topic string) bool { return len(d.configs[topic]) > 0 }
