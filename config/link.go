package config

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The values of link.mode and connection.mode.
const (
	ModeDestination   = "DESTINATION"
	ModeSource        = "SOURCE"
	ModeBidirectional = "BIDIRECTIONAL"
	ModePush          = "PUSH"
	Outbound          = "OUTBOUND"
	Inbound           = "INBOUND"
)

// LinkPurpose is the config that says what a link is for.
const LinkPurpose = "link.purpose"

// The configs of a migration to another Kafka.
const (
	TargetLink       = "target.link"
	TranslatedTopics = "target.translated.topics"
)

func linkKeys() []Key {
	var all []Key
	for _, group := range [][]Key{
		linkIdentityKeys(), linkClientKeys(), linkTaskKeys(), linkSchemaKeys(), linkRecoveryKeys(), linkAvailabilityKeys(), linkFetchKeys(),
		linkSecurityKeys(""), linkSecurityKeys("local."), linkLoginKeys(),
	} {
		all = append(all, group...)
	}
	for i := range all {
		if doc, ok := idleDocs[strings.TrimPrefix(all[i].Name, "local.")]; ok {
			all[i].Idle, all[i].Doc = true, doc
		}
	}
	return all
}

func linkIdentityKeys() []Key {
	return []Key{
		{Name: "agent.principals", Type: String, Default: "", Allowed: "principals such as User:agent, separated by semicolons", Check: checkPrincipals,
			Doc: "Users that may open the connections of this link with `hawser agent`, without any ACL. Others need ALTER on the cluster."},
		{Name: "bootstrap.address.map", Type: List, Default: "", Check: checkAddressMap,
			Allowed: "advertised:port=reachable:port, comma separated",
			Doc:     "Replacements for addresses that the source cluster advertises but this cluster cannot reach."},
		{Name: "bootstrap.servers", Type: List, Unset: true, Check: checkBootstrap, Allowed: "host:port, comma separated",
			Doc: "Bootstrap brokers of the other cluster. Required if this cluster opens the connections. Otherwise it has no effect."},
		Key{Name: "client.dns.lookup", Type: String, Default: "use_all_dns_ips",
			Doc: "DNS lookup of host names: try all addresses of a name, or first resolve bootstrap names to canonical names."}.
			with(oneOf("use_all_dns_ips", "resolve_canonical_bootstrap_servers_only")),
		{Name: "cluster.link.paused", Type: Bool, Default: "false",
			Doc: "Pauses the whole link: records, configs, consumer offsets, ACLs, quotas and schemas."},
		{Name: "cluster.link.prefix", Type: String, Unset: true, Fixed: true, Check: CheckPrefix, Allowed: "letters, digits, '.', '_' and '-'",
			Doc: "Prefix for mirror topic names. The mirror topic name is the prefix followed by the source topic name, without a separator."},
		Key{Name: "connection.mode", Type: String, Default: Outbound, Fixed: true,
			Doc: "Direction of the connections. OUTBOUND: this cluster opens them. INBOUND: the other cluster opens them."}.with(oneOf(Outbound, Inbound)),
		Key{Name: "failover.compaction.hold.bytes", Type: Long, Default: "1073741824",
			Doc: "Size to which the new records of a partition may grow while failover.compaction.hold.ms keeps them from being compacted."}.
			with(atLeast(0)),
		Key{Name: "failover.compaction.hold.ms", Type: Long, Default: "0",
			Doc: "Time after a failover for which new records are not compacted, so that a failback is fast and has all tombstones. " +
				"max.compaction.lag.ms of a topic still applies. 0: compaction goes on."}.with(atLeast(0)),
		Key{Name: "failover.offset.gap", Type: Long, Default: "0",
			Doc: "Number of offsets that a failover leaves unused in each partition. If the source has fewer records that were not mirrored, a " +
				"failback keeps them and all offsets. 0: no gap. If it is not set, a failover sizes a short gap, unless the source " +
				"answers and the copy is complete."}.with(between(0, OffsetGapMax)),
		{Name: "failover.offset.gap.marked.topics", Type: List, Unset: true,
			Doc: "Compacted topics whose end offsets move past the gap at a failover, as Spark needs. Those of other topics always do. Any " +
				"listed topic gets a larger gap. An entry can end with *, and then leaves out compacted topics. Do not list the topic of a " +
				"schema registry."},
		Key{Name: "failover.offset.gap.max", Type: Long, Default: "0",
			Doc: "If this is above failover.offset.gap, each partition gets a gap between the two, sized from its rate, its RPO and the " +
				"number of partitions."}.
			with(between(0, OffsetGapMax)),
		Key{Name: "link.mode", Type: String, Default: ModeDestination, Fixed: true,
			Doc: "Role of this cluster. DESTINATION: it has the mirror topics. SOURCE: it has the source topics and opens the connections. " +
				"BIDIRECTIONAL: it can have both. PUSH: it writes its topics into the other cluster, which can be Kafka 2.8 or later."}.
			with(oneOf(ModeDestination, ModeSource, ModeBidirectional, ModePush)),
		Key{Name: LinkPurpose, Type: String, Unset: true,
			Doc: "What the link is for. It chooses the defaults of a new link, and how its status, check and alerts judge it. A later change " +
				"sets no other config. Unset: a protecting link is a standby."}.with(oneOf("standby", "migration", "sharing")),
		{Name: LoginPrincipal, Type: String, Unset: true, Check: checkLoginPrincipal, Allowed: "a type and a name, such as User:hawser",
			Doc: "Principal of the link's login on the other cluster, for fences and locks. Set it if `hawser link check` asks for it, or if it differs " +
				"from the user name. In a file with admin credentials, it is the principal of those."},
		{Name: "push.fillers.enable", Type: Bool, Default: "true",
			Doc: "Lets a push or failback copy a compacted topic that it creates with fillers, which the other cluster's cleaner removes. Turn it " +
				"off if that cluster does not remove them."},
		{Name: "link.prefix", Type: String, Unset: true, Fixed: true, Check: CheckPrefix, Allowed: "letters, digits, '.', '_' and '-'",
			Doc: "Another name for cluster.link.prefix, accepted when you create a link."},
		Key{Name: "live.applied.ms", Type: Long, Unset: true,
			Doc: "Unix time in ms of the failover that a file has accepted. `hawser apply`, Terraform and the operator set it when they apply " +
				"`live: here`. Do not set it yourself."}.with(atLeast(0)),
		{Name: "live.from.required", Type: Bool, Unset: true,
			Doc: "No effect, because a file always needs `live_from` to move a link. Stored links can have it."},
		{Name: "local.listener", Type: String, Unset: true,
			Doc: "No effect. Accepted for compatibility with tools that set it together with local.* credentials. Use local.listener.name."},
		{Name: "local.listener.name", Type: String, Unset: true,
			Doc: "Listener of this cluster for requests from the other cluster over reverse connections. Unset: the first listener with " +
				"local.security.protocol."},
		{Name: "remote.cluster.name", Type: String, Unset: true, Check: checkClusterName, Allowed: clusterNames,
			Doc: "Name of the other cluster in statuses, plans and reports. Unset: they show its address."},
		Key{Name: "remote.link.connection.mode", Type: String, Unset: true, Fixed: true,
			Idle: true, Doc: "No effect. Accepted for compatibility with tools that set the connection.mode of the other cluster. hawser reads it from that " +
				"cluster."}.with(oneOf(Outbound, Inbound)),
		{Name: "reverse.connection.setup.timeout.ms", Type: Int, Default: "30000", Check: atLeast(1).check, Allowed: atLeast(1).words,
			Doc: "Time in ms to wait for a reverse connection, if the other cluster opens the connections."},
		{Name: TargetLink, Type: String, Unset: true,
			Doc: "Name of a link with the mode PUSH. This migration then writes each mirror topic to the other cluster of that link, with its " +
				"groups, ACLs and quotas. A promotion or failover makes the topic writable on the target, and not on this cluster."},
		{Name: TranslatedTopics, Type: List, Unset: true,
			Doc: "Topics that get other offsets on the target of target.link, without gaps. Their groups are translated. An entry can end " +
				"with *. It counts when the copy of a topic begins."},
	}
}

