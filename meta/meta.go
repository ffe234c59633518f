package meta

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/event"
)

// ErrConflict means that other changes of a record repeatedly interrupted an Update.
var ErrConflict = errors.New("metadata changed meanwhile")

// ErrReadOnly means that the metadata store rejects ordinary changes, because its space is almost used up (rule D8). The states of
// partitions and mirror topics can still change.
var ErrReadOnly = errors.New("metadata store is read-only: out of space")

// ErrClosed means that the store was closed, or has stopped after an error, which Err returns.
var ErrClosed = errors.New("metadata store is closed")

// Config defines where the metadata is stored.
type Config struct {
	Dir    string // the directory of the embedded etcd and of the key file for secrets
	NodeID int32
	// ClusterID is the id for a new cluster. If it is empty, the id is random. For an existing cluster, it must be empty or the
	// same.
	ClusterID   string
	NewIdentity bool // create a new incarnation and a new prefix for producer ids
	// MayBegin returns an error if an empty store must not become a new cluster. It is called before anything is written, and can be
	// nil.
	MayBegin func() error
	// ForgetSecrets opens a store without its key file. The links lose their passwords, which must be set again.
	ForgetSecrets bool
	// UndoUpgrade makes Open put back the records from before the last upgrade. It then returns ErrUpgradeUndone.
	UndoUpgrade bool
	// Process registers at an external etcd, which only one process can use at a time. Without a token, it does not register.
	Process Process
	// Store is the bucket with the records, or "" for the broker's disk. Brokers with the same bucket can share an external etcd.
	Store  string
	Logger *slog.Logger
	// Prepare completes or rejects the changes of an Update before they are written. It can be nil.
	Prepare func(*Image, []Change) ([]Change, error)
	// Claimer decides whether an external etcd owns the bucket. It can be nil.
	Claimer Claimer
	// KeyCopy stores a copy of the key file outside the directory. It can be nil.
	KeyCopy KeyCopy
	// Backing has the records instead of Dir, which is emptied. It can be nil. Passphrase encrypts the copy of the key file in it.
	Backing    Backing
	Passphrase string
	// Events gets an event when ordinary changes are rejected or accepted again. If it is nil, the Logger gets them.
	Events event.Sink
	// Endpoints are the addresses of an external etcd. If there are none, the embedded one is used.
	Endpoints []string
	// TLS is for the external etcd, and nil without TLS. User and Password are its login, and empty without a login.
	TLS            *tls.Config
	User, Password string
	// CompactEvery is how much history an external etcd keeps at least. Older revisions are removed. Zero means that others remove
	// them.
	CompactEvery time.Duration
	// QuotaBytes is the maximum size of the embedded etcd, and the assumed one of an external etcd that does not report it. 0 means
	// 8 GiB for the embedded one, and 2 GiB for an external one. Ordinary changes are rejected at 70 %.
	QuotaBytes int64
	// UnsafeNoFsync is only for tests, because a power failure loses acknowledged changes.
	UnsafeNoFsync bool
}

// KeyCopy stores a copy of the key that encrypts secrets.
type KeyCopy interface {
	// Load returns "" if there is no copy.
	Load(cluster string) (key string, err error)
	Save(cluster, key string) error
}

