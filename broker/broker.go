// Package broker assembles the metadata, the store, partitions, groups, links and servers, and starts and stops them in order. It is
// the only package that depends on all others, and it leaves decisions to them.
package broker

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/broker/backend"
	"github.com/hawserio/hawser/broker/damage"
	"github.com/hawserio/hawser/broker/metrics"
	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/cluster"
	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/cluster/moves"
	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/cluster/recovery"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/disk"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/txn"
)

// Config is how a broker is started. Settings are Kafka-style broker configs
// from file and flags; they must have passed config.Broker.Check.
type Config struct {
	Dir       string // the data directory; made if it is not there
	Kafka     string // host:port to listen on; port 0 draws one
	Advertise string // host:port that clients are told; empty: what is listened on
	HTTP      string // host:port of REST, console, metrics; empty: none
	ClusterID string // wanted for a new directory; for an old one it must be empty or equal
	NodeID    int32
	// FromCopy creates a new incarnation and producer prefix, for a directory that was copied. It then waits as after a restore.
	FromCopy bool
	// StartEmpty allows a new cluster although there are records without metadata.
	StartEmpty bool
	// NeedsStoreKey refuses a new cluster in a bucket that has no store key. Only tests of the clusters of earlier releases go without.
	NeedsStoreKey bool
	// ForgetSecrets opens a directory whose key file is lost: links lose their credentials.
	ForgetSecrets bool
	// UndoUpgrade puts back the metadata from before the last upgrade. The broker then does not start.
	UndoUpgrade bool
	Settings    map[string]string
	Logger      *slog.Logger
	// LogLevel is the level of Logger, which hawser.log.level sets; nil: it cannot be changed.
	LogLevel *slog.LevelVar
	Version  string
	Machine  Machine
	// Pages is the manual, from which the console explains codes. It can be nil.
	Pages fs.FS
	// KeyDir is where the command line of the same system user finds a key for this broker. Empty: nowhere.
	KeyDir string
	// ShowsToken lets Run print the URL of the console with the token. It is for a terminal, because logs are read by others.
	ShowsToken bool

	beforeLinks func()        // frees the ports that links need. It can be nil
	clone       *cloning      // nil except in a rehearsal
	stepDelay   time.Duration // after each step of the start. Tests set it, so that background work meets a broker that is not complete
}

// Broker is a running broker.
type Broker struct {
	cfg          Config
	shown        atomic.Pointer[map[string]string] // the settings as clients see them. The HTTP address comes when other parts already run
	lastStatic   atomic.Pointer[staticConfigs]
	values       config.Values
	log          *slog.Logger
	lock         *disk.Lock // holds the data directory
	meta         *meta.Meta
	store        store.Store
	bucket       *object.Remote     // nil where the disk keeps all data
	bucketMeta   *bucketMetadata    // nil unless the bucket also has the metadata
	damage       *damage.Watcher    // nil without a bucket
	backups      *recovery.Schedule // nil without hawser.backup.url
	noteBudget   *meta.NoteBudget   // nil without fast acknowledgements
	claim        *bucketClaim       // nil unless there are a bucket and an external etcd
	key          *archive.KeyCopy   // as claim
	owner        *partition.Owner
	topics       *topics.Topics
	router       *routing.Router
	view         cluster.View    // nil with embedded storage
	mover        *moves.Mover    // as view
	peers        *peers.Peers    // as view
	calls        peers.Methods   // what other brokers may call; complete before the Kafka listeners open. As view
	coordinators []*coordinating // as view
	cleaner      *topics.Cleaner
	groups       *group.Coordinator
	shares       shares
	links        *link.Links
	allLinks     *backend.Links // the same on all brokers
	backend      *backend.Backend
	txns         *txn.Coordinator
	acls         *auth.Authorizer // nil: everyone may do everything
	keeper       *auth.Keeper
	guards       []*guard // of the HTTP port and of each listener
	httpGuard    *guard
	passwords    auth.Passwords
	certificates certificates
	obeying      sync.Mutex
	logLevel     string // hawser.log.level, as last obeyed
	listening    []handler.Listener
	first        string // name of the first listener
	ids          *txn.IDs
	kafka        *handler.Server
	httpAccess   atomic.Pointer[access]         // nil until the HTTP port serves
	bound        atomic.Pointer[handler.Server] // kafka, once its listeners are bound: links start before
	http         *httpPort
	localKey     meta.Secret // set before the HTTP port serves
	lastClosed   atomic.Pointer[closedIn]
	ready        atomic.Bool
	started      time.Time
	trends       atomic.Pointer[metrics.Trends] // nil if its file cannot be opened. Other brokers can ask before it is set
	timeline     *event.Ring                    // what happened lately, for console and metrics
	events       event.Sink                     // the log and the timeline
	auditLog     *event.Audit
	failed       chan error     // a server that stopped by itself says why
	closers      []func() error // run last to first
}

