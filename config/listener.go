package config

import (
	"strings"
	"time"
)

const listenerPrefix = "listener.name."

// withListeners supports security configs for a single listener, or for a SASL mechanism of a listener, like Kafka:
// listener.name.LISTENER.KEY and listener.name.LISTENER.MECHANISM.KEY, in lower case.
func withListeners(t *Table) *Table {
	t.base = func(name string) string {
		rest, ok := strings.CutPrefix(name, listenerPrefix)
		if !ok {
			return ""
		}
		for range 2 {
			if _, rest, ok = strings.Cut(rest, "."); !ok {
				return ""
			}
			if _, known := t.index[rest]; known && perListener(rest) {
				return rest
			}
		}
		return ""
	}
	return t
}

func perListener(name string) bool {
	return strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "connections.") ||
		strings.HasPrefix(name, "max.connection") || strings.HasPrefix(name, "hawser.sasl.") ||
		strings.HasPrefix(name, "hawser.ssl.") || name == "principal.builder.class"
}

// ListenerText returns the value for a listener: its own, otherwise that of the broker. mechanism can be empty.
func (v Values) ListenerText(listener, mechanism, name string) string {
	of := listenerPrefix + strings.ToLower(listener) + "."
	if mechanism != "" {
		if text := v.layered(of + strings.ToLower(mechanism) + "." + name); text != "" {
			return text
		}
	}
	// An empty value counts as unset, except where it turns the check of host names off.
	if text, set := v.OfListener(listener, name); text != "" || set && name == "ssl.endpoint.identification.algorithm" {
		return text
	}
	return v.Text(name)
}

// ListenerList is ListenerText for a list.
func (v Values) ListenerList(listener, name string) []string {
	return splitList(v.ListenerText(listener, "", name))
}

// OfListener returns the value that was set only for this listener.
func (v Values) OfListener(listener, name string) (text string, set bool) {
	name = listenerPrefix + strings.ToLower(listener) + "." + name
	return v.layered(name), !v.IsDefault(name)
}

// ListenerOf returns the listener of a compound name in lower case, or "" for other names.
func ListenerOf(name string) string {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	if !ok {
		return ""
	}
	listener, _, _ := strings.Cut(rest, ".")
	return listener
}

// OnlyPerListener reports whether a broker config can only be changed for a single listener at runtime. As in Kafka, these are the
// security configs.
func OnlyPerListener(name string) bool {
	return strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "sasl.")
}

// ListenerMillis is ListenerText for a config in milliseconds.
func (v Values) ListenerMillis(listener, mechanism, name string) time.Duration {
	return millis(v.ListenerText(listener, mechanism, name))
}

// layered returns the value that was set, without defaults.
func (v Values) layered(name string) string {
	if v.IsDefault(name) {
		return ""
	}
	return v.Text(name)
}
