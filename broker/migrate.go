package broker

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/migrate"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/metalog"
)

// MigrateConfig has the arguments of `hawser migrate`.
type MigrateConfig struct {
	Dir      string
	NodeID   int32
	ToDisk   bool // from the bucket to Dir instead of the other direction
	Settings map[string]string
	Logger   *slog.Logger
}

// Migrate moves the data of a stopped broker between its data directory and a bucket.
func Migrate(ctx context.Context, cfg MigrateConfig, stderr io.Writer) (migrate.Summary, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: slog.LevelInfo}))
	}
	settings := withoutKafkas(cfg.Settings, cfg.Logger)
	if err := config.Broker.Check(settings); err != nil {
		return migrate.Summary{}, err
	}
	values := config.Broker.Values(settings)
	cloud, err := connectCloud(ctx, cfg.Dir, values, cfg.Logger)
	if err != nil {
		return migrate.Summary{}, err
	}
	if only, is := cloud.Etcd.Backing.(*bucketMetadata); is {
		if cfg.ToDisk && only.Owner().Life == 0 {
			return migrate.Summary{}, fmt.Errorf("%s is empty. Correct --store", cloud.Name)
		}
		cfg.NodeID, cloud.Unchanged = onlyJournal, only.unchanged
	}
	move := migrate.ToBucket
	if cfg.ToDisk {
		move = migrate.ToDisk
	}
	return move(ctx, migrate.Config{Dir: cfg.Dir, Node: cfg.NodeID, Cloud: cloud, Logger: cfg.Logger})
}

// connectCloud checks the bucket, and prepares the connection to etcd.
func connectCloud(ctx context.Context, dir string, values config.Values, log *slog.Logger) (migrate.Cloud, error) {
	bucket, err := connectStore(ctx, values.Text("hawser.store.url"))
	if err != nil {
		return migrate.Cloud{}, err
	}
	only, err := readBucketMetadata(ctx, bucket, values, log)
	if err != nil {
		return migrate.Cloud{}, err
	}
	etcd, err := commandEtcd(values, dir, log)
	if err != nil {
		return migrate.Cloud{}, err
	}
	if etcd.KeyCopy, err = newKeyCopy(bucket, values, false); err != nil {
		return migrate.Cloud{}, err
	}
	return migrate.Cloud{
		Name:  strings.TrimSuffix(bucket.String(), "/"),
		Below: func(cluster string) object.Bucket { return bucket.Below(cluster) },
		First: func(ctx context.Context) (string, error) { return bucket.FirstOutside(ctx, metalog.Dir) },
		Etcd:  only.configure(etcd),
	}, nil
}

// unchanged returns an error if a broker has written to the bucket since the metadata was read.
func (m *bucketMetadata) unchanged(ctx context.Context) error {
	now, err := metalog.Open(ctx, metalog.Config{}, m.bucket)
	if err == nil && now.End() != m.End() {
		return fmt.Errorf("%s has changed the bucket during the copy. Stop it, and run the command again", now.Owner().Name)
	}
	return err
}
