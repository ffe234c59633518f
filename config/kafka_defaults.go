package config

import (
	"slices"
	"strings"
)

// DropKafkaDefaults removes those defaults of Apache Kafka from a broker's configs that hawser does not support, where no login depends on them.
// It returns a note for each.
func DropKafkaDefaults(set map[string]string) (notes []string) {
	const protocols, mechanisms = "group.coordinator.rebalance.protocols", "sasl.enabled.mechanisms"
	if list := splitList(set[protocols]); len(list) > 1 && slices.Contains(list, "streams") {
		set[protocols] = strings.Join(slices.DeleteFunc(list, func(name string) bool { return name == "streams" }), ",")
		notes = append(notes, protocols+" has streams. Kafka Streams needs group.protocol=classic with hawser")
	}
	if strings.TrimSpace(set[mechanisms]) == "GSSAPI" && !inheritsMechanisms(Broker.Values(set)) {
		delete(set, mechanisms)
		notes = append(notes, mechanisms+" is GSSAPI, and no listener uses it")
	}
	return notes
}

// inheritsMechanisms reports whether a listener may use SASL without mechanisms of its own.
func inheritsMechanisms(v Values) bool {
	listeners, err := v.Listeners()
	protocols, unread := ParseProtocolMap(v.Text("listener.security.protocol.map"))
	return err != nil || unread != nil || slices.ContainsFunc(listeners, func(l Listener) bool {
		own, _ := v.OfListener(l.Name, "sasl.enabled.mechanisms")
		return strings.HasPrefix(protocols[l.Name], "SASL_") && own == ""
	})
}
