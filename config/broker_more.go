package config

func brokerGroupKeys() []Key {
	const most = "2147483647"
	return []Key{
		Key{Name: "group.consumer.assignors", Type: List, Default: "uniform,range", Fixed: true,
			Doc: "Assignors for groups of the consumer protocol (KIP-848). The first is the default."}.with(someOf("uniform", "range")),
		Key{Name: "group.consumer.heartbeat.interval.ms", Type: Int, Default: "5000",
			Doc: "Heartbeat interval in ms for members of the consumer protocol."}.with(atLeast(1)),
		Key{Name: "group.consumer.max.heartbeat.interval.ms", Type: Int, Default: "15000", Fixed: true,
			Doc: "Maximum heartbeat interval in ms that a group can set."}.with(atLeast(1)),
		Key{Name: "group.consumer.max.session.timeout.ms", Type: Int, Default: "60000", Fixed: true,
			Doc: "Maximum session timeout in ms that a group of the consumer protocol can set."}.with(atLeast(1)),
		Key{Name: "group.consumer.max.size", Type: Int, Default: most, Fixed: true,
			Doc: "Maximum number of members in a group of the consumer protocol."}.with(atLeast(1)),
		Key{Name: "group.consumer.migration.policy", Type: String, Default: "bidirectional", Fixed: true,
			Doc: "Allows active groups to move between the classic protocol and the consumer protocol."}.with(oneOfFold("DISABLED", "DOWNGRADE",
			"UPGRADE", "BIDIRECTIONAL")),
		Key{Name: "group.consumer.min.heartbeat.interval.ms", Type: Int, Default: "5000", Fixed: true,
			Doc: "Minimum heartbeat interval in ms that a group can set."}.with(atLeast(1)),
		Key{Name: "group.consumer.min.session.timeout.ms", Type: Int, Default: "45000", Fixed: true,
			Doc: "Minimum session timeout in ms that a group of the consumer protocol can set."}.with(atLeast(1)),
		Key{Name: "group.consumer.regex.refresh.interval.ms", Type: Int, Default: "600000", Fixed: true,
			Doc: "Maximum time in ms until pattern subscriptions include new topics."}.with(atLeast(10000)),
		Key{Name: "group.consumer.session.timeout.ms", Type: Int, Default: "45000",
			Doc: "Time in ms without a heartbeat after which a member of the consumer protocol is removed from its group."}.with(atLeast(1)),
		Key{Name: "group.coordinator.rebalance.protocols", Type: List, Default: "classic,consumer,streams", Fixed: true,
			Doc: "Supported group protocols. Share groups are always supported."}.with(someOf("classic", "consumer", "share", "streams")),
		{Name: "group.initial.rebalance.delay.ms", Type: Int, Default: "3000", Fixed: true,
			Doc: "Time in ms that a new group of the classic protocol waits for more members."},
		{Name: "group.max.session.timeout.ms", Type: Int, Default: "1800000", Fixed: true,
			Doc: "Maximum session timeout in ms that a member of the classic protocol can request."},
		Key{Name: "group.max.size", Type: Int, Default: most, Fixed: true,
			Doc: "Maximum number of members in a group of the classic protocol."}.with(atLeast(1)),
		{Name: "group.min.session.timeout.ms", Type: Int, Default: "6000", Fixed: true,
			Doc: "Minimum session timeout in ms that a member of the classic protocol can request."},
	}
}

