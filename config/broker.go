package config

import (
	"net"
	"strconv"
	"strings"
)

// brokerKeys are the broker configs of Apache Kafka that have an effect, and hawser's own configs, which start with "hawser.".
func brokerKeys() []Key {
	var all []Key
	for _, group := range [][]Key{
		brokerServerKeys(), brokerSocketKeys(), brokerLogKeys(), brokerCleanerKeys(), brokerTopicKeys(),
		brokerGroupKeys(), brokerOffsetsKeys(), brokerTransactionKeys(), brokerSecurityKeys(), brokerPeerKeys(), brokerQuotaKeys(), brokerOwnKeys(),
		accessKeys(), brokerLinkKeys(), brokerLoggingKeys(), storeKeys(),
		brokerGroupKindKeys(), brokerIdleKeys(), brokerPluginKeys(), brokerControllerKeys(),
	} {
		all = append(all, group...)
	}
	return idled(all)
}

func brokerServerKeys() []Key {
	return []Key{
		{Name: "advertised.listeners", Type: String, Unset: true, Fixed: true, Check: checkListeners,
			Allowed: "NAME://host:port, comma separated",
			Doc: "Addresses that clients connect to, by listener name. Unset: the IP addresses that the listeners are bound to, with localhost for " +
				"listeners on all addresses."},
		{Name: "broker.rack", Type: String, Unset: true, Fixed: true,
			Doc: "Rack or zone of this broker. Consumers use it to fetch from the nearest replica."},
		{Name: "listener.security.protocol.map", Type: String, Fixed: true,
			Default: "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", Check: checkProtocolMap,
			Allowed: "NAME:PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, comma separated",
			Doc:     "Security protocol of each listener, by listener name."},
		{Name: "listeners", Type: String, Default: "PLAINTEXT://:9092", Fixed: true, Check: checkListeners,
			Allowed: "NAME://host:port, comma separated",
			Doc: "Addresses where the broker listens for Kafka clients. An empty host means all addresses. Port 0 means any free port. " +
				"If it is not set, hawser serve uses its flag --kafka instead of this default, and listens only on 127.0.0.1:9092."},
		Key{Name: "log.dir", Type: String, Default: "hawser-data", Fixed: true,
			Doc: "Data directory, if log.dirs is not set."}.with(notEmpty("a directory")),
		{Name: "log.dirs", Type: String, Unset: true, Fixed: true,
			Doc: "Data directory. Only one directory is supported: the broker does not start with more."},
		Key{Name: "node.id", Type: Int, Default: "1", Fixed: true,
			Doc: "Id of this broker. Kafka has no default for it."}.with(atLeast(0)),
		Key{Name: "broker.id", Type: Int, Default: "-1", Fixed: true,
			Doc: "Older name of node.id. -1 means unset."}.with(atLeast(-1)),
	}
}

func brokerSocketKeys() []Key {
	return []Key{
		{Name: "connections.max.idle.ms", Type: Long, Default: "600000", Fixed: true,
			Doc: "Time in ms after which an idle connection is closed."},
		Key{Name: "connection.failed.authentication.delay.ms", Type: Int, Default: "100", Fixed: true,
			Doc: "Delay in ms before the response to a failed authentication. It slows down password guessing."}.with(atLeast(0)),
		{Name: "connections.max.reauth.ms", Type: Long, Default: "0",
			Doc: "Maximum time in ms before a client must authenticate again with SASL. 0 means never on the same connection."},
		Key{Name: "max.connections", Type: Int, Default: "2147483647",
			Doc: "Maximum number of open connections. Further connections are closed immediately. If brokers share a bucket and have several " +
				"listeners, the inter-broker listener still accepts connections."}.with(atLeast(0)),
		Key{Name: "max.connections.per.ip", Type: Int, Default: "2147483647",
			Doc: "Maximum number of open connections from one IP address."}.with(atLeast(0)),
		{Name: "max.connections.per.ip.overrides", Type: String, Default: "", Check: checkOverrides, Allowed: "host:number, comma separated",
			Doc: "Limits for single IP addresses that override max.connections.per.ip. Host names have no effect."},
		Key{Name: "max.connection.creation.rate", Type: Int, Default: "2147483647",
			Doc: "Maximum number of new connections per second."}.with(atLeast(0)),
		{Name: "queued.max.request.bytes", Type: Long, Default: "-1", Fixed: true, Check: atLeast(1).orMinusOne().check,
			Allowed: atLeast(1).orMinusOne().words,
			Doc: "Maximum memory in bytes for all requests in progress, without the first 64 KiB of each request. Further requests wait in their " +
				"sockets for up to 30 s. -1 means 536870912. The minimum is socket.request.max.bytes."},
		Key{Name: "queued.max.requests", Type: Int, Default: "500", Fixed: true,
			Doc: "Maximum number of queued requests. Further requests wait in their sockets."}.with(atLeast(1)),
		Key{Name: "socket.listen.backlog.size", Type: Int, Default: "50", Fixed: true,
			Doc: "Maximum number of connections that wait to be accepted. The operating system can set a lower limit."}.with(atLeast(1)),
		{Name: "socket.receive.buffer.bytes", Type: Int, Default: "102400", Fixed: true,
			Doc: "Receive buffer of client sockets in bytes. -1 means the system default, which grows automatically."},
		{Name: "socket.send.buffer.bytes", Type: Int, Default: "102400", Fixed: true,
			Doc: "Send buffer of client sockets in bytes. -1 means the system default, which grows automatically."},
		Key{Name: "socket.request.max.bytes", Type: Int, Default: "104857600", Fixed: true,
			Doc: "Maximum size of a request in bytes. The broker closes a connection that sends a larger request."}.with(atLeast(1)),
		Key{Name: "fetch.max.bytes", Type: Int, Default: "57671680", Fixed: true,
			Doc: "Maximum size of a fetch response in bytes, even if the consumer requests more. The first batch is always sent, even if it is larger."}.
			with(atLeast(1024)),
		Key{Name: "max.incremental.fetch.session.cache.slots", Type: Int, Default: "1000", Fixed: true,
			Doc: "Maximum number of incremental fetch sessions. 0 turns them off."}.with(atLeast(0)),
		Key{Name: "max.request.partition.size.limit", Type: Int, Default: "2000", Fixed: true,
			Doc: "Maximum number of partitions in a DescribeTopicPartitions response."}.with(atLeast(1)),
	}
}

