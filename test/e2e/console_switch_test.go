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

// inspects checks a state of the page with axe-core, and takes its pictures.
func (p *person) inspects(name string) {
	p.t.Helper()
	p.photographs(name)
	axe, err := os.ReadFile(os.Getenv("HAWSER_AXE"))
	if err != nil {
		return // TestConsole_IsAccessible says that it is missing
	}
	var loaded bool
	fatal(p.t, p.page.Eval(`"axe" in window`, &loaded))
	if !loaded {
		fatal(p.t, p.page.Run(string(axe)))
	}
	if found := findings(p.t, p.page); found != "" {
		p.t.Errorf("%s:\n%s", name, found)
	}
}

// seesGreen checks whether the page shows good news at its top.
func (p *person) seesGreen(want bool) {
	p.t.Helper()
	var green bool
	fatal(p.t, p.page.Eval(`[...document.querySelectorAll(".banner.good, .verdict.good")].some((node) => node.checkVisibility())`, &green))
	if green != want {
		text, _ := p.page.Text()
		p.t.Errorf("the page is green: %v, want %v:\n%s", green, want, text)
	}
}

func (p *person) seesNot(text string) {
	p.t.Helper()
	if now, err := p.page.Text(); err != nil || strings.Contains(now, text) {
		p.t.Errorf("the page says %q, %v:\n%s", text, err, now)
	}
}

// checksUntil asks for the plan again until it has a text, as a person does while a link finds its source.
func (p *person) checksUntil(text string) {
	p.t.Helper()
	eventually.Within(p.t, 2*time.Minute, "the plan has "+text, func() (bool, string) {
		now, err := p.page.Text()
		fatal(p.t, err)
		if !strings.Contains(now, text) && !strings.Contains(now, "Checking with both") {
			p.clicks("Check again")
		}
		return strings.Contains(now, text), now
	})
}

