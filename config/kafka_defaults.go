package config

import (
	"slices"
	"strings"
)

// DropKafkaDefaults removes those defaults of Apache Kafka from a broker's configs that hawser does not support, where no login depends on them.
// It returns a note for each.
func DropKafkaDefaults(set map[string]string) (notes []string) {
	const mechanisms = "sasl.enabled.mechanisms"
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
