package config

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

const (
	day    = "86400000"
	week   = "604800000"
	noEnd  = "9223372036854775807" // means "never" in Kafka
	noEndD = math.MaxInt64
)

// topicKeys are the topic configs of Apache Kafka 2.8 to 4.4.
func topicKeys() []Key {
	return idled(slices.Concat(topicLogKeys(), topicOtherKeys(), topicOlderKeys()))
}

func topicLogKeys() []Key {
	return []Key{
		Key{Name: "cleanup.policy", Type: List, Default: "delete", BrokerKey: "log.cleanup.policy",
			Doc: "Cleanup of old records. delete: deletes whole segments by age or size. compact: keeps the newest record of each key. You can set " +
				"both. An empty list keeps all records."}.with(someOf("compact", "delete")),
		Key{Name: "delete.retention.ms", Type: Long, Default: day, BrokerKey: "log.cleaner.delete.retention.ms",
			Doc: "Time in ms that a compacted topic keeps a tombstone, so that consumers that read from the start see the deletion."}.
			with(atLeast(0)),
		Key{Name: "file.delete.delay.ms", Type: Long, Default: "60000", BrokerKey: "log.segment.delete.delay.ms",
			Doc: "Time in ms that the files of a deleted segment stay on disk for current readers."}.with(atLeast(0)),
		Key{Name: "flush.messages", Type: Long, Default: noEnd, BrokerKey: "log.flush.interval.messages",
			Doc: "No effect. Accepted for compatibility with Kafka. Every write is synced to disk before consumers can read it."}.
			with(atLeast(1)),
		Key{Name: "flush.ms", Type: Long, Default: noEnd, BrokerKey: "log.flush.interval.ms",
			Doc: "No effect. Accepted for compatibility with Kafka. Every write is synced to disk before consumers can read it."}.with(atLeast(0)),
		Key{Name: "index.interval.bytes", Type: Int, Default: "4096", BrokerKey: "log.index.interval.bytes",
			Doc: "Number of bytes of log between two entries of the offset index. A smaller value makes the index larger and searches faster."}.with(atLeast(0)),
		{Name: "internal.segment.bytes", Type: Int, Unset: true, Internal: true,
			Doc: "Segment size in bytes for tests, below what segment.bytes allows."},
		Key{Name: "max.compaction.lag.ms", Type: Long, Default: noEnd, BrokerKey: "log.cleaner.max.compaction.lag.ms",
			Doc: "Maximum time in ms that a record of a compacted topic can stay uncompacted."}.with(atLeast(1)),
		Key{Name: "min.cleanable.dirty.ratio", Type: Double, Default: "0.5", BrokerKey: "log.cleaner.min.cleanable.ratio",
			Doc: "Minimum ratio of uncompacted data in a log before it is compacted."}.with(ratio()),
		Key{Name: "min.compaction.lag.ms", Type: Long, Default: "0", BrokerKey: "log.cleaner.min.compaction.lag.ms",
			Doc: "Minimum time in ms before a record of a compacted topic can be compacted."}.with(atLeast(0)),
		{Name: "preallocate", Type: Bool, Default: "false", BrokerKey: "log.preallocate",
			Doc: "Allocates the full size of a new segment file when it is created."},
		{Name: "retention.bytes", Type: Long, Default: "-1", BrokerKey: "log.retention.bytes",
			Doc: "Maximum size of a partition in bytes with cleanup.policy delete. Above it, the oldest segments are deleted. -1 means no limit. The " +
				"limit applies to each partition, not to the topic."},
		Key{Name: "retention.ms", Type: Long, Default: week, BrokerKey: "log.retention.ms",
			Doc: "Time in ms to keep records with cleanup.policy delete, measured from the newest timestamp of their segment. -1 keeps records " +
				"without a time limit."}.with(atLeast(-1)),
		Key{Name: "segment.bytes", Type: Int, Default: "1073741824", BrokerKey: "log.segment.bytes",
			Doc: "Size of a segment file in bytes. Retention and compaction work on whole segments. A value below 1048576 counts as 1048576."}.
			with(atLeast(14)),
		Key{Name: "segment.index.bytes", Type: Int, Default: "10485760", BrokerKey: "log.index.size.max.bytes",
			Doc: "Maximum size of the offset index of a segment in bytes. When the index is full, a new segment is started."}.with(atLeast(4)),
		Key{Name: "segment.jitter.ms", Type: Long, Default: "0", BrokerKey: "log.roll.jitter.ms",
			Doc: "Maximum random time in ms to subtract from segment.ms, so that not all segments roll at the same time."}.with(atLeast(0)),
		Key{Name: "segment.ms", Type: Long, Default: week, BrokerKey: "log.roll.ms",
			Doc: "Time in ms after which a new segment is started, even if the current segment is not full."}.with(atLeast(1)),
	}
}

