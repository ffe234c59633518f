package handler

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/quota"
)

// Deps has everything that the server needs from the broker. Fields without "nil" in their comment are required.
type Deps struct {
	ClusterID string // Kafka's cluster.id
	NodeID    int32
	Rack      string // "" for none
	Settings  Settings
	// TopicSettings returns the present settings for creating and deleting topics. If it is nil, those of Settings stay.
	TopicSettings func() *Settings
	// TookOver reports whether applications have come from another cluster, and may ask for its number of replicas. It can be nil.
	TookOver func() bool
	// CheckTopicConfigs can refuse a change to valid configs. It can be nil.
	CheckTopicConfigs func(old, next map[string]string) error
	Topics            Topics
	// StoppedBrokers lists the brokers that do not run and were not removed. It can be nil.
	StoppedBrokers func() []meta.Member
	// Cluster knows the other brokers; nil: there are none. Coordinators goes with it.
	Cluster      cluster.View
	Coordinators Coordinators
	Moves        Moves
	Nearby       *Nearby // nil: only leaders serve consumers
	// Partition returns an open partition, nil if it is not on this broker: partition.Owner.Get.
	Partition func(kafka.PartitionID) *partition.Partition
	Groups    *group.Coordinator
	Shares    *Shares // nil: share groups get no records
	Configs   Configs
	// ProducerID returns a new producer id.
	ProducerID func(context.Context) (kafka.ProducerID, error)
	LogDir     LogDir
	// CommitFirst makes producers with acks=1 wait until their records are durable, because a crash easily loses records that are
	// not yet in the bucket.
	CommitFirst bool
	Mirrors     Mirrors // nil: this broker has no links
	Clients     Clients // as Mirrors
	Peers       Peers   // nil: the private APIs of links are not available
	// Calls are what other brokers of the cluster may call; nil: there are none.
	Calls peers.Methods
	// OffsetsSet is called when a client that is not a member has set the offsets of a group; nil: nobody is notified.
	OffsetsSet   func(group string, topics []string)
	Transactions Transactions // nil: transactions are not available
	Authorizer   Authorizer   // nil: all users have all permissions
	Security     Security     // nil: ACLs, credentials and quotas cannot be managed
	Quotas       Quotas       // nil: nobody is throttled
	// Closed returns what anonymous clients may not use; nil: nothing. CheckPass returns a client ID without the pass that exempts its client
	// from that; nil: there are no passes.
	Closed    func() *closed.Set
	CheckPass func(clientID string) (name string, isValid bool)
	// StandsByFor returns the link that keeps new consumers out of a group, or "". It can be nil.
	StandsByFor func(ctx context.Context, group string, isShare bool) string
	// Audit is called after every request that changes something; nil: no audit log.
	Audit func(event.AuditEntry)
	// Observe is called after every request; nil except in a clone.
	Observe func(Observed)
	Logger  *slog.Logger
	// LogLevel is the level of Logger, which clients may change; nil: it has none that can be changed.
	LogLevel *slog.LevelVar
	Now      func() time.Time // nil: time.Now
}

// Settings has the broker configs that the server uses. The zero value of a field means Kafka's default, unless its comment says
// otherwise.
type Settings struct {
	QuarantineClients []string // hawser.quarantine.list.client.ids

	RequestMaxBytes int32          // socket.request.max.bytes
	QueuedMaxBytes  int64          // queued.max.request.bytes: of all large requests together; zero: 512 MiB
	FetchMaxBytes   int32          // fetch.max.bytes: of one response
	MaxIdle         time.Duration  // connections.max.idle.ms; negative: no limit
	MaxConnections  int            // max.connections
	MaxPerIP        int            // max.connections.per.ip; negative: none
	CreationRate    int            // max.connection.creation.rate, per second; zero: no limit
	PerIP           map[string]int // max.connections.per.ip.overrides, by address
	// Listeners has the limits of single listeners, by lower-case name: listener.name.NAME.max.connections and ….creation.rate.
	Listeners         map[string]ListenerLimits
	Windows           quota.Windows // quota.window.num, quota.window.size.seconds: of CreationRate
	FetchSessions     int           // max.incremental.fetch.session.cache.slots; negative: none
	MetadataPage      int32         // max.request.partition.size.limit, of DescribeTopicPartitions
	NumPartitions     int32         // num.partitions
	ReplicationFactor int16         // default.replication.factor
	AutoCreateTopics  bool          // auto.create.topics.enable: there is no default, false is off
	NoDeleteTopics    bool          // delete.topic.enable=false
	LoginMaxBytes     int32         // sasl.server.max.receive.size: of a request before authentication
	// FailedLoginDelay is connection.failed.authentication.delay.ms; zero: none.
	FailedLoginDelay time.Duration
}

