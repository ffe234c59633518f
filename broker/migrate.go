package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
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
	url := values.Text("hawser.store.url")
	if url == "" {
		return migrate.Cloud{}, errors.New("name the bucket with --store s3://BUCKET/PREFIX?endpoint=…")
	}
	at, err := object.ParseLocation(url)
	if err != nil {
		return migrate.Cloud{}, err
	}
	bucket, err := object.Connect(ctx, at)
	if err != nil {
		return migrate.Cloud{}, err
	}
	only, err := readBucketMetadata(ctx, bucket, values, log)
	if err != nil {
		return migrate.Cloud{}, err
	}
	secured, err := metaTLS(values)
	if err != nil {
		return migrate.Cloud{}, fmt.Errorf("connect to etcd: %w", err)
	}
	return migrate.Cloud{
		Name:  strings.TrimSuffix(at.String(), "/"),
		Below: func(cluster string) object.Bucket { return bucket.Below(cluster) },
		First: func(ctx context.Context) (string, error) { return bucket.FirstOutside(ctx, metalog.Dir) },
		Etcd: only.configure(meta.Config{
			Endpoints: values.List("hawser.metadata.endpoints"),
			TLS:       secured,
			User:      values.Text("hawser.metadata.username"),
			Password:  values.Text("hawser.metadata.password"),
			KeyCopy:   keyCopy{bucket},
			Process:   meta.ThisProcess(meta.NoBroker, dir, nil, kafka.NewTopicID().String()),
			Logger:    log,
		}),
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
