package migrate

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

// Backup is a backup that is restored to a disk.
type Backup struct {
	Name, Cluster string
	Bucket        object.Bucket
	Journals      layout.References
	Etcd          meta.Config // for the new embedded etcd. Its Dir is not used
	DryRun        bool
}

// FromBackup copies the files of a backup into an empty data directory, and then lets write fill its metadata. It can be repeated.
func FromBackup(ctx context.Context, cfg Config, b Backup, write func(*meta.Transfer) error) (err error) {
	dir, remove, err := work()
	if err != nil {
		return err
	}
	defer remove()
	cfg.Cloud.Below = func(string) object.Bucket { return b.Bucket }
	from, err := openJournal(ctx, cfg, b.Journals, b.Cluster, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	marker := meta.Migration{Cluster: b.Cluster, Store: b.Name, Recovery: true}
	if _, err := checkFree(cfg.Dir, marker); err != nil || b.DryRun {
		return err
	}
	if err := beginOnDisk(cfg.Dir, marker); err != nil {
		return err
	}
	if err := (&mover{from: from, sum: new(Summary), log: cfg.Logger}).fillDisk(ctx, filepath.Join(cfg.Dir, "data")); err != nil {
		return err
	}
	b.Etcd.Dir, b.Etcd.Logger = filepath.Join(cfg.Dir, "meta"), cfg.Logger
	to, err := meta.OpenTransfer(ctx, b.Etcd)
	if err != nil {
		return err
	}
	if err := errors.Join(write(to), to.Close()); err != nil {
		return err
	}
	return endOnDisk(cfg.Dir)
}