// ListenerLimits limits the connections of one listener, in addition to the limits of the broker. Zero: no limit.
type ListenerLimits struct {
	MaxConnections int // negative: no connections
	CreationRate   int // per second
}

// Topics has the topics of the cluster. It returns snapshots that must not be changed.
type Topics interface {
	ByName(name string) *meta.Topic                        // nil if it does not exist
	ByID(id kafka.TopicID) *meta.Topic                     // by its stored or shown ID; nil if it does not exist
	All() []*meta.Topic                                    // sorted by name
	Create(context.Context, NewTopic) (*meta.Topic, error) // returns when the partitions can be used
	// Validate is like Create without creating the topic. It returns the topic as it would be, without an id.
	Validate(context.Context, NewTopic) (*meta.Topic, error)
	// Delete deletes the topic, its data and its committed offsets. It returns UNKNOWN_TOPIC_ID if the topic does not exist.
	Delete(ctx context.Context, id kafka.TopicID) error
	// Grow increases the number of partitions to count, and returns when they are open. The server has checked that count is higher.
	// It returns INVALID_PARTITIONS if that is no longer true. leaders of the new
	// partitions may be nil.
	Grow(ctx context.Context, id kafka.TopicID, count int32, leaders []int32) error
}

// NewTopic describes a topic to create. The server has checked the name, the counts, and the configs with package config. Create
// must check for TOPIC_ALREADY_EXISTS, for a name that collides with another one (kafka.CollisionKey, INVALID_TOPIC_EXCEPTION), and
// for limits of the cluster.
type NewTopic struct {
	Name              string
	Partitions        int32             // 1 or more
	ReplicationFactor int16             // 1 or more
	Configs           map[string]string // only what was set
	Leaders           []int32           // of the partitions, if the client has chosen them
	Implicit          bool              // a client has only used it (auto.create.topics.enable)
}

// ConfigChange returns the new values for the old ones. Its error cancels the update and is returned.
type ConfigChange = func(old map[string]string) (map[string]string, error)

// Configs stores the configs of brokers and topics. The server has the config tables, defaults and sources.
type Configs interface {
	// Broker returns the configs of this broker, highest priority first: dynamic of this node, dynamic of the whole cluster,
	// configuration file and flags.
	Broker() (node, cluster, static map[string]string)
	// UpdateBroker changes the dynamic configs of a node, or of the whole cluster for "". An error of change cancels the update and
	// is returned.
	UpdateBroker(ctx context.Context, entity string, change ConfigChange) error
	// CheckBroker makes checks of dynamic configs that the config table cannot make, such as reading a key store.
	CheckBroker(entity string, wanted map[string]string) error
	// Resource returns the configs that are set for a group or a client metrics subscription. Resources returns the sorted names of
	// those with any config. UpdateResource changes them like UpdateBroker.
	Resource(kind kmsg.ConfigResourceType, name string) map[string]string
	Resources(kind kmsg.ConfigResourceType) []string
	UpdateResource(ctx context.Context, kind kmsg.ConfigResourceType, name string, change ConfigChange) error
	// UpdateTopic changes the configs of a topic in the same way and applies them.
	UpdateTopic(ctx context.Context, id kafka.TopicID, change ConfigChange) error
}

// LogDir is the directory in DescribeLogDirs responses.
type LogDir struct {
	Path  string
	Space func() (total, usable int64) // bytes of its volume; -1 unknown. nil: unknown
}