func brokerOffsetsKeys() []Key {
	return []Key{
		{Name: "offset.metadata.max.bytes", Type: Int, Default: "4096", Fixed: true,
			Doc: "Maximum size in bytes of the metadata text of a committed offset."},
		Key{Name: "offsets.commit.timeout.ms", Type: Int, Default: "5000", Fixed: true,
			Doc: "Maximum time in ms for an offset commit to be synced to disk."}.with(atLeast(1)),
		Key{Name: "offsets.load.buffer.size", Type: Int, Default: "5242880", Fixed: true,
			Doc: "Read size in bytes when committed offsets are loaded at startup."}.with(atLeast(1)),
		Key{Name: "offsets.retention.check.interval.ms", Type: Long, Default: "600000", Fixed: true,
			Doc: "Interval in ms between checks for expired offsets."}.with(atLeast(1)),
		Key{Name: "offsets.retention.minutes", Type: Int, Default: "10080", Fixed: true,
			Doc: "Time in minutes that a group without members keeps its committed offsets. Offsets synced by a link expire this long after the last " +
				"sync in which the source had them."}.with(atLeast(1)),
		Key{Name: "offsets.topic.num.partitions", Type: Int, Default: "50", Fixed: true,
			Doc: "Number of partitions of the topic with committed offsets. Used only when the topic is created."}.with(atLeast(1)),
		Key{Name: "offsets.topic.replication.factor", Type: Short, Default: "3", Fixed: true,
			Doc: "No effect. Accepted for compatibility with Kafka."}.with(atLeast(1)),
		Key{Name: "offsets.topic.segment.bytes", Type: Int, Default: "104857600", Fixed: true,
			Doc: "Segment size in bytes of the topic with committed offsets."}.with(atLeast(1)),
	}
}

func brokerTransactionKeys() []Key {
	return []Key{
		Key{Name: "producer.id.expiration.check.interval.ms", Type: Int, Default: "600000", Fixed: true,
			Doc: "Interval in ms between checks for expired producer ids."}.with(atLeast(1)),
		Key{Name: "producer.id.expiration.ms", Type: Int, Default: day,
			Doc: "Time in ms that a partition remembers an idle producer while others write to it. A transactional one stays for at least " +
				"transactional.id.expiration.ms. Above 65536 producers, a partition forgets those that were idle longest."}.with(atLeast(1)),
		Key{Name: "transaction.abort.timed.out.transaction.cleanup.interval.ms", Type: Int, Default: "10000", Fixed: true,
			Doc: "Interval in ms between checks for transactions that have timed out."}.with(atLeast(1)),
		Key{Name: "transaction.max.timeout.ms", Type: Int, Default: "900000", Fixed: true,
			Doc: "Maximum transaction.timeout.ms that a producer can request."}.with(atLeast(1)),
		{Name: "transaction.partition.verification.enable", Type: Bool, Default: "true",
			Doc: "No effect. Accepted for compatibility with Kafka. Transactional batches are always verified with the coordinator."},
		Key{Name: "transaction.remove.expired.transaction.cleanup.interval.ms", Type: Int, Default: "3600000", Fixed: true,
			Doc: "Interval in ms between checks for expired transactional ids."}.with(atLeast(1)),
		Key{Name: "transaction.state.log.load.buffer.size", Type: Int, Default: "5242880", Fixed: true,
			Doc: "Read size in bytes when transactions are loaded at startup."}.with(atLeast(1)),
		Key{Name: "transaction.state.log.min.isr", Type: Int, Default: "2", Fixed: true,
			Doc: "No effect. Accepted for compatibility with Kafka."}.with(atLeast(1)),
		Key{Name: "transaction.state.log.num.partitions", Type: Int, Default: "50", Fixed: true,
			Doc: "Number of partitions of the transaction topic. Used only when the topic is created."}.with(atLeast(1)),
		Key{Name: "transaction.state.log.replication.factor", Type: Short, Default: "3", Fixed: true,
			Doc: "No effect. Accepted for compatibility with Kafka."}.with(atLeast(1)),
		Key{Name: "transaction.state.log.segment.bytes", Type: Int, Default: "104857600", Fixed: true,
			Doc: "Segment size in bytes of the transaction topic."}.with(atLeast(1)),
		Key{Name: "transactional.id.expiration.ms", Type: Int, Default: week, Fixed: true,
			Doc: "Time in ms after which an unused transactional id expires."}.with(atLeast(1)),
	}
}

