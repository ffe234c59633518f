package life

import (
	"net/http"
	"strings"
	"testing"

	"github.com/hawserio/hawser/rest/api"
	rest "github.com/hawserio/hawser/rest/client"
	"github.com/hawserio/hawser/test/stubtest"
)

func TestAMistakenRequestRepairsNothing(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.protectThree()
		w.script("kafka lose a 1", "pass 10s")
		post := func(body string) int {
			url := "http://" + w.hawser.broker.HTTPAddress() + "/kafka/v3/clusters/" + w.hawser.broker.ClusterID() + "/links/prod/repairs"
			rq, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
			w.must(err)
			rq.Header.Set("Content-Type", "application/json")
			rq.SetBasicAuth(stubtest.Admin, password)
			resp, err := w.hawser.RoundTrip(rq)
			w.must(err)
			defer resp.Body.Close()
			return resp.StatusCode
		}
		for body, want := range map[string]int{`{"discard": []}`: http.StatusOK, `{"deliver_all": []}`: http.StatusOK, `{"deliver_unread": null}`: http.StatusOK,
			`{"is_advised": true}`: http.StatusBadRequest, `{"topics": ["a"], "dry_run": true}`: http.StatusBadRequest,
			`{"advised": true, "topic": {"name": "b"}}`: http.StatusBadRequest} {
			if got := post(body); got != want {
				w.fail("%s gets the status %d, want %d", body, got, want)
			}
		}
		_, err := w.restClient().Repair(w.t.Context(), linkName, api.RepairRequest{Discard: []string{}}, rest.Do)
		w.must(err)
		w.shows("kafka read a", "[1=v]")
		post(`{}`)
		w.shows("kafka read a", "[1=v 3=v]") // a group has read the second record
	})
}

func TestNothingIsGivenUpThatThePlanHasNotShown(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.protectThree()
		w.script("kafka delete a", "pass 20s")
		plan, err := w.restClient().FollowSource(w.t.Context(), linkName, api.FollowRequest{}, rest.ValidateOnly)
		w.must(err)
		w.script("kafka trim b 1", "pass 20s")
		if _, err := w.restClient().FollowSource(w.t.Context(), linkName, api.FollowRequest{PlanID: plan.ID}, rest.Do); err == nil {
			w.fail("the old plan has confirmed another deletion")
		}
		w.shows("here read b", "[4=v 5=v 6=v]")
	})
}
