package plan

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
)

// The names are listed one by one. A rule such as "begins with two underscores" would leave topics of applications without a copy.
var (
	serviceTopics = []string{
		kafka.ConsumerOffsetsTopic, kafka.TransactionStateTopic, "__cluster_metadata", "__share_group_state", "__remote_log_metadata",
		"confluent-audit-log-events", "__CruiseControlMetrics", "kminion-end-to-end", "xinfra-monitor-topic", "kafka-monitor-topic",
	}
	serviceTopicPrefixes = []string{
		"__amazon_msk_canary", "_confluent", "__confluent", "__KafkaCruiseControl", "strimzi.cruisecontrol.", "__strimzi", "_redpanda.",
		"__redpanda.", "_redpanda_e2e_probe", "__auto_balancer_metrics",
	}
	serviceGroupPrefixes = []string{
		"amazon.msk.canary.group.", "_confluent", "ConfluentTelemetryReporterSampler", "CruiseControlMetricsReporterSampler",
		"KafkaCruiseControlSampleStore", "__strimzi", "strimzi-canary-group", "kminion-end-to-end", "kmf-consumer-group-",
	}
)

// ksqlPrefix begins the topics and groups of ksqlDB, which are the state of an application.
const ksqlPrefix = "_confluent-ksql-"

// ServiceTopic reports whether a name on the source is that of a topic of the cluster itself: of its brokers, of a managed service, or of their
// tools. Those go on writing after a failover, and the records describe only that cluster. So a link never fences, locks, writes or deletes it.
func ServiceTopic(name string) bool {
	return slices.Contains(serviceTopics, name) || ofService(name, serviceTopicPrefixes)
}

// MayBeService reports whether a name looks like that of a ServiceTopic. It counts only together with a writer that a fence has not stopped.
func MayBeService(name string) bool { return strings.HasPrefix(name, "__") }

// streamsState reports whether a topic is an internal one of Kafka Streams or ksqlDB.
func streamsState(name string) bool {
	return strings.HasSuffix(name, "-changelog") || strings.HasSuffix(name, "-repartition") || strings.HasPrefix(name, ksqlPrefix)
}

// ServiceGroup is ServiceTopic for groups. A switch neither waits for such a group nor sets its offsets.
func ServiceGroup(name string) bool { return ofService(name, serviceGroupPrefixes) }

func ofService(name string, prefixes []string) bool {
	return !strings.HasPrefix(name, ksqlPrefix) && slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// MayChange returns an error for a ServiceTopic (rule L4).
func MayChange(topic string) error {
	if ServiceTopic(topic) {
		return kafka.Errorf(kafka.PolicyViolation, "Topic '%s' belongs to the other cluster itself, so hawser does not change it there. Leave it out.", topic)
	}
	return nil
}