// brokerPeerKeys are the configs for connections between brokers of the same cluster.
func brokerPeerKeys() []Key {
	return []Key{
		{Name: "inter.broker.listener.name", Type: String, Unset: true, Fixed: true,
			Doc: "Listener through which brokers of one cluster connect to each other. Unset: the first listener with the protocol of " +
				"security.inter.broker.protocol."},
		{Name: "sasl.mechanism.inter.broker.protocol", Type: String, Default: "GSSAPI", Fixed: true,
			Doc: "SASL mechanism with which brokers of one cluster connect to each other: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. Set the user and " +
				"password in listener.name.NAME.MECHANISM.sasl.jaas.config, and add the user to super.users. hawser does not support Kafka's " +
				"default, GSSAPI."},
		Key{Name: "security.inter.broker.protocol", Type: String, Default: "PLAINTEXT", Fixed: true,
			Doc: "Protocol with which brokers of one cluster connect to each other, if inter.broker.listener.name is unset."}.with(oneOf("PLAINTEXT",
			"SSL", "SASL_PLAINTEXT", "SASL_SSL")),
		Key{Name: "ssl.endpoint.identification.algorithm", Type: String, Default: "https", Fixed: true,
			Doc: "https: brokers of one cluster check the host names in each other's certificates. Empty: they do not."}.with(oneOf("https", "")),
	}
}