// Meta is an open metadata store.
type Meta struct {
	cfg        Config
	log        *slog.Logger
	client     *clientv3.Client
	embedded   *embedded  // nil with an external etcd
	endpoints  *endpoints // nil with the embedded etcd
	stopProbes func()     // as endpoints
	backed     *backed    // nil without a Backing
	memory     *attached  // nil unless a Memory takes the place of etcd
	transfer   bool       // opened for a migration
	sealer     *sealer
	// isUpgraded says that Level is stored.
	isUpgraded atomic.Bool
	// registration is nil with the embedded etcd.
	registration *Registration
	members      atomic.Pointer[members]
	schema       schema
	base         int64 // see Position. It does not change after the registration
	archive      atomic.Pointer[Archive]

	image     atomic.Pointer[Image]
	space     atomic.Pointer[Space]
	turnstile chan struct{} // has one token; see type turnstile
	alarmed   atomic.Bool   // the embedded etcd has rejected a change because of its quota, and its alarm is still active
	written   atomic.Int64  // bytes since the last check of an external etcd's size
	crowded   atomic.Bool
	// uncompacted says why the history of an external etcd cannot be removed, and is nil while it can.
	uncompacted atomic.Pointer[string]
	unmeasured  atomic.Bool   // no member of an external etcd has told its size at the last request
	sizeDenied  atomic.Bool   // because this user may not ask
	refused     chan struct{} // has a token after a write was rejected because of missing space
	cancel      context.CancelFunc
	tasks       sync.WaitGroup
	closing     sync.Once
	closed      error // the result of Close

	mu       sync.Mutex // guards the following fields and the order of images
	waiters  map[*waiter]struct{}
	watchers map[chan struct{}]struct{}
	failed   error         // why the store has stopped, or nil
	stopped  chan struct{} // closed after the first error and by Close

	hasDrawnProducers atomic.Bool // see skippedAtStart
}

// Open starts the embedded etcd or connects to an external one, and reads all records. ctx limits only this.
func Open(ctx context.Context, cfg Config) (*Meta, error) {
	m, err := prepare(cfg)
	if err != nil {
		return nil, fmt.Errorf("open metadata: %w", err)
	}
	if err := m.open(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("open metadata in %s: %w", cfg.Dir, err), m.Close())
	}
	return m, nil
}

// prepare sets the defaults of a config and creates the directory.
func prepare(cfg Config) (*Meta, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Events == nil {
		cfg.Events = event.Log(cfg.Logger)
	}
	if cfg.QuotaBytes == 0 {
		cfg.QuotaBytes = defaultQuota
		if len(cfg.Endpoints) > 0 {
			cfg.QuotaBytes = externalQuota
		}
	}
	if cfg.Dir == "" {
		return nil, errors.New("no directory given")
	}
	if len(cfg.Endpoints) == 0 {
		quota, err := fittingQuota(cfg.QuotaBytes, addressSpace())
		if err != nil {
			return nil, err
		}
		cfg.QuotaBytes = quota
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, err
	}
	return &Meta{
		cfg:       cfg,
		log:       cfg.Logger,
		refused:   make(chan struct{}, 1),
		turnstile: make(chan struct{}, 1),
		waiters:   make(map[*waiter]struct{}),
		watchers:  make(map[chan struct{}]struct{}),
		stopped:   make(chan struct{}),
	}, nil
}

// reach starts the embedded etcd, or connects to an external one and registers there.
func (m *Meta) reach(ctx context.Context) error {
	if m.cfg.Backing != nil {
		return m.reachBacking(ctx)
	}
	var err error
	if len(m.cfg.Endpoints) > 0 {
		members := newEndpoints()
		if m.client, err = connect(ctx, m.cfg, members); err == nil {
			m.useEndpoints(members)
		}
	} else {
		m.embedded, err = startEmbedded(ctx, m.cfg)
		if err == nil {
			m.client = m.embedded.client
		}
	}
	if err != nil {
		return err
	}
	if _, err := m.askClaimer(ctx, Claimer.Look); err != nil {
		return err
	}
	if m.embedded == nil && m.cfg.Process.Token != "" {
		if m.registration, err = m.register(ctx, Member{Process: m.cfg.Process, Store: m.cfg.Store}); err != nil {
			return err
		}
		_, err = m.readMembers(ctx)
	}
	return err
}

func (m *Meta) open(ctx context.Context) error {
	if err := m.reach(ctx); err != nil {
		return err
	}
	return m.start(ctx)
}

