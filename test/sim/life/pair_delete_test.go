package life

import (
	"net/http"
	"strings"
	"testing"

	"github.com/hawserio/hawser/test/stubtest"
)

func TestRESTSaysWhatTheDeletionOfAPairLeaves(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("target start", "kafka create orders 1", "move --protect --yes", "pass 40s")
		url := "http://" + w.hawser.broker.HTTPAddress() + "/kafka/v3/clusters/" + w.image().Cluster.ID + "/links/prod?force=true&validate_only=true"
		rq, err := http.NewRequestWithContext(w.t.Context(), http.MethodDelete, url, nil)
		w.must(err)
		rq.SetBasicAuth(stubtest.Admin, password)
		resp, err := w.hawser.http.RoundTrip(rq)
		w.must(err)
		defer resp.Body.Close()
		if got := strings.Join(resp.Header.Values("Warning"), "\n"); !strings.Contains(got, "the standby gets no more records") {
			w.fail("%s, with the warnings %q", resp.Status, got)
		}
	})
}
