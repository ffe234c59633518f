package link

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/mirroring/progress"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/apps"
)

// Env is what links need of the broker.
type Env struct {
	Metadata   Metadata
	Partitions Partitions
	Groups     Groups
	Shares     local.Shares  // nil for none
	Streams    local.Streams // the same
	// Transactions is this cluster's own coordinator; nil for none, as where nothing is reversed or restored.
	Transactions Transactions
	// OpenTopic opens the partitions of a topic that was just stored or widened, and returns when they are open.
	OpenTopic func(ctx context.Context, id kafka.TopicID) error
	// DeleteTopic deletes a topic that a link has created for its own use.
	DeleteTopic func(ctx context.Context, id kafka.TopicID) error
	// CreatesAtOnce is how many mirror topics the storage should get at the same time. 0 means a few.
	CreatesAtOnce int
	// ConfigsChanged applies a topic's stored configs to its open partitions; nil for none.
	ConfigsChanged func(id kafka.TopicID)
	// TopicConfigs returns the values of a topic with these configs, with the defaults of this broker; nil if those are unknown.
	TopicConfigs func(set map[string]string) config.Values
	// ReplicationFactor is a new mirror topic's if the command names none. 0 means 1.
	ReplicationFactor int16
	// Broker is what a check of readiness knows of this broker.
	Broker readiness.Broker
	// MemoryMax is how many bytes of responses all links together hold at most. 0 means 256 MiB.
	MemoryMax int64
	Version   string // hawser's, told to the other cluster of a link
	// Name returns hawser.cluster.name; nil for none.
	Name func() string
	// Local finds one of this cluster's own listeners by its security protocol, and by its name unless that is empty. If it is nil, links cannot
	// open reverse connections.
	Local func(name, protocol string) (Listener, error)
	// Listeners returns this broker's listeners once they are open. Serve has one of them serve a connection to a bootstrap address, and close it.
	Listeners func() []apps.Listener
	Serve     func(listener string, conn net.Conn) error
	// Limits says which files of this machine the configs of a link may name; nil for all. Dial must enforce it too.
	Limits *source.Limits

	Events event.Sink // nil: one log line each
	// Audit writes to the audit log what a link does without a command. It can be nil, and it may block.
	Audit  func(...event.AuditEntry)
	Logger *slog.Logger
	Now    func() time.Time
	// Sign returns a signed report of a verification: a compact JWS over the text. If it is nil, reports are not signed.
	Sign func(text []byte) (string, error)
	// RPOFile keeps the RPO of mirror topics across restarts; nil for none.
	RPOFile RPOFile

	// Cluster is the brokers that share the partitions. If it is nil, this one has all of them.
	Cluster Cluster

	// Dial and NewPool are for tests. If they are nil, links use the real ones.
	Dial    func(source.Config) (Source, error)
	NewPool progress.NewPool
	// Sinks is as in local.Broker.
	Sinks func() (apps.Sinks, error)
}

// What links use of the broker, and of their own parts.
type (
	Cluster      = local.Cluster
	Metadata     = local.Metadata
	Partitions   = local.Partitions
	Transactions = local.Transactions
	Groups       = local.Groups
	Source       = source.Client
	Pool         = progress.Pool
	RPOFile      = progress.RPOFile
	Listener     = connection.Listener
)

// filled sets the fields that were left out.
func (env Env) filled() Env {
	if env.Dial == nil {
		env.Dial = func(cfg source.Config) (Source, error) { return source.Dial(cfg) }
	}
	if env.NewPool == nil {
		env.NewPool = func(src fetcher.Source, cfg fetcher.Config, events func(fetcher.Event)) Pool {
			return fetcher.New(src, cfg, events)
		}
	}
	if env.Listeners == nil {
		env.Listeners = func() []apps.Listener { return nil }
	}
	if env.Logger == nil {
		env.Logger = slog.New(slog.DiscardHandler)
	}
	if env.Events == nil {
		env.Events = event.Log(env.Logger)
	}
	if env.Now == nil {
		env.Now = time.Now
	}
	env.MemoryMax = cmp.Or(env.MemoryMax, 256<<20)
	env.ReplicationFactor = cmp.Or(env.ReplicationFactor, 1)
	return env
}