// TestConsole_LeadsThroughADisaster follows the banner from a bare link to a standby, through an outage, and back. The link's own user
// can only read.
func TestConsole_LeadsThroughADisaster(t *testing.T) {
	t.Parallel()
	ports, err := freePorts(2)
	fatal(t, err)
	login := fmt.Sprint("127.0.0.1:", ports[1])
	acls := []string{"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS;User:admin"}
	src := StartHawser(t, append(acls, "--set", fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,SASL_PLAINTEXT://%s", ports[0], login), "--set", "hawser.http.authentication=none",
		"--set", `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_link="reads" user_admin="writes";`)...)
	h := StartHawser(t, acls...)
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
	person := atPage(t, h.HTTP)
	person.sees("1 mirror topic is up to date.") // it is not meant as a standby yet

	person.clicks("Create mirror topics")
	person.clicks("Protect: link prod")
	person.sees("Protect the source\n")
	person.inspects("protect")
	person.clicks("Protect the source")
	person.sees("The link has the configs of a standby.")
	person.clicks("Links")
	person.sees("Link prod\nPROTECTED")
	person.seesGreen(true)
	person.inspects("protected")

	src.Kill()
	person.sees("SOURCE DOWN")
	person.sees("Next: hawser link failover prod")
	person.seesGreen(false)
	person.sees("standby for prod")
	person.inspects("source-down")
	person.tabsTo("page: Fail over: link prod")
	person.refreshes()
	person.presses("Enter")
	person.isAt("Fail over link prod: Fail over link prod")
	person.sees("Start the failover")
	person.inspects("failover-plan")
	person.tabsTo("Fail over link prod: Start the failover")
	person.presses("Enter")
	person.isAt("Fail over link prod?: Cancel")
	person.sees("This is an emergency failover.")
	person.tabsTo("Fail over link prod?: Fail over")
	person.presses("Enter")
	person.sees("FAILED OVER")
	here := byHand(t, h.Kafka)
	CreateTopic(t, here, "loyalty", 1, 1, nil)
	write(t, here, "loyalty", 0, 3, "new")
	write(t, here, "orders", 0, 3, "during")
	addUser("loyal")

	src.Start()
	person.clicks("Links")
	person.sees("Next: hawser link failback prod --prepare")
	person.sees("no standby\n")
	person.seesGreen(false)
	person.sees("live cluster for prod")
	person.sees("topics accept writes here")
	person.inspects("failed-over")
	person.clicks("Prepare the failback: link prod")
	person.sees("Blocked. Nothing was changed")
	person.inspects("blocked")
	person.fills("User", "admin")
	person.fills("Password", "writes")
	person.checksUntil("Start copying")
	person.clicks("Start copying")
	person.sees("PREPARED")
	person.seesGreen(true)
	person.inspects("prepared")
	person.clicks("Links")
	person.sees("writable, copying back")
	person.sees("offsets to copy back")
	person.inspects("copying-back")

	person.clicks("Fail back: link prod")
	person.clicks("I have set these users and their passwords on the source: loyal")
	person.checksUntil("Start the failback")
	person.inspects("failback-plan")
	person.clicks("Start the failback")
	person.clicks("Fail back")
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
	CreateTopic(t, byHand(t, src.Kafka), "orders", 1, 1, nil)
	h.CreateLink("prod", src.Kafka, nil)
	h.CreateMirror("prod", "orders")
	target, err := url.Parse(h.HTTP)
	fatal(t, err)
	var status atomic.Pointer[api.LinkStatus]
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
				Mode string `json:"mode"`
			}
			json.NewDecoder(r.Body).Decode(&rq)
			plan := api.SwitchPlan{Mode: api.Planned, Summary: "All 26 topics move.", Lines: []api.PlanLine{{Verb: "Create", Text: "1 topic: loyalty"}},
				Warnings: []string{"Stop the group billing first."}, Obstacles: []api.Obstacle{}}
			if verb == "failback" && (len(rq.Recreate) == 0 || rq.NewClusterID == "") {
				plan.Obstacles = []api.Obstacle{{Code: api.NeedsMethod, Message: "_schemas: ID 3 has two schemas.", Names: []string{"_schemas"}},
					{Code: api.NeedsClusterID, Message: "The source has another cluster ID.", Names: []string{"rebuilt"}}}
			}
			if r.URL.Query().Get("validate_only") == "false" {
				sent <- fmt.Sprintf("%s %s %v %s", verb, rq.Mode, rq.Recreate, rq.NewClusterID)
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
	person := atPage(t, server.URL)
	sends := func(want string) {
		t.Helper()
		eventually.Within(t, time.Minute, "the page sends a command", func() (bool, int) { return len(sent) > 0, len(sent) })
		if got := <-sent; got != want {
			t.Errorf("the page sent %q, want %q", got, want)
		}
	}
	person.sees("The status cannot be read: The coordinator is moving.")
	person.sees("Delete the existing topic")
	person.seesGreen(false)

	status.Store(&api.LinkStatus{LinkName: "prod", State: api.Split, Live: api.LiveBoth, Summary: "2 of 26 topics accept writes here.", TopicsHere: 2, TopicsOnSource: 24,
		Causes: []api.Cause{{Severity: "ERROR", Message: "These have no standby: a, b."}}, NextAction: api.ActionFailback, NextCommand: "hawser link failback prod"})
	person.sees("These have no standby: a, b.")
	person.seesGreen(false)
	person.inspects("split")
	person.clicks("Fail over: link prod")
	person.clicks("Start the failover")
	person.clicks("Cancel") // of the dialog
	person.clicks("Start the failover")
	person.tabsTo("Fail over link prod?: Fail over")
	person.presses("Enter")
	sends("failover PLANNED [] ")
	person.clicks("Fail over: link prod") // again, as after the loss of the source
	person.sees("Start the failover")

	person.clicks("Links")
	person.clicks("Fail back: link prod")
	person.sees("ID 3 has two schemas")
	person.chooses("Topic _schemas", "recreate")
	person.clicks("The source was built again*")
	person.inspects("decisions")
	person.checksUntil("Start the failback")
	person.clicks("Start the failback")
	person.sees("These topics are deleted on the source: _schemas.")
	person.clicks("Fail back")
	sends("failback  [_schemas] rebuilt")

	status.Store(&api.LinkStatus{LinkName: "prod", State: api.Returning, Live: api.LiveHere, Summary: "The source has caught up with 20 of 26 topics.", TopicsHere: 26,
		Causes: []api.Cause{}, Switching: true, Progress: &api.SwitchProgress{Step: "COPYING", Topics: 26, TopicsDone: 20, Lag: new(int64(81000)), LeftMs: new(int64(200000))}})
	person.sees("Copying: 20 of 26 topics, 81,000 offsets to copy, about 3 min left")
	person.seesGreen(false)
	person.inspects("returning")
	person.clicks("Cancel: link prod")
	person.clicks("Cancel the switch")
	sends("cancel  [] ")

	person.clicks("Links")
	person.sees("AutoCreateMirror")
	person.seesNot("Delete the existing topic") // it is live

	person.clicks("Fail over")
	person.clicks("Fail backWrite the records*")
	person.sees("Credentials for the source")
	person.clicks("Check what would happen")
	person.sees("Only 1 of 2 topics can fail back.")
	person.seesNot("Fail back 1 topic")
	person.inspects("partial")
	person.clicks("Split the link between both clusters")
	person.sees("Fail back 1 topic")
	person.clicks("Credentials for the source*")
	person.chooses("Authentication", "PLAIN")
	person.fills("User", "admin")
	person.fills("Password", "writes")
	person.clicks("Check what would happen")
	person.sees("Fail back 2 topics")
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
