package apps

import (
	"encoding/json"
	"strings"
	"unicode"
)

// connectorNameMax keeps a key that only looks like that of a connector out of a plan.
const connectorNameMax = 200

// MayHaveConnectors reports whether a topic can be the offset.storage.topic of Kafka Connect. Users choose its name, but it is always compacted.
func MayHaveConnectors(topic, cleanupPolicy string) bool {
	return cleanupPolicy == "compact" && strings.Contains(strings.ToLower(topic), "offset")
}

// ConnectorOf returns the name in the key of such a topic, which is a JSON list of a source connector and one of its partitions.
func ConnectorOf(key []byte) (name string, is bool) {
	var wrapped struct{ Payload json.RawMessage } // with schemas.enable
	if json.Unmarshal(key, &wrapped) == nil && wrapped.Payload != nil {
		key = wrapped.Payload
	}
	var parts []json.RawMessage
	if json.Unmarshal(key, &parts) != nil || len(parts) != 2 || json.Unmarshal(parts[0], &name) != nil {
		return "", false
	}
	return name, name != "" && len(name) <= connectorNameMax && !strings.ContainsFunc(name, unicode.IsControl)
}
