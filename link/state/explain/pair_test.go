package explain

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/link/state/obstacle"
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

func TestTheViewOfAPairNamesItsKafkasInBothDirections(t *testing.T) {
	a, b := api.LinkCluster{Address: "a:9092,a2:9092"}, api.LinkCluster{Name: "north", Address: "b:9092"}
	typed := api.LinkClusters{Source: a, Target: b, TargetLink: "prod-target", TargetIsStandby: true}
	reversed := api.LinkClusters{Source: b, Target: a, TargetLink: "prod-target", TargetIsStandby: true, Reversed: true}
	status := func(c api.LinkClusters, state string, next obstacle.Remedy) sw.Status {
		return sw.Status{LinkStatus: api.LinkStatus{State: state, Healthy: state == api.Protected, Clusters: c, Standby: &api.Standby{}},
			Next: sw.Advice{Remedy: next}}
	}
	for want, s := range map[string]sw.Status{
		"Protected: Nothing to do. For a drill, fail over.":                      status(typed, api.Protected, ""),
		"Protected: Run the applications on north, and fail back when you like.": status(reversed, api.Protected, ""),
		"The live Kafka does not answer: Fail over to north":                     status(typed, api.SourceDown, obstacle.FailOver),
		"The live Kafka does not answer: Fail back to a:9092":                    status(reversed, api.SourceDown, obstacle.FailBack),
		"Failed over, with no standby: Fail back to a:9092":                      status(typed, api.FailedOver, obstacle.FailBack),
		"Failed over, with no standby: Fence a:9092":                             status(typed, api.FailedOver, obstacle.Fence),
		"Failed back, with no standby: Fence north":                              status(reversed, api.FailedOver, obstacle.Fence),
	} {
		v := View(s)
		got := v.Title + ": " + v.Advice
		if v.Next != nil {
			got += v.Next.Title
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, c := range []api.LinkClusters{typed, reversed} {
		there := title(sw.Command{Failover: &api.FailoverRequest{}}, sw.Plan{Clusters: c})
		back := title(sw.Command{Failback: &api.FailbackRequest{}}, sw.Plan{Clusters: c})
		if there != "Failover from a:9092 to north." || back != "Failback from north to a:9092." {
			t.Errorf("the plans of %+v are %q and %q", c, there, back)
		}
	}
}

func TestThePlanOfAPairDoesNotSayThatHawserRefusesMissingTopics(t *testing.T) {
	for isPair, want := range map[bool]string{
		true:  "1 topic that only the source has: logs",
		false: "1 topic that only the source has: logs. Producers cannot create them on this cluster",
	} {
		p := sw.Plan{Clusters: api.LinkClusters{TargetIsStandby: isPair}, Lines: sw.Notes{{Kind: sw.Misses, Names: []string{"logs"}}}}
		losses := parts("prod", sw.Command{Failover: &api.FailoverRequest{}}, p).Losses
		if len(losses) != 1 || losses[0].Text != want {
			t.Errorf("got %+v, want %q", losses, want)
		}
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