// start checks that this broker may use the store that it has reached, reads all records, and begins to follow them.
func (m *Meta) start(ctx context.Context) error {
	if m.embedded == nil || m.backed != nil {
		if err := m.refuseUnfinished(ctx); err != nil {
			return err
		}
	}
	level, err := m.readLevel(ctx)
	if err == nil && m.registration != nil && level < PreviousLevel {
		err = m.awaitOlderBrokers(ctx)
	}
	if err == nil && m.registration != nil {
		err = m.awaitFirstBroker(ctx)
	}
	if err != nil {
		return err
	}
	if m.cfg.UndoUpgrade {
		return m.undoUpgrade(ctx)
	}
	_, identified, err := m.readCluster(ctx)
	if err != nil {
		return err
	}
	if err := m.identifyAndClaim(ctx); err != nil {
		return err
	}
	m.schema = newSchema(m.sealer)
	img, err := m.loadUpgraded(ctx, identified == 0)
	if err != nil {
		return m.damagedBy(err)
	}
	m.image.Store(img)
	m.measureSpace(ctx)

	running, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	m.tasks.Go(func() { m.follow(running) })
	m.tasks.Go(func() { m.watchSpace(running) })
	if m.registration != nil {
		m.tasks.Go(func() { m.followMembers(running) })
	}
	switch {
	case m.embedded != nil:
		m.tasks.Go(func() { m.watchServer(running) })
	case m.cfg.CompactEvery > 0:
		m.tasks.Go(func() { m.compactExternal(running) })
	}
	return m.forgetSecrets(ctx)
}

// damagedBy adds to the error about an unreadable record that the database of the embedded etcd is damaged.
func (m *Meta) damagedBy(err error) error {
	var syntax *json.SyntaxError
	if m.embedded == nil || !errors.Is(err, errNoRecord) && !errors.As(err, &syntax) {
		return err
	}
	f := filesIn(m.cfg.Dir)
	return f.damaged(f.db, err)
}

// forgetSecrets writes the links without the secrets that could not be decrypted, and deletes such users and sensitive configs. So the
// next start does not need ForgetSecrets.
func (m *Meta) forgetSecrets(ctx context.Context) error {
	if !m.sealer.forget {
		return nil
	}
	m.sealer.forget = false
	changes := m.sealer.forgetConfigs(m.Image())
	for id := range m.sealer.forgot {
		changes = append(changes, PutLink(m.Image().Links[id]))
	}
	for k := range m.sealer.forgotUsers {
		changes = append(changes, DeleteScram(k))
	}
	for part := range slices.Chunk(changes, maxChanges) {
		if err := m.Update(ctx, func(*Image) ([]Change, error) { return part, nil }); err != nil {
			return fmt.Errorf("forget secrets: %w", err)
		}
	}
	return nil
}

// Image returns the newest known image. Its revision never decreases.
func (m *Meta) Image() *Image { return m.image.Load() }

// Failed returns a channel that is closed when the store has stopped. Err then returns the reason.
func (m *Meta) Failed() <-chan struct{} { return m.stopped }

// Err returns why the store has stopped, or nil while it works.
func (m *Meta) Err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failed
}

// Close stops the embedded etcd. Waiting calls return ErrClosed. A second Close does nothing.
func (m *Meta) Close() error {
	m.closing.Do(func() { m.closed = m.close() })
	return m.closed
}

func (m *Meta) close() error {
	if m.cfg.Claimer != nil {
		m.cfg.Claimer.Release()
	}
	m.fail(ErrClosed)
	if m.cancel != nil {
		m.cancel()
	}
	if m.backed != nil {
		m.backed.stop()
	}
	m.tasks.Wait()
	if m.embedded != nil {
		return m.embedded.close()
	}
	if m.registration != nil {
		m.registration.close()
	}
	if m.endpoints != nil {
		m.stopProbes()
	}
	if m.client != nil {
		if err := m.client.Close(); err != nil && !errors.Is(err, context.Canceled) {
			return fmt.Errorf("close metadata client: %w", err)
		}
	}
	return nil
}

// fail stops all waiting calls. Only the first error is kept.
func (m *Meta) fail(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failed != nil {
		return
	}
	m.failed = err
	close(m.stopped)
}

// watchServer detects that the embedded etcd has stopped by itself, for example because of a failed disk.
func (m *Meta) watchServer(ctx context.Context) {
	select {
	case <-ctx.Done():
	case err := <-m.embedded.server.Err():
		m.fail(fmt.Errorf("embedded etcd stopped: %w", err))
	case <-m.embedded.server.Server.StopNotify():
		m.fail(errors.New("embedded etcd stopped by itself; its log says why"))
	}
}