func brokerSecurityKeys() []Key {
	return []Key{
		{Name: "allow.everyone.if.no.acl.found", Type: Bool, Default: "false", Fixed: true,
			Doc: "Allows all users to access resources that have no ACL, if an authorizer is set."},
		Key{Name: "authorizer.class.name", Type: String, Default: "", Fixed: true,
			Doc: "Authorizer class. Empty: ACLs are off, and all clients have all permissions. To turn ACLs on, set the class name of Kafka's " +
				"StandardAuthorizer."}.with(oneOf("",
			StandardAuthorizer)),
		{Name: "sasl.enabled.mechanisms", Type: List, Default: "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
			Check: someOf(saslMechanisms...).check, Allowed: someOf(saslMechanisms...).words,
			Doc: "SASL mechanisms for clients. Kafka's default is GSSAPI, which hawser does not support."},
		{Name: "sasl.jaas.config", Type: Password, Unset: true,
			Doc: `Users of the PLAIN mechanism, as user_NAME="password" options of PlainLoginModule. You can also set ` +
				"listener.name.NAME.plain.sasl.jaas.config."},
		Key{Name: "sasl.oauthbearer.clock.skew.seconds", Type: Int, Default: "30", Fixed: true,
			Doc: "Maximum difference in seconds between the clocks of the token issuer and of this machine."}.with(between(0, 86400)),
		{Name: "sasl.oauthbearer.expected.audience", Type: List, Unset: true, Fixed: true,
			Doc: "Accepted audiences (aud). A token must have one of them. Unset: tokens with an audience are rejected."},
		{Name: "sasl.oauthbearer.expected.issuer", Type: String, Unset: true, Fixed: true,
			Doc: "Issuer (iss) that a token must have. Unset: any issuer with a key in the JWKS."},
		Key{Name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", Type: Long, Default: "3600000", Fixed: true,
			Doc: "Interval in ms between fetches of the keys that verify tokens. A token with an unknown key id triggers a fetch immediately."}.with(atLeast(1)),
		Key{Name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", Type: Long, Default: "10000", Fixed: true,
			Doc: "Maximum wait in ms before the next attempt to fetch the keys."}.with(atLeast(1)),
		Key{Name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", Type: Long, Default: "100", Fixed: true,
			Doc: "Wait in ms before the first new attempt to fetch the keys. It doubles after each failure."}.with(atLeast(1)),
		{Name: "sasl.oauthbearer.jwks.endpoint.url", Type: String, Unset: true, Fixed: true, Check: checkJWKS,
			Allowed: "https://host/path, http://host/path or file:///path",
			Doc:     "URL of the JSON Web Key Set (JWKS) that verifies OAUTHBEARER tokens."},
		Key{Name: "sasl.oauthbearer.scope.claim.name", Type: String, Default: "scope", Fixed: true,
			Doc: "Token claim that contains the scopes."}.with(notEmpty("a claim's name")),
		Key{Name: "sasl.oauthbearer.sub.claim.name", Type: String, Default: "sub", Fixed: true,
			Doc: "Token claim that contains the user name. The principal is User: followed by this name."}.with(notEmpty("a claim's name")),
		{Name: "sasl.server.max.receive.size", Type: Int, Default: "524288", Fixed: true, Doc: "Maximum size of a SASL message in bytes."},
		Key{Name: "ssl.client.auth", Type: String, Default: "none",
			Doc: "Client certificates on TLS listeners: required, requested or none."}.with(oneOf("required", "requested", "none")),
		{Name: "ssl.cipher.suites", Type: List, Default: "",
			Doc: "TLS cipher suites for clients, by IANA name. Empty: all secure suites. TLS 1.3 suites cannot be selected one by one: all are " +
				"allowed if the list contains one of them, otherwise none."},
		{Name: "ssl.enabled.protocols", Type: List, Default: "TLSv1.2,TLSv1.3", Check: someOf("TLSv1.2", "TLSv1.3").check,
			Allowed: "a list of TLSv1.2, TLSv1.3",
			Doc:     "Supported TLS versions."},
		{Name: "ssl.key.password", Type: Password, Unset: true, Doc: "Password of the private key, if it is encrypted with another password than the " +
			"store."},
		{Name: "ssl.keystore.certificate.chain", Type: Password, Unset: true, Doc: "Certificate chain of the broker, as PEM text."},
		{Name: "ssl.keystore.key", Type: Password, Unset: true, Doc: "Private key of the broker, as PEM text."},
		{Name: "ssl.keystore.location", Type: String, Unset: true,
			Doc: "PEM, JKS or PKCS12 file with the private key and certificate chain of the broker. Use it instead of ssl.keystore.key and " +
				"ssl.keystore.certificate.chain. Changes to the file are loaded automatically."},
		{Name: "hawser.ssl.key.location", Type: String, Unset: true, Fixed: true,
			Doc: "PEM file with the private key, if the PEM file of ssl.keystore.location has only the certificates. It is loaded again when " +
				"that file changes."},
		{Name: "ssl.keystore.password", Type: Password, Unset: true, Doc: "Password of a JKS or PKCS12 key store."},
		Key{Name: "ssl.keystore.type", Type: String, Default: "JKS",
			Doc: "Format of the key store. hawser detects the format of the file and ignores this value."}.with(oneOf("JKS", "PKCS12", "PEM")),
		{Name: "ssl.principal.mapping.rules", Type: String, Default: "DEFAULT", Fixed: true,
			Doc: "Rules that map the name in a client certificate to a principal: DEFAULT, or RULE:pattern/replacement/[LU], comma separated. The " +
				"result is the same as in Kafka. The broker does not start with a pattern that it cannot apply exactly."},
		{Name: "ssl.truststore.certificates", Type: Password, Unset: true,
			Doc: "Trusted CA certificates for client certificates, as PEM text."},
		{Name: "ssl.truststore.location", Type: String, Unset: true,
			Doc: "PEM, JKS or PKCS12 file with the trusted CA certificates. Use it instead of ssl.truststore.certificates. Changes to the file are " +
				"loaded automatically."},
		{Name: "ssl.truststore.password", Type: Password, Unset: true, Doc: "Password of a JKS or PKCS12 trust store."},
		Key{Name: "ssl.truststore.type", Type: String, Default: "JKS",
			Doc: "Format of the trust store. hawser detects the format of the file and ignores this value."}.with(oneOf("JKS", "PKCS12", "PEM")),
		{Name: "super.users", Type: String, Default: "", Fixed: true,
			Doc: "Principals that have all permissions, as User:name, separated by semicolons."},
	}
}

