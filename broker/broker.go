// Package broker assembles the metadata, the store, partitions, groups, links and servers, and starts and stops them in order. It is
// the only package that depends on all others, and it leaves decisions to them.
package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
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
	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/handler"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/rpo"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/migrate"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/rest/api"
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
	// NewIdentity is FromCopy and StartEmpty together.
	NewIdentity bool
	// ForgetSecrets opens a directory whose key file is lost: links lose their credentials.
	ForgetSecrets bool
	Settings      map[string]string
	Logger        *slog.Logger
	// LogLevel is the level of Logger, which hawser.log.level sets; nil: it cannot be changed.
	LogLevel *slog.LevelVar
	Version  string
	Machine  Machine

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
	lock         *os.File // holds the data directory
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
	bound        atomic.Pointer[handler.Server] // kafka, once its listeners are bound: links start before
	http         *httpPort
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
	b.events = event.All(event.Log(b.log), b.timeline)
	b.showFlags()
	defer func() {
		if err != nil {
			err = errors.Join(err, b.Close(context.WithoutCancel(ctx)))
		}
	}()
	steps := []func(context.Context) error{b.openDir, b.openStore, b.openMeta, b.openBucket, b.startRestored, b.openRouter, b.openPartitions, b.openShares,
		b.openGroups, b.openTransactions, b.bindHTTP, b.openAudit, b.openLinks, b.openDamage, b.openSecurity, b.openClone, b.openBackend,
		b.startLinks, b.watchDamage, b.openCleaner, b.openReopener,
		b.openKafka, b.serveSnapshots, b.scheduleBackups, b.openTrends, b.openHTTP, b.openCertificates, b.joinCluster}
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

// showFlags adds the values of flags to the settings, so that DescribeConfigs shows what is in effect. As in Kafka, the node ID is
// also shown under its older name.
func (b *Broker) showFlags() {
	b.shown.Store(&b.cfg.Settings)
	id := strconv.Itoa(int(b.cfg.NodeID))
	b.show("node.id", id)
	b.show("broker.id", id)
	b.show("log.dirs", b.cfg.Dir)
	b.show("hawser.http.listener", b.cfg.HTTP)
	if b.values.IsDefault("listeners") {
		b.show("listeners", listenerName+"://"+b.cfg.Kafka)
		if b.cfg.Advertise != "" {
			b.show("advertised.listeners", listenerName+"://"+b.cfg.Advertise)
		}
	}
}

// show changes the value that is reported for a setting. It does not affect the start.
func (b *Broker) show(name, value string) {
	next := map[string]string{}
	maps.Copy(next, *b.shown.Load())
	next[name] = value
	b.shown.Store(&next)
}

