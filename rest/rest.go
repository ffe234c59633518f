// Package rest serves the HTTP port: Kafka REST v3 with cluster linking, health, metrics and the console. The broker mounts it. The
// command line and the console are its clients. It does not decide about links, topics or groups: it reads a request, checks
// permissions, calls the package that does the work, and writes the response.
package rest

import (
	"context"
	"crypto/ed25519"
	"log/slog"
	"net/http"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/check/verify"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/trend"
)

// Deps has everything that the server needs.
type Deps struct {
	Cluster Cluster
	Links   Links
	Topics  Topics
	Records Records // nil: records are not accepted
	Groups  Groups
	Configs Configs
	Users   Users
	Quotas  Quotas // nil: there are no quotas
	ACLs    ACLs   // nil: the broker has no authorizer
	Access  Access // nil: all users have all permissions
	Owner   Owner  // nil: there is no token
	// Closed returns what callers without a credential may not use; nil: all callers count as having one.
	Closed func() *closed.Set
	// IsSuperUser reports whether no ACL limits a principal; nil: that is so for all.
	IsSuperUser func(principal string) bool
	// MachineLimits has the files and identities of the machine that others than super users may give to a link; nil: all.
	MachineLimits *source.Limits
	// KnownHost reports whether a client without authentication can use a host name; nil: all names are allowed.
	KnownHost func(host string) bool
	// Metrics returns what serves /metrics without the names in a set; nil: status 404.
	Metrics func(*closed.Set) http.Handler
	// MetricsAccess decides who may read /metrics; nil: everybody, without a login.
	MetricsAccess Access
	Console       http.Handler // serves / and /console/; nil: status 404
	// Profiles serves /debug/pprof/ for users who may alter the cluster.
	Profiles bool
	// Audit is called after every command; nil: no audit log.
	Audit         func(event.AuditEntry)
	Timeline      Timeline      // nil: there are no events
	Restore       Restore       // can be nil
	Scrubs        Scrubs        // nil: there is no bucket
	DeletedTopics DeletedTopics // nil: none are kept
	Rehearsals    Rehearsals    // nil: there are none
	Trends        Trends        // nil: there are no graphs
	// Ready returns an error with the reason if the broker is not ready; nil: always ready.
	Ready func() error
	// Troubles lists what fails at present although the broker is ready, such as requests to its bucket; nil: nothing.
	Troubles func() []string
	// Stalled says why this broker serves nothing and has old metadata, or returns "". It can be nil.
	Stalled func() string
	Logger  *slog.Logger // nil: slog.Default
}

// Timeline has recent events.
type Timeline interface {
	// Events returns the newest events that match, oldest first. With an Incomplete, it has those of the brokers that have answered.
	Events(ctx context.Context, search EventSearch) ([]event.Entry, error)
}

// EventSearch selects events.
type EventSearch struct {
	After int64 // only events with a higher number
	Limit int
	Wide  bool // without the events of single partitions
}

// Trends has the samples of the last 24 hours.
type Trends interface {
	// Graphs returns the graphs of all brokers for the time that ends at now. If the error is an *Incomplete, they lack some brokers.
	Graphs(ctx context.Context, now time.Time, length time.Duration) (trend.Graphs, error)
}

// Links manages links and mirror topics; *link.Links implements it.
type Links interface {
	Pushes
	Fences
	Outages
	Replays
	Switchovers
	// RefuseHidden returns the error for a link or a topic that does not exist, if only a procedure of hawser may use it.
	RefuseHidden(link string, topics ...string) error
	Readiness(ctx context.Context, name string, refresh bool) (readiness.Report, error)
	TryFailback(ctx context.Context, name string, cmd push.TrialCommand) (push.TrialOutcome, error)
	Create(ctx context.Context, spec link.CreateSpec) (link.Info, error)
	Delete(ctx context.Context, name string, force, validateOnly bool) error
	List() []link.Info
	Describe(name string) (link.Info, error)
	Configs(name string) ([]link.ConfigEntry, error)
	AlterConfigs(ctx context.Context, name string, changes []link.AlterConfig, validateOnly bool) error
	// TryConfigs connects to the other cluster with the changed configs, without changing the link.
	TryConfigs(ctx context.Context, name string, changes []link.AlterConfig) error
	// TryFilters compares the changed filters with the names on the clusters, without changing the link. It returns warnings.
	TryFilters(ctx context.Context, name string, changes []link.AlterConfig) ([]string, error)
	// CompareConfigs returns the configs whose values the changes would change, including secrets.
	CompareConfigs(name string, changes []link.AlterConfig) ([]string, error)
	// PlanMove says what the link would move to its target after the changes.
	PlanMove(ctx context.Context, name string, changes []link.AlterConfig) (api.MovePlan, error)
	SourceTopics(ctx context.Context, name string) ([]link.SourceTopic, error)
	CreateMirror(ctx context.Context, name string, spec link.MirrorSpec) (link.MirrorInfo, error)
	Mirrors(name, status string) ([]link.MirrorInfo, error)
	Mirror(name, topic string) (link.MirrorInfo, error)
	Verify(name, topic string) (verify.Verification, error)
	Verification(name, topic string) (verify.Verification, error)
	Command(ctx context.Context, name string, cmd link.Command) ([]link.Outcome, error)
	Matching(name string, cmd link.Command) ([]string, error)
}

