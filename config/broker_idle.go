package config

// Reasons why configs have no effect. Each is at the end of the documentation of a config.
const (
	noThreads     = "No effect. Accepted for compatibility with Kafka. hawser uses all processors."
	noFollowers   = "No effect. Accepted for compatibility with Kafka. hawser does not replicate between brokers."
	noTiers       = "No effect. Accepted for compatibility with Kafka. hawser has no tiered storage."
	noSuchBuffer  = "No effect. Accepted for compatibility with Kafka. hawser uses the memory that each batch needs."
	noSuchTimer   = "No effect. Accepted for compatibility with Kafka. hawser does this as soon as it is due."
	noSocketWords = "No effect. Accepted for compatibility with Kafka. Sockets use the system's buffers, which grow automatically."
)

// brokerIdleKeys are configs that Kafka and its tools can change at runtime, but that have no effect in hawser.
func brokerIdleKeys() []Key {
	idle := func(name string, t Type, value, doc string, a allow) Key {
		return Key{Name: name, Type: t, Default: value, Idle: true, Doc: doc}.with(a)
	}
	keys := []Key{
		idle("background.threads", Int, "10", noThreads, atLeast(1)),
		idle("log.cleaner.io.buffer.load.factor", Double, "0.9", noSuchBuffer, ratio()),
		idle("log.cleaner.io.buffer.size", Int, "524288", noSuchBuffer, atLeast(0)),
		idle("num.io.threads", Int, "8", noThreads, atLeast(1)),
		idle("num.network.threads", Int, "3", noThreads, atLeast(1)),
		idle("num.replica.fetchers", Int, "1", noFollowers, atLeast(1)),
		idle("remote.fetch.max.wait.ms", Int, "500", noTiers, atLeast(1)),
		idle("remote.list.offsets.request.timeout.ms", Long, "30000", noTiers, atLeast(1)),
		idle("remote.log.index.file.cache.total.size.bytes", Long, "1073741824", noTiers, atLeast(1)),
		idle("remote.log.manager.copier.thread.pool.size", Int, "10", noTiers, atLeast(1)),
		idle("remote.log.manager.copy.max.bytes.per.second", Long, noEnd, noTiers, atLeast(1)),
		idle("remote.log.manager.expiration.thread.pool.size", Int, "10", noTiers, atLeast(1)),
		idle("remote.log.manager.fetch.max.bytes.per.second", Long, noEnd, noTiers, atLeast(1)),
		idle("remote.log.reader.threads", Int, "10", noTiers, atLeast(1)),
		// In Kafka, these three are only dynamic configs. Its tool for moving partitions sets and deletes them.
		idle("follower.replication.throttled.rate", Long, noEnd, noFollowers, atLeast(0)),
		idle("leader.replication.throttled.rate", Long, noEnd, noFollowers, atLeast(0)),
		idle("replica.alter.log.dirs.io.max.bytes.per.second", Long, noEnd, noFollowers, atLeast(0)),
	}
	return keys
}

