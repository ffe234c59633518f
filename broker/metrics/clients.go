package metrics

import (
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/state/apps"
)

// The metrics of links that move clients or forward.
var (
	metricClientTarget = gaugeOfMany("hawser_link_client_target", "1 for the cluster that a link sends clients to: SOURCE or HERE.", "link", "target")
	metricBootstrapUp  = gaugeOfMany("hawser_link_bootstrap_listening", "1 if this broker offers the bootstrap address of a link, 0 if it cannot.", "link")
	metricBootstrapUse = gaugeOfMany("hawser_link_bootstrap_connections", "Open connections to the bootstrap address of a link.", "link")
	metricForwarded    = counterOfMany("hawser_link_forwarded_batches_total", "Batches that were forwarded to the source: stored or failed.",
		"link", "result")
	metricForwardedEarly = counterOfMany("hawser_link_forwarded_unmirrored_batches_total", "Forwarded batches with acks=all that were acknowledged "+
		"before they were mirrored, because the mirror topic was paused or far behind.", "link")
)

func collectClients(links *link.Links, text metricsText) {
	for _, one := range links.OwnClients() {
		if one.Side != apps.NoSide {
			text.add(metricClientTarget, 1, one.Link, string(one.Side))
		}
		if one.Bootstrap != nil {
			up := 0.0
			if one.Bootstrap.Listening {
				up = 1
			}
			text.add(metricBootstrapUp, up, one.Link)
			text.add(metricBootstrapUse, float64(one.Bootstrap.Connections), one.Link)
		}
		if one.Forwards {
			text.add(metricForwarded, float64(one.Forwarded.Stored), one.Link, "stored")
			text.add(metricForwarded, float64(one.Forwarded.Failed), one.Link, "failed")
			text.add(metricForwardedEarly, float64(one.Forwarded.Early), one.Link)
		}
	}
}
