package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hawserio/hawser/meta"
)

// etcdCollector has the metrics of an external etcd. docs/metrics.md lists them.
type etcdCollector struct{ meta *meta.Meta }

var (
	metricEtcdBytes  = desc("hawser_etcd_bytes", "Size of the fullest member of etcd in bytes. Absent if etcd does not tell it.")
	metricEtcdQuota  = desc("hawser_etcd_quota_bytes", "Size in bytes at which etcd refuses all writes. Absent if the size is.")
	metricEtcdDenied = desc("hawser_etcd_compaction_denied", "1 if etcd does not let this broker compact its history, otherwise 0.")
)

// Describe implements prometheus.Collector.
func (c etcdCollector) Describe(out chan<- *prometheus.Desc) {
	describe(out, metricEtcdBytes, metricEtcdQuota, metricEtcdDenied)
}

// Collect implements prometheus.Collector.
func (c etcdCollector) Collect(out chan<- prometheus.Metric) {
	if now := c.meta.Space(); c.meta.Measured() {
		out <- prometheus.MustNewConstMetric(metricEtcdBytes, prometheus.GaugeValue, float64(now.UsedBytes))
		out <- prometheus.MustNewConstMetric(metricEtcdQuota, prometheus.GaugeValue, float64(now.QuotaBytes))
	}
	denied := 0.0
	if c.meta.CompactionDenied() {
		denied = 1
	}
	out <- prometheus.MustNewConstMetric(metricEtcdDenied, prometheus.GaugeValue, denied)
}