var _ Links = (*link.Links)(nil)

// Cluster describes this cluster.
type Cluster interface {
	ID() string
	// Controller returns the id of the controller broker, or -1.
	Controller() int32
	Brokers() []Broker
	// ReportKey returns the public key that verifies the signatures of reports.
	ReportKey() ed25519.PublicKey
	// DrainBroker moves all partitions of a broker to others and keeps it free of partitions, or lets it lead partitions again.
	DrainBroker(ctx context.Context, id int32, on bool) error
	// RemoveBroker forgets a broker that does not run.
	RemoveBroker(ctx context.Context, id int32) error
}

// Broker is a broker with its advertised address.
type Broker struct {
	ID   int32
	Host string
	Port int32
	Rack string // empty: none
	// State is RUNNING, STARTING, STOPPING, DRAINING, DRAINED or UNKNOWN.
	State, Version string
	Partitions     int32 // that it leads
}

// Topics manages the topics of this cluster. An unknown topic returns a kafka error with the code UnknownTopicOrPartition.
type Topics interface {
	Topics(ctx context.Context) ([]Topic, error)
	Topic(ctx context.Context, name string) (Topic, error)
	// CreateTopic returns the new topic, or with ValidateOnly the topic as it would be.
	CreateTopic(ctx context.Context, spec TopicSpec) (Topic, error)
	DeleteTopic(ctx context.Context, name string) error
	// AddPartitions increases the number of partitions to total.
	AddPartitions(ctx context.Context, name string, total int32) error
	TopicConfigs(ctx context.Context, name string) ([]TopicConfig, error)
	// DefaultTopicConfigs returns the configs that a new topic with this name would have. The topic need not exist.
	DefaultTopicConfigs(ctx context.Context, name string) ([]TopicConfig, error)
	AlterTopicConfigs(ctx context.Context, change TopicConfigChange) error
}

// Topic describes a topic.
type Topic struct {
	ID                string
	Name              string
	Internal          bool
	IsMirror          bool // a link still copies its records
	ReplicationFactor int32
	Partitions        []Partition
}

// Partition describes a partition. Leader is -1 if there is none.
type Partition struct {
	ID       int32
	Leader   int32
	Replicas []int32
	InSync   []int32
	Log      *PartitionLog // nil while it is offline or its leader does not answer, and in lists of topics
	Problem  string        // why Log is unknown
}

// PartitionLog is what a partition holds: the offsets from Start to End, exclusive, in Bytes on disk.
type PartitionLog struct{ Start, End, Bytes int64 }

// TopicSpec describes a topic to create.
type TopicSpec struct {
	Name              string
	Partitions        int32 // 0: the default
	ReplicationFactor int32 // 0: the default
	Configs           map[string]string
	ValidateOnly      bool
}

// TopicConfig is one config of a topic. Value is nil if it is not set or sensitive.
type TopicConfig struct {
	Name      string
	Value     *string
	Default   bool
	ReadOnly  bool
	Sensitive bool
	Source    string // DYNAMIC_TOPIC_CONFIG, STATIC_BROKER_CONFIG, DEFAULT_CONFIG
	Synonyms  []Synonym
}

// Synonym is a possible source of a config value, highest priority first.
type Synonym struct {
	Name, Source string
	Value        *string
}

// TopicConfigChange changes configs of a topic. If one change is not valid, none is made.
type TopicConfigChange struct {
	Topic        string
	Changes      []ConfigChange
	ValidateOnly bool
}

// ConfigChange sets a config, or with a nil Value resets it to its default.
type ConfigChange struct {
	Name  string
	Value *string
}

// Configs manages the configs of brokers.
type Configs interface {
	// BrokerConfigs returns the configs of a broker, or the defaults that are set for EveryBroker.
	BrokerConfigs(ctx context.Context, broker int32) ([]TopicConfig, error)
	AlterBrokerConfigs(ctx context.Context, change BrokerConfigChange) error
	// GroupConfigs returns all configs of a group. They can be set before it exists.
	GroupConfigs(group string) []TopicConfig
	AlterGroupConfigs(ctx context.Context, group string, changes []ConfigChange, validateOnly bool) error
}

// BrokerConfigChange changes configs of a broker or of EveryBroker. If one change is not valid, none is made.
type BrokerConfigChange struct {
	Broker       int32
	Changes      []ConfigChange
	ValidateOnly bool
}