func linkTaskKeys() []Key {
	const hint = " If it is empty, nothing matches."
	return []Key{
		{Name: "acl.filters", Type: String, Default: "", Check: checkACLFilters,
			Allowed: `{"aclFilters":[{"resourceFilter":{…},"accessFilter":{…}}]}`,
			Doc: "Filters for the ACLs to sync from the source, as JSON." + hint + ` With "topicFilters" beside "aclFilters", in the format of ` +
				"auto.create.mirror.topics.filters, the link syncs only ALLOWs that name one of these topics, and the DENYs that limit them. " +
				"An ALLOW whose operation does not match then gives what it includes: READ for ALL, DESCRIBE for ALTER and DELETE, and " +
				"DESCRIBE_CONFIGS for ALTER_CONFIGS."},
		{Name: "acl.sync.enable", Type: Bool, Default: "false",
			Doc: "Syncs ACLs from the source. If you turn this off, acl.filters is cleared and the synced ACLs are kept."},
		Key{Name: "acl.sync.ms", Type: Int, Default: "5000", Doc: "Interval in ms between ACL syncs."}.with(atLeast(100)),
		{Name: "auto.create.mirror.topics.enable", Type: Bool, Default: "false",
			Doc: "Creates mirror topics automatically for source topics that match the filters. If you turn this off, the filters are cleared and the " +
				"mirror topics are kept."},
		{Name: "auto.create.mirror.topics.filters", Type: String, Default: "", Check: checkTopicFilters,
			Allowed: `{"topicFilters":[{"name":…,"patternType":"LITERAL|PREFIXED|REGEXP","filterType":"INCLUDE|EXCLUDE"}]}`,
			Doc:     "Filters for the source topics to mirror automatically, by source topic name, as JSON." + hint},
		Key{Name: "auto.create.mirror.topics.interval.ms", Type: Long, Default: "300000",
			Doc: "Interval in ms between checks for new source topics. A change of the filters also starts a check. " +
				"After a failed creation, the next check comes sooner, unless a permission is missing."}.with(atLeast(100)),
		{Name: "consumer.group.prefix.enable", Type: Bool, Default: "false",
			Doc: "Adds the link prefix to the names of consumer groups whose offsets are synced. Not available on bidirectional links."},
		{Name: "consumer.offset.group.filters", Type: String, Default: "", Check: checkGroupFilters,
			Allowed: `{"groupFilters":[{"name":…,"patternType":"LITERAL|PREFIXED|REGEXP","filterType":"INCLUDE|EXCLUDE",` +
				`"topicTypes":["LOCAL_MIRROR","REMOTE_MIRROR"]}]}`,
			Doc: "Filters for the consumer groups whose offsets are synced, as JSON." + hint},
		{Name: "consumer.offset.sync.enable", Type: Bool, Default: "false",
			Doc: "Syncs committed offsets from the source. If you turn this off, the filters are cleared and the synced offsets are kept."},
		Key{Name: "consumer.offset.sync.ms", Type: Int, Default: "30000",
			Doc: "Interval in ms between syncs of all committed offsets. A link that reads __consumer_offsets, and finds more than 250 " +
				"offsets in sync, waits up to 30 s longer."}.with(atLeast(100)),
		{Name: "mirror.recopy.enable", Type: Bool, Default: "true",
			Doc: "Copies a compacted topic again if its mirror was behind the source for longer than delete.retention.ms, because the mirror may have " +
				"missed deletions. If this is off, or if the disk has not enough space, the mirror only shows DELETIONS_MAY_BE_MISSING."},
		{Name: "mirror.start.offset.spec", Type: String, Default: "earliest", Check: checkStartSpec,
			Allowed: "earliest, latest, or a time such as 2024-05-01T12:00:00Z",
			Doc: "Start position in the source topic for new mirror topics. With latest, auto-mirroring still copies all records of topics " +
				"that the source creates later."},
		{Name: "quota.sync.enable", Type: Bool, Default: "false",
			Doc: "Syncs client quotas from the source. Quotas that were set on this cluster stay. If you turn this off, the synced quotas are kept."},
		{Name: "quota.sync.factor", Type: Double, Default: "1", Check: checkQuotaFactor, Allowed: "0.001 to 1000",
			Doc: "Factor for synced quotas, except controller_mutation_rate. A quota counts for each broker, so with 6 brokers on the source and 2 " +
				"here, 3 gives a client the same total."},
		Key{Name: "quota.sync.ms", Type: Int, Default: "5000", Doc: "Interval in ms between syncs of client quotas."}.with(atLeast(100)),
		{Name: "topic.config.sync.include", Type: List, Default: strings.Join(append(AlwaysSynced(), DefaultSynced()...), ","),
			Check:   checkInclude,
			Allowed: "*, or topic config names, including " + strings.Join(AlwaysSynced(), ", "),
			Doc: "Topic configs to sync from the source to all mirror topics of the link. Configs that are specific to a cluster (replicas, tiering, " +
				"schemas) are skipped. With retention.ms and retention.bytes in the list, a mirror topic keeps all records that its source keeps, and " +
				"deletes only records below the log start of the source. If one of them is not in the list, the mirror topic uses its own value. " +
				"* adds all other configs that are set on the source topic, unless the mirror topic overrides them. Alone, it includes the default list."},
		Key{Name: "topic.config.sync.ms", Type: Int, Default: "5000",
			Doc: "Interval in ms between syncs of topic configs. Unless this is set, a link with more than 100 mirror topics reads their " +
				"configs in turn, each about once a minute."}.with(atLeast(100)),
	}
}