func brokerLogKeys() []Key {
	return []Key{
		Key{Name: "log.cleanup.policy", Type: List, Default: "delete",
			Doc: "Default of topics' cleanup.policy."}.with(someOf("compact", "delete")),
		Key{Name: "log.flush.interval.messages", Type: Long, Default: noEnd,
			Doc: "Default of topics' flush.messages, which has no effect."}.with(atLeast(1)),
		{Name: "log.flush.interval.ms", Type: Long, Unset: true, Doc: "Default of topics' flush.ms, which has no effect."},
		{Name: "log.flush.scheduler.interval.ms", Type: Long, Default: noEnd, Fixed: true, Doc: "No effect. Accepted for compatibility with Kafka."},
		Key{Name: "log.index.interval.bytes", Type: Int, Default: "4096", Doc: "Default of topics' index.interval.bytes."}.with(atLeast(0)),
		Key{Name: "log.index.size.max.bytes", Type: Int, Default: "10485760", Doc: "Default of topics' segment.index.bytes."}.with(atLeast(4)),
		Key{Name: "log.local.retention.bytes", Type: Long, Default: "-2",
			Doc: "Default of topics' local.retention.bytes, which has no effect."}.with(atLeast(-2)),
		Key{Name: "log.local.retention.ms", Type: Long, Default: "-2",
			Doc: "Default of topics' local.retention.ms, which has no effect."}.with(atLeast(-2)),
		Key{Name: "log.message.timestamp.after.max.ms", Type: Long, Default: "3600000",
			Doc: "Default of topics' message.timestamp.after.max.ms."}.with(atLeast(0)),
		Key{Name: "log.message.timestamp.before.max.ms", Type: Long, Default: noEnd,
			Doc: "Default of topics' message.timestamp.before.max.ms."}.with(atLeast(0)),
		Key{Name: "log.message.timestamp.type", Type: String, Default: "CreateTime",
			Doc: "Default of topics' message.timestamp.type."}.with(oneOf("CreateTime", "LogAppendTime")),
		{Name: "log.preallocate", Type: Bool, Default: "false", Doc: "Default of topics' preallocate."},
		{Name: "log.retention.bytes", Type: Long, Default: "-1", Doc: "Default of topics' retention.bytes."},
		Key{Name: "log.retention.check.interval.ms", Type: Long, Default: "300000", Fixed: true,
			Doc: "Interval in ms between checks for segments to delete."}.with(atLeast(1)),
		{Name: "log.retention.hours", Type: Int, Default: "168", Fixed: true,
			Doc: "Default of topics' retention.ms, in hours, if log.retention.ms and log.retention.minutes are not set."},
		{Name: "log.retention.minutes", Type: Int, Unset: true, Fixed: true,
			Doc: "Default of topics' retention.ms, in minutes, if log.retention.ms is not set."},
		{Name: "log.retention.ms", Type: Long, Unset: true, Doc: "Default of topics' retention.ms. -1 keeps records without a time limit."},
		Key{Name: "log.roll.hours", Type: Int, Default: "168", Fixed: true,
			Doc: "Default of topics' segment.ms, in hours, if log.roll.ms is not set."}.with(atLeast(1)),
		Key{Name: "log.roll.jitter.hours", Type: Int, Default: "0", Fixed: true,
			Doc: "Default of topics' segment.jitter.ms, in hours, if log.roll.jitter.ms is not set."}.with(atLeast(0)),
		{Name: "log.roll.jitter.ms", Type: Long, Unset: true, Doc: "Default of topics' segment.jitter.ms."},
		{Name: "log.roll.ms", Type: Long, Unset: true, Doc: "Default of topics' segment.ms."},
		Key{Name: "log.segment.bytes", Type: Int, Default: "1073741824", Doc: "Default of topics' segment.bytes."}.with(atLeast(1 << 20)),
		Key{Name: "log.segment.delete.delay.ms", Type: Long, Default: "60000", Doc: "Default of topics' file.delete.delay.ms."}.with(atLeast(0)),
		Key{Name: "num.recovery.threads.per.data.dir", Type: Int, Default: "2",
			Doc: "Number of logs to recover in parallel after a crash."}.with(atLeast(1)),
	}
}

