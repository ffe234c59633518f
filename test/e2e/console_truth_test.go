//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	page "github.com/hawserio/hawser/console"
	"github.com/hawserio/hawser/rest/api"
)

// downBroker serves the console, with a link east whose source is down. answers has more bodies by their paths below the cluster.
func downBroker(t *testing.T, answers map[string]func(*http.Request) string) string {
	const link = `{"link_name":"east","link_state":"UNAVAILABLE","link_error":"SOURCE_UNREACHABLE","link_error_message":"connection refused","source_cluster_id":"s"}`
	status, err := json.Marshal(api.LinkStatus{TopicsOnSource: 2, Flow: &api.Flow{}, View: &api.LinkView{Mood: api.MoodBad, Title: "The source does not answer",
		Direction: api.LiveHere, Interrupted: true, Lines: []api.ViewLine{}, Offers: []api.Action{}}})
	fatal(t, err)
	mux := http.NewServeMux()
	mux.Handle("/", page.Handler(os.DirFS("../../docs")))
	for path, body := range map[string]string{"": `{"data":[{"cluster_id":"c"}]}`, "/c/links": `{"data":[` + link + `]}`, "/c/links/east": link,
		"/c/links/east/status": string(status)} {
		mux.HandleFunc("/kafka/v3/clusters"+path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
	}
	for path, answer := range answers {
		mux.HandleFunc("/kafka/v3/clusters/c"+path, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, answer(r)) })
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL + "/#link/east"
}

func dataOf(entries ...string) func(*http.Request) string {
	return func(*http.Request) string { return `{"data":[` + strings.Join(entries, ",") + `]}` }
}

func mirrorEntry(name, status string, since time.Duration, lags string) string {
	return fmt.Sprintf(`{"link_name":"east","mirror_topic_name":%q,"source_topic_name":%[1]q,"num_partitions":1,"mirror_status":%q,"mirror_topic_error":"NO_ERROR",
		"state_time_ms":%d,"mirror_lags":[%s]}`, name, status, time.Now().Add(-since).UnixMilli(), lags)
}

// TestConsole_ShowsUnknownNumbersAsUnknown checks the console while a source fails.
func TestConsole_ShowsUnknownNumbersAsUnknown(t *testing.T) {
	t.Parallel()
	var faults []string
	for p := range 30 {
		faults = append(faults, fmt.Sprintf(`{"sequence":%d,"time_ms":1,"name":"mirror_fault","level":"WARN","partition_id":%d,
			"text":"Link east cannot mirror partition %[2]d of topic orders: connection refused."}`, p+2, p))
	}
	p := atPage(t, downBroker(t, map[string]func(*http.Request) string{
		"/links/east/mirrors": dataOf(
			mirrorEntry("orders", "SOURCE_UNAVAILABLE", 24*time.Hour, `{"partition":0,"lag":-1,"last_source_fetch_offset":9,"rpo_ms":34000}`),
			mirrorEntry("clicks", "PAUSED", 0, `{"partition":0,"lag":-1,"lag_at_least":7,"last_source_fetch_offset":9},{"partition":1,"lag":5,"last_source_fetch_offset":9}`),
			mirrorEntry("moved", "STOPPED", 0, `{"partition":0,"lag":112,"last_source_fetch_offset":9,"source_end_offset":122,"rpo_ms":35000}`)),
		"/events": func(r *http.Request) string {
			if r.URL.Query().Get("partitions") == "false" {
				return dataOf(`{"sequence":1,"time_ms":1,"name":"link_state_changed","level":"WARN","text":"Link east cannot reach the other cluster: refused."}`)(r)
			}
			return dataOf(faults...)(r)
		}}))
	for _, topic := range []string{"orders", "clicks", "moved"} {
		p.clicks(topic)
	}
	p.sees("lag unknown · RPO unknown", "p0: lag unknown", "SOURCE_UNAVAILABLE for 1 d", "34 s", "Link east cannot reach the other cluster", "and 29 more like this",
		"at least 12\tunknown", "p0: lag at least 7", "STOPPED writable", "p0: lag 112 when it was stopped", "RPO when mirroring stopped: 35 s")
	p.seesNot("lag 0")
	p.seesNot("0 B/s")
}

func TestConsole_TheFilterOffersTheStatesOfTheTable(t *testing.T) {
	t.Parallel()
	moved := strings.Replace(mirrorEntry("invoices", "STOPPED", 0, ""), "{", `{"target_link":"east-target",`, 1)
	p := atPage(t, downBroker(t, map[string]func(*http.Request) string{
		"/links/east/mirrors": dataOf(mirrorEntry("orders", "PAUSED", 0, ""), moved)}))
	p.sees("orders", "invoices")
	const filter = `document.querySelector(".tools select")`
	if got := evaluate[string](p, "[..."+filter+".options].map((one) => one.value).join()"); got != ",MOVED,PAUSED" {
		t.Errorf("the filter offers %s", got)
	}
	evaluate[any](p, filter+`.value = "MOVED", `+filter+`.dispatchEvent(new Event("input"))`)
	p.refreshes()
	p.sees("invoices")
	p.seesNot("orders")
}

// TestConsole_OpenedDuringAnOutage shows the stored history of a link, and one line for the events that have the same cause.
func TestConsole_OpenedDuringAnOutage(t *testing.T) {
	t.Parallel()
	var events []string
	event := func(at int, name, topic, text string) {
		events = append(events, fmt.Sprintf(`{"sequence":%d,"time_ms":%d,"name":%q,"level":"WARN","link_name":"east","topic_name":%q,"text":%q}`,
			len(events)+1, at, name, topic, text))
	}
	event(0, "mirror_fault", "earlier", "Link east cannot mirror partition 0 of topic earlier: connection refused.")
	for n, task := range []string{"ACL sync", "Offset sync", "Topic config sync"} {
		event(600_000, "mirror_fault", "orders", fmt.Sprintf("Link east cannot mirror partition %d of topic orders: connection refused.", n))
		event(600_000, "task_state_changed", "", task+" of link east has an error: list the topics of the source cluster: connection refused.")
	}
	event(600_000, "mirror_fault", "large", "Link east cannot mirror partition 0 of topic large: a record is too large.")
	event(600_000, "mirror_healed", "__hawser_offsets.x", "Link east mirrors partition 49 of topic __hawser_offsets.x again.")
	p := atPage(t, downBroker(t, map[string]func(*http.Request) string{
		"/links/east/mirrors": dataOf(mirrorEntry("orders", "SOURCE_UNAVAILABLE", 0, `{"partition":0,"lag":-1,"rpo_ms":180000}`)),
		"/events":             dataOf(events...),
		"/trends": func(*http.Request) string {
			return fmt.Sprintf(`{"metadata":{},"start_time_ms":%d,"interval_ms":60000,"data":[{"subject":"LINK","link_name":"east",
				"lag":[null,null,null,40,4321,90,null,null],"rpo_ms":[null,null,null,50,900,70,60000,120000]}]}`, time.Now().Add(-8*time.Minute-10*time.Second).UnixMilli())
		}}))
	p.sees("max 4,321", "5 min ago", "and 5 more like this", "topic earlier", "a record is too large") // the graph begins at its first value
	p.seesNot("ACL sync")
	p.seesNot("__hawser")
	p.clicks("and 5 more like this")
	p.refreshes()
	p.sees("ACL sync of link east")
}