func linkAvailabilityKeys() []Key {
	return []Key{
		Key{Name: "availability.check.consecutive.failure.threshold", Type: Int, Default: "3",
			Doc: "Number of consecutive failed checks after which the source is unavailable."}.with(atLeast(1)),
		Key{Name: "availability.check.ms", Type: Int, Default: "5000",
			Doc: "Interval in ms between availability checks of the source."}.with(atLeast(100)),
		Key{Name: "cluster.link.retry.timeout.ms", Type: Int, Default: "300000",
			Doc: "Time in ms to retry a mirror topic whose source topic is missing or not authorized, before it becomes FAILED. Network errors are " +
				"retried without a limit, and so is a missing permission on a protecting link."}.with(atLeast(0)),
		Key{Name: "check.interval.ms", Type: Int, Default: "300000",
			Doc: "Time in ms between two checks of what a failover would leave behind, in steps of 10 s. 0 turns them off."}.with(atLeast(0)),
		{Name: "check.acknowledged", Type: List, Doc: "Findings of `hawser link check` to accept: CODE, or CODE:SUBJECT. A subject can end with *. " +
			"One with a comma is in double quotes, with `\\u002c` for each comma. `hawser link check --acknowledge` writes that."},
		Key{Name: "promote.quiet.ms", Type: Int, Default: "5000",
			Doc: "Time in ms for which the source must have had no new records before a promotion ends. Time before the command counts. " +
				"0 turns that off."}.with(between(0, 3600000)),
		Key{Name: "reverse.transaction.grace.ms", Type: Int, Default: "10000",
			Doc: "Time in ms that a source topic waits for open transactions during a reversal, before it aborts them. " +
				"Those that only have group offsets on it get this time after the hand-over, and are not aborted."}.with(between(0, 900000)),
	}
}