// Users manages the users with SCRAM credentials.
type Users interface {
	Users(ctx context.Context) ([]User, error)
	// SetUser creates a user or changes a password.
	SetUser(ctx context.Context, change UserChange) error
	// ImportUsers returns what it has done, also beside an error. An invalid user returns a kafka error with the code InvalidRequest.
	ImportUsers(ctx context.Context, rq api.ImportUsersRequest, validateOnly bool) ([]api.ImportResult, error)
	// DeleteUser deletes credentials. A user without credentials no longer exists.
	DeleteUser(ctx context.Context, name string, mechanisms []string) error
}

// User is a user with SCRAM credentials.
type User struct {
	Name        string
	Credentials []Credential
}

// Credential is a SCRAM mechanism of a user.
type Credential struct {
	Mechanism  string
	Iterations int32
	Origin     string // of an import; empty if it was set here
	Disabled   bool
}

// UserChange sets the password of a user.
type UserChange struct {
	Name, Password string
	Mechanisms     []string // none: all mechanisms
	Iterations     int32
}

// Quotas manages the client quotas. An invalid quota returns a kafka error with the code InvalidRequest.
type Quotas interface {
	// Quotas returns them by user, client id and address.
	Quotas(ctx context.Context) ([]Quota, error)
	// AlterQuotas checks all changes before it makes one.
	AlterQuotas(ctx context.Context, changes []QuotaChange, validateOnly bool) error
}

// Quota has the limits of a user, a client id, both together, or an address. Empty names are ignored.
type Quota struct {
	User, ClientID, IP string
	Limits             map[string]float64
	Synced             bool // a link has copied it from its source
}

// QuotaChange changes limits; a nil one is removed.
type QuotaChange struct {
	User, ClientID, IP string
	Limits             map[string]*float64
}

// Groups has the consumer groups of this cluster. An unknown group returns a kafka error with the code GroupIDNotFound.
type Groups interface {
	// Groups lists all groups. With an Incomplete, the list has those that are known.
	Groups(ctx context.Context) ([]Group, error)
	Group(ctx context.Context, id string) (Group, error)
	// Lags returns an entry for each partition with a committed offset of the group, and for each that a member owns.
	Lags(ctx context.Context, id string) ([]GroupLag, error)
	// AllLags is Lags of all groups. Like Groups, it can return an incomplete result with an Incomplete.
	AllLags(ctx context.Context) (map[string][]GroupLag, error)
	GroupOffsets
}

// Incomplete is an error beside a list that has only a part of its entries.
type Incomplete struct {
	Missing string // what the list does not have, and why
}

// Error implements error.
func (i *Incomplete) Error() string { return i.Missing }

// Group describes a consumer group. State and Type are the names of the protocol, such as Stable and classic.
type Group struct {
	ID          string
	State       string
	Type        string
	Assignor    string // empty if there is none
	Simple      bool   // has only offsets and never had members
	Coordinator int32
	Members     []Member
}

// Member describes a member of a group.
type Member struct {
	ID, ClientID string
	InstanceID   string // empty for a dynamic member
	Owns         []Owned
}

// Owned is a partition that is assigned to a member.
type Owned struct {
	Topic     string
	Partition int32
}

// GroupLag is a group's position on one partition.
type GroupLag struct {
	Topic     string
	Partition int32
	Committed int64  // -1 for none
	End       int64  // high watermark of the partition, exclusive; -1 if it is offline
	Empty     bool   // the partition has no records
	Unused    int64  // offsets between the two that a failover has left unused, or that a share group has finished
	Member    Member // zero if no member owns the partition
	SyncedBy  string // the link that syncs the offset from its source cluster; empty if there is none
}

// ACLs manages the ACLs of this cluster. An invalid ACL or filter returns a kafka error with the code InvalidRequest.
type ACLs interface {
	// ListACLs returns the ACLs that match the filter. Empty fields and ANY match everything. The pattern type MATCH matches every
	// pattern that covers the name.
	ListACLs(ctx context.Context, filter ACL) ([]ACL, error)
	// CreateACLs creates ACLs. If one is not valid, none is created.
	CreateACLs(ctx context.Context, acls []ACL) error
	// DeleteACLs deletes the ACLs that match the filter, and returns them.
	DeleteACLs(ctx context.Context, filter ACL) ([]ACL, error)
}

// ACL is an ACL or a filter for ACLs, with Kafka's names.
type ACL struct {
	ResourceType, ResourceName, PatternType string
	Principal, Host                         string
	Operation, Permission                   string
	Synced                                  bool // a link has copied it from its source
}

// Handler returns the HTTP handler. It serves both /kafka/v3 and /v3.
func Handler(deps Deps) http.Handler {
	if deps.Logger == nil {
		deps.Logger = slog.Default()
	}
	s := &server{Deps: deps, mux: http.NewServeMux()}
	s.mount()
	return s.guard()
}
