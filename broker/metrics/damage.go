package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/rest/api"
)

// The metrics of a source that answers, but is damaged.
var (
	metricDamage = desc("hawser_link_source_damage", "Findings about the source of a protecting link, mostly one for each topic. The code is that of "+
		"the cause in the status. An ERROR makes the source count as damaged.", "link", "code", "severity")
	metricOnlyHere = desc("hawser_link_only_copy_records", "Records that a protecting link keeps although its source has lost or deleted them, at most. "+
		"Absent if unknown.", "link")
	metricHoldEnd = desc("hawser_link_hold_end_timestamp_seconds", "When a protecting link next gives up topics, records or ACLs that its source has deleted. "+
		"Absent if none wait.", "link")
	metricCrowded   = desc("hawser_link_hold_shortened_topics", "Topics whose deleted records a protecting link gives up within 1 hour, for lack of space.", "link")
	metricHeldBack  = desc("hawser_link_held_back_records", "Records that repairs have held back, until they are included or given up.", "link")
	metricTruncated = desc("hawser_link_truncated_records_total", "Records that this broker has removed without a copy since its start, because the "+
		"source had lost them. Those of applications are saved instead.", "link")
	metricLostCommits = desc("hawser_link_lost_commits", "Commits of Flink sinks that this cluster has refused after a failover, until a repair has "+
		"looked for their records. One broker counts them.", "link")
)

func (c linkCollector) collectDamage(out chan<- prometheus.Metric) {
	for name, d := range c.links.OwnDamage() {
		emitter(out, prometheus.CounterValue)(metricTruncated, float64(d.Unsaved), name)
		emitter(out, prometheus.GaugeValue)(metricLostCommits, float64(d.LostCommits), name)
		if d.Watches {
			collectFindings(emitter(out, prometheus.GaugeValue), name, d)
		}
	}
}

func collectFindings(gauge emit, name string, d link.Damage) {
	for _, kind := range loss.Kinds() {
		gauge(metricDamage, float64(loss.Sum(d.Findings, kind, true).Count), name, string(kind), api.SeverityError)
		gauge(metricDamage, float64(loss.Sum(d.Findings, kind, false).Count), name, string(kind), api.SeverityWarning)
	}
	gauge(metricHeldBack, float64(d.HeldBack), name)
	all := loss.SumAll(d.Findings)
	gauge(metricCrowded, float64(len(all.Short)), name)
	if all.Records != loss.Unknown {
		gauge(metricOnlyHere, float64(all.Records), name)
	}
	if !all.Until.IsZero() {
		gauge(metricHoldEnd, float64(all.Until.Unix()), name)
	}
}
