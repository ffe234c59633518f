package cli_test

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/link"
)

// TestUnknownNumbersAreNotShownAsZero has a mirror of which nobody knows how far it is behind.
func TestUnknownNumbersAreNotShownAsZero(t *testing.T) {
	c, url := aCluster(t)
	rpo := 90 * time.Second
	c.Links.PutMirror(link.MirrorInfo{Link: "my-link", Topic: "orders", SourceTopic: "orders", Partitions: 2, Status: "SOURCE_UNAVAILABLE",
		Lags: []link.Lag{{Records: link.LagUnknown, AtLeast: 5, SourceEnd: 15, LastSourceFetch: 9, RPO: &rpo}, {Partition: 1, Records: link.LagUnknown, SourceEnd: -1, LastSourceFetch: -1, RPO: &rpo}}})
	c.Links.Unheard = &link.Coded{Code: "SOURCE_UNREACHABLE", Text: "connection refused"}
	for _, row := range []struct{ args, want string }{
		{"mirror list", "| -1                           | 90 s"},
		{"mirror list -o json", `"max_per_partition_mirror_lag": -1`},
		{"mirror list -o json", `"rpo_ms": 90000`},
		{"mirror describe orders", "Partition 0: the source had at least 5 more records when it last responded."},
		{"mirror describe orders -o json", `"partition_mirror_lag_at_least": 5`},
		{"mirror top --iterations 1", "lag at least 5 records"},
		{"mirror failover orders --dry-run", "orders: the lag is at least 5, because the end offset of the source is unknown: connection refused. Records of the last 90 s may be lost."},
	} {
		if got := ok(t, url, strings.Fields(row.args)...); !strings.Contains(got, row.want) {
			t.Errorf("hawser %s does not say %q:\n%s", row.args, row.want, got)
		}
	}
	c.Links.PutMirror(link.MirrorInfo{Link: "my-link", Topic: "orders", SourceTopic: "orders", Partitions: 1, Status: "STOPPED",
		Lags: []link.Lag{{Records: 112, SourceEnd: 122, LastSourceFetch: 9, RPO: &rpo}}})
	if got := ok(t, url, "mirror", "describe", "orders"); !strings.Contains(got, "When it was stopped, it lacked 112 records of the source (RPO 90 s).") {
		t.Errorf("what a failover lost is not shown:\n%s", got)
	}
}

// TestAScriptDeletesNoLiveMirrorByAccident: nobody can answer a question there.
func TestAScriptDeletesNoLiveMirrorByAccident(t *testing.T) {
	_, url := aCluster(t)
	ok(t, url, "topic", "create", "orders")
	r := hawser(t, url, "topic", "delete", "orders")
	if r.code != 1 || !strings.Contains(r.err, "nothing was deleted") || !strings.Contains(r.err, "--force") {
		t.Errorf("exit %d, %s", r.code, r.err)
	}
	ok(t, url, "topic", "describe", "orders")
	ok(t, url, "topic", "delete", "orders", "--force")
}

// TestTheMirrorsNameAloneIsNotEnoughWithAPrefix: the advice must not add the prefix twice.
func TestTheMirrorsNameAloneIsNotEnoughWithAPrefix(t *testing.T) {
	_, url := aCluster(t)
	ok(t, url, "link", "create", "west", "--source-bootstrap-server", "a:1", "--config", "cluster.link.prefix=west.")
	r := hawser(t, url, "mirror", "create", "west.foo", "--link", "west")
	if r.code != 1 || strings.Contains(r.err, "west.west.") || !strings.Contains(r.err, "hawser mirror create west.foo --source-topic foo --link west") {
		t.Errorf("exit %d, %s", r.code, r.err)
	}
}

// A reversal and a restore continue after their commands were accepted, and can still fail.
func TestWaitForAReversalAndARestore(t *testing.T) {
	for _, row := range []struct {
		verb, pending, end string
		code               int
	}{
		{"reverse-and-start", "PENDING_SYNCHRONIZE", "STOPPED", 0},
		{"reverse-and-pause", "PENDING_SYNCHRONIZE", "ACTIVE", 1},
		{"truncate-and-restore", "PENDING_RESTORE", "ACTIVE", 0},
		{"truncate-and-restore", "PENDING_SETUP_FOR_RESTORE", "STOPPED", 1},
	} {
		c, url := aCluster(t)
		put := func(status string) {
			c.Links.PutMirror(link.MirrorInfo{Link: "my-link", Topic: "orders", SourceTopic: "orders", Partitions: 1, Status: status})
		}
		c.Links.After = func() { put(row.pending) }
		stderr := &watcher{on: func(text string) {
			if strings.Contains(text, row.pending) {
				put(row.end)
			}
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		code := cli.Main(ctx, []string{"mirror", row.verb, "orders", "--link", "my-link", "--wait", "--url", url}, &bytes.Buffer{}, stderr, cli.Hooks{})
		cancel()
		if want := "orders: " + row.pending + "\norders: " + row.end + "\n"; code != row.code || !strings.HasPrefix(stderr.String(), want) {
			t.Errorf("%s: exit %d\n%s", row.verb, code, stderr.String())
		}
	}
}

// TestAnEmptyListNamesTheMissingLogin: without a login, the list is empty although the cluster has topics.
func TestAnEmptyListNamesTheMissingLogin(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, body := http.StatusForbidden, `{"error_code":40301,"message":"User:ANONYMOUS is not allowed to DESCRIBE on CLUSTER."}`
		switch path.Base(r.URL.Path) {
		case "clusters":
			status, body = http.StatusOK, `{"data":[{"cluster_id":"c"}]}`
		case "topics":
			status, body = http.StatusOK, `{"data":[]}`
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body))
	}))
	defer server.Close()
	r := hawser(t, server.URL, "topic", "list")
	if r.code != 0 || !strings.Contains(r.err, "shows only topics for which") || !strings.Contains(r.err, "--user") {
		t.Errorf("exit %d, %s", r.code, r.err)
	}
}

// TestARestoreAsksForItsLink: the old source topic is a regular topic, so no link lists it.
func TestARestoreAsksForItsLink(t *testing.T) {
	_, url := aCluster(t)
	ok(t, url, "topic", "create", "old-source")
	if r := hawser(t, url, "mirror", "truncate-and-restore", "old-source"); r.code != 1 || !strings.Contains(r.err, "--link is missing") {
		t.Errorf("exit %d, %s", r.code, r.err)
	}
}

func TestTheHTTPPortIsNoBootstrapServer(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	var stderr bytes.Buffer
	code := cli.Main(t.Context(), []string{"mirror", "list", "--bootstrap-server", server.Listener.Addr().String()}, &bytes.Buffer{}, &stderr, cli.Hooks{})
	if code != 1 || !strings.Contains(stderr.String(), "an HTTP server responds") || !strings.Contains(stderr.String(), "--url") {
		t.Errorf("exit %d, %s", code, stderr.String())
	}
}
