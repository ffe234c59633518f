package readiness

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/rest/api"
)

func TestTheWayBack(t *testing.T) {
	commits := func(s *There, perSecond float64) { s.Traffic = Traffic{"orders": {{}, {CommitsPerSecond: perSecond}}} }
	const same = "SAME_OFFSETS"
	for name, c := range map[string]struct {
		plant                  func(*Here, *There)
		method, needs, finding string
	}{
		"all is well":       {func(_ *Here, s *There) { commits(s, 4) }, same, "", ""},
		"no records":        {func(_ *Here, s *There) { s.Writes.NoRecords, s.Denied = "old", []string{"ALTER"} }, "NONE", "", "NO_FAILBACK"},
		"no markers":        {func(_ *Here, s *There) { s.Writes.NoMarkers = "none"; commits(s, 99) }, "TRANSLATE_OFFSETS", "", "FAILBACK_CHANGES_OFFSETS"},
		"ALTER suffices":    {func(_ *Here, s *There) { s.Denied, s.Writes.AlterMarks = []string{"CLUSTER_ACTION"}, true }, same, "", ""},
		"before Kafka 3.8":  {func(_ *Here, s *There) { s.Denied = []string{"CLUSTER_ACTION"} }, same, "more permissions", "NO_FAILBACK_PERMISSION"},
		"admin credentials": {func(h *Here, s *There) { h.Failback.HasAdmin, s.Denied = true, []string{"ALTER"} }, same, "", ""},
		"no authorizer":     {func(_ *Here, s *There) { s.Open = true }, same, "keep producers away", ""},
		"everybody writes": {func(_ *Here, s *There) {
			s.ACLs = []aclplan.ACL{{ResourceType: "TOPIC", Resource: "ord", PatternType: "PREFIXED", Principal: "User:*", Operation: "WRITE", Permission: "ALLOW"}}
		}, same, "--no-lock for topics", "NO_FAILBACK_LOCK"},
		"a certificate":        {func(h *Here, _ *There) { h.Failback.Unnamed = true }, same, "", "PRINCIPAL_UNKNOWN"},
		"one that Kafka names": {func(h *Here, s *There) { h.Failback.Unnamed, s.Writes.TellsPrincipal = true, true }, same, "", ""},
		"many commits":         {func(_ *Here, s *There) { commits(s, 6) }, same, "an agent", "FAILBACK_TOO_SLOW"},
		"with an agent":        {func(h *Here, s *There) { h.Failback.HasAgent = true; commits(s, 99) }, same, "", ""},
		"reading agents":       {func(h *Here, _ *There) { h.Failback.ByAgents = true }, same, "--allow-writes", ""},
		"a failed trial":       {func(h *Here, _ *There) { h.Failback.Trials.Last = &api.FailbackTrial{Method: api.NoFailback} }, same, "", "FAILBACK_TRIAL_FAILED"},
		"a running trial":      {func(h *Here, _ *There) { h.Failback.Trials.Unfinished = &Scratch{Began: h.Now} }, same, "", ""},
		"an ended trial":       {func(h *Here, _ *There) { h.Failback.Trials.Unfinished = &Scratch{Began: h.Now.Add(-time.Hour)} }, same, "", "FAILBACK_TRIAL_LEFT"},
	} {
		here, there := ready()
		there.Writes = &source.Writes{RoundTrip: 50 * time.Millisecond}
		c.plant(&here, &there)
		var f findings
		f.failback(here, there)
		codes, way := "", wayBack(here, there)
		for _, one := range f {
			codes += one.Code
		}
		if codes != c.finding || way.Method != c.method || (c.needs == "") != (way.Needs == nil) || !strings.Contains(fmt.Sprint(way.Needs), c.needs) {
			t.Errorf("%s: %+v, with the findings %q", name, way, codes)
		}
	}
	if here, there := ready(); wayBack(here, there) != nil {
		t.Error("a source that was not read has a way back")
	}
}
