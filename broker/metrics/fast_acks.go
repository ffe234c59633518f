package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
)

// fastAcksCollector has the metrics of a broker with fast acknowledgements. docs/metrics.md lists them.
type fastAcksCollector struct {
	store  *object.Store
	budget *meta.NoteBudget
}

var (
	metricFastBytes   = desc("hawser_fast_acks_bytes_total", "Bytes that were written to etcd to acknowledge them.")
	metricFastObjects = desc("hawser_fast_acks_bucket_bytes_total", "Bytes above etcd's budget that were written to a bucket to acknowledge them.")
	metricFastBucket  = desc("hawser_fast_acks_bucket_failing", "1 while the bucket of hawser.store.fast.acks.url fails.")
	metricFastFailed  = desc("hawser_fast_acks_failed_total", "Writes that failed, so that their records waited for the regular upload.")
	metricFastBudget  = desc("hawser_fast_acks_budget_bytes_per_second", "This broker's part of the cluster's budget.")
	metricFastStopped = desc("hawser_fast_acks_stopped", "1 for the reason why all records wait for the bucket.", "reason")
)

// Describe implements prometheus.Collector.
func (c fastAcksCollector) Describe(out chan<- *prometheus.Desc) {
	describe(out, metricFastBytes, metricFastObjects, metricFastBucket, metricFastFailed, metricFastBudget, metricFastStopped)
}

// Collect implements prometheus.Collector.
func (c fastAcksCollector) Collect(out chan<- prometheus.Metric) {
	now := c.store.Stats()
	rate, stopped := c.budget.State()
	out <- prometheus.MustNewConstMetric(metricFastBytes, prometheus.CounterValue, float64(now.NotedBytes))
	out <- prometheus.MustNewConstMetric(metricFastFailed, prometheus.CounterValue, float64(now.FailedNotes))
	out <- prometheus.MustNewConstMetric(metricFastBudget, prometheus.GaugeValue, float64(rate))
	out <- prometheus.MustNewConstMetric(metricFastObjects, prometheus.CounterValue, float64(now.NoteObjectBytes))
	failing := 0.0
	if now.FastBucketFails {
		failing = 1
	}
	out <- prometheus.MustNewConstMetric(metricFastBucket, prometheus.GaugeValue, failing)
	for reason := range meta.StopReasons {
		value := 0.0
		if reason == stopped {
			value = 1
		}
		out <- prometheus.MustNewConstMetric(metricFastStopped, prometheus.GaugeValue, value, reason)
	}
}