// idleDocs are the configs of the other tables that have no effect, with their own descriptions.
var idleDocs = map[string]string{
	"compression.gzip.level": "No effect. Accepted for compatibility with Kafka. Recompressed batches use the default level of the codec.",
	"compression.lz4.level":  "No effect. Accepted for compatibility with Kafka. Recompressed batches use the default level of the codec.",
	"compression.zstd.level": "No effect. Accepted for compatibility with Kafka. Recompressed batches use the default level of the codec.",
	"file.delete.delay.ms": "No effect. Accepted for compatibility with Kafka. Deleted segments are not available to new readers. Current readers can " +
		"finish.",
	"group.consumer.assignors": "No effect. Accepted for compatibility with Kafka. The assignors are uniform (default) and range.",
	"group.consumer.regex.refresh.interval.ms": "No effect. Accepted for compatibility with Kafka. Pattern subscriptions are updated when a topic is " +
		"created.",
	"log.flush.interval.messages":              "No effect. Default of topics' flush.messages. Every write is synced to disk before consumers can read it.",
	"log.flush.interval.ms":                    "No effect. Default of topics' flush.ms. Every write is synced to disk before consumers can read it.",
	"log.flush.scheduler.interval.ms":          "No effect. Accepted for compatibility with Kafka. Every write is synced to disk before consumers can read it.",
	"log.index.size.max.bytes":                 "No effect. Default of topics' segment.index.bytes.",
	"log.local.retention.bytes":                "No effect. Default of topics' local.retention.bytes. hawser has no tiered storage.",
	"log.local.retention.ms":                   "No effect. Default of topics' local.retention.ms. hawser has no tiered storage.",
	"log.preallocate":                          "No effect. Default of topics' preallocate.",
	"log.roll.jitter.hours":                    "No effect. Default of topics' segment.jitter.ms, in hours.",
	"log.roll.jitter.ms":                       "No effect. Default of topics' segment.jitter.ms.",
	"log.segment.delete.delay.ms":              "No effect. Default of topics' file.delete.delay.ms.",
	"min.insync.replicas":                      "No effect. Accepted for compatibility with Kafka. A write with acks=all is acknowledged when it is synced to disk.",
	"num.recovery.threads.per.data.dir":        noThreads,
	"offsets.commit.timeout.ms":                "No effect. Accepted for compatibility with Kafka. A commit is acknowledged when it is synced to disk.",
	"offsets.load.buffer.size":                 noSuchBuffer,
	"offsets.topic.replication.factor":         noFollowers,
	"offsets.topic.segment.bytes":              "No effect. Accepted for compatibility with Kafka. This topic has the same segment size as other topics.",
	"preallocate":                              "No effect. Accepted for compatibility with Kafka. Files grow as records are written.",
	"producer.id.expiration.check.interval.ms": "No effect. Accepted for compatibility with Kafka. log.retention.check.interval.ms applies.",
	"queued.max.requests":                      "No effect. Accepted for compatibility with Kafka. Use queued.max.request.bytes to limit queued requests.",
	"segment.index.bytes": "No effect. Accepted for compatibility with Kafka. An index grows with its segment, by one entry for each " +
		"index.interval.bytes.",
	"segment.jitter.ms":           "No effect. Accepted for compatibility with Kafka. Each partition rolls its segments by the time of their first record.",
	"socket.listen.backlog.size":  "No effect. Accepted for compatibility with Kafka. The limit of the operating system applies.",
	"socket.receive.buffer.bytes": noSocketWords,
	"socket.send.buffer.bytes":    noSocketWords,
	"ssl.keystore.type":           "No effect. Accepted for compatibility with Kafka. hawser detects whether the file is JKS, PKCS12 or PEM.",
	"ssl.truststore.type":         "No effect. Accepted for compatibility with Kafka. hawser detects whether the file is JKS, PKCS12 or PEM.",
	"transaction.partition.verification.enable": "No effect. Accepted for compatibility with Kafka. Transactional batches are always verified with " +
		"the coordinator.",
	"transaction.state.log.load.buffer.size":                      noSuchBuffer,
	"transaction.state.log.min.isr":                               noFollowers,
	"transaction.state.log.replication.factor":                    noFollowers,
	"transaction.state.log.segment.bytes":                         "No effect. Accepted for compatibility with Kafka. This topic has the same segment size as other topics.",
	"unclean.leader.election.enable":                              "No effect. Accepted for compatibility with Kafka. hawser never elects a leader that lacks acknowledged records.",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms": noSuchTimer,
	"transaction.remove.expired.transaction.cleanup.interval.ms":  noSuchTimer,
	"flush.messages": "No effect. Accepted for compatibility with Kafka. Every write is synced to disk before consumers can read it.",
	"flush.ms":       "No effect. Accepted for compatibility with Kafka. Every write is synced to disk before consumers can read it.",
	"follower.replication.throttled.replicas": noFollowers,
	"leader.replication.throttled.replicas":   noFollowers,
	"local.retention.bytes":                   noTiers,
	"local.retention.ms":                      noTiers,
	"remote.log.copy.disable":                 noTiers,
	"remote.log.delete.on.disable":            noTiers,
}

// idled marks configs that have no effect.
func idled(keys []Key) []Key {
	for i := range keys {
		if doc, ok := idleDocs[keys[i].Name]; ok {
			keys[i].Idle, keys[i].Doc = true, doc
		}
	}
	return keys
}