func linkFetchKeys() []Key {
	bytes := atLeast(1)
	return []Key{
		Key{Name: "connections.max.idle.ms", Type: Long, Default: "600000",
			Doc: "Time in ms after which an idle connection to the source is closed: at most 900000, also for -1."}.with(atLeast(-1)),
		Key{Name: "default.api.timeout.ms", Type: Int, Default: "60000",
			Doc: "Maximum time in ms for a request to the source, including all retries. Unless you set it, request.timeout.ms also limits it."}.with(atLeast(1)),
		Key{Name: "link.backlog.max.bytes.per.second", Type: Long, Default: "-1",
			Doc: "Maximum rate in bytes per second, per broker, at which this link catches up with partitions that are far behind, as in the first " +
				"copy. It also limits 'hawser mirror verify' between two Kafkas. New records do not count. Changes apply immediately. -1 is no limit. " +
				"A new standby or migration gets 50000000."}.with(atLeast(1).orMinusOne()),
		Key{Name: "link.max.bytes.per.second", Type: Long, Default: "-1",
			Doc: "Maximum rate in bytes per second at which this link fetches records, per broker, for all mirror topics together. Bursts of up to " +
				"one second are possible. Changes apply immediately. -1 is no limit."}.with(atLeast(1).orMinusOne()),
		Key{Name: "metadata.max.age.ms", Type: Long, Default: "10000",
			Doc: "Interval in ms between metadata requests to the source. They find new partitions and leaders."}.with(atLeast(100)),
		Key{Name: "num.cluster.link.fetchers", Type: Int, Default: "1",
			Doc: "Number of fetch connections to each broker of the source."}.with(between(1, 64)),
		Key{Name: "reconnect.backoff.max.ms", Type: Long, Default: "1000",
			Doc: "Maximum wait in ms before a new connection attempt to a broker of the source."}.with(atLeast(1)),
		Key{Name: "reconnect.backoff.ms", Type: Long, Default: "50",
			Doc: "Wait in ms before the first new connection attempt to a broker of the source. It grows after each failure."}.with(atLeast(1)),
		Key{Name: "replica.fetch.backoff.ms", Type: Int, Default: "1000",
			Doc: "Wait in ms before a partition is fetched again after an error."}.with(atLeast(1)),
		Key{Name: "replica.fetch.max.bytes", Type: Int, Default: "5242880",
			Doc: "Maximum size in bytes of the records of one partition in a fetch response. The first batch is always sent, even if it is larger."}.with(bytes),
		Key{Name: "replica.fetch.min.bytes", Type: Int, Default: "1", Doc: "Number of bytes that the source waits for before it responds to a fetch."}.with(bytes),
		Key{Name: "replica.fetch.response.max.bytes", Type: Int, Default: "10485760",
			Doc: "Maximum size of a fetch response in bytes. On connections with high latency, the link requests more, within its memory limit."}.with(bytes),
		Key{Name: "replica.fetch.wait.max.ms", Type: Int, Default: "500",
			Doc: "Maximum time in ms that the source waits for enough records before it responds to a fetch."}.with(atLeast(1)),
		Key{Name: "replica.socket.receive.buffer.bytes", Type: Int, Default: "-1",
			Doc: "Receive buffer of fetch connections in bytes. -1 means the system default, which grows automatically."}.with(bytes.orMinusOne()),
		Key{Name: "replica.socket.timeout.ms", Type: Int, Default: "30000",
			Doc: "Maximum time in ms for a fetch, in addition to the time that the source can wait for records. Unless you set it, " +
				"request.timeout.ms also limits it."}.with(atLeast(1)),
		Key{Name: "request.timeout.ms", Type: Int, Default: "30000",
			Doc: "Maximum time in ms for one request to the source."}.with(atLeast(1)),
		Key{Name: "retry.backoff.max.ms", Type: Long, Default: "1000",
			Doc: "Maximum wait in ms before a failed request is retried."}.with(atLeast(0)),
		Key{Name: "retry.backoff.ms", Type: Long, Default: "100",
			Doc: "Wait in ms before the first retry of a failed request. It grows after each failure."}.with(atLeast(0)),
		Key{Name: "socket.connection.setup.timeout.max.ms", Type: Long, Default: "30000",
			Doc: "Maximum connection timeout in ms. The timeout grows with failures up to this value."}.with(atLeast(1)),
		Key{Name: "socket.connection.setup.timeout.ms", Type: Long, Default: "10000",
			Doc: "Initial connection timeout in ms."}.with(atLeast(1)),
	}
}

