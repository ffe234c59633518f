package explain

import (
	"strings"
	"testing"

	sw "github.com/hawserio/hawser/link/state/switching"

	"github.com/hawserio/hawser/rest/api"
)

func TestTheRowsOfAPairNameOnlyVisibleTopics(t *testing.T) {
	s := Status(sw.Status{LinkStatus: api.LinkStatus{Standby: &api.Standby{Behind: []api.TopicRow{
		{Topic: "credits", WaitsFor: []string{api.WaitsForLeader}},
		{Topic: "debits", WaitsFor: []string{api.WaitsForOtherTopic}, OtherTopic: "credits"}}}}})
	Restrict(&s, Reader{Topic: func(name string) bool { return name == "debits" }})
	rows := s.Standby.Behind
	if len(rows) != 1 || rows[0].OtherTopic != "" || !strings.HasPrefix(rows[0].Text, "another topic") {
		t.Errorf("the rows are %+v", rows)
	}
}

func TestAPairOffersNoSwitchThatCannotWork(t *testing.T) {
	failedOver := sw.Status{LinkStatus: api.LinkStatus{State: api.FailedOver, Live: api.LiveHere, TopicsHere: 2, Standby: &api.Standby{}}}
	standbyDown := sw.Status{LinkStatus: api.LinkStatus{State: api.NotProtected, TopicsOnSource: 2, Standby: &api.Standby{}},
		Errors: sw.Notes{{Kind: sw.StandbyFails}}}
	for _, s := range []sw.Status{failedOver, standbyDown} {
		if offers := View(s).Offers; len(offers) > 0 {
			t.Errorf("%s offers %+v", s.State, offers)
		}
	}
}
