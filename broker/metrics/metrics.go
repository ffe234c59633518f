// Package metrics measures a broker: it serves /metrics for Prometheus, and samples the graphs of the console. It only reads the
// parts of the broker.
package metrics

import (
	"context"
	"net/http"
	"slices"
	"time"

	"log/slog"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/hawserio/hawser/broker/damage"
	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/cluster/recovery"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/share"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
)

// Env has the parts of the broker that are measured.
type Env struct {
	Version    string
	Started    time.Time
	Metadata   *meta.Meta
	Router     *routing.Router
	Topics     topics.Visible
	Cleaner    *topics.Cleaner
	Partitions *partition.Owner
	Store      store.Store
	Damage     *damage.Watcher    // nil without a bucket
	Backups    *recovery.Schedule // nil without scheduled backups
	NoteBudget *meta.NoteBudget   // nil without fast acknowledgements
	Links      *link.Links
	Kafka      *handler.Server
	Events     *event.Ring
	// GroupLags returns the lags of the groups that this broker coordinates, by ID.
	GroupLags func(context.Context) (map[string][]rest.GroupLag, error)
	Shares    func() share.Stats
	// Space returns the size of the volume with the data directory, and its usable bytes. Unknown values are -1.
	Space func() (total, usable int64)
	// Certificates returns when each certificate of the broker expires.
	Certificates func() map[string]time.Time
	// AliasOf returns what is shown instead of a closed name.
	AliasOf func(name string) string
	Logger  *slog.Logger
}

// Handler serves /metrics. It reads all values at each scrape, so the data path does no extra work.
// The names that a set closes are replaced by aliases, so that each series stays, and alerts still fire.
func Handler(env *Env) func(*closed.Set) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		&collector{env}, linkCollector{env.Links}, cleanerCollector{env.Cleaner})
	if st, ok := env.Store.(*object.Store); ok {
		registry.MustRegister(bucketCollector{st, env.Damage})
		if env.NoteBudget != nil {
			registry.MustRegister(fastAcksCollector{st, env.NoteBudget})
		}
	}
	if env.Backups != nil {
		registry.MustRegister(backupCollector{env.Backups})
	}
	if env.Metadata.Registration() != nil {
		registry.MustRegister(etcdCollector{env.Metadata})
	}
	if env.Router.View != nil {
		registry.MustRegister(clusterCollector{env})
	}
	library := promhttp.HandlerFor(registry, promhttp.HandlerOpts{DisableCompression: true})
	return func(set *closed.Set) http.Handler {
		return withMany(library, env.aliases(set), func(text metricsText) {
			env.collectLogs(text)
			env.collectGroups(text)
			env.collectShares(text)
			collectMirrors(env.Links, text)
			collectPushes(env.Links, text)
			collectClients(env.Links, text)
		})
	}
}

// aliases returns what replaces the closed names among the labels of a series, or nil if there are none. The series of a group on a closed
// topic hides that group too.
func (env *Env) aliases(set *closed.Set) renaming {
	if !set.Any() {
		return nil
	}
	known := map[string]string{} // a topic has many series
	return func(labels, values []string) []string {
		topic := slices.Index(labels, "topic")
		if topic < 0 {
			return values
		}
		name := values[topic]
		if known[name] == "" {
			known[name] = name
			if set.Hides(name) {
				known[name] = env.AliasOf(name)
			}
		}
		if known[name] == name {
			return values
		}
		values = slices.Clone(values)
		values[topic] = known[name]
		if group := slices.Index(labels, "group"); group >= 0 {
			values[group] = env.AliasOf(values[group])
		}
		return values
	}
}

// collector reads the metrics of the broker at each scrape.
type collector struct{ env *Env }