func securityProtocols() allow { return oneOf("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL") }

// linkSecurityKeys are the security configs for the source cluster. With the prefix "local.", they are for this cluster, and the
// other cluster uses them if this cluster opens the connections.
func linkSecurityKeys(prefix string) []Key {
	whose := "the source cluster"
	handler := "Handler of Java clients. Hawser loads no classes, but makes the tokens of those for Amazon MSK and for Google."
	if prefix != "" {
		handler = "No effect. Accepted for compatibility with configs of Java clients."
		whose = "this cluster, which the other cluster uses over reverse connections"
	}
	keys := []Key{
		Key{Name: "sasl.mechanism", Type: String, Default: "GSSAPI",
			Doc: "SASL mechanism for " + whose + ". The default is Kerberos, as in Kafka."}.
			with(oneOf("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM", "GSSAPI")),
		{Name: "sasl.jaas.config", Type: Password, Unset: true, Doc: "User and password for " + whose + ", in the format of Java clients."},
		{Name: "sasl.client.callback.handler.class", Type: Class, Unset: true, Idle: prefix != "", Doc: handler},
		{Name: "sasl.login.callback.handler.class", Type: Class, Unset: true, Idle: prefix != "", Doc: handler},
		{Name: "sasl.oauthbearer.client.credentials.client.id", Type: String, Unset: true,
			Doc: "Client id for token requests. You can also set clientId in sasl.jaas.config (older format)."},
		{Name: "sasl.oauthbearer.client.credentials.client.secret", Type: Password, Unset: true,
			Doc: "Client secret for token requests. You can also set clientSecret in sasl.jaas.config (older format)."},
		{Name: "sasl.oauthbearer.header.urlencode", Type: Bool, Default: "false",
			Doc: "URL-encodes the client id and secret in token requests."},
		{Name: "sasl.oauthbearer.scope", Type: String, Unset: true, Doc: "Scope for token requests."},
		{Name: "sasl.oauthbearer.token.endpoint.url", Type: String, Unset: true, Check: checkJWKS,
			Allowed: "https://host/path, http://host/path or file:///path",
			Doc: "URL to request OAUTHBEARER tokens with client credentials, or a file with a token. The file must be listed in the broker config " +
				"hawser.link.token.files."},
		Key{Name: "security.protocol", Type: String, Default: "PLAINTEXT", Doc: "Security protocol for " + whose + "."}.with(securityProtocols()),
		{Name: "ssl.cipher.suites", Type: List, Unset: true, Doc: "TLS 1.2 cipher suites to offer, by IANA name. Unset: all secure suites."},
		Key{Name: "ssl.enabled.protocols", Type: List, Default: "TLSv1.2,TLSv1.3",
			Doc: "TLS versions to offer."}.with(someOf("TLSv1.2", "TLSv1.3")),
		Key{Name: "ssl.endpoint.identification.algorithm", Type: String, Default: "https",
			Doc: "https: the certificate must match the host name of the connection. Empty: the host name is not checked."}.with(oneOf("https", "")),
		{Name: "ssl.key.password", Type: Password, Unset: true, Doc: "Password of the private key, if it is encrypted with another password than the " +
			"store."},
		{Name: "ssl.keystore.certificate.chain", Type: Password, Unset: true, Doc: "Client certificate chain, as PEM text."},
		{Name: "ssl.keystore.key", Type: Password, Unset: true, Doc: "Private key of the client certificate, as PEM text."},
		{Name: "ssl.keystore.location", Type: String, Unset: true,
			Doc: "PEM, JKS or PKCS12 file with the client key and certificate chain. Changes to the file are loaded automatically. The file must " +
				"exist at this path on every broker."},
		{Name: "ssl.keystore.password", Type: Password, Unset: true, Doc: "Password of a JKS or PKCS12 key store."},
		Key{Name: "ssl.keystore.type", Type: String, Default: "JKS",
			Doc: "Format of the key store. hawser detects the format of the file and ignores this value."}.with(oneOf("JKS", "PKCS12", "PEM")),
		Key{Name: "ssl.protocol", Type: String, Default: "TLSv1.3", Doc: "Highest TLS version to use."}.with(oneOf("TLSv1.3", "TLSv1.2")),
		{Name: "ssl.truststore.certificates", Type: Password, Unset: true,
			Doc: "Trusted CA certificates, as PEM text. Unset: the system's CA certificates."},
		{Name: "ssl.truststore.location", Type: String, Unset: true,
			Doc: "PEM, JKS or PKCS12 file with the trusted CA certificates. Changes to the file are loaded automatically. The file must exist at this " +
				"path on every broker."},
		{Name: "ssl.truststore.password", Type: Password, Unset: true, Doc: "Password of a JKS or PKCS12 trust store."},
		Key{Name: "ssl.truststore.type", Type: String, Default: "JKS",
			Doc: "Format of the trust store. hawser detects the format of the file and ignores this value."}.with(oneOf("JKS", "PKCS12", "PEM")),
	}
	for i := range keys {
		keys[i].Name = prefix + keys[i].Name
	}
	return keys
}

