//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/rest/api"
)

// TestConsole_LeadsThroughADisaster follows the page of a link from a bare link to a standby, through an outage, and back. The link's own user
// can only read.
func TestConsole_LeadsThroughADisaster(t *testing.T) {
	t.Parallel()
	ports, err := freePorts(2)
	fatal(t, err)
	login := fmt.Sprint("127.0.0.1:", ports[1])
	acls := []string{"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS;User:admin"}
	src := StartHawser(t, append(acls, "--set", fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,SASL_PLAINTEXT://%s", ports[0], login), "--set", "hawser.http.authentication=none",
		"--set", `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_link="reads" user_admin="writes";`)...)
	h := StartHawser(t, append(acls, "--set", "hawser.cluster.name=west")...)
	source := byHand(t, src.Kafka)
	for _, topic := range []string{"orders", "payments"} {
		CreateTopic(t, source, topic, 1, 1, nil)
		write(t, source, topic, 0, 5, "v")
	}
	for _, grant := range []string{"grant-role LinkSource --topic * --consumer-group *", "create --allow --operations DESCRIBE_CONFIGS --cluster-scope"} {
		if out, code := src.CLI(strings.Fields("acl " + grant + " --principal User:link")...); code != 0 {
			t.Fatal(out)
		}
	}
	addUser := func(name string) {
		add := exec.CommandContext(testContext(t), binary, "user", "add", name, "--url", h.HTTP)
		add.Stdin = strings.NewReader("secret\n")
		if out, err := add.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v", out, err)
		}
	}
	addUser("link")
	h.CreateLink("prod", login, map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
		"sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="link" password="reads";`})
	h.CreateMirror("prod", "orders")
	person := atPage(t, h.HTTP+"/#link/prod")
	person.sees("The link has no purpose")
	person.inspects("no-purpose")
	person.clicks("Protect the source")
	person.highlights("Confirm: apply")
	person.inspects("protect")
	person.clicks("Confirm: apply")
	person.sees("The link has the configs of a standby.", "Protected\n")
	person.seesGreen(true)

	src.Kill()
	person.sees("The source does not answer")
	person.seesGreen(false)
	person.clicks("Explain AT_RISK")
	person.refreshes()
	person.sees("which appends the missing records", "hawser explain docs/failover.md")
	person.inspects("explained")
	person.follows("Fail over to west")
	person.isAt("Fail over to west: Fail over to west")
	person.sees("may be lost")
	person.follows("Confirm: fail over")
	person.sees("Failed over, with no standby")
	here := byHand(t, h.Kafka)
	CreateTopic(t, here, "loyalty", 1, 1, nil)
	write(t, here, "loyalty", 0, 3, "new")
	write(t, here, "orders", 0, 3, "during")
	addUser("loyal")

	src.Start()
	person.highlights("Prepare the failback")
	person.seesGreen(false)
	person.seesLive("west")
	person.clicks("Prepare the failback")
	person.sees("Blocked. Nothing was changed")
	person.inspects("blocked")
	person.fills("User", "admin")
	person.fills("Password", "writes")
	person.checksUntil("Confirm: prepare")
	person.clicks("Confirm: prepare")
	person.sees("Ready to fail back", "writable, copying back", " to copy back")
	person.seesGreen(true)

	person.follows("Fail back to the source")
	person.clicks("I have set these users and their passwords on the source: loyal")
	person.checksUntil("Confirm: fail back")
	person.clicks("Confirm: fail back")
	for _, topic := range []string{"orders", "payments", "loyalty"} {
		h.WaitStatus("prod", topic, "ACTIVE", 2*time.Minute)
	}
	if _, end, err := ends(testContext(t), byHand(t, src.Kafka), "loyalty", 0); err != nil || end != 3 {
		t.Errorf("the new topic ends at %d on the source, %v", end, err)
	}

	dir := t.TempDir()
	fatal(t, person.page.Call("Browser.setDownloadBehavior", map[string]any{"behavior": "allow", "downloadPath": dir}, nil))
	person.clicks("Download the outage report")
	eventually.Within(t, time.Minute, "the report is saved", func() (bool, error) {
		text, err := os.ReadFile(dir + "/outage-prod.jws")
		return strings.Count(string(text), ".") == 2, err
	})
}

