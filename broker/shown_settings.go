package broker

import (
	"maps"
	"strconv"
)

// showFlags adds the values of flags to the settings, so that DescribeConfigs shows what is in effect. As in Kafka, the node ID is
// also shown under its older name.
func (b *Broker) showFlags() {
	b.shown.Store(&b.cfg.Settings)
	id := strconv.Itoa(int(b.cfg.NodeID))
	b.show("node.id", id)
	b.show("broker.id", id)
	b.show("log.dirs", b.cfg.Dir)
	b.show("hawser.http.listener", b.cfg.HTTP)
	if b.values.IsDefault("listeners") {
		b.show("listeners", listenerName+"://"+b.cfg.Kafka)
		if b.cfg.Advertise != "" {
			b.show("advertised.listeners", listenerName+"://"+b.cfg.Advertise)
		}
	}
}

// show changes the value that is reported for a setting. It does not affect the start.
func (b *Broker) show(name, value string) {
	next := map[string]string{}
	maps.Copy(next, *b.shown.Load())
	next[name] = value
	b.shown.Store(&next)
}