func linkRules() []rule {
	return []rule{
		func(v Values) (fault string) {
			if v.Text("link.mode") == ModeSource && v.Text("connection.mode") == Inbound {
				return "connection.mode must be OUTBOUND if link.mode is SOURCE, because the source cluster opens the connections"
			}
			return ""
		},
		func(v Values) (fault string) {
			if v.Text("link.mode") == ModeBidirectional && v.Bool("consumer.group.prefix.enable") {
				return "consumer.group.prefix.enable cannot be true on a BIDIRECTIONAL link, because each reversal would add another prefix to the groups"
			}
			return ""
		},
		func(v Values) (fault string) {
			a, b := v.Text("cluster.link.prefix"), v.Text("link.prefix")
			if a != "" && b != "" && a != b {
				return "link.prefix is another name for cluster.link.prefix. Set only one of them, or use the same value"
			}
			return ""
		},
		saslRule(""), saslRule("local."),
	}
}

func checkQuotaFactor(text string) error {
	if f, _ := strconv.ParseFloat(text, 64); f >= 0.001 && f <= 1000 {
		return nil
	}
	return errorf("Value must be from 0.001 to 1000")
}

func checkPrincipals(text string) error {
	for principal := range strings.SplitSeq(text, ";") {
		if text != "" && !strings.HasPrefix(strings.TrimSpace(principal), "User:") {
			return errorf("use principals such as User:agent, separated by semicolons")
		}
	}
	return nil
}

