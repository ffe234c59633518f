//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	page "github.com/hawserio/hawser/console"
)

// TestConsole_ShowsUnknownNumbersAsUnknown checks the console while a source fails.
func TestConsole_ShowsUnknownNumbersAsUnknown(t *testing.T) {
	t.Parallel()
	now := time.Now()
	mirror := func(name, status string, since time.Duration, lags string) string {
		return fmt.Sprintf(`{"link_name":"east","mirror_topic_name":%q,"source_topic_name":%[1]q,"num_partitions":1,"mirror_status":%q,"mirror_topic_error":"NO_ERROR",
			"state_time_ms":%d,"mirror_lags":[%s]}`, name, status, now.Add(-since).UnixMilli(), lags)
	}
	unknown := `{"partition":0,"lag":-1,"last_source_fetch_offset":9,"rpo_ms":34000}`
	var events, wide []string
	wide = append(wide, `{"sequence":1,"time_ms":1,"name":"link_state_changed","level":"WARN","text":"Link east went from ACTIVE to UNAVAILABLE: connection refused."}`)
	for p := range 30 {
		events = append(events, fmt.Sprintf(`{"sequence":%d,"time_ms":1,"name":"mirror_fault","level":"WARN","partition_id":%d,"text":"Mirror orders-%[2]d of link east is blocked: connection refused."}`, p+2, p))
	}
	for _, row := range []struct {
		name          string
		mirrors       []string
		has, hasNever []string
	}{
		{"nothing is known", []string{mirror("orders", "SOURCE_UNAVAILABLE", 24*time.Minute, unknown), mirror("clicks", "SOURCE_UNAVAILABLE", time.Minute, unknown)},
			[]string{"unknown lag in records", "p0: lag unknown", "24 min", "34 s", "Link east went from ACTIVE to UNAVAILABLE", "and 29 more like this"}, []string{"0 lag in records", "lag 0"}},
		{"a part is known", []string{mirror("orders", "PAUSED", 0, `{"partition":0,"lag":-1,"lag_at_least":7,"last_source_fetch_offset":9}`), mirror("clicks", "ACTIVE", 0, `{"partition":0,"lag":5,"last_source_fetch_offset":9,"rpo_ms":100}`)},
			[]string{"at least 12 lag in records", "p0: lag at least 7", "unknown highest RPO"}, nil},
		{"what a failover lost", []string{mirror("orders", "STOPPED", 0, `{"partition":0,"lag":112,"last_source_fetch_offset":9,"source_end_offset":122,"rpo_ms":34000}`)},
			[]string{"1 topic accepts writes here", "writable", "p0: lag 112 when it was stopped", "RPO when mirroring stopped: 34 s"}, []string{"0 lag in records"}},
	} {
		mux := http.NewServeMux()
		mux.Handle("/console/", page.Handler())
		list := func(path, data string) {
			mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"data":[%s]}`, data) })
		}
		link := `{"link_name":"east","link_state":"UNAVAILABLE","link_error":"SOURCE_UNREACHABLE","link_error_message":"connection refused","source_cluster_id":"s"}`
		list("/kafka/v3/clusters", `{"cluster_id":"c"}`)
		list("/kafka/v3/clusters/c/links", link)
		list("/kafka/v3/clusters/c/links/-/mirrors", strings.Join(row.mirrors, ","))
		mux.HandleFunc("/kafka/v3/clusters/c/links/east", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, link) })
		mux.HandleFunc("/kafka/v3/clusters/c/events", func(w http.ResponseWriter, r *http.Request) {
			some := events
			if r.URL.Query().Get("partitions") == "false" {
				some = wide
			}
			fmt.Fprintf(w, `{"data":[%s]}`, strings.Join(some, ","))
		})
		server := httptest.NewServer(mux)
		said, _, _ := atConsole(t, &Hawser{HTTP: server.URL}, "look", "orders", "")
		server.Close()
		says(t, row.name, said, row.has...)
		for _, words := range row.hasNever {
			if strings.Contains(strings.ReplaceAll(said, "30 ", ""), " "+words) {
				t.Errorf("%s: the console says %q: %s", row.name, words, said)
			}
		}
	}
}
