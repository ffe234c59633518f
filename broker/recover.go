package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/hawserio/hawser/cluster/recovery"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
)

// RecoverConfig has the arguments of `hawser recover`.
type RecoverConfig struct {
	Settings                          map[string]string
	ClusterID                         string
	ForgetSecrets, AcceptLoss, DryRun bool
}

// Recover builds the etcd of a cluster again from its bucket.
func Recover(ctx context.Context, cfg RecoverConfig, stderr io.Writer) (recovery.Report, error) {
	values, log, err := commandSettings(cfg.Settings, stderr)
	if err != nil {
		return recovery.Report{}, err
	}
	run, err := recoveryConfigOf(ctx, values, !cfg.DryRun, log)
	if err != nil {
		return recovery.Report{}, err
	}
	run.Cluster, run.ForgetSecrets, run.AcceptLoss, run.DryRun = cfg.ClusterID, cfg.ForgetSecrets, cfg.AcceptLoss, cfg.DryRun
	report, err := recovery.Run(ctx, run)
	return reviewRestore(report, cfg.Settings), err
}

// commandSettings checks the settings of a broker for a command that is none.
func commandSettings(settings map[string]string, stderr io.Writer) (config.Values, *slog.Logger, error) {
	log := slog.New(slog.NewTextHandler(stderr, nil))
	settings = withoutKafkas(settings, log)
	return config.Broker.Values(settings), log, config.Broker.Check(settings)
}

// recoveryConfigOf connects to the bucket that the settings of a broker name.
func recoveryConfigOf(ctx context.Context, values config.Values, needsEtcd bool, log *slog.Logger) (run recovery.Config, err error) {
	run.Logger = log
	run.FastURL = values.Text(fastBucketConfig)
	if run.Etcd, err = commandEtcd(values, "", run.Logger); err != nil {
		return run, err
	}
	if needsEtcd && len(run.Etcd.Endpoints) == 0 {
		return run, errors.New("name the etcd with --set hawser.metadata.endpoints=HOST:PORT. This command is for a cluster with an external etcd")
	}
	if run.Passphrase, err = optionalPassphrase(values); err != nil {
		return run, err
	}
	run.Store, err = recoveryStore(ctx, values.Text("hawser.store.url"))
	return run, err
}

func recoveryStore(ctx context.Context, url string) (recovery.Store, error) {
	bucket, err := connectStore(ctx, url)
	if err != nil {
		return recovery.Store{}, err
	}
	return recovery.Store{Name: bucket.String(), Dirs: bucket.Dirs,
		Below: func(cluster string) object.Bucket { return object.Retrying(bucket.Below(cluster)) }}, nil
}

func connectStore(ctx context.Context, url string) (*object.Remote, error) {
	if url == "" {
		return nil, errors.New("name the bucket with --store " + object.LocationForms)
	}
	at, err := object.ParseLocation(url)
	if err != nil {
		return nil, err
	}
	return object.Connect(ctx, at)
}

// commandEtcd returns how a command that is no broker reaches the external etcd.
func commandEtcd(values config.Values, dir string, log *slog.Logger) (meta.Config, error) {
	secured, err := metaTLS(values)
	if err != nil {
		return meta.Config{}, fmt.Errorf("connect to etcd: %w", err)
	}
	return meta.Config{
		Endpoints: values.List("hawser.metadata.endpoints"),
		TLS:       secured,
		User:      values.Text("hawser.metadata.username"),
		Password:  values.Text("hawser.metadata.password"),
		Process:   meta.ThisProcess(meta.NoBroker, dir, nil, kafka.NewTopicID().String()),
		Logger:    log,
	}, nil
}