// StandardAuthorizer is Kafka's class name for an authorizer that stores ACLs in the metadata. It also selects hawser's authorizer.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

var saslMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"}

func brokerOwnKeys() []Key {
	return []Key{
		{Name: "hawser.cluster.id", Type: String, Unset: true, Fixed: true, Check: checkClusterID, Allowed: "1 to 64 letters, digits, - and _",
			Doc: "Id of a new cluster. Unset: a random id. For an existing cluster, it must match the stored id."},
		{Name: "hawser.cluster.name", Type: String, Unset: true, Check: checkClusterName, Allowed: clusterNames,
			Doc: "Name of this cluster in the statuses, plans and reports of links. Give all brokers the same one. Unset: they show its address."},
		{Name: "hawser.http.advertised", Type: String, Unset: true, Fixed: true, Check: checkURL,
			Allowed: "http://host:port or https://host:port",
			Doc: "URL of the HTTP port that the Kafka listener reports to tools. Unset: made from hawser.http.listener and the host name of this " +
				"machine."},
		Key{Name: "hawser.http.authentication", Type: String, Default: "auto", Fixed: true,
			Doc: "Authentication for REST and the console. auto: with an authorizer, requests without credentials are User:ANONYMOUS and need ACLs. " +
				"If all listeners for clients require authentication, only super.users and this cluster's own ACLs for that very name count. " +
				"Without an authorizer, authentication is required if any Kafka listener requires it when the broker starts (SASL, or " +
				"ssl.client.auth=required). required: always required. none: never required. Metrics have their own config, " +
				"hawser.http.metrics.authentication.enable. Health and the API description need no " +
				"authentication. Without an authorizer, each authenticated user has all permissions, as on the Kafka listeners. " +
				"A link with a login always needs a user or the token."}.with(oneOf("auto", "required", "none")),
		{Name: "hawser.quarantine.list.client.ids", Type: List, Default: "", Fixed: true,
			Doc: "Client IDs that find quarantine topics when they list all topics. An entry can end with *, and * alone matches all clients. " +
				"Leave out consumers that subscribe by a pattern, because they would read the quarantined records."},
		{Name: "hawser.http.hosts", Type: List, Default: "", Fixed: true,
			Doc: "Additional host names that clients without authentication can use for the HTTP port, such as the name of a proxy. * allows all " +
				"names. IP addresses, the host names of this machine and its advertised names are always allowed. Other names are rejected, because a web " +
				"page could use them to control this cluster from a visitor's browser."},
		{Name: "hawser.http.listener", Type: String, Default: "127.0.0.1:8090", Fixed: true, Check: checkAddress, Allowed: "host:port, or empty",
			Doc: "Address of the HTTP port for REST, the console, metrics and health. Port 0 means any free port. Empty turns the HTTP port off."},
		{Name: "hawser.http.metrics.authentication.enable", Type: Bool, Default: "false", Fixed: true,
			Doc: "Requires a login or the token for /metrics, which shows the names of links, and of topics and groups that are not closed. " +
				"With an authorizer, the user needs DESCRIBE on the cluster."},
		{Name: "hawser.http.profiles.enable", Type: Bool, Default: "false", Fixed: true,
			Doc: "Serves Go profiles of this process at /debug/pprof/ on the HTTP port. Users need ALTER on the cluster. Without an authorizer, all " +
				"users can read the profiles."},
		Key{Name: "hawser.http.security.protocol", Type: String, Default: "PLAINTEXT", Fixed: true,
			Doc: "Security protocol of the HTTP port. SSL turns on HTTPS with the ssl.* configs or with listener.name.http.ssl.*. Clients with a " +
				"certificate (ssl.client.auth) need no other authentication."}.with(oneOf("PLAINTEXT", "SSL")),
		{Name: "hawser.metadata.endpoints", Type: List, Default: "", Fixed: true,
			Doc: "Addresses of an external etcd, as host:port. Empty: use the embedded etcd."},
		Key{Name: "hawser.metadata.compaction.interval.ms", Type: Long, Default: "300000", Fixed: true,
			Doc: "Minimum history in ms to keep in an external etcd. hawser compacts older history. 0 turns this off, for an etcd that you compact " +
				"yourself."}.with(atLeast(0)),
		{Name: "hawser.metadata.password", Type: Password, Unset: true, Fixed: true, Doc: "Password of hawser.metadata.username."},
		Key{Name: "hawser.metadata.security.protocol", Type: String, Default: "PLAINTEXT", Fixed: true,
			Doc: "Uses TLS for connections to an external etcd."}.with(oneOf("PLAINTEXT", "SSL")),
		{Name: "hawser.metadata.ssl.key.password", Type: Password, Unset: true, Fixed: true,
			Doc: "Password of the private key, if it is encrypted with another password than the store."},
		{Name: "hawser.metadata.ssl.keystore.location", Type: String, Unset: true, Fixed: true,
			Doc: "PEM, JKS or PKCS12 file with the client certificate and key for an external etcd."},
		{Name: "hawser.metadata.ssl.keystore.password", Type: Password, Unset: true, Fixed: true, Doc: "Password of that file."},
		{Name: "hawser.metadata.ssl.truststore.location", Type: String, Unset: true, Fixed: true,
			Doc: "PEM, JKS or PKCS12 file with the trusted CA certificates for an external etcd. Unset: the system's CA certificates."},
		{Name: "hawser.metadata.ssl.truststore.password", Type: Password, Unset: true, Fixed: true, Doc: "Password of that file."},
		{Name: "hawser.metadata.username", Type: String, Unset: true, Fixed: true,
			Doc: "User for an external etcd. It must be able to read and write keys that start with /hawser/. To compact, it also needs the " +
				"role root. Without it, let etcd compact itself, and set hawser.metadata.compaction.interval.ms=0."},
		Key{Name: "hawser.metadata.quota.bytes", Type: Long, Default: "8589934592", Fixed: true,
			Doc: "Maximum size in bytes of the embedded metadata store. At 70 %, ordinary changes are rejected. At 100 %, all changes are rejected. " +
				"For an external etcd that does not report its quota, set this to its --quota-backend-bytes. Otherwise, hawser assumes 2 GiB."}.with(atLeast(16 << 20)),
		{Name: "hawser.sasl.oauthbearer.unsecured.enable", Type: Bool, Default: "false", Fixed: true,
			Doc: "Accepts OAUTHBEARER tokens without a signature. Anyone can create such tokens, so use this only for tests. Kafka accepts them if no " +
				"key set is configured."},
		Key{Name: "hawser.buffer.bytes", Type: Long, Default: "0",
			Doc: "Maximum size in bytes of all mirror topics on a broker whose records go on to another Kafka. At this size, hawser frees old records " +
				"that the other Kafka has. With 0, it is three quarters of the space that they could use on the volume, and a bucket has no limit. " +
				"With -1, hawser frees nothing."}.with(atLeast(-1)),
		Key{Name: "hawser.sync.bytes", Type: Long, Default: "33554432", Fixed: true,
			Doc: "Number of unsynced bytes in all partitions that starts a sync to disk immediately."}.with(atLeast(1)),
		Key{Name: "hawser.sync.delay.ms", Type: Long, Default: "10", Fixed: true,
			Doc: "Maximum time in ms before mirrored records are synced to disk. Records from producers are synced immediately. On a " +
				"local disk, so are those that go on to another Kafka."}.with(between(0, 10000)),
		{Name: "hawser.sync.enable", Type: Bool, Default: "true", Fixed: true,
			Doc: "Syncs records to disk before consumers can read them. Use false only for benchmarks: a power failure then loses acknowledged " +
				"records."},
		Key{Name: "hawser.unsynced.max.bytes", Type: Long, Default: "67108864", Fixed: true,
			Doc: "Number of unsynced bytes in all partitions above which writes wait."}.with(atLeast(1 << 20)),
	}
}