var (
	metricUp          = desc("hawser_uptime_seconds", "Seconds since the broker was started.")
	metricRestore     = desc("hawser_restore_unconfirmed", "1 while a restored cluster waits for its confirmation.")
	metricTopics      = desc("hawser_topics", "Topics of the cluster, including internal topics.")
	metricPartitions  = desc("hawser_partitions", "Partitions of this broker: working or offline (state out of service).", "state")
	metricUnsynced    = desc("hawser_unsynced_bytes", "Bytes written but not yet synced to disk. A crash now would lose them.")
	metricBufferLimit = desc("hawser_buffer_limit_bytes", "Size at which hawser frees records that the target of their link has. Absent without a limit.")
	metricBuffer      = desc("hawser_buffer_bytes", "Size of the mirror topics whose records go on to another Kafka.")
	metricBufferHeld  = desc("hawser_buffer_held_bytes", "The part of that size which cannot be freed, because the other Kafka may lack it.")
	metricBufferFull  = desc("hawser_buffer_full_partitions", "Partitions that had caught up with their source, and now wait for room in the buffer.")
	metricDiskSize    = desc("hawser_disk_size_bytes", "Size of the volume with the data directory. Absent if unknown.")
	metricDiskFree    = desc("hawser_disk_free_bytes", "Bytes that the broker can still use on the volume with the data directory. Absent if unknown.")
	metricLogBytes    = gaugeOfMany("hawser_topic_log_bytes", "Size of a topic's logs in bytes. Absent while one of its partitions is offline.", "topic")
	metricLogEnd      = gaugeOfMany("hawser_topic_records_end", "Sum of the high watermarks of a topic's partitions. Absent while one of them is offline.", "topic")
	metricConns       = desc("hawser_kafka_connections", "Open connections of Kafka clients.")
	metricRequests    = desc("hawser_kafka_requests_total", "Requests of Kafka clients.", "api")
	metricBusy        = desc("hawser_kafka_request_seconds_total", "Total duration of requests in seconds, including wait times.", "api")
	metricThrottle    = desc("hawser_kafka_throttle_seconds_total", "Total throttle time in seconds that clients got from their quotas.", "api")
	metricSyncs       = desc("hawser_log_sync_seconds", "Duration of syncs of a partition log to disk.")
	metricStalled     = desc("hawser_log_stalled_seconds", "For how long clients have waited while nothing became durable. 0 until the broker refuses records.")
	metricEvents      = desc("hawser_events_total", "Events, by the name that the log and the console show.", "event")
	metricBuild       = desc("hawser_build_info", "Always 1. The label contains the version.", "version")
	metricProduce     = desc("hawser_kafka_produce_seconds", "Duration of produce requests, including the wait for the sync to disk.")
	metricFetch       = desc("hawser_kafka_fetch_seconds", "Duration of fetch requests, including the wait for records.")
	metricCertEnd     = desc("hawser_certificate_end_seconds", "Expiry time of a certificate that this broker uses, in Unix time.", "of")
	metricBytes       = desc("hawser_kafka_bytes_total", "Bytes of requests (in) and responses (out).", "direction")
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

func describe(out chan<- *prometheus.Desc, all ...*prometheus.Desc) {
	for _, d := range all {
		out <- d
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	describe(out, metricUp, metricRestore, metricTopics, metricPartitions, metricUnsynced,
		metricConns, metricRequests, metricBusy, metricThrottle, metricBytes, metricProduce, metricFetch, metricSyncs, metricEvents,
		metricBuild, metricCertEnd, metricDiskSize, metricDiskFree, metricStalled, metricBufferLimit, metricBuffer, metricBufferHeld, metricBufferFull)
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	gauge(metricUp, time.Since(c.env.Started).Seconds())
	gauge(metricUnsynced, float64(c.env.Partitions.UnsyncedBytes()))
	buffers := c.env.Partitions.BufferUse()
	if buffers.Limit >= 0 {
		gauge(metricBufferLimit, float64(buffers.Limit))
	}
	gauge(metricBuffer, float64(buffers.Bytes))
	gauge(metricBufferHeld, float64(buffers.Held))
	gauge(metricBufferFull, float64(buffers.Waiting))
	gauge(metricStalled, c.env.Partitions.StalledFor().Seconds())
	if total, usable := c.env.Space(); total > 0 {
		gauge(metricDiskSize, float64(total))
		gauge(metricDiskFree, float64(usable))
	}
	unconfirmed := 0.0
	if c.env.Metadata.Image().Restore.Unconfirmed() {
		unconfirmed = 1
	}
	gauge(metricRestore, unconfirmed)
	c.collectTopics(gauge)
	counter := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, value, labels...)
	}
	c.collectKafka(gauge, counter)
	gauge(metricBuild, 1, c.env.Version)
	stats := c.env.Kafka.Stats()
	out <- histogram(metricProduce, stats.Produce)
	out <- histogram(metricFetch, stats.Fetch)
	out <- histogram(metricSyncs, c.env.Partitions.SyncTimes())
	for of, end := range c.env.Certificates() {
		gauge(metricCertEnd, float64(end.Unix()), of)
	}
	for name, n := range c.env.Events.Counts() {
		counter(metricEvents, float64(n), name)
	}
}

func (c *collector) collectKafka(gauge, counter emit) {
	stats := c.env.Kafka.Stats()
	gauge(metricConns, float64(stats.Connections))
	counter(metricBytes, float64(stats.BytesIn), "in")
	counter(metricBytes, float64(stats.BytesOut), "out")
	for _, api := range stats.APIs {
		if api.Requests > 0 {
			counter(metricRequests, float64(api.Requests), api.Name)
			counter(metricBusy, api.Busy.Seconds(), api.Name)
			counter(metricThrottle, api.Throttled.Seconds(), api.Name)
		}
	}
}

type emit func(d *prometheus.Desc, value float64, labels ...string)

func (c *collector) collectTopics(gauge emit) {
	gauge(metricTopics, float64(len(c.env.Topics.All())))
	working, broken := 0, 0
	for _, topic := range c.env.Metadata.Image().Topics { // a disk that fails under a hidden topic must page too
		for n := range topic.Partitions {
			id := kafka.PartitionID{Topic: topic.ID, Partition: n}
			p := c.env.Partitions.Get(id)
			if p == nil || c.env.Router.IsElsewhere(id) {
				continue // it is being created or deleted. One that cannot be opened has an error
			}
			if err := p.Err(); err == nil {
				working++
			} else if kafka.CodeOf(err) != kafka.NotLeaderForPartition { // a move or a shutdown must not page
				broken++
			}
		}
	}
	gauge(metricPartitions, float64(working), "working")
	gauge(metricPartitions, float64(broken), "out of service")
}

// collectLogs writes the sizes of topics without offline partitions.
func (env *Env) collectLogs(text metricsText) {
	for _, topic := range env.Topics.All() {
		var bytes, end float64
		known := true
		for n := range topic.Partitions {
			id := kafka.PartitionID{Topic: topic.ID, Partition: n}
			if env.Router.IsElsewhere(id) {
				continue // its leader reports the size
			}
			p := env.Partitions.Get(id)
			known = p != nil && p.Err() == nil
			if !known {
				break
			}
			now := p.Offsets()
			bytes += float64(now.Size)
			end += float64(now.HighWatermark)
		}
		if known {
			text.add(metricLogBytes, bytes, topic.Name)
			text.add(metricLogEnd, end, topic.Name)
		}
	}
}