// Topic configs that control mirror topics from any Admin client. Mirrors handles them, and they are never stored with the topic.
const (
	MirrorConfigPrefix = "hawser.mirror."
	MirrorLinkConfig   = MirrorConfigPrefix + "link" // CreateTopics: the name of a link makes the topic a mirror topic
	// CreateTopics: the name of the source topic, if it is not the mirror topic's name without the prefix.
	MirrorSourceConfig  = MirrorConfigPrefix + "source.topic"
	MirrorCommandConfig = MirrorConfigPrefix + "order" // IncrementalAlterConfigs: promote, failover, pause, resume, …
)

// Mirrors is the interface to mirror topics. The broker implements it with package link. Errors are kafka.Error with the code for
// the client.
type Mirrors interface {
	// Create creates a mirror topic and returns when its partitions exist.
	Create(context.Context, NewMirror) (*meta.Topic, error)
	// Validate is like Create without creating the topic.
	Validate(context.Context, NewMirror) (*meta.Topic, error)
	// Command runs one of the commands in the comment of MirrorCommandConfig. ValidateCommand only checks it.
	Command(ctx context.Context, topic kafka.TopicID, command string) error
	ValidateCommand(ctx context.Context, topic kafka.TopicID, command string) error
	// Describe returns the hawser.mirror.* entries of a topic: link, source topic, state, lag and error. nil if it was never a
	// mirror topic.
	Describe(topic kafka.TopicID) []MirrorEntry
	// ReadOnly returns INVALID_REQUEST if producers and admins (CreatePartitions, DeleteRecords) cannot change the topic. nil if it
	// is not a mirror topic, or STOPPED.
	ReadOnly(topic kafka.TopicID) error
	// CheckConfigs returns INVALID_CONFIG or INVALID_REQUEST if one of the configs is synced from the source.
	CheckConfigs(topic kafka.TopicID, names []string) error
	// ConfigsChanged is called after these configs of a mirror topic were changed by a user.
	ConfigsChanged(ctx context.Context, topic kafka.TopicID, names []string)
}

// NewMirror describes a mirror topic to create.
type NewMirror struct {
	Topic             string // its name on this cluster
	Link              string
	SourceTopic       string            // "": from Topic and the prefix of the link
	ReplicationFactor int16             // -1 for the default
	Configs           map[string]string // without hawser.mirror.*
}

// MirrorEntry is a read-only config entry that describes a mirror topic.
type MirrorEntry struct {
	Name, Value string
	Doc         string
}