// storeKeys are the configs for storing data in a bucket.
func storeKeys() []Key {
	return []Key{
		{Name: "hawser.broker.drain", Type: Bool, Default: "false",
			Doc: "Keeps a broker free of partitions. Other brokers take them over. 'hawser broker drain' sets it."},
		Key{Name: "hawser.topic.undelete.ms", Type: Long, Unset: true,
			Doc: "Time in ms for which 'hawser topic undelete' can bring back a deleted topic. Its records take space until then. If it is not set, " +
				"this is one day with a bucket, and 0 on a local disk."}.with(atLeast(0)),
		Key{Name: "hawser.start.retry.ms", Type: Long, Default: "120000", Fixed: true,
			Doc: "Time in ms for which a broker keeps trying to start while its bucket or its external etcd does not answer."}.with(atLeast(0)),
		Key{Name: "hawser.store.cache.bytes", Type: Long, Default: "10737418240", Fixed: true,
			Doc: "Maximum size in bytes of the cache in the data directory for records in the bucket of hawser.store.url."}.with(atLeast(64 << 20)),
		Key{Name: "hawser.store.erase.interval.ms", Type: Long, Default: "604800000", Fixed: true,
			Doc: "Time in ms between two rewrites of all objects that have deleted or expired records. With 0, such records can stay in the bucket " +
				"as long as others in the same object do."}.with(atLeast(0)),
		Key{Name: "hawser.backup.interval.ms", Type: Long, Default: day, Fixed: true,
			Doc: "Age in ms of the newest backup in hawser.backup.url at which another one is made."}.with(atLeast(1000)),
		Key{Name: "hawser.backup.keep", Type: Int, Default: "7", Fixed: true,
			Doc: "Number of backups that stay in hawser.backup.url, including those of 'hawser backup create'. 0 keeps all."}.with(atLeast(0)),
		{Name: "hawser.backup.url", Type: String, Unset: true, Fixed: true,
			Doc: "Bucket and prefix for scheduled backups, in the form of hawser.store.url. Not for a broker with only a bucket."},
		Key{Name: "hawser.store.fast.acks.bytes.per.second", Type: Long, Default: "12582912", Fixed: true,
			Doc: "Bytes per second that all brokers together acknowledge from etcd. Further records are acknowledged from a bucket. At most a hundredth of " +
				"etcd's quota is used. Set the same value on all brokers."}.with(atLeast(64 << 10)),
		{Name: "hawser.store.fast.acks.enable", Type: Bool, Default: "false", Fixed: true,
			Doc: "Acknowledges small writes as soon as the external etcd has them, instead of waiting for the bucket. etcd then holds encrypted " +
				"records for a moment, and hawser compacts it every 5 s, so do not share it with other programs."},
		{Name: "hawser.store.fast.acks.url", Type: String, Unset: true, Fixed: true,
			Doc: "A faster bucket for the acknowledgements above hawser.store.fast.acks.bytes.per.second, in the form of hawser.store.url. It holds " +
				"records for a minute. All brokers must reach it, and it must not fail together with this broker. Unset: hawser.store.url."},
		Key{Name: "hawser.store.flush.bytes", Type: Long, Default: "8388608", Fixed: true,
			Doc: "Uploads new records to the bucket at once when they reach this size, in bytes."}.with(between(64<<10, 256<<20)),
		Key{Name: "hawser.store.flush.interval.ms", Type: Long, Default: "250", Fixed: true,
			Doc: "Minimum time in ms between two uploads of new records to the bucket. Without fast acknowledgements, producers wait for the " +
				"upload, even with acks=1. A shorter time reduces their latency but needs more requests."}.with(between(1, 60000)),
		{Name: "hawser.store.key.file", Type: String, Unset: true, Fixed: true,
			Doc: "File with 16 to 4096 secret bytes that encrypt the stored passwords, for a bucket. Keep a copy on another machine. " +
				"A new cluster in a bucket needs it. With a disk, it lets backups have the passwords."},
		{Name: "hawser.schema.registry.url", Type: List, Unset: true, Fixed: true,
			Doc: "URLs of a schema registry. The console and REST then show Avro, Protobuf and JSON Schema records as JSON. hawser only reads from it."},
		{Name: "hawser.schema.registry.basic.auth.user.info", Type: Password, Unset: true, Fixed: true, Doc: "USER:PASSWORD for the schema registry."},
		{Name: "hawser.schema.registry.ssl.truststore.location", Type: String, Unset: true, Fixed: true,
			Doc: "PEM file with the CA certificates of the schema registry. Unset: the system's CA certificates."},
		Key{Name: "hawser.store.merge.memory.bytes", Type: Long, Default: "268435456", Fixed: true,
			Doc: "Memory in bytes for the large objects that a broker makes of small ones. Each 64 MiB allow one more at the same time. Below " +
				"64 MiB, the objects get smaller, so the index gets larger."}.with(atLeast(8 << 20)),
		{Name: "hawser.store.passphrase", Type: Password, Unset: true, Fixed: true, Doc: "Text to use instead of the content of hawser.store.key.file."},
		Key{Name: "hawser.store.scrub.bytes.per.second", Type: Long, Default: "4194304", Fixed: true,
			Doc: "Speed at which a broker reads its objects in the background to find damage. 'hawser scrub' reads at full speed."}.with(atLeast(64 << 10)),
		Key{Name: "hawser.store.scrub.interval.ms", Type: Long, Default: "604800000", Fixed: true,
			Doc: "Pause in ms between two checks of all objects in the background. The first one begins 10 minutes after a start. 0 turns them off."}.with(atLeast(0)),
		{Name: "hawser.store.url", Type: String, Unset: true, Fixed: true,
			Doc: "Keeps all records in a bucket: s3://BUCKET/PREFIX?endpoint=https://HOST:PORT, azblob://CONTAINER/PREFIX?account=NAME or gs://BUCKET/PREFIX. Without " +
				"hawser.metadata.endpoints, the metadata is there too. The data directory is then only a cache. Unset: records are in the data directory."},
	}
}

