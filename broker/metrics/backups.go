package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hawserio/hawser/cluster/recovery"
)

// backupCollector has the metrics of the broker that makes the scheduled backups. docs/metrics.md lists them.
type backupCollector struct{ schedule *recovery.Schedule }

var (
	metricBackupFailing = desc("hawser_backup_failing", "1 if the last attempt at a scheduled backup has failed.")
	metricBackupNewest  = desc("hawser_backup_newest_timestamp_seconds", "When the newest backup was taken.")
)

// Describe implements prometheus.Collector.
func (c backupCollector) Describe(out chan<- *prometheus.Desc) {
	out <- metricBackupFailing
	out <- metricBackupNewest
}

// Collect implements prometheus.Collector.
func (c backupCollector) Collect(out chan<- prometheus.Metric) {
	state, failing := c.schedule.State(), 0.0
	if state == nil {
		return
	}
	if state.Failing {
		failing = 1
	}
	out <- prometheus.MustNewConstMetric(metricBackupFailing, prometheus.GaugeValue, failing)
	if !state.Newest.IsZero() {
		out <- prometheus.MustNewConstMetric(metricBackupNewest, prometheus.GaugeValue, float64(state.Newest.Unix()))
	}
}