func checkBootstrap(text string) error {
	list := splitList(text)
	if len(list) == 0 {
		return errorf("the list is empty. Set at least one host:port")
	}
	for _, item := range list {
		if _, bare, ok := strings.Cut(item, "://"); ok {
			item = bare // some tools put the security protocol before the address
		}
		if err := checkAddress(item); err != nil {
			return err
		}
	}
	return nil
}

func checkAddress(text string) error {
	if text == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(text)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		return errorf("%q is not a valid address. Use host:port", text)
	}
	return nil
}

// ParseAddressMap reads bootstrap.address.map.
func ParseAddressMap(text string) (map[string]string, error) {
	m := map[string]string{}
	for _, item := range splitList(text) {
		from, to, ok := strings.Cut(item, "=")
		if !ok || from == "" || to == "" || checkAddress(from) != nil || checkAddress(to) != nil {
			return nil, errorf("%q is not valid. Use advertised:port=reachable:port", item)
		}
		m[from] = to
	}
	return m, nil
}

func checkAddressMap(text string) error {
	_, err := ParseAddressMap(text)
	return err
}

func checkURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errorf("use http://host:port or https://host:port")
	}
	return nil
}

// checkJWKS accepts a URL or a file with keys.
func checkJWKS(text string) error {
	u, err := url.Parse(text)
	if err == nil && u.Scheme == "file" && u.Path != "" {
		return nil
	}
	if err != nil || checkURL(text) != nil {
		return errorf("use https://host/path, http://host/path or file:///path")
	}
	return nil
}

var clusterID = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

func checkClusterID(text string) error {
	if !clusterID.MatchString(text) {
		return errorf("use 1 to 64 letters, digits, '-' and '_'")
	}
	return nil
}

const clusterNames = "1 to 64 letters, digits, '.', '-' and '_'"

var clusterName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

func checkClusterName(text string) error {
	if !clusterName.MatchString(text) {
		return errorf("use %s", clusterNames)
	}
	return nil
}

// checkInclude requires the configs that are always copied, like Confluent Platform, and finds typing errors.
func checkInclude(text string) error {
	list := splitList(text)
	if slices.Equal(list, []string{AllTopicConfigs}) {
		return nil
	}
	for _, name := range list {
		_, known := Topic.Key(name)
		if !known && name != AllTopicConfigs && name != "replication.factor" && !strings.HasPrefix(name, "confluent.") {
			return errorf("%s", Topic.unknown(name))
		}
	}
	for _, name := range AlwaysSynced() {
		stood := slices.Contains(list, timestampDifference) && strings.HasPrefix(name, "message.timestamp.") && name != "message.timestamp.type"
		if !stood && !slices.Contains(list, name) {
			return errorf("%s is always synced and must be in the list, and also %s", name, strings.Join(AlwaysSynced(), ", "))
		}
	}
	return nil
}

// StartSpec is where a mirror topic starts.
type StartSpec struct {
	Latest bool
	At     time.Time // zero if no time is given; if Latest is also false, it starts at the earliest offset
}

// ParseStartSpec reads mirror.start.offset.spec: earliest, latest, or an ISO 8601 time. A time without a zone is in UTC.
func ParseStartSpec(text string) (StartSpec, error) {
	text = strings.TrimSpace(text)
	switch strings.ToLower(text) {
	case "earliest":
		return StartSpec{}, nil
	case "latest":
		return StartSpec{Latest: true}, nil
	}
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02"} {
		if at, err := time.Parse(layout, text); err == nil {
			if at.UnixMilli() < 0 { // such numbers have other meanings in ListOffsets
				return StartSpec{}, errorf("the time lies before 1970")
			}
			return StartSpec{At: at}, nil
		}
	}
	return StartSpec{}, errorf("use earliest, latest, or a time such as 2024-05-01T12:00:00Z")
}

func checkStartSpec(text string) error {
	_, err := ParseStartSpec(text)
	return err
}
