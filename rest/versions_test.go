package rest_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/rest/resttest"
)

func askWith(t *testing.T, c *resttest.Cluster, method, path, body, header, value string) asked {
	t.Helper()
	rq := httptest.NewRequest(method, base+path, strings.NewReader(body))
	rq.Header.Set(header, value)
	return send(t, c, rq)
}

func TestAnEditIsRefusedIfTheConfigsHaveChanged(t *testing.T) {
	for _, at := range []string{"/links/l/configs/local.listener", "/topics/t/configs/retention.ms", "/brokers/1/configs/log.retention.ms"} {
		c, _ := withAudit(t)
		mustDo(t, c, 201, "POST", base+"/topics", `{"topic_name":"t"}`)
		version := func() string { return ask(t, c, "GET", base+at[:strings.LastIndex(at, "/")], "").header.Get("ETag") }
		old := version()
		mustDo(t, c, 204, "PUT", base+at, `{"value":"7000"}`)
		for _, method := range []string{"PUT", "DELETE"} {
			if got := askWith(t, c, method, at, `{"value":"8000"}`, "If-Match", old); got.status != http.StatusPreconditionFailed {
				t.Errorf("%s %s with an old version: %d %s", method, at, got.status, got.body)
			}
		}
		if got := mustDo(t, c, 200, "GET", base+at, ""); !strings.Contains(got, `"value":"7000"`) {
			t.Errorf("after the refusals: %s", got)
		}
		if got := askWith(t, c, "PUT", at, `{"value":"8000"}`, "If-Match", "W/"+version()); got.status != 204 {
			t.Errorf("%s with the present version: %d %s", at, got.status, got.body)
		}
	}
}

func TestALinkIsDeletedOnlyWithTheTopicsOfItsDryRun(t *testing.T) {
	c, _ := withAudit(t)
	plan := func() string {
		return ask(t, c, "DELETE", base+"/links/l?force=true&validate_only=true", "").header.Get("ETag")
	}
	for _, change := range []link.MirrorInfo{{Link: "l", Topic: "late", Status: "ACTIVE"}, {Link: "l", Topic: "m", Status: "PAUSED"}} {
		planned := plan()
		c.Links.PutMirror(change)
		if got := askWith(t, c, "DELETE", "/links/l?force=true", "", "If-Match", planned); got.status != http.StatusPreconditionFailed {
			t.Fatalf("after %s has become %s: %d %s", change.Topic, change.Status, got.status, got.body)
		}
	}
	if got := askWith(t, c, "DELETE", "/links/l?force=true", "", "If-Match", plan()); got.status != 204 {
		t.Errorf("with the new plan: %d %s", got.status, got.body)
	}
}

func TestAPausedTopicThatLosesFarMoreNeedsANewPlan(t *testing.T) {
	c, _ := withAudit(t)
	lags := func(n int64) {
		c.Links.PutMirror(link.MirrorInfo{Link: "l", Topic: "m", Status: "PAUSED", Lags: []link.Lag{{Records: n}}})
	}
	for _, step := range []struct {
		planned, now int64
		status       int
	}{{0, 1, http.StatusPreconditionFailed}, {5, 5000, http.StatusPreconditionFailed}, {5000, 5100, http.StatusNoContent}} {
		lags(step.planned)
		version := ask(t, c, "DELETE", base+"/links/l?force=true&validate_only=true", "").header.Get("ETag")
		lags(step.now)
		if got := askWith(t, c, "DELETE", "/links/l?force=true", "", "If-Match", version); got.status != step.status {
			t.Errorf("%+v: %d %s", step, got.status, got.body)
		}
	}
}

func TestFencesChangeOnlyForTheTopicsOfTheirDryRun(t *testing.T) {
	c, _ := withAudit(t)
	const create, lift = "/links/l/fences:create", "/links/l/fences:delete"
	plan := func(path string) string {
		return ask(t, c, "POST", base+path+"?validate_only=true", "{}").header.Get("ETag")
	}
	gets := func(status int, path, version string) {
		t.Helper()
		if got := askWith(t, c, "POST", path, "{}", "If-Match", version); got.status != status {
			t.Fatalf("%s: %d %s, want %d", path, got.status, got.body, status)
		}
	}
	fencing, lifting := plan(create), plan(lift)
	c.Links.PutMirror(link.MirrorInfo{Link: "l", Topic: "late", SourceTopic: "late", Status: "STOPPED"})
	gets(http.StatusPreconditionFailed, create, fencing)
	gets(http.StatusOK, create, plan(create))
	gets(http.StatusPreconditionFailed, lift, lifting)
	gets(http.StatusOK, lift, plan(lift))
}

func TestACommandWithoutVersionsDoesNotIgnoreOne(t *testing.T) {
	c, _ := withAudit(t)
	got := askWith(t, c, "POST", "/links/l/mirrors:pause", `{"mirror_topic_names":["m"]}`, "If-Match", `"1"`)
	if m, _ := c.Links.Mirror("l", "m"); got.status != 400 || m.Status != "ACTIVE" {
		t.Errorf("got %d %s, and the topic is %s", got.status, got.body, m.Status)
	}
}

func TestOnlyAChangeOfItsOwnTopicsOutdatesAFailover(t *testing.T) {
	const body = `{"mirror_topic_names":["m"]}`
	for _, verb := range []string{"promote", "failover"} {
		for changed, want := range map[string]int{"m": http.StatusPreconditionFailed, "other": http.StatusOK} {
			c, _ := withAudit(t)
			planned := ask(t, c, "POST", base+"/links/l/mirrors:"+verb+"?validate_only=true", body).header.Get("ETag")
			c.Links.PutMirror(link.MirrorInfo{Link: "l", Topic: changed, Status: "PAUSED"})
			if got := askWith(t, c, "POST", "/links/l/mirrors:"+verb, body, "If-Match", planned); got.status != want {
				t.Errorf("%s after %s was paused: %d %s", verb, changed, got.status, got.body)
			}
		}
	}
}

func TestACommitOutdatesThePlansForItsGroupUnlessALinkHasSyncedIt(t *testing.T) {
	for _, command := range [][2]string{{"DELETE", "/consumer-groups/g"}, {"POST", "/consumer-groups/g/offsets:reset"}} {
		for syncedBy, isRefused := range map[string]bool{"": true, "l": false} {
			c, _ := withAudit(t)
			c.Groups.LagsOf["g"][0].SyncedBy = syncedBy
			planned := ask(t, c, "GET", base+"/consumer-groups/g/lags", "").header.Get("ETag")
			c.Groups.LagsOf["g"][0].Committed++
			got := askWith(t, c, command[0], command[1], `{"to":"LATEST"}`, "If-Match", planned)
			if isRefused && got.status != http.StatusPreconditionFailed || !isRefused && got.status >= 300 {
				t.Errorf("%s, synced by %q: %d %s", command, syncedBy, got.status, got.body)
			}
		}
	}
}

func TestANewUserReplacesNoPassword(t *testing.T) {
	c := resttest.New(t)
	for _, want := range []int{201, http.StatusPreconditionFailed} {
		if got := askWith(t, c, "POST", "/users", `{"user_name":"eve","password":"p"}`, "If-None-Match", "*"); got.status != want {
			t.Errorf("got %d %s, want %d", got.status, got.body, want)
		}
	}
}