func brokerCleanerKeys() []Key {
	return []Key{
		Key{Name: "log.cleaner.backoff.ms", Type: Long, Default: "15000",
			Doc: "Time in ms that the log cleaner waits when there is nothing to compact."}.with(atLeast(0)),
		Key{Name: "log.cleaner.dedupe.buffer.size", Type: Long, Default: "134217728",
			Doc: "Memory in bytes for the record keys during compaction."}.with(atLeast(1 << 20)),
		Key{Name: "log.cleaner.delete.retention.ms", Type: Long, Default: day, Doc: "Default of topics' delete.retention.ms."}.with(atLeast(0)),
		{Name: "log.cleaner.enable", Type: Bool, Default: "true", Fixed: true, Doc: "Turns log compaction on."},
		{Name: "log.cleaner.io.max.bytes.per.second", Type: Double, Default: "1.7976931348623157E308",
			Doc: "Maximum rate in bytes per second at which the log cleaner reads and writes."},
		Key{Name: "log.cleaner.max.compaction.lag.ms", Type: Long, Default: noEnd,
			Doc: "Default of topics' max.compaction.lag.ms."}.with(atLeast(1)),
		Key{Name: "log.cleaner.min.cleanable.ratio", Type: Double, Default: "0.5",
			Doc: "Default of topics' min.cleanable.dirty.ratio."}.with(ratio()),
		Key{Name: "log.cleaner.min.compaction.lag.ms", Type: Long, Default: "0",
			Doc: "Default of topics' min.compaction.lag.ms."}.with(atLeast(0)),
		Key{Name: "log.cleaner.threads", Type: Int, Default: "1",
			Doc: "0 pauses compaction. With any other value, one log is compacted at a time."}.with(atLeast(0)),
	}
}

