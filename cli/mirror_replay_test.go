package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/client"
)

func TestAFailbackSuggestsNoEmptyReplay(t *testing.T) {
	for response, want := range map[string]string{
		`{"data":[]}`: "Nothing is left to replay.",
		`{"data":[{"topic_name":"t","records":1}]}`: "hawser mirror replay --link prod --dry-run",
		`damaged`: "hawser mirror replay --link prod --dry-run",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			switch {
			case r.Method == http.MethodGet:
				fmt.Fprint(w, `{"data":[{"cluster_id":"c"}]}`)
			case r.URL.Query().Get("validate_only") != "true":
				t.Errorf("%s is no dry run", r.URL)
			default:
				fmt.Fprint(w, response)
			}
		}))
		t.Cleanup(server.Close)
		c, err := client.New(server.URL, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := replayAdvice(t.Context(), c, "prod"); !strings.Contains(got, want) {
			t.Errorf("after %s: got %q, want %q", response, got, want)
		}
	}
}
