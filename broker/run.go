package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/cluster/claim"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/metalog"
)

// Run starts a broker, prints a line to stderr when it is ready, and shuts it down when ctx ends.
func Run(ctx context.Context, cfg Config, stderr io.Writer) error {
	if cfg.Logger == nil {
		cfg.LogLevel = new(slog.LevelVar)
		cfg.Logger = newLogger(stderr, cfg.LogLevel)
	}
	settings := withoutKafkas(cfg.Settings, cfg.Logger)
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if key, _ := config.Broker.Key(name); key.Idle {
			cfg.Logger.Warn("a config has no effect in hawser", "config", name, "why", key.Doc)
		}
	}
	if err := config.Broker.Check(settings); err != nil {
		return err
	}
	cfg.Settings = settings
	b, err := startWhenReachable(ctx, cfg)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		cfg.Logger.Info("received a stop signal during the start", "interrupted", err)
		return nil
	}
	if errors.Is(err, meta.ErrUpgradeUndone) {
		fmt.Fprintln(stderr, "The metadata is as it was before the upgrade. Start the old version now.")
		return nil
	}
	if err != nil {
		return err
	}
	http := cmp.Or(b.HTTPAddress(), "none")
	fmt.Fprintf(stderr, "hawser ready kafka=%s http=%s cluster=%s node=%d version=%s advertised=%s\n", b.KafkaAddress(), http,
		b.ClusterID(), cfg.NodeID, cfg.Version, b.kafka.Advertised(b.first))
	if url := b.ConsoleURL(); url != "" && cfg.ShowsToken {
		fmt.Fprintln(stderr, "The console, with the token that gives full access:", url)
	}
	for {
		var failed error
		reason := "received a stop signal"
		select {
		case <-ctx.Done():
		case failed = <-b.Failed():
			reason = fmt.Sprint(failed)
		}
		b.events.Emit(event.BrokerStopping{Reason: reason})
		closed := b.Close(context.WithoutCancel(ctx))
		if errors.Is(failed, metalog.ErrTakenOver) || isOutdated(failed) {
			return failed // every partition repeats it in closed
		}
		if !isReplaced(cmp.Or(failed, closed)) {
			return errors.Join(failed, closed)
		}
		if ctx.Err() == nil {
			if b, err = b.startAgain(ctx, failed); err == nil {
				continue
			}
		}
		if ctx.Err() != nil {
			return nil //nolint:nilerr // other brokers have the partitions, which is all that a shutdown would achieve
		}
		if isOutdated(err) {
			return err
		}
		return errors.Join(failed, err)
	}
}

// isReplaced reports whether other brokers have taken over the partitions, so that this broker must start again.
func isReplaced(err error) bool {
	return errors.Is(err, meta.ErrLifeEnded) || errors.Is(err, store.ErrSuperseded)
}

const (
	// startAgainFor is how long a replaced broker tries to start again. startAgainWait is the pause between two attempts.
	startAgainFor  = 10 * time.Minute
	startAgainWait = time.Second
	// takeOverWait lets the others take over from a broker that cannot write. They do so only while it is not registered.
	takeOverWait = 15 * time.Second
)

// startWhenReachable is Start, but waits for a bucket or an etcd that does not answer.
func startWhenReachable(ctx context.Context, cfg Config) (*Broker, error) {
	values := config.Broker.Values(cfg.Settings)
	until := time.Now().Add(values.Millis("hawser.start.retry.ms"))
	remote := len(values.List("hawser.metadata.endpoints")) > 0 || values.Text("hawser.store.url") != ""
	early := &earlyBootstrap{cfg: cfg}
	defer early.stop()
	for {
		b, err := early.start(ctx)
		away := errors.Is(err, store.ErrAway) || remote && meta.Unanswered(err) // any step of the start can meet the outage
		if !away || time.Now().After(until) {
			return b, err
		}
		cfg.Logger.Error("the broker cannot start yet. hawser tries again", "error", err)
		if !backoff.Sleep(ctx, startAgainWait) {
			return nil, errors.Join(ctx.Err(), err)
		}
	}
}

// startAgain starts the broker again with the same addresses. It repeats this while etcd or the bucket cannot be reached.
func (b *Broker) startAgain(ctx context.Context, why error) (*Broker, error) {
	if errors.Is(why, claim.ErrCannotWrite) && !backoff.Sleep(ctx, takeOverWait) {
		return nil, ctx.Err()
	}
	cfg := b.cfg
	cfg.Kafka = b.KafkaAddress()
	if cfg.Settings["listeners"] != "" {
		cfg.Settings = maps.Clone(cfg.Settings)
		cfg.Settings["listeners"] = b.boundListeners()
	}
	if http := b.HTTPAddress(); http != "" {
		cfg.HTTP = http
	}
	cfg.FromCopy, cfg.StartEmpty, cfg.ForgetSecrets = false, false, false
	ctx, cancel := context.WithTimeout(ctx, startAgainFor)
	defer cancel()
	early := &earlyBootstrap{cfg: cfg}
	defer early.stop()
	for {
		next, err := early.start(ctx)
		if err == nil {
			return next, nil
		}
		if isOutdated(err) || errors.Is(err, meta.ErrTooOld) {
			return nil, fmt.Errorf("start again: %w", err)
		}
		b.log.Error("the broker cannot start again yet", "error", err)
		if !backoff.Sleep(ctx, startAgainWait) {
			return nil, fmt.Errorf("start again: %w", err)
		}
	}
}

// withoutKafkas removes the configs that only Apache Kafka uses and logs their names, so that its server.properties file can be
// used.
func withoutKafkas(settings map[string]string, log *slog.Logger) map[string]string {
	settings = maps.Clone(settings)
	for _, note := range config.DropKafkaDefaults(settings) {
		log.Warn("ignored a default of Apache Kafka that hawser does not support", "why", note)
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if config.KafkaOnly(name) {
			log.Warn("ignored an Apache Kafka config that has no meaning in hawser", "config", name)
			delete(settings, name)
		}
	}
	return settings
}