func topicOtherKeys() []Key {
	return []Key{
		Key{Name: "compression.gzip.level", Type: Int, Default: "-1", BrokerKey: "compression.gzip.level",
			Doc: "Compression level if the broker compresses batches of this topic with gzip. -1 means the default level of the codec."}.with(between(1, 9).orMinusOne()),
		Key{Name: "compression.lz4.level", Type: Int, Default: "9", BrokerKey: "compression.lz4.level",
			Doc: "Compression level if the broker compresses batches of this topic with lz4."}.with(between(1, 17)),
		Key{Name: "compression.type", Type: String, Default: "producer", BrokerKey: "compression.type",
			Doc: "Compression of stored batches. producer keeps the compression of the producer. Other values recompress the batches. Mirrored " +
				"batches are never recompressed."}.
			with(oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer")),
		Key{Name: "compression.zstd.level", Type: Int, Default: "3", BrokerKey: "compression.zstd.level",
			Doc: "Compression level if the broker compresses batches of this topic with zstd."}.with(between(-131072, 22)),
		{Name: "errors.deadletterqueue.group.enable", Type: Bool, Default: "false", Idle: true, Doc: noDeadLetters},
		Key{Name: "follower.replication.throttled.replicas", Type: List, Default: "",
			Doc: "No effect. Accepted for compatibility with Kafka. hawser does not replicate between brokers."}.with(throttledReplicas()),
		Key{Name: "leader.replication.throttled.replicas", Type: List, Default: "",
			Doc: "No effect. Accepted for compatibility with Kafka. hawser does not replicate between brokers."}.with(throttledReplicas()),
		Key{Name: "local.retention.bytes", Type: Long, Default: "-2", BrokerKey: "log.local.retention.bytes",
			Doc: "No effect. Accepted for compatibility with Kafka. hawser has no tiered storage."}.with(atLeast(-2)),
		Key{Name: "local.retention.ms", Type: Long, Default: "-2", BrokerKey: "log.local.retention.ms",
			Doc: "No effect. Accepted for compatibility with Kafka. hawser has no tiered storage."}.with(atLeast(-2)),
		Key{Name: "max.decompressed.message.bytes", Type: Int, Default: "2147483639", Idle: true,
			Doc: "No effect. Accepted for compatibility with Kafka. A batch can have 64 MiB after decompression."}.
			with(between(1, 2147483639)),
		Key{Name: "max.message.bytes", Type: Int, Default: "1048588", BrokerKey: "message.max.bytes",
			Doc: "Maximum size in bytes of a record batch from a producer, after compression."}.with(atLeast(0)),
		Key{Name: "message.timestamp.after.max.ms", Type: Long, Default: "3600000", BrokerKey: "log.message.timestamp.after.max.ms",
			Doc: "Maximum time in ms that a record timestamp can be after the broker's clock with CreateTime."}.with(atLeast(0)),
		Key{Name: "message.timestamp.before.max.ms", Type: Long, Default: noEnd, BrokerKey: "log.message.timestamp.before.max.ms",
			Doc: "Maximum time in ms that a record timestamp can be before the broker's clock with CreateTime."}.with(atLeast(0)),
		Key{Name: "message.timestamp.type", Type: String, Default: "CreateTime", BrokerKey: "log.message.timestamp.type",
			Doc: "Timestamp of records. CreateTime: set by the producer. LogAppendTime: set by the broker. Mirrored records keep the timestamps of " +
				"the source."}.
			with(oneOf("CreateTime", "LogAppendTime")),
		Key{Name: "min.insync.replicas", Type: Int, Default: "1", BrokerKey: "min.insync.replicas",
			Doc: "No effect. Accepted for compatibility with Kafka. A write with acks=all is acknowledged when it is synced to disk."}.with(atLeast(1)),
		Key{Name: "remote.copy.lag.bytes", Type: Long, Default: "-1", Idle: true, Doc: noTiers}.with(atLeast(-1)),
		Key{Name: "remote.copy.lag.ms", Type: Long, Default: "0", Idle: true, Doc: noTiers}.with(atLeast(-1)),
		{Name: "remote.log.copy.disable", Type: Bool, Default: "false",
			Doc: "No effect. Accepted for compatibility with Kafka. hawser has no tiered storage."},
		{Name: "remote.log.delete.on.disable", Type: Bool, Default: "false",
			Doc: "No effect. Accepted for compatibility with Kafka. hawser has no tiered storage."},
		{Name: "remote.storage.enable", Type: Bool, Default: "false", Idle: true, Doc: noTiers},
		{Name: "unclean.leader.election.enable", Type: Bool, Default: "false", BrokerKey: "unclean.leader.election.enable",
			Doc: "No effect. Accepted for compatibility with Kafka. hawser never elects a leader that lacks acknowledged records."},
	}
}

func topicRules() []rule {
	return []rule{func(v Values) (fault string) {
		low, high := v.Int("min.compaction.lag.ms"), v.Int("max.compaction.lag.ms")
		if low <= high {
			return ""
		}
		return "conflict topic config setting min.compaction.lag.ms (" + strconv.FormatInt(low, 10) +
			") > max.compaction.lag.ms (" + strconv.FormatInt(high, 10) + ")"
	}}
}

// throttledReplicas allows pairs of partition and broker, or * for all.
func throttledReplicas() allow {
	const words = "[partitionId]:[brokerId],[partitionId]:[brokerId],... or *"
	return allow{words, func(text string) error {
		if strings.TrimSpace(text) == "*" {
			return nil
		}
		for _, item := range splitList(text) {
			partition, broker, ok := strings.Cut(item, ":")
			if !ok || checkInteger(partition, 32, "int") != nil || checkInteger(broker, 32, "int") != nil {
				return errorf("Value must be %s", words)
			}
		}
		return nil
	}}
}

// Synonym is a broker config that defines the default of a topic config, in Kafka's order.
type Synonym struct {
	Name     string
	perValue int64 // one unit of the broker config in units of the topic config
}

// coarser lists the broker configs with larger units, which apply if Key.BrokerKey is not set.
var coarser = map[string][]Synonym{
	"retention.ms":      {{"log.retention.minutes", 60_000}, {"log.retention.hours", 3_600_000}},
	"segment.ms":        {{"log.roll.hours", 3_600_000}},
	"segment.jitter.ms": {{"log.roll.jitter.hours", 3_600_000}},
	"flush.ms":          {{"log.flush.scheduler.interval.ms", 1}},
}

// Synonyms lists the broker configs that define the default of a topic config. The first one that is set applies.
func Synonyms(topicKey string) []Synonym {
	k, ok := Topic.Key(topicKey)
	if !ok || k.BrokerKey == "" {
		return nil
	}
	return append([]Synonym{{k.BrokerKey, 1}}, coarser[topicKey]...)
}

// TopicDefaults returns the topic defaults that the configs of a broker define. They apply if a topic does not have its own value.
// The broker configs must have passed Broker.Check. Topic configs without such a broker config are not included.
func TopicDefaults(broker ...map[string]string) map[string]string {
	defaults := map[string]string{}
	for _, k := range Topic.keys {
		if value, ok := TopicDefault(k.Name, broker...); ok {
			defaults[k.Name] = value
		}
	}
	return defaults
}

// TopicDefault returns the value in TopicDefaults for a single config, and whether there is one.
func TopicDefault(topicKey string, broker ...map[string]string) (string, bool) {
	for _, s := range Synonyms(topicKey) {
		for _, layer := range broker {
			value, ok := layer[s.Name]
			if !ok {
				continue
			}
			if s.perValue == 1 {
				return value, true
			}
			n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			switch {
			case err != nil:
				continue
			case n < 0:
				return "-1", true
			case n > noEndD/s.perValue:
				return noEnd, true
			}
			return strconv.FormatInt(n*s.perValue, 10), true
		}
	}
	return "", false
}
