package metrics

import (
	"strconv"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/mirror"
)

// The metrics of pushes and failbacks.
var (
	metricPushes = gaugeOfMany("hawser_push_state", "1 for the current state of a push or a failback. error says why it has failed or waits.",
		"link", "topic", "type", "state", "error")
	metricPushLag = gaugeOfMany("hawser_push_lag_offsets", "Offsets that a push or a failback has not written to the other cluster yet. Absent if "+
		"unknown.", "link", "topic", "partition")
)

// collectPushes writes the metrics of the pushes whose links this broker coordinates.
func collectPushes(links *link.Links, text metricsText) {
	for _, p := range links.OwnPushes() {
		kind, code := "PUSH", "NO_ERROR"
		if p.Failback {
			kind = "FAILBACK"
		}
		for _, problem := range []mirror.Problem{p.Problem, p.Error} {
			if problem.Code != "" {
				code = problem.Code
			}
		}
		text.add(metricPushes, 1, p.Link, p.Topic, kind, string(p.Stage), code)
		for _, part := range p.Partitions {
			if part.Lag != push.LagUnknown && !p.Stage.Ended() {
				text.add(metricPushLag, float64(part.Lag), p.Link, p.Topic, strconv.Itoa(int(part.Partition)))
			}
		}
	}
}
