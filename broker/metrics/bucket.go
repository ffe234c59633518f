package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hawserio/hawser/broker/damage"
	"github.com/hawserio/hawser/store/object"
)

// bucketCollector has the metrics of a store in a bucket. docs/metrics.md lists them.
type bucketCollector struct {
	store  *object.Store
	damage *damage.Watcher
}

var (
	metricStoreFailing  = desc("hawser_store_failing", "Number of kinds of requests to the bucket or to etcd that currently fail.")
	metricStorePending  = desc("hawser_store_pending_bytes", "Bytes of records that are not yet committed to the bucket.")
	metricStoreUploads  = desc("hawser_store_uploads_total", "Objects written to the bucket.")
	metricStoreUploaded = desc("hawser_store_uploaded_bytes_total", "Bytes written to the bucket.")
	metricStoreRead     = desc("hawser_store_read_bytes_total", "Bytes read from the bucket.")
	metricStoreObjects  = desc("hawser_store_objects", "Objects in the bucket that contain records.")
	metricStoreDamaged  = desc("hawser_store_damaged_objects", "Objects in the bucket that are known to have lost records.")
	metricStoreRepaired = desc("hawser_store_repaired_objects_total", "Damaged objects that were written again without loss.")
	metricCacheBytes    = desc("hawser_store_cache_bytes", "Bytes in the cache on the local disk.")
	metricCacheReads    = desc("hawser_store_cache_reads_total", "Reads of 1 MiB blocks, by result: from the cache or from the bucket.", "result")
)

// Describe implements prometheus.Collector.
func (c bucketCollector) Describe(out chan<- *prometheus.Desc) {
	describe(out, metricStoreFailing, metricStorePending, metricStoreUploads, metricStoreUploaded, metricStoreRead,
		metricStoreObjects, metricStoreDamaged, metricStoreRepaired, metricCacheBytes, metricCacheReads)
}

// Collect implements prometheus.Collector.
func (c bucketCollector) Collect(out chan<- prometheus.Metric) {
	now := c.store.Stats()
	gauge := func(d *prometheus.Desc, value int64) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value))
	}
	counter := func(d *prometheus.Desc, value int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), labels...)
	}
	gauge(metricStoreFailing, int64(now.Failing))
	gauge(metricStorePending, now.PendingBytes)
	gauge(metricStoreObjects, int64(now.Objects))
	gauge(metricStoreDamaged, int64(len(c.damage.Report())))
	counter(metricStoreRepaired, now.Repaired)
	gauge(metricCacheBytes, now.CacheBytes)
	counter(metricStoreUploads, now.Uploads)
	counter(metricStoreUploaded, now.UploadedBytes)
	counter(metricStoreRead, now.ReadBytes)
	counter(metricCacheReads, now.Hits, "hit")
	counter(metricCacheReads, now.Misses, "miss")
}
