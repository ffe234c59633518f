package explain

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

func TestALinkKeepsOnlyItsNewestEmergencies(t *testing.T) {
	for warningBytes, want := range map[int][]string{10: {"7", "6", "5", "4", "3"}, 50 << 10: {"7", "6"}, 200 << 10: {"7"}} {
		var rec meta.Switchover
		for n := range 8 {
			failover := &api.ReportedFailover{At: fmt.Sprint(n), Warnings: []string{strings.Repeat("x", warningBytes)}}
			rec.Report, _ = json.Marshal(api.OutageReport{Failover: failover, Topics: make([]api.ReportedTopic, topicsMax)})
			rec.Emergencies = WithEmergency(rec)
		}
		var got []string
		for _, one := range withEarlier(api.OutageReport{Failover: &api.ReportedFailover{At: "drill"}}, rec).Earlier {
			got = append(got, one.Failover.At)
			if len(one.Topics) != emergencyTopicsMax {
				t.Errorf("emergency %s has %d topics", one.Failover.At, len(one.Topics))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %d bytes, the link keeps %v, and not %v", warningBytes, got, want)
		}
	}
}
