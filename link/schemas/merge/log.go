package merge

import (
	"encoding/json"

	"github.com/hawserio/hawser/kafka/batch"
)

// Log is what some records of a topic say about it being the storage of a registry, whose name can be any.
type Log struct {
	Own, Other int     // records with and without the key of a registry
	Places     []Place // some of its schemas
}

// Add looks at a record, and keeps none of its bytes.
func (l *Log) Add(r batch.Record) {
	var key struct {
		KeyType, Subject string
		Version          int
		Magic            *int
	}
	if json.Unmarshal(r.Key, &key) != nil || key.KeyType == "" || key.Magic == nil {
		l.Other++
		return
	}
	l.Own++
	if key.KeyType == "SCHEMA" && r.Value != nil && len(l.Places) < idsMax {
		l.Places = append(l.Places, Place{key.Subject, key.Version})
	}
}

// OfRegistry reports whether a registry keeps its schemas in the topic.
func (l Log) OfRegistry() bool { return l.Own > l.Other }

// Stores reports whether that is the registry with this content. One Kafka can hold several.
func (l Log) Stores(c Catalog) bool {
	if len(l.Places) == 0 {
		return len(c.subjects) == 0
	}
	found := 0
	for _, p := range l.Places {
		if _, is := c.at(p); is {
			found++
		}
	}
	return 2*found > len(l.Places)
}