func brokerLinkKeys() []Key {
	return []Key{
		Key{Name: "hawser.link.memory.bytes", Type: Long, Default: "268435456", Fixed: true,
			Doc: "Maximum memory in bytes for records that all links have fetched and not yet written to the log. Each link gets an equal share of at " +
				"least 4194304 bytes."}.with(atLeast(16 << 20)),
		{Name: "hawser.link.files", Type: List, Unset: true, Fixed: true, Check: checkLinkFiles, Allowed: "absolute paths, comma separated, or *",
			Doc: "Files and directories from which links can take key stores, trust stores, keytabs and krb5.conf. Whoever can create a link " +
				"can log in with them. Empty: none. Unset: all, but only the holder of the token and super users can give them to a link."},
		{Name: "hawser.link.aws.identities", Type: List, Unset: true, Fixed: true,
			Doc: "AWS identities of this machine that links can log in with: role ARNs, profile names, default for its own credentials, or * " +
				"for all. Whoever can create a link can get their tokens for Amazon MSK. Empty: none. Unset: all, but only the holder of the " +
				"token and super users can give them to a link."},
		{Name: "hawser.link.token.files", Type: List, Default: "", Fixed: true,
			Doc: "Files, as file:///path, that links can use for OAuth tokens and assertions. Links cannot read other files, because the " +
				"content is sent to the source cluster."},
		{Name: "hawser.link.google.credentials.enable", Type: Bool, Default: "false", Fixed: true,
			Doc: "Lets links log in with the Google credentials of this machine. Whoever can create a link can then get their access tokens."},
	}
}