func brokerTopicKeys() []Key {
	return []Key{
		{Name: "auto.create.topics.enable", Type: Bool, Default: "true", Fixed: true,
			Doc: "Creates a topic automatically when a client requests its metadata and allows automatic creation."},
		Key{Name: "compression.gzip.level", Type: Int, Default: "-1",
			Doc: "Default of topics' compression.gzip.level."}.with(between(1, 9).orMinusOne()),
		Key{Name: "compression.lz4.level", Type: Int, Default: "9", Doc: "Default of topics' compression.lz4.level."}.with(between(1, 17)),
		Key{Name: "compression.type", Type: String, Default: "producer",
			Doc: "Default of topics' compression.type."}.with(oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer")),
		Key{Name: "compression.zstd.level", Type: Int, Default: "3",
			Doc: "Default of topics' compression.zstd.level."}.with(between(-131072, 22)),
		{Name: "default.replication.factor", Type: Int, Default: "1", Fixed: true,
			Doc: "Replication factor to report for topics that are created without one. It has no effect on how records are stored."},
		{Name: "delete.topic.enable", Type: Bool, Default: "true", Fixed: true, Doc: "Allows topics to be deleted."},
		Key{Name: "message.max.bytes", Type: Int, Default: "1048588", Doc: "Default of topics' max.message.bytes."}.with(atLeast(0)),
		Key{Name: "min.insync.replicas", Type: Int, Default: "1",
			Doc: "Default of topics' min.insync.replicas, which has no effect."}.with(atLeast(1)),
		Key{Name: "num.partitions", Type: Int, Default: "1", Fixed: true, Doc: "Default number of partitions of new topics."}.with(atLeast(1)),
		{Name: "unclean.leader.election.enable", Type: Bool, Default: "false",
			Doc: "Default of topics' unclean.leader.election.enable, which has no effect."},
	}
}

func brokerRules() []rule {
	return append(groupLimitRules(),
		notAbove("group.min.session.timeout.ms", "group.max.session.timeout.ms"),
		notAbove("log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"),
		notAbove("hawser.sync.bytes", "hawser.unsynced.max.bytes"),
		isBroker, fastAcksFit, kerberosNamed, listenersAgree)
}

func notAbove(low, high string) rule {
	return func(v Values) (fault string) {
		if v.Int(low) <= v.Int(high) {
			return ""
		}
		return low + " (" + v.Text(low) + ") must not be more than " + high + " (" + v.Text(high) + ")"
	}
}

// Listener is an address to listen on, or to advertise to clients.
type Listener struct {
	Name string // in upper case
	Host string // "" means all addresses
	Port int
}

// Address returns host:port.
func (l Listener) Address() string { return net.JoinHostPort(l.Host, strconv.Itoa(l.Port)) }

// ParseListeners reads listeners and advertised.listeners: a comma-separated list of NAME://host:port.
func ParseListeners(text string) ([]Listener, error) {
	var all []Listener
	seen := map[string]bool{}
	for _, item := range splitList(text) {
		name, address, ok := strings.Cut(item, "://")
		host, portText, err := net.SplitHostPort(address)
		port, errPort := strconv.ParseUint(portText, 10, 16)
		if !ok || name == "" || err != nil || errPort != nil {
			return nil, errorf("%q is not a valid listener. Use NAME://host:port", item)
		}
		name = strings.ToUpper(name)
		if seen[name] {
			return nil, errorf("listener %s is listed twice", name)
		}
		seen[name] = true
		all = append(all, Listener{name, host, int(port)})
	}
	if len(all) == 0 {
		return nil, errorf("the list is empty. Set at least one NAME://host:port")
	}
	return all, nil
}

func checkListeners(text string) error {
	_, err := ParseListeners(text)
	return err
}

// ParseProtocolMap reads listener.security.protocol.map, which has the protocol of each listener name.
func ParseProtocolMap(text string) (map[string]string, error) {
	protocols := map[string]string{}
	for _, item := range splitList(text) {
		name, protocol, ok := strings.Cut(item, ":")
		name, protocol = strings.ToUpper(strings.TrimSpace(name)), strings.ToUpper(strings.TrimSpace(protocol))
		if !ok || name == "" {
			return nil, errorf("%q is not valid. Use NAME:PROTOCOL", item)
		}
		if err := securityProtocols().check(protocol); err != nil {
			return nil, errorf("listener %s: %w", name, err)
		}
		protocols[name] = protocol
	}
	return protocols, nil
}

func checkProtocolMap(text string) error {
	_, err := ParseProtocolMap(text)
	return err
}

func listenersAgree(v Values) (fault string) {
	protocols, err := ParseProtocolMap(v.Text("listener.security.protocol.map"))
	if err != nil {
		return err.Error()
	}
	listeners, err := v.Listeners()
	if err != nil {
		return err.Error()
	}
	known := map[string]bool{}
	for _, l := range listeners {
		known[l.Name] = true
		if protocols[l.Name] == "" {
			return "listener " + l.Name + " has no entry in listener.security.protocol.map"
		}
	}
	advertised, err := v.Advertised()
	if err != nil {
		return err.Error()
	}
	for _, l := range advertised {
		if !known[l.Name] {
			return "advertised listener " + l.Name + " is not in listeners"
		}
		if l.Host == "" || l.Host == "0.0.0.0" || l.Host == "::" {
			return "advertised listener " + l.Name + " needs a host that clients can reach"
		}
	}
	return ""
}

func checkOverrides(text string) error {
	for _, item := range splitList(text) {
		host, n, err := net.SplitHostPort(item)
		if err != nil || host == "" || checkInteger(n, 32, "int") != nil {
			return errorf("%q is not valid. Use host:number", item)
		}
	}
	return nil
}

// fastAcksFit rejects fast acknowledgements that would have no effect, or would fill etcd.
func fastAcksFit(v Values) (fault string) {
	const enable = "hawser.store.fast.acks.enable"
	const url = "hawser.store.fast.acks.url"
	switch {
	case !v.Bool(enable) && v.Text(url) != "":
		return url + " has no effect without " + enable + "=true. Set that, or remove the URL"
	case !v.Bool(enable):
	case v.Text("hawser.store.url") == "" || len(v.List("hawser.metadata.endpoints")) == 0:
		return enable + " needs a bucket and an external etcd. Set hawser.store.url and hawser.metadata.endpoints, or remove it"
	case v.Int("hawser.metadata.compaction.interval.ms") == 0:
		return enable + " needs hawser to compact etcd. Remove hawser.metadata.compaction.interval.ms=0"
	}
	return ""
}
