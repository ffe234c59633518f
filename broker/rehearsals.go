package broker

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/broker/clone"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
	"github.com/hawserio/hawser/rest/api"
)

// rehearsals serves the clones of this cluster's mirror topics.
func (b *Broker) rehearsals() link.Rehearsals {
	sign := func(text []byte) (string, error) { return api.SignRehearsal(b.meta.SigningKey(), text) }
	return link.Rehearsals{Links: b.links, Broker: b.forClone, Sign: sign}
}

// forClone returns the configs for the clients of a listener. Without a name, that is the first one with a login or TLS, if there is any.
func (b *Broker) forClone(name string) (rehearsal.Broker, error) {
	chosen := slices.IndexFunc(b.listening, func(l handler.Listener) bool {
		return strings.EqualFold(l.Name, name) || name == "" && !l.InterBroker && (l.SASL != nil || l.TLS != nil)
	})
	if chosen < 0 && name != "" {
		return rehearsal.Broker{}, fmt.Errorf("the broker has no listener %s. It has %s", name, b.boundListeners())
	}
	if chosen < 0 { // the only secured one may also be that of the brokers
		chosen = max(slices.IndexFunc(b.listening, func(l handler.Listener) bool { return l.SASL != nil || l.TLS != nil }), 0)
	}
	l, protocol := b.listening[chosen], "PLAINTEXT"
	if l.TLS != nil {
		protocol = "SSL"
	}
	if l.SASL != nil {
		protocol = "SASL_" + protocol
	}
	node, cluster, static := (&configs{b}).Broker()
	set := maps.Clone(static)
	maps.Copy(set, cluster)
	maps.Copy(set, node)
	return clone.Describe(set, l.Name, protocol), nil
}
