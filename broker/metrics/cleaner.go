package metrics

import (
	"github.com/hawserio/hawser/broker/topics"
	"github.com/prometheus/client_golang/prometheus"
)

// cleanerCollector has the metrics of retention and compaction.
type cleanerCollector struct{ cleaner *topics.Cleaner }

// cleanerMetric is a metric of the cleaner with its value.
type cleanerMetric struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(topics.CleanerStats) float64
}

var cleanerMetrics = []cleanerMetric{
	{desc("hawser_retention_removed_bytes_total", "Bytes deleted by retention time or size."), prometheus.CounterValue,
		func(s topics.CleanerStats) float64 { return float64(s.RemovedBytes) }},
	{desc("hawser_retention_removed_segments_total", "Segments deleted by retention time or size."), prometheus.CounterValue,
		func(s topics.CleanerStats) float64 { return float64(s.RemovedSegments) }},
	{desc("hawser_cleaner_runs_total", "Log compactions, including failed and canceled ones."), prometheus.CounterValue,
		func(s topics.CleanerStats) float64 { return float64(s.Runs) }},
	{desc("hawser_cleaner_failures_total", "Log compactions that failed, without canceled ones."), prometheus.CounterValue,
		func(s topics.CleanerStats) float64 { return float64(s.Failures) }},
	{desc("hawser_cleaner_read_bytes_total", "Bytes that compaction read."), prometheus.CounterValue,
		func(s topics.CleanerStats) float64 { return float64(s.ReadBytes) }},
	{desc("hawser_cleaner_written_bytes_total", "Bytes that compaction wrote."), prometheus.CounterValue,
		func(s topics.CleanerStats) float64 { return float64(s.WrittenBytes) }},
	{desc("hawser_cleaner_removed_records_total", "Records that compaction removed."), prometheus.CounterValue,
		func(s topics.CleanerStats) float64 { return float64(s.RemovedRecords) }},
	{desc("hawser_cleaner_last_duration_seconds", "Duration of the last compaction."), prometheus.GaugeValue,
		func(s topics.CleanerStats) float64 { return s.LastDuration.Seconds() }},
	{desc("hawser_cleaner_resting_partitions", "Partitions that are not compacted for now, because the last compaction failed or was canceled."),
		prometheus.GaugeValue,
		func(s topics.CleanerStats) float64 { return float64(s.Resting) }},
}

// Describe implements prometheus.Collector.
func (c cleanerCollector) Describe(out chan<- *prometheus.Desc) {
	for _, m := range cleanerMetrics {
		out <- m.desc
	}
}

// Collect implements prometheus.Collector.
func (c cleanerCollector) Collect(out chan<- prometheus.Metric) {
	now := c.cleaner.Stats()
	for _, m := range cleanerMetrics {
		out <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(now))
	}
}
