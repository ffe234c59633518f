package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// copiesAtOnce is how many objects are in memory at a time.
	copiesAtOnce  = 6
	deletesAtOnce = 16
	// roundsMost limits how often a backup begins again with a later state.
	roundsMost = 20
	// nameLayout makes the name of a backup from its time, so that names sort by age.
	nameLayout = "20060102T150405.000Z"
)

// withEtcd calls do with the etcd of a config, without registering there.
func withEtcd(ctx context.Context, cfg meta.Config, do func(*meta.Transfer) error) (err error) {
	cfg.Process = meta.Process{}
	if cfg.Dir, err = os.MkdirTemp("", "hawser-backup-"); err != nil {
		return fmt.Errorf("make a temporary directory: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(cfg.Dir)) }()
	etcd, err := meta.OpenTransfer(ctx, cfg)
	if err != nil {
		return err
	}
	return errors.Join(do(etcd), etcd.Close())
}

// Create backs a cluster up into another store while it runs. It only reads the cluster, and copies only objects that no earlier backup
// has. Afterwards, it deletes all but the newest backups, unless keep is 0.
func Create(ctx context.Context, cfg Config, to Store, keep int) (made Summary, err error) {
	if cfg.DataDir != "" {
		return createFromDisk(ctx, cfg, to, keep)
	}
	err = withEtcd(ctx, cfg.Etcd, func(etcd *meta.Transfer) error {
		cluster, err := etcd.Cluster(ctx)
		if err != nil || cluster == "" {
			return errors.Join(errors.New("cannot read a cluster from this etcd. Check hawser.metadata.endpoints"), err)
		}
		records, err := etcd.Records(ctx)
		if err = cmp.Or(err, checkPruning(records, keep)); err != nil {
			return err
		}
		made, err = addBackup(ctx, to, cluster, keep, func(r repository) (Summary, error) { return r.create(ctx, cfg, etcd) })
		return err
	})
	return made, err
}

// checkPruning keeps the copy of a drill, which has the ID of the original, from deleting the original's backups.
func checkPruning(records map[string][]byte, keep int) error {
	restore, err := meta.RestoreIn(records)
	if keep > 0 && restore.Unconfirmed() {
		return errors.New("cannot delete older backups: " + meta.RestoreWaits + ", or leave out --keep")
	}
	return err
}

// addBackup calls create while no other command changes the backups, and then deletes the old ones.
func addBackup(ctx context.Context, to Store, cluster string, keep int, create func(repository) (Summary, error)) (made Summary, err error) {
	r := repository{to.Below(repositoryPrefix + cluster), cluster}
	err = r.exclusively(ctx, func() (err error) {
		if made, err = create(r); err != nil || keep == 0 {
			return err
		}
		return r.prune(ctx, made.Name, keep)
	})
	return made, err
}

// prune deletes the older backups of the cluster that has just made one. A restored cluster has the ID of its original, which may still run, as
// in a drill. So only the backups with the same incarnation count.
func (r repository) prune(ctx context.Context, made string, keep int) error {
	var names []string
	incarnations := map[string]string{}
	err := r.each(ctx, nil, func(name string, b *archive.Backup) {
		if contents, _ := meta.ContentsOf(b.Hidden()); contents.Incarnation != "" { // a backup of unknown origin stays
			names, incarnations[name] = append(names, name), contents.Incarnation
		}
	})
	if err != nil {
		return fmt.Errorf("find the older backups of this cluster: %w", err)
	}
	own := slices.DeleteFunc(names, func(name string) bool { return incarnations[name] != incarnations[made] })
	old := slices.DeleteFunc(own[:max(len(own)-keep, 0)], func(name string) bool { return name == made }) // the clock may have gone back
	return r.remove(ctx, old...)
}

// finish writes a backup whose objects were copied.
func (r repository) finish(ctx context.Context, b *archive.Backup) (Summary, error) {
	absent, err := absentIn(ctx, r, b.Objects)
	if err != nil || len(absent) > 0 {
		return Summary{}, cmp.Or(err, fmt.Errorf("%d objects of the backup were deleted meanwhile. Run the command again", len(absent)))
	}
	name := b.Taken.Format(nameLayout)
	return r.summary(name, b), b.Write(ctx, r, backupsDir+name)
}

// create copies a state of the cluster. If brokers delete some of its objects meanwhile, it goes on with a later state. Each round has
// less to copy, and an object stays for 10 minutes after its last use.
func (r repository) create(ctx context.Context, cfg Config, etcd *meta.Transfer) (Summary, error) {
	source := cfg.Store.Below(r.cluster)
	keys := &archive.KeyCopy{Below: cfg.Store.Below, Passphrase: cfg.Passphrase}
	key, err := keys.Load(r.cluster)
	if err != nil {
		return Summary{}, err
	}
	lock, err := keys.Lock(r.cluster)
	if err = errors.Join(err, object.CheckLedger(ctx, source, etcd.Ledger())); err != nil {
		return Summary{}, err
	}
	var before error
	for range roundsMost {
		b := archive.Backup{Taken: time.Now().UTC()}
		records, refs, err := etcd.Snapshot(ctx, key)
		if err == nil {
			err = b.SetRecords(records, key, lock)
		}
		if err != nil {
			return Summary{}, err
		}
		if err = r.copyState(ctx, cfg, source, refs, &b); err == nil {
			return r.finish(ctx, &b)
		}
		if ctx.Err() != nil || before != nil && before.Error() == err.Error() {
			return Summary{}, fmt.Errorf("%w. If an object is damaged, 'hawser scrub' repairs it or names its records", err)
		}
		before = err
		cfg.Logger.Info("continuing with a later state of the cluster", "because", err)
	}
	return Summary{}, fmt.Errorf("the cluster changes faster than it is copied: %w", before)
}

// copyState copies what the journals need, and adds it to the backup.
func (r repository) copyState(ctx context.Context, cfg Config, source object.Bucket, refs layout.References, b *archive.Backup) error {
	b.Objects, b.Journals = map[string]int64{}, layout.References{Position: refs.Position, Streams: map[string]layout.Committed{}}
	fast := object.FastBuckets{Cluster: r.cluster, URL: cfg.FastURL}
	for stream, at := range refs.Streams { // first, because the objects of notes are deleted soon
		var err error
		if at.Notes, err = fast.ReadNotes(ctx, source, at.Notes, at.Last()); err != nil {
			return err
		}
		refs.Streams[stream] = at
	}
	for _, stream := range refs.Names() {
		journal, err := object.Rebuild(ctx, source, stream, refs.Streams[stream], true)
		if err = errors.Join(err, journal.Why); err == nil {
			err = journal.AddNotes(ctx, r, refs.Streams[stream])
		}
		if err != nil {
			return err
		}
		if b.Journals.Streams[stream], err = journal.Commit(ctx, r); err != nil {
			return err
		}
		for key, size := range journal.Tree.Used() {
			b.Objects[key] = size
		}
	}
	return copyObjects(ctx, cfg, source, r, b.Objects)
}

// sizesIn returns the sizes of all objects by their keys.
func sizesIn(ctx context.Context, bucket object.Bucket) (map[string]int64, error) {
	found, err := bucket.List(ctx, "", "")
	there := make(map[string]int64, len(found))
	for _, o := range found {
		there[o.Key] = o.Size
	}
	return there, err
}

// absentIn lists the objects that a bucket lacks, or has with another size.
func absentIn(ctx context.Context, bucket object.Bucket, sizes map[string]int64) (absent []object.Info, err error) {
	there, err := sizesIn(ctx, bucket)
	for key, size := range sizes {
		if there[key] != size {
			absent = append(absent, object.Info{Key: key, Size: size})
		}
	}
	return absent, err
}

// copyObjects copies those that are not there yet. A damaged one does not stop the others. The error is the same for the same damage.
func copyObjects(ctx context.Context, cfg Config, from, to object.Bucket, sizes map[string]int64) error {
	absent, err := absentIn(ctx, to, sizes)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	var lost error
	copied, reported := 0, time.Now()
	err = parallel.UntilError(ctx, copiesAtOnce, absent, func(ctx context.Context, _ int, o object.Info) error {
		err := object.Copy(ctx, from, to, o.Key, o.Size)
		mu.Lock()
		defer mu.Unlock()
		copied++
		if time.Since(reported) > 10*time.Second {
			reported = time.Now()
			cfg.Logger.Info("copying objects", "done", copied, "of", len(absent))
		}
		if !errors.Is(err, store.ErrLost) {
			return err
		}
		if lost == nil || err.Error() < lost.Error() {
			lost = err
		}
		return nil
	})
	return errors.Join(err, lost)
}
