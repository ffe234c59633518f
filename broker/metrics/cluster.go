package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hawserio/hawser/kafka"
)

// clusterCollector has the metrics of several brokers with one bucket. Each broker shows the same values. docs/metrics.md lists them.
type clusterCollector struct{ env *Env }

var (
	metricBrokers    = desc("hawser_cluster_brokers", "Running brokers.")
	metricLeaderless = desc("hawser_cluster_partitions_without_leader", "Partitions that no running broker leads.")
	metricMoving     = desc("hawser_cluster_partitions_moving", "Partitions that are to move to another broker.")
)

// Describe implements prometheus.Collector.
func (c clusterCollector) Describe(out chan<- *prometheus.Desc) {
	describe(out, metricBrokers, metricLeaderless, metricMoving)
}

// Collect implements prometheus.Collector.
func (c clusterCollector) Collect(out chan<- prometheus.Metric) {
	leaderless, moving := 0, 0
	img := c.env.Router.Metadata.Image()
	for topic, states := range img.Partitions {
		if img.Topics[topic] == nil {
			continue
		}
		for n := range states.List {
			if _, _, led := c.env.Router.View.Leader(kafka.PartitionID{Topic: topic, Partition: int32(n)}); !led {
				leaderless++
			}
			if states.List[n].Target != nil {
				moving++
			}
		}
	}
	gauge := func(d *prometheus.Desc, value int) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value))
	}
	gauge(metricBrokers, len(c.env.Router.View.Brokers()))
	gauge(metricLeaderless, leaderless)
	gauge(metricMoving, moving)
}
