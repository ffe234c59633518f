package meta

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

const (
	etcdTickMs     = 25
	etcdElectionMs = 250
	maxTxnOps      = 128 // the default of an external etcd, used for both
	startTimeout   = time.Minute
)

// embedded is an etcd with one member in this process. It opens no ports.
type embedded struct {
	server *embed.Etcd
	client *clientv3.Client
	lock   *os.File
}

func startEmbedded(ctx context.Context, cfg Config) (*embedded, error) {
	lock, err := lockDir(cfg.Dir)
	if err != nil {
		return nil, err
	}
	e := &embedded{lock: lock}
	if err := e.start(ctx, cfg); err != nil {
		return nil, errors.Join(err, e.close())
	}
	return e, nil
}

func (e *embedded) start(ctx context.Context, cfg Config) error {
	if err := inspect(cfg.Dir); err != nil {
		return err
	}
	var err error
	if e.server, err = startEtcd(cfg); err != nil {
		return fmt.Errorf("start embedded etcd: %w", err)
	}
	timer := time.NewTimer(startTimeout)
	defer timer.Stop()
	select {
	case <-e.server.Server.ReadyNotify():
	case <-e.server.Server.StopNotify():
		return errors.New("start embedded etcd: it stopped. See its log messages for the reason")
	case err := <-e.server.Err():
		return fmt.Errorf("start embedded etcd: %w", err)
	case <-timer.C:
		return fmt.Errorf("start embedded etcd: not ready after %v", startTimeout)
	case <-ctx.Done():
		return fmt.Errorf("start embedded etcd: %w", ctx.Err())
	}
	e.client = v3client.New(e.server.Server)
	return nil
}

// startEtcd is embed.StartEtcd, but returns panics and fatal errors as errors. They show damage that inspect did not find.
func startEtcd(cfg Config) (server *embed.Etcd, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			f := filesIn(cfg.Dir)
			server, err = nil, f.damaged(filepath.Dir(f.snap), fmt.Errorf("etcd does not start with its files: %v", p))
		}
	}()
	var running atomic.Bool
	hook := fatal{&running, cfg.Logger, zapcore.WriteThenFatal.OnWrite}
	server, err = embed.StartEtcd(etcdConfig(cfg, zap.WithFatalHook(hook)))
	running.Store(true)
	return server, err
}

// fatal handles a fatal error of etcd. During the start, it panics, and startEtcd recovers from that. Later, the process ends as
// usual.
type fatal struct {
	running *atomic.Bool
	log     *slog.Logger
	end     func(*zapcore.CheckedEntry, []zapcore.Field)
}

// OnWrite is called after the error was logged.
func (f fatal) OnWrite(e *zapcore.CheckedEntry, fields []zapcore.Field) {
	if f.running.Load() {
		f.log.Error("cannot read or write the metadata, and it is unknown which of the last writes are on disk. "+
			"The broker stops. Repair the disk and restart the broker. It continues with all complete writes",
			append([]any{"why", e.Message}, slogArgs(fields)...)...)
		f.end(e, fields)
	}
	panic(fmt.Sprint(append([]any{e.Message}, slogArgs(fields)...)...))
}

// etcd reserves 64 MB for each file of its log, two files at a time, and keeps five. That is too much for a small volume.
func init() { wal.SegmentSizeBytes = 16 << 20 } //nolint:gochecknoinits // every etcd of the process reads it without a lock

func etcdConfig(cfg Config, opts ...zap.Option) *embed.Config {
	c := embed.NewConfig()
	c.Name = "hawser"
	c.Dir = filepath.Join(cfg.Dir, "etcd")
	// There are no listeners. The advertised URLs remain, because etcd requires them to match the initial cluster.
	c.ListenClientUrls = nil
	c.ListenPeerUrls = nil
	c.InitialCluster = c.InitialClusterFromName(c.Name)
	c.TickMs = etcdTickMs
	c.ElectionMs = etcdElectionMs
	c.QuotaBackendBytes = cfg.QuotaBytes
	c.MaxTxnOps = maxTxnOps
	c.MaxRequestBytes = recordBytes + txnBytes
	c.SnapshotCatchUpEntries = 1 // by default, 5,000 writes stay in memory for other members, and each can have megabytes
	c.AutoCompactionMode = embed.CompactorModePeriodic
	c.AutoCompactionRetention = "5m"
	c.UnsafeNoFsync = cfg.UnsafeNoFsync
	c.LogLevel = "warn"
	c.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.New(&zapToSlog{log: cfg.Logger.With("part", "etcd")}, opts...))
	return c
}

// lockDir prevents a second process from using the directory. etcd itself would wait forever.
func lockDir(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, fmt.Errorf("directory %s is in use by another process: %w", dir, err)
	}
	return f, nil
}

// close stops the server. The client has no connection of its own.
func (e *embedded) close() error {
	var err error
	if e.client != nil {
		err = e.client.Close()
		if errors.Is(err, context.Canceled) {
			err = nil
		}
	}
	if e.server != nil {
		e.server.Close()
	}
	_ = syscall.Flock(int(e.lock.Fd()), syscall.LOCK_UN) // a child process that is just starting would keep the lock
	return errors.Join(err, e.lock.Close())
}

// needless are warnings that do not apply to an etcd inside this process, which has no ports and no logins.
var needless = []string{
	"Running http and grpc server on single port. This is not recommended for production.",
	"simple token is not cryptographically signed",
	"Failed to detect schema version", // a new database has none yet
}

// zapToSlog writes etcd's log lines to the broker log. Info lines of etcd become Debug, because they rarely help operators.
type zapToSlog struct{ log *slog.Logger }

func slogLevel(l zapcore.Level) slog.Level {
	switch {
	case l <= zapcore.InfoLevel:
		return slog.LevelDebug
	case l == zapcore.WarnLevel:
		return slog.LevelInfo
	}
	return slog.LevelError
}

// Enabled drops etcd's debug lines, because they contain stored data.
func (z *zapToSlog) Enabled(l zapcore.Level) bool {
	return l >= zapcore.InfoLevel && z.log.Enabled(context.Background(), slogLevel(l))
}

func (z *zapToSlog) With(fields []zapcore.Field) zapcore.Core {
	return &zapToSlog{log: z.log.With(slogArgs(fields)...)}
}

func (z *zapToSlog) Check(e zapcore.Entry, ce *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if z.Enabled(e.Level) {
		return ce.AddCore(e, z)
	}
	return ce
}

func (z *zapToSlog) Write(e zapcore.Entry, fields []zapcore.Field) error {
	level := slogLevel(e.Level)
	if e.Message == harmlessError || e.Message == failedRequest || slices.Contains(needless, e.Message) {
		level = slog.LevelDebug
	}
	z.log.Log(context.Background(), level, e.Message, slogArgs(fields)...)
	return nil
}

// harmlessError is logged by every new etcd that is asked for its version before its first snapshot. It tries again automatically.
const harmlessError = "failed to update storage version"

// failedRequest is logged by the client for each one, also for probes. The caller reports those that matter.
const failedRequest = "retrying of unary invoker failed"

func (z *zapToSlog) Sync() error { return nil }

func slogArgs(fields []zapcore.Field) []any {
	enc := zapcore.NewMapObjectEncoder()
	args := make([]any, 0, 2*len(fields))
	for _, f := range fields {
		f.AddTo(enc)
		if v, ok := enc.Fields[f.Key]; ok {
			args = append(args, f.Key, v)
		}
	}
	return args
}