// boundListeners returns the Kafka listeners as NAME://host:port, separated by commas.
func (b *Broker) boundListeners() string {
	var list []string
	for _, l := range b.listening {
		list = append(list, l.Name+"://"+b.kafka.Addr(l.Name))
	}
	return strings.Join(list, ",")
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

// openDir makes the data directory and takes its lock: two brokers on one
// directory would each believe they own its logs.
func (b *Broker) openDir(context.Context) error {
	if b.cfg.Dir == "" {
		return errors.New("the data directory is missing. Set it with --data DIR")
	}
	if err := os.MkdirAll(b.cfg.Dir, 0o750); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := disk.LockFile(filepath.Join(b.cfg.Dir, "lock"))
	if err != nil {
		if errors.Is(err, syscall.EWOULDBLOCK) {
			err = fmt.Errorf("%w. Another hawser probably uses this directory. Stop it, or use another directory", err)
		}
		return fmt.Errorf("lock data directory %s: %w", b.cfg.Dir, err)
	}
	if err := migrate.CheckFinished(b.cfg.Dir); err != nil {
		return errors.Join(err, lock.Close())
	}
	b.lock = lock
	b.onClose(lock.Close)
	b.timeline.Keep(filepath.Join(b.cfg.Dir, "events.jsonl"), func(err error) {
		b.log.Warn("the event list may be incomplete after a restart", "error", err)
	})
	b.onClose(b.timeline.Close)
	return nil
}

func (b *Broker) openStore(ctx context.Context) error {
	if b.values.Text("hawser.store.url") != "" {
		return b.connectBucket(ctx)
	}
	st, err := b.cfg.Machine.openStore(filepath.Join(b.cfg.Dir, "data"), b.log)
	if err != nil {
		return fmt.Errorf("open data directory: %w", err)
	}
	b.store = st
	b.onClose(st.Close)
	return nil
}

// mayBegin rejects starting a new cluster in a directory that has partitions, unless this was requested. Lost or unmounted metadata
// would otherwise look like a first start, and all topics would be gone.
func (b *Broker) mayBegin() error {
	if b.cfg.StartEmpty || b.cfg.NewIdentity {
		return nil
	}
	if b.bucket != nil {
		return b.bucketIsFree()
	}
	found, err := b.store.Partitions()
	if err != nil {
		return fmt.Errorf("list partitions: %w", err)
	}
	found = slices.DeleteFunc(found, func(id kafka.PartitionID) bool { return topics.IsEmpty(b.store, id) })
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("the metadata is empty, but %s has %d partitions. Restore the metadata in %s, mount its disk, or correct "+
		"hawser.metadata.endpoints. To start an empty cluster and move the old partitions to %s, start once with --start-empty",
		filepath.Join(b.cfg.Dir, "data"), len(found), filepath.Join(b.cfg.Dir, "meta"), filepath.Join(b.cfg.Dir, "data", "set-aside"))
}

func (b *Broker) openMeta(ctx context.Context) error {
	if b.cfg.ClusterID != "" {
		if err := config.Broker.CheckOne("hawser.cluster.id", b.cfg.ClusterID); err != nil {
			return fmt.Errorf("--cluster-id: %w", err)
		}
	}
	secured, err := metaTLS(b.values)
	if err != nil {
		return fmt.Errorf("open metadata: %w", err)
	}
	self := meta.ThisProcess(b.cfg.NodeID, b.cfg.Dir, b.lock, kafka.NewTopicID().String())
	var quota int64 // its default depends on the kind of etcd
	if !b.values.IsDefault("hawser.metadata.quota.bytes") {
		quota = b.values.Int("hawser.metadata.quota.bytes")
	}
	m, err := b.cfg.Machine.openMeta(ctx, b.bucketMeta.configure(meta.Config{
		Dir:           filepath.Join(b.cfg.Dir, "meta"),
		NodeID:        b.cfg.NodeID,
		ClusterID:     b.cfg.ClusterID,
		NewIdentity:   b.cfg.FromCopy || b.cfg.NewIdentity,
		MayBegin:      b.mayBegin,
		ForgetSecrets: b.cfg.ForgetSecrets,
		QuotaBytes:    quota,
		Endpoints:     b.values.List("hawser.metadata.endpoints"),
		TLS:           secured,
		User:          b.values.Text("hawser.metadata.username"),
		Password:      b.values.Text("hawser.metadata.password"),
		CompactEvery:  b.etcdHistory(),
		KeyCopy:       b.keyCopy(),
		Store:         b.sharedStore(),
		Prepare:       b.prepare,
		Process:       self,
		Claimer:       b.claimer(self),
		Logger:        b.log,
		Events:        b.events,
	}))
	if err != nil {
		return err
	}
	b.meta = m
	b.onClose(m.Close)
	b.setLogLevel((&configs{b}).values())
	b.watchRegistration()
	b.watchMetadata()
	b.ids = txn.NewIDs(m.ProducerIDs)
	return nil
}

func (b *Broker) openPartitions(ctx context.Context) error {
	cluster := b.meta.Image().Cluster
	b.owner = partition.NewOwner(b.cfg.clone.configure(partition.Config{
		ClusterID:      cluster.ID,
		ProducerPrefix: cluster.ProducerPrefix,
		SyncDelay:      b.values.Millis("hawser.sync.delay.ms"),
		SyncBytes:      b.values.Int("hawser.sync.bytes"),
		UnsyncedMax:    b.values.Int("hawser.unsynced.max.bytes"),
		FlushInterval:  b.values.Millis("hawser.store.flush.interval.ms"),
		MarkDelay:      time.Second,
		Unsafe:         !b.values.Bool("hawser.sync.enable"),
		Refuse:         b.refuseAppend,
		Gap:            func(topic kafka.TopicID) int64 { return stored.Gap(b.meta.Image(), topic) },
		GapMax:         func(topic kafka.TopicID) int64 { return link.GapMax(b.meta.Image(), topic) },
		GapRules:       func() map[kafka.TopicID]partition.GapRule { return link.GapRules(b.meta.Image()) },
		Hold:           func(topic kafka.TopicID) retain.Hold { return link.CompactionHold(b.meta.Image(), topic) },
		Unpushed:       func(id kafka.PartitionID) kafka.Offset { return stored.Unpushed(b.meta.Image(), id) },
		SourceRetains:  func(topic kafka.TopicID) bool { return link.SourceRetains(b.meta.Image(), topic) },
		Kept:           b.kept,
		Purged:         b.purged,
		Spared:         b.spared,
		Commits:        func(id kafka.PartitionID) []kafka.ProducerID { return stored.Commits(b.meta.Image(), id) },
		Source:         func(id kafka.PartitionID) (kafka.Offset, float32) { return b.links.SourceAt(id) },
		CaughtUp:       func(id kafka.PartitionID) time.Time { return b.links.CaughtUp(id) },
		Life:           b.life(),
		Logger:         b.log,
		Events:         b.events,
	}), b.store, b.meta)
	b.onClose(b.owner.Close)
	if b.bucket != nil {
		b.background(b.owner.KeepResting)
	}
	b.topics = topics.New(b.topicsEnv())
	open := b.topics.OpenAll
	if b.life() != 0 {
		open = b.openMoves
	}
	if err := open(ctx); err != nil {
		return err
	}
	return b.raiseProducerIDs(ctx)
}

// raiseProducerIDs keeps ids from being handed out again that a log already
// holds: metadata may have been restored from an older copy (rule P3).
func (b *Broker) raiseProducerIDs(ctx context.Context) error {
	highest := b.owner.HighestProducerID()
	if highest == kafka.NoProducerID {
		return nil
	}
	return b.meta.RaiseProducerIDs(ctx, highest)
}

func (b *Broker) groupConfig(v config.Values) group.Config {
	return group.Config{
		SessionMin:       v.Millis("group.min.session.timeout.ms"),
		SessionMax:       v.Millis("group.max.session.timeout.ms"),
		InitialDelay:     v.Millis("group.initial.rebalance.delay.ms"),
		MaxSize:          int(v.Int("group.max.size")),
		OffsetsCheck:     min(time.Duration(v.Int("offsets.retention.check.interval.ms")), math.MaxInt64/time.Millisecond) * time.Millisecond,
		OffsetsRetention: min(time.Duration(v.Int("offsets.retention.minutes")), math.MaxInt64/time.Minute) * time.Minute,
		MetadataMaxBytes: int(v.Int("offset.metadata.max.bytes")),
		ConsumerMaxSize:  int(v.Int("group.consumer.max.size")),
		ShareMaxSize:     int(v.Int("group.share.max.size")),
		StreamsMaxSize:   int(v.Int("group.streams.max.size")),
		NoStreams:        !slices.Contains(v.List("group.coordinator.rebalance.protocols"), "streams"),
		Migration:        group.Migration(strings.ToLower(v.Text("group.consumer.migration.policy"))),
		ClassicOnly:      !slices.Contains(v.List("group.coordinator.rebalance.protocols"), "consumer"),
		Logger:           b.log,
	}
}

func (b *Broker) openGroups(ctx context.Context) error {
	b.groups = group.New(b.static().groups, group.Env{
		Limits:            func() *group.Config { return &b.static().groups },
		Alive:             b.alive(),
		DeleteShareState:  func(ctx context.Context, id string) error { return b.shares.States.Delete(ctx, id, nil) },
		OffsetsPartition:  b.topics.OffsetsPartition,
		OffsetsPartitions: b.topics.OffsetsPartitions,
		Bounds:            b.topics.Bounds,
		Mirrored:          b.topics.Mirrored,
		SkipGaps:          b.skipGaps,
		Marks:             link.Marks(b.meta),
		Unsynced:          b.offsetsUnsynced,
		TopicID:           b.topics.IDOf,
		ConfirmTxn:        b.confirmTxn,
		Refuse:            b.topics.RefuseCommit,
		Image:             b.meta.Image,
		EpochsHiddenSince: b.epochsHiddenSince,
		MayDescribe:       b.mayDescribe,
		Configs:           b.groupConfigs,
		AllowKinds:        func(ctx context.Context) error { return b.meta.Require(ctx, meta.NewGroupKinds) },
	})
	b.onClose(func() error { b.groups.Close(); return nil })
	load := b.groups.Load
	if b.mover != nil {
		load = func(ctx context.Context) error { return b.coordinate(ctx, kafka.ConsumerOffsetsTopic, b.groups) }
	}
	if err := load(ctx); err != nil {
		return fmt.Errorf("load consumer groups: %w", err)
	}
	return nil
}

// offsetsUnsynced keeps offsets from expiring. Groups are loaded before the links run, and until then nobody knows which offsets they sync.
func (b *Broker) offsetsUnsynced(group, topic string) bool {
	return !b.ready.Load() || b.meta.Image().Restore.Keeps(time.Now) || b.links.CannotSync(group, topic)
}

func (b *Broker) openLinks(context.Context) error {
	noted := rpo.Open(rpo.Config{
		Path:   filepath.Join(b.cfg.Dir, "mirrors.journal"),
		Live:   func(topic kafka.TopicID) bool { return b.meta.Image().Mirrors[topic] != nil },
		Logger: b.log,
	})
	b.onClose(noted.Close)
	b.links = link.New(link.Env{
		Metadata:     b.meta,
		Partitions:   local.Owned{Owner: b.owner},
		Groups:       b.groups,
		Streams:      b.groups,
		Shares:       local.StoredShares{Store: b.shares.Store, States: b.shares.States},
		OpenTopic:    b.topics.Open,
		DeleteTopic:  b.topics.Delete,
		Require:      b.require,
		TopicConfigs: b.topics.Values,
		ConfigsChanged: func(id kafka.TopicID) {
			if topic := b.topics.ByID(id); topic != nil {
				b.topics.Configure(topic)
			}
		},
		ReplicationFactor: int16(b.values.Int("default.replication.factor")),
		CreatesAtOnce:     min(store.AtOnce(b.store, 0), createsInBucket),
		MemoryMax:         b.values.Int("hawser.link.memory.bytes"),
		Broker:            b.forChecks(),
		Transactions:      b.txns,
		Sinks:             b.txns.Sinks,
		RPOFile:           noted,
		Sign:              func(text []byte) (string, error) { return api.SignReport(b.meta.SigningKey(), text) },
		Version:           b.cfg.Version,
		Name:              func() string { return (&configs{b}).values().Text("hawser.cluster.name") },
		Local:             b.localListener,
		Dial:              b.dialSource,
		Events:            b.events,
		Audit:             b.auditLink,
		Logger:            b.log,
		Cluster:           b.linkCluster(),
		Listeners:         b.openListeners,
		Limits:            b.linkLimits(),
		Serve:             b.serveBootstrap,
	})
	b.onClose(func() error { b.links.Close(); return nil })
	return nil
}

// startLinks runs after the back end exists, because links at once finish what a crash has interrupted, and may delete topics for it. It
// runs before the listeners open, so that no client meets a link that does not run yet.
func (b *Broker) startLinks(ctx context.Context) error {
	if b.cfg.beforeLinks != nil {
		b.cfg.beforeLinks()
	}
	if err := b.links.Start(ctx); err != nil {
		return fmt.Errorf("start links: %w", err)
	}
	return b.coordinateLinks(ctx)
}

func (b *Broker) openKafka(context.Context) error {
	listeners, err := b.listeners()
	if err != nil {
		return err
	}
	find := b.owner.Get
	var moving handler.Moves
	if b.mover != nil {
		find, moving = b.servedPartition, b.mover
	}
	near, stopNear := b.startNearby()
	defer b.onClose(stopNear) // registered last, so it runs before the listeners shut down
	b.kafka = handler.NewServer(handler.Deps{
		ClusterID:     b.ClusterID(),
		NodeID:        b.cfg.NodeID,
		Rack:          b.values.Text("broker.rack"),
		Settings:      kafkaSettings((&configs{b}).values()),
		TopicSettings: func() *handler.Settings { return &b.static().kafka },
		Topics:        b.topics,
		Partition:     find,
		Cluster:       b.view,
		Coordinators:  b.topics,
		Moves:         moving,
		Nearby:        near,
		Groups:        b.groups,
		Shares:        &handler.Shares{Leader: b.shares.Leader, States: b.shares.States, Lags: b.backend.ShareLags},
		Configs:       &configs{b},
		ProducerID:    b.ids.Next,
		CommitFirst:   b.bucket != nil,
		LogDir:        handler.LogDir{Path: b.cfg.Dir, Space: volumeSpace(b.cfg.Dir)},
		Mirrors:       &mirrors{b},
		Clients:       movingClients{b.links, b},
		Peers:         b.allLinks,
		Calls:         b.calls,
		OffsetsSet:    b.links.OffsetsSet,
		Transactions:  transactions{b.txns},
		Authorizer:    b.authorizer(),
		Security:      b.keeper,
		Quotas:        auth.NewLimiter(b.meta.Image, limiterConfig(b.values)),
		Audit:         b.recordCommand,
		Observe:       b.cfg.clone.observer(),
		Logger:        b.log,
		LogLevel:      b.cfg.LogLevel,

		StoppedBrokers:    b.meta.StoppedMembers,
		CheckTopicConfigs: b.checkTopicConfigs,
		TookOver:          b.tookOver,
	})
	b.listening, b.first = listeners, listeners[0].Name
	for _, l := range listeners {
		l.Bind = b.cfg.Machine.Listen
		if err := b.kafka.Listen(l); err != nil {
			return portTaken(err, "--kafka (or listeners)")
		}
	}
	b.bound.Store(b.kafka)
	go func() { b.failed <- b.kafka.Serve() }()
	b.onClose(func() error {
		stop, cancel := context.WithTimeout(context.Background(), drainTime)
		defer cancel()
		b.kafka.Shutdown(stop)
		return nil
	})
	return nil
}

// advertised splits --advertise; empty parts mean what is bound.
func advertised(address string) (host string, port int32, err error) {
	if address == "" {
		return "", 0, nil
	}
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, fmt.Errorf("--advertise %q is not valid. Use the HOST:PORT that clients connect to: %w", address, err)
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("--advertise %q is not valid. The port must be a number up to 65535", address)
	}
	return host, int32(n), nil
}

// Ready reports whether the broker serves.
func (b *Broker) Ready() bool { return b.ready.Load() }