// TestConsole_ShowsStatesThatPassQuickly replaces the status and the plans of a real link. It checks what the page sends.
func TestConsole_ShowsStatesThatPassQuickly(t *testing.T) {
	t.Parallel()
	src, h := StartHawser(t), StartHawser(t)
	h.CreateLink("prod", src.Kafka, nil)
	for _, topic := range []string{"a", "b"} {
		CreateTopic(t, byHand(t, src.Kafka), topic, 1, 1, nil)
		h.CreateMirror("prod", topic)
		h.Command("prod", "failover", topic)
		h.WaitStatus("prod", topic, "STOPPED", time.Minute)
	}
	target, err := url.Parse(h.HTTP)
	fatal(t, err)
	var status atomic.Pointer[api.LinkStatus]
	var down atomic.Bool
	sent := make(chan string, 1)
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(target))
	mux.HandleFunc("/kafka/v3/clusters/{id}/links/prod/status", func(w http.ResponseWriter, _ *http.Request) {
		if status.Load() == nil {
			http.Error(w, `{"message":"The coordinator is moving."}`, http.StatusServiceUnavailable)
			return
		}
		json.NewEncoder(w).Encode(status.Load())
	})
	for _, verb := range []string{"failover", "failback", "cancel"} {
		mux.HandleFunc("POST /kafka/v3/clusters/{id}/links/prod/switchover:"+verb, func(w http.ResponseWriter, r *http.Request) {
			var rq struct {
				api.FailbackRequest
				Mode          string `json:"mode"`
				ConfirmedMode string `json:"confirmed_mode"`
			}
			json.NewDecoder(r.Body).Decode(&rq)
			plan := api.SwitchPlan{Mode: api.Planned, Summary: "All 26 topics move.", Lines: []api.PlanLine{{Verb: "Create", Text: "1 topic: loyalty"}},
				Warnings: []string{"Stop the group billing first."}, Obstacles: []api.Obstacle{}}
			if verb == "failback" && !rq.FalseAlarm && (len(rq.Recreate) == 0 || rq.NewClusterID == "") {
				plan.Obstacles = []api.Obstacle{{Code: api.NeedsMethod, Message: "_schemas: ID 3 has two schemas.", Names: []string{"_schemas"}},
					{Code: api.NeedsClusterID, Message: "The source has another cluster ID.", Names: []string{"rebuilt"}}}
			}
			if down.Load() {
				plan.Mode, plan.Summary = api.Emergency, "Records may be lost."
			}
			if rq.ConfirmedMode != "" && rq.ConfirmedMode != plan.Mode && rq.Mode == "" {
				plan.Obstacles = []api.Obstacle{{Code: api.PlanChanged, Message: "The source answers again."}}
			} else if r.URL.Query().Get("validate_only") == "false" {
				sent <- fmt.Sprintf("%s %s %v %s %v", verb, rq.Mode, rq.Recreate, rq.NewClusterID, rq.FalseAlarm)
			}
			json.NewEncoder(w).Encode(plan)
		})
	}
	mux.HandleFunc("GET /kafka/v3/clusters/{id}/links/prod", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"link_name":"prod","link_state":"ACTIVE","link_error":"NO_ERROR","source_cluster_id":"s","tasks":[{"task_name":"AutoCreateMirror",
			"state":"IN_ERROR","errors":[{"error_code":"TOPIC_EXISTS","error_message":"Delete the existing topic."}]}]}`)
	})
	mux.HandleFunc("POST /kafka/v3/clusters/{id}/links/prod/mirrors:failback", func(w http.ResponseWriter, r *http.Request) {
		var rq api.PushRequest
		json.NewDecoder(r.Body).Decode(&rq)
		refusal := "The user may not write."
		if len(rq.Configs) > 0 {
			refusal = ""
		}
		fmt.Fprintf(w, `{"data":[{"topic_name":"a"},{"topic_name":"b","error_message":%q}]}`, refusal)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	person := atPage(t, server.URL+"/#link/prod")
	sends := func(want string) {
		t.Helper()
		eventually.Within(t, time.Minute, "the page sends a command", func() (bool, int) { return len(sent) > 0, len(sent) })
		if got := <-sent; got != want {
			t.Errorf("the page sent %q, want %q", got, want)
		}
	}
	person.sees("The status cannot be read: The coordinator is moving.")
	person.clicks("Settings")
	person.sees("Delete the existing topic")
	person.seesGreen(false)
	person.clicks("Settings")

	const markup = `<img src=x onerror="window.ran=1">`
	live := api.ViewSide{TakesWrites: true, Role: "Takes writes"}
	clusters := api.LinkClusters{Here: api.LinkCluster{Name: "west"}, Source: api.LinkCluster{Name: markup}}
	status.Store(&api.LinkStatus{Live: api.LiveBoth, Clusters: clusters, View: &api.LinkView{Mood: api.MoodBad, Title: markup, Summary: markup, Here: live, Source: live,
		Lines:  []api.ViewLine{{Severity: "ERROR", Text: "These have no standby: " + markup}},
		Next:   &api.Action{Name: api.ActionFailback, Title: "Fail back to east"},
		Offers: []api.Action{{Name: api.ActionFailover, Title: "Fail over to west"}, {Name: api.ActionUndoFailover, Title: "Undo the failover"}}}})
	person.sees("These have no standby: " + markup)
	if evaluate[bool](person, `Boolean(window.ran || document.querySelector("#page img"))`) {
		t.Error("a name has become markup")
	}
	person.seesGreen(false)
	person.clicks("Fail over to west")
	person.sees("Confirm: fail over")
	down.Store(true)
	silent := *status.Load()
	silent.State = api.SourceDown
	status.Store(&silent)
	person.sees("Records may be lost.", "This is the new plan.")
	person.clicks("Close")
	person.clicks("Fail over to west")
	person.sees("Records may be lost.")
	down.Store(false) // before the status says so
	person.follows("Confirm: fail over")
	person.sees("the plan is another one now", "All 26 topics move.")
	person.follows("Confirm: fail over")
	sends("failover PLANNED []  false") // the mode that was shown
	person.clicks("Undo the failover")
	person.follows("Confirm: undo")
	sends("failback  []  true")

	person.follows("Fail back to east")
	person.sees("ID 3 has two schemas")
	person.chooses("Topic _schemas", "recreate")
	person.clicks("The source was built again*")
	person.checksUntil("Confirm: fail back")
	person.sees("These topics are deleted on the source: _schemas.")
	person.clicks("Confirm: fail back")
	sends("failback  [_schemas] rebuilt false")

	clusters.Source.Name = "east"
	status.Store(&api.LinkStatus{Live: api.LiveHere, Clusters: clusters, TopicsHere: 26, Switching: true,
		Progress: &api.SwitchProgress{Step: "COPYING", Topics: 26, TopicsDone: 20, Lag: new(int64(81000)), LeftMs: new(int64(200000))},
		View: &api.LinkView{Mood: api.MoodBusy, Title: "Failing back", Summary: "This cluster (west) is live. The source (east) has caught up with 20 of 26 topics.",
			Here: live, Source: api.ViewSide{Role: "Read-only copy"}, Direction: api.LiveSource, Lines: []api.ViewLine{},
			Offers: []api.Action{{Name: api.ActionCancel, Title: "Cancel the switch"}}}})
	person.sees("Copying: 20 of 26 topics, 81,000 offsets to copy, about 3 min left")
	person.seesGreen(false)
	person.inspects("returning")
	person.clicks("Cancel the switch")
	person.follows("Confirm: cancel")
	sends("cancel  []  false")

	person.clicks("Settings")
	eventually.Within(t, time.Minute, "the settings no longer advise deleting a live topic", func() (bool, string) { // they are read when opened
		text, _ := person.page.Text()
		return strings.Contains(text, "AutoCreateMirror") && !strings.Contains(text, "Delete the existing topic"), text
	})
	person.clicks("Settings")

	person.clicks("Select all that match")
	person.clicks("Fail back")
	person.sees("Only 1 of 2 topics can fail back.")
	person.seesNot("Confirm: fail back 1 topic")
	person.clicks("Split the link between both clusters")
	person.sees("Confirm: fail back 1 topic")
	person.clicks("Credentials that may change the source*")
	person.chooses("Authentication", "PLAIN")
	person.fills("User", "admin")
	person.fills("Password", "writes")
	person.clicks("Check again")
	person.highlights("Confirm: fail back 2 topics")
}

func TestConsole_KeepsItsLoginInAReload(t *testing.T) {
	t.Parallel()
	target, err := url.Parse(StartHawser(t).HTTP)
	fatal(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "secret" && strings.HasPrefix(r.URL.Path, "/kafka") {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		r.Header.Del("Authorization")
		proxy.ServeHTTP(w, r)
	}))
	defer server.Close()
	person := atPage(t, server.URL)
	reloaded := func(text string) {
		t.Helper()
		eventually.Within(t, time.Minute, "a new page says "+text+", and has stored nothing", func() (is bool, err error) {
			err = person.page.Eval(fmt.Sprintf(`!window.old && document.body.innerText.includes(%q) && !sessionStorage.length && !document.cookie`, text), &is)
			return is, err
		})
	}
	person.sees("not logged in")
	person.fills("User", "admin")
	person.fills("Password", "secret")
	person.clicks("Log in")
	person.sees("No cluster links yet")
	fatal(t, person.page.Run(`window.old = true; setTimeout(() => location.reload())`))
	reloaded("No cluster links yet")
	person.clicks("Log out")
	reloaded("not logged in")
}