// Transactions is the transaction coordinator. Requests and responses are those of the protocol, with errors in the responses. If it
// is nil, the APIs are not advertised.
type Transactions interface {
	InitProducerID(context.Context, group.Client, *kmsg.InitProducerIDRequest) *kmsg.InitProducerIDResponse
	AddPartitionsToTxn(context.Context, group.Client, *kmsg.AddPartitionsToTxnRequest) *kmsg.AddPartitionsToTxnResponse
	AddOffsetsToTxn(context.Context, group.Client, *kmsg.AddOffsetsToTxnRequest) *kmsg.AddOffsetsToTxnResponse
	EndTxn(context.Context, group.Client, *kmsg.EndTxnRequest) *kmsg.EndTxnResponse
	TxnOffsetCommit(context.Context, group.Client, *kmsg.TxnOffsetCommitRequest) *kmsg.TxnOffsetCommitResponse
	WriteTxnMarkers(context.Context, *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse
	DescribeTransactions(context.Context, *kmsg.DescribeTransactionsRequest) *kmsg.DescribeTransactionsResponse
	ListTransactions(context.Context, *kmsg.ListTransactionsRequest) *kmsg.ListTransactionsResponse
	// Enlist adds several partitions to the transaction at once, before each is confirmed. This needs one write instead of many.
	Enlist(ctx context.Context, transactionalID string, partitions []kafka.TopicPartition, id kafka.ProducerID, epoch int16) error
	// Confirm returns nil if the partition is in the ongoing transaction of (id, epoch). partition.Append calls it (rule P2). With
	// EnlistImplicit, it adds the partition first (KIP-890). It returns INVALID_TXN_STATE if the partition is not in the
	// transaction.
	Confirm(ctx context.Context, transactionalID string, tp kafka.TopicPartition, id kafka.ProducerID, epoch int16, mode Enlist) error
}

// Enlist says whether a Produce request can add its partition to the transaction.
type Enlist int8

// The two modes.
const (
	EnlistBefore   Enlist = iota // with AddPartitionsToTxn before producing: Produce up to v11
	EnlistImplicit               // by producing: Produce from v12 on
)

// Authorizer checks permissions. Operations and resource types have Kafka's numbers.
type Authorizer interface {
	Allowed(principal, host string, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool
	// AllowedSomewhere reports whether op is allowed on any resource of the type.
	AllowedSomewhere(principal, host string, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool
}

// Security manages ACLs, SCRAM credentials and quotas. Requests and responses are those of the protocol, with errors in the
// responses. The caller's permissions were checked already.
type Security interface {
	DescribeACLs(context.Context, *kmsg.DescribeACLsRequest) *kmsg.DescribeACLsResponse
	CreateACLs(context.Context, *kmsg.CreateACLsRequest) *kmsg.CreateACLsResponse
	DeleteACLs(context.Context, *kmsg.DeleteACLsRequest) *kmsg.DeleteACLsResponse
	DescribeClientQuotas(context.Context, *kmsg.DescribeClientQuotasRequest) *kmsg.DescribeClientQuotasResponse
	AlterClientQuotas(context.Context, *kmsg.AlterClientQuotasRequest) *kmsg.AlterClientQuotasResponse
	DescribeUserSCRAMCredentials(context.Context, *kmsg.DescribeUserSCRAMCredentialsRequest) *kmsg.DescribeUserSCRAMCredentialsResponse
	AlterUserSCRAMCredentials(context.Context, *kmsg.AlterUserSCRAMCredentialsRequest) *kmsg.AlterUserSCRAMCredentialsResponse
}

// Quotas implements Kafka's client quotas. It measures clients by principal and client id, and returns how long a connection must
// wait after its response.
type Quotas interface {
	// Produced counts the bytes of a Produce request.
	Produced(principal, client string, bytes int) time.Duration
	// Fetched counts the bytes of a Fetch response. A negative number subtracts a response that is not sent.
	Fetched(principal, client string, bytes int) time.Duration
	// FetchMax returns the maximum size of one response, false if there is no limit.
	FetchMax(principal, client string) (int, bool)
	// Worked counts the time for a request.
	Worked(principal, client string, busy time.Duration) time.Duration
	// Mutated counts created or deleted partitions. It can return THROTTLING_QUOTA_EXCEEDED, together with the time to wait.
	Mutated(principal, client string, partitions int, mode quota.Mode) (time.Duration, error)
	// Connected counts a new connection from an address. If it returns a time, the connection must not be served.
	Connected(ip string) time.Duration
}

// Anonymous is the principal of a connection that did not authenticate.
const Anonymous = "User:ANONYMOUS"

// Authenticator implements SASL for a listener.
type Authenticator interface {
	// Mechanisms returns the names of the available mechanisms.
	Mechanisms() []string
	// Begin starts an authentication with one of them.
	Begin(mechanism string) (Exchange, error)
}

// Exchange is one SASL authentication. Step takes a message of the client and returns the response. An error with the code
// kafka.SaslAuthenticationFailed has the text for the client.
type Exchange interface {
	Step(token []byte) (answer []byte, err error)
	// Principal returns the authenticated user and the end of the session (zero: no end). ok is false until the authentication is
	// complete.
	Principal() (name string, until time.Time, ok bool)
}

// Listener is an address where the server accepts connections.
type Listener struct {
	Name    string // such as PLAINTEXT or INTERNAL; unique
	Address string // host:port to bind; port 0 means any free port
	// Bind opens the address. nil: a TCP port.
	Bind func(address string) (net.Listener, error)
	// Advertised is the address that clients of this listener get. An empty host or port 0 means the bound one.
	AdvertisedHost string
	AdvertisedPort int32
	TLS            *tls.Config   // nil: plaintext
	SASL           Authenticator // nil: no authentication
	// Principal returns the user of a client certificate, if the listener has no SASL. "" means Anonymous. An error closes the
	// connection. nil: all clients are Anonymous.
	Principal func(*tls.ConnectionState) (string, error)
	// InterBroker exempts the listener from max.connections and max.connection.creation.rate of the broker. Its own limits still apply.
	InterBroker bool
}