const (
	listenerName = "PLAINTEXT"
	// timelineLength is how many events the timeline keeps.
	timelineLength = 1000
	// drainTime is how long requests that have come in may take once the broker is asked to stop.
	drainTime = 5 * time.Second
)

// Failed hands out why a server stopped by itself; the broker should then be closed.
func (b *Broker) Failed() <-chan error { return b.failed }

// Start opens the data directory, recovers what a crash left and opens the servers.
// When it returns without error the broker serves.
func Start(ctx context.Context, cfg Config) (_ *Broker, err error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	b := &Broker{cfg: cfg, values: config.Broker.Values(cfg.Settings), log: cfg.Logger, started: time.Now(),
		failed: make(chan error, 5), timeline: event.NewRing(timelineLength, nil)}
	b.events = event.All(event.Log(b.log), visibleEvents{b})
	b.showFlags()
	defer func() {
		if err != nil {
			err = errors.Join(err, b.Close(context.WithoutCancel(ctx)))
		}
	}()
	steps := []func(context.Context) error{b.openDir, b.openStore, b.openMeta, b.openBucket, b.startRestored, b.openRouter, b.openPartitions, b.openShares,
		b.openGroups, b.openTransactions, b.bindHTTP, b.openAudit, b.openLinks, b.openDamage, b.openSecurity, b.openClone, b.openBackend,
		b.noteFirstStart, b.startLinks, b.watchDamage, b.openCleaner, b.openReopener,
		b.openKafka, b.serveSnapshots, b.scheduleBackups, b.openTrends, b.writeTokens, b.openHTTP, b.openCertificates, b.joinCluster}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return nil, err
		}
		time.Sleep(cfg.stepDelay)
	}
	b.ready.Store(true)
	b.events.Emit(event.BrokerReady{NodeID: cfg.NodeID, ClusterID: b.ClusterID(), Listeners: b.boundListeners(), HTTP: b.HTTPAddress(),
		Took: time.Since(b.started)})
	return b, nil
}

// onClose registers what Close undoes, last first.
func (b *Broker) onClose(f func() error) { b.closers = append(b.closers, f) }

// Close stops the servers, then what is behind them, syncs and closes. Repeatable.
func (b *Broker) Close(ctx context.Context) error {
	b.ready.Store(false)
	b.limitStop()
	var errs []error
	for len(b.closers) > 0 {
		last := b.closers[len(b.closers)-1]
		b.closers = b.closers[:len(b.closers)-1]
		errs = append(errs, last())
	}
	return errors.Join(errs...)
}

// KafkaAddress is the bound address of the Kafka listener.
func (b *Broker) KafkaAddress() string { return b.kafka.Addr(b.first) }

// ListenerAddress is the bound address of the Kafka listener of that name, "" if there is none.
func (b *Broker) ListenerAddress(name string) string { return b.kafka.Addr(name) }

// HTTPAddress is the bound HTTP address, "" if there is none.
func (b *Broker) HTTPAddress() string {
	if b.http == nil {
		return ""
	}
	return b.http.listener.Addr().String()
}

// ClusterID is the cluster's id.
func (b *Broker) ClusterID() string { return b.meta.Image().Cluster.ID }

// Partition returns the log of a partition that this broker leads, or nil. With it, a simulator sees the records that clients do not get.
func (b *Broker) Partition(id kafka.PartitionID) *partition.Partition { return b.owner.Get(id) }

// Ready reports whether the broker serves.
func (b *Broker) Ready() bool { return b.ready.Load() }
