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

func TestACommandWithoutVersionsDoesNotIgnoreOne(t *testing.T) {
	c, _ := withAudit(t)
	if got := askWith(t, c, "DELETE", "/consumer-groups/g", "", "If-Match", `"1"`); got.status != 400 || len(c.Groups.List) != 1 {
		t.Errorf("got %d %s", got.status, got.body)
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
