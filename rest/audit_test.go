package rest

import (
	"net/http"
	"strings"
	"testing"
)

func TestEveryCommandHasAnAuditName(t *testing.T) {
	for _, rt := range routes {
		if name := auditName(rt.method, rt.path); rt.method != http.MethodGet && strings.Contains(name, " ") {
			t.Errorf("%s %s is on record as %q", rt.method, rt.path, name)
		}
	}
}

// TestAuditEntriesHaveALimit: a command may name 100,000 topics.
func TestAuditEntriesHaveALimit(t *testing.T) {
	for _, size := range []int{1000, 1001} {
		names := strings.TrimSuffix(strings.Repeat(`"t",`, size), ",")
		configs := strings.TrimSuffix(strings.Repeat(`{"name":"c"},`, size), ",")
		var entry audited
		entry.note([]byte(`{"mirror_topic_names":[` + names + `],"configs":[` + configs + `]}`))
		if len(entry.topics) != 1000 || len(entry.configs) != 1000 {
			t.Errorf("of %d names an entry has %d topics and %d configs", size, len(entry.topics), len(entry.configs))
		}
	}
}
