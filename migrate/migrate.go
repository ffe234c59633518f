// Package migrate moves the data of a stopped broker from its data directory into a bucket and an external etcd, and back. It never
// changes what it copies from. It copies the files first, compares them, and writes the metadata last, so that a broker that is started
// too early finds no cluster. Package broker calls it. It does not depend on settings or on the command line.
package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"syscall"

	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/disk"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

// Cloud is a bucket, and the metadata in an external etcd or in the same bucket.
type Cloud struct {
	Name string // of the bucket and the prefix, for people and to tell migrations apart
	// Below is the part of the bucket that belongs to a cluster.
	Below func(cluster string) object.Bucket
	// First is the key of any object in the bucket, "" if there is none.
	First func(context.Context) (string, error)
	// Etcd has the endpoints, the process that registers, and the copy of the key file. Its Dir is not used.
	Etcd meta.Config
	// Unchanged returns an error if a broker has written since the migration began. It is nil with an external etcd, whose ledger shows that.
	Unchanged func(context.Context) error
}

// metadata names the place of the metadata in messages.
func (c Cloud) metadata() string {
	if c.Etcd.Backing != nil {
		return c.Name
	}
	return "etcd"
}

// Summary is what a migration has copied and compared.
type Summary struct {
	Cluster    string
	Topics     int
	Partitions int
	Files      int
	Bytes      int64
	Batches    int64
	// Damaged are record batches that already were damaged in the source. The copy has them as they are.
	Damaged []string
	// Aside is how many directories that were set aside stay where they are.
	Aside int
}

// Config is for both directions.
type Config struct {
	Dir    string // data directory
	Node   int32  // node ID of the broker
	Cloud  Cloud
	Logger *slog.Logger

	freeBytes func(dir string) int64 // replaces the file system's answer in tests
}

// cacheRoom limits a cache to half of the free space in a directory. The temporary directory is often in memory, and has metadata too.
func (c Config) cacheRoom(dir string) func() int64 {
	free := freeBytes
	if c.freeBytes != nil {
		free = c.freeBytes
	}
	return func() int64 { return free(dir) / 2 }
}

// freeBytes returns the free space in a directory, or 0 if it is unknown.
func freeBytes(dir string) int64 {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0
	}
	return int64(s.Bavail * uint64(s.Bsize))
}

// flushBytes is how large the objects of a migration are. Four are uploaded at a time.
const flushBytes = 16 << 20

// compareBytes is the size of the cache for comparing a bucket that was just filled. It is read once, in the order of the writes.
const compareBytes = 256 << 20

// work makes a directory for files that are needed while the migration runs.
func work() (dir string, remove func(), err error) {
	dir, err = os.MkdirTemp("", "hawser-migrate-")
	if err != nil {
		return "", nil, fmt.Errorf("make a temporary directory: %w", err)
	}
	return dir, func() { _ = os.RemoveAll(dir) }, nil // what is left of it is in the system's directory for that
}

// ToBucket copies the data directory of a stopped broker into an empty bucket and an empty etcd.
func ToBucket(ctx context.Context, cfg Config) (sum Summary, err error) {
	from, err := disk.OpenReader(filepath.Join(cfg.Dir, "data"))
	if err != nil {
		return sum, explainSource(cfg.Dir, err)
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	dir, remove, err := work()
	if err != nil {
		return sum, err
	}
	defer remove()
	records, err := openCopy(ctx, filepath.Join(cfg.Dir, "meta"), filepath.Join(dir, "source"), cfg.Logger)
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, records.Close()) }()
	image, err := records.Image(ctx)
	if err != nil {
		return sum, fmt.Errorf("read the metadata of %s: %w", cfg.Dir, err)
	}
	sum.Cluster, sum.Topics = image.Cluster.ID, len(image.Topics)

	etcd := cfg.Cloud.Etcd
	etcd.Dir = filepath.Join(dir, "target")
	to, err := meta.OpenTransfer(ctx, etcd)
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	if err := beginInCloud(ctx, cfg.Cloud, sum.Cluster, to); err != nil {
		return sum, err
	}
	m := &mover{from: from, sum: &sum, log: cfg.Logger, journal: strconv.Itoa(int(cfg.Node))}
	if err := m.fill(ctx, cfg.Cloud.Below(sum.Cluster), to, filepath.Join(dir, "cache"), cfg.cacheRoom(dir)); err != nil {
		return sum, err
	}
	sum.Aside = countAside(cfg.Dir)
	return sum, records.CopyTo(ctx, to)
}

// openCopy opens a copy of an embedded etcd's files.
func openCopy(ctx context.Context, from, to string, log *slog.Logger) (*meta.Transfer, error) {
	if err := meta.CopyEmbedded(from, to); err != nil {
		return nil, err
	}
	t, err := meta.OpenTransfer(ctx, meta.Config{Dir: to, Logger: log, UnsafeNoFsync: true})
	if err != nil {
		return nil, fmt.Errorf("read a copy of %s: %w", from, err)
	}
	return t, nil
}

func explainSource(dir string, err error) error {
	if errors.Is(err, disk.ErrInUse) {
		return fmt.Errorf("a broker is running on %s. Stop it, and run the command again", dir)
	}
	return err
}

// beginInCloud refuses a bucket or an etcd that holds anything but an unfinished migration of the same cluster.
func beginInCloud(ctx context.Context, cloud Cloud, cluster string, to *meta.Transfer) error {
	other, err := to.Cluster(ctx)
	if err != nil {
		return err
	}
	if other == cluster {
		return fmt.Errorf("%s "+phrase.AlreadyMigrated+" (%s): the migration has finished, or a broker uses it. Start the broker with "+
			"--store %s", cloud.metadata(), cluster, cloud.Name)
	}
	if other != "" {
		return fmt.Errorf("%s is not empty: it has the metadata of cluster %s. Use an empty one", cloud.metadata(), other)
	}
	key, err := cloud.First(ctx)
	if err != nil {
		return err
	}
	begun, err := to.Begun(ctx)
	if err != nil {
		return err
	}
	want := meta.Migration{Cluster: cluster, Store: cloud.Name}
	switch {
	case key == "":
		return to.Begin(ctx, want)
	case begun == nil:
		return fmt.Errorf("%s is not empty: it has the object %s. Use an empty bucket or another prefix", cloud.Name, key)
	case *begun != want:
		return fmt.Errorf("%s is not empty, and there is an unfinished migration of cluster %s to %s. Continue that one, or use an empty prefix",
			cloud.Name, begun.Cluster, begun.Store)
	}
	return nil
}

// fill copies the files into the bucket, and compares them with what the bucket returns.
func (m *mover) fill(ctx context.Context, bucket object.Bucket, to *meta.Transfer, cache string, room func() int64) error {
	st, err := object.Open(ctx, object.Config{Stream: m.journal, Life: layout.Life(to.Epoch()), Bytes: flushBytes, CacheDir: cache, CacheMax: flushBytes,
		Logger: m.log}, bucket, to.Ledger())
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { st.Abort(context.Cause(ctx)) })() // writes wait as long as uploads fail
	err = m.copy(ctx, st)
	if err = errors.Join(err, st.Close()); err != nil {
		return err
	}
	journals, err := to.Ledger().References(ctx)
	if err != nil {
		return err
	}
	// The cache has what was sent, not what the bucket has stored.
	if err := os.RemoveAll(cache); err != nil {
		return fmt.Errorf("empty the cache: %w", err)
	}
	copied, err := object.OpenReader(ctx, object.Config{Stream: m.journal, CacheDir: cache, CacheMax: compareBytes, CacheRoom: room, Logger: m.log},
		bucket, journals.Streams[m.journal])
	if err != nil {
		return err
	}
	return errors.Join(m.compare(ctx, copied), copied.Close())
}

// ToDisk copies the data of a stopped broker from its bucket and its etcd into an empty data directory.
func ToDisk(ctx context.Context, cfg Config) (Summary, error) {
	sum, err := toDisk(ctx, cfg)
	if err == nil && cfg.Cloud.Unchanged != nil {
		err = cfg.Cloud.Unchanged(ctx)
	}
	if err == nil {
		err = endOnDisk(cfg.Dir)
	}
	return sum, err
}

func toDisk(ctx context.Context, cfg Config) (sum Summary, err error) {
	dir, remove, err := work()
	if err != nil {
		return sum, err
	}
	defer remove()
	etcd := cfg.Cloud.Etcd
	etcd.Dir = filepath.Join(dir, "source")
	records, err := meta.OpenTransfer(ctx, etcd)
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, records.Close()) }()
	begun, err := records.Begun(ctx)
	if err != nil {
		return sum, err
	}
	if begun != nil {
		return sum, errors.New("there is an unfinished migration into the bucket. Complete it first")
	}
	image, err := records.Image(ctx)
	if err != nil {
		return sum, fmt.Errorf("read the metadata in %s: %w", cfg.Cloud.metadata(), err)
	}
	sum.Cluster, sum.Topics = image.Cluster.ID, len(image.Topics)
	journals, err := records.Ledger().References(ctx)
	if err != nil {
		return sum, err
	}
	if noted, err := records.Ledger().HasNotes(ctx); noted || err != nil {
		return sum, cmp.Or(err, errors.New("a broker was killed, and etcd has records of it that the bucket lacks. Start the broker, stop it "+
			"normally, and run the command again"))
	}
	from, err := openJournal(ctx, cfg, journals, sum.Cluster, filepath.Join(dir, "cache"))
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	if err := beginOnDisk(cfg.Dir, meta.Migration{Cluster: sum.Cluster, Store: cfg.Cloud.Name}); err != nil {
		return sum, err
	}
	m := &mover{from: from, sum: &sum, log: cfg.Logger}
	if err := m.fillDisk(ctx, filepath.Join(cfg.Dir, "data")); err != nil {
		return sum, err
	}
	to, err := meta.OpenTransfer(ctx, meta.Config{Dir: filepath.Join(cfg.Dir, "meta"), Logger: cfg.Logger})
	if err != nil {
		return sum, err
	}
	if err := errors.Join(records.CopyTo(ctx, to), to.Close()); err != nil {
		return sum, err
	}
	return sum, sameJournals(ctx, records, journals)
}

// sameJournals returns an error if a broker has written since the ledger was read. The registration of the migration only prevents a broker
// from starting. One that was cut off from etcd when the migration began registers again and continues.
func sameJournals(ctx context.Context, records *meta.Transfer, before layout.References) error {
	now, err := records.Ledger().References(ctx)
	if err == nil && !reflect.DeepEqual(now.Streams, before.Streams) {
		return errors.New("a broker has changed the bucket during the copy. Stop all brokers, and run the command again")
	}
	return err
}

// openJournal opens the files of the only broker that has any.
func openJournal(ctx context.Context, cfg Config, journals layout.References, cluster, cache string) (*object.Reader, error) {
	var found *object.Reader
	var owner string
	for _, name := range journals.Names() {
		// An object has parts of many partitions. A small cache would download it again for each of them.
		reading := object.Config{Stream: name, CacheDir: filepath.Join(cache, name), CacheRoom: cfg.cacheRoom(cache), Logger: cfg.Logger}
		from, err := object.OpenReader(ctx, reading, cfg.Cloud.Below(cluster), journals.Streams[name])
		if err != nil {
			return nil, err
		}
		ids, err := from.Partitions()
		switch {
		case err != nil || len(ids) == 0 && len(journals.Streams) > 1:
			err = errors.Join(err, from.Close())
		case found != nil:
			err = errors.Join(fmt.Errorf("the brokers %s and %s both have partitions in the bucket. Move all partitions to one broker first", owner, name),
				from.Close(), found.Close())
		default:
			found, owner = from, name
		}
		if err != nil {
			return nil, err
		}
	}
	if found == nil {
		return nil, fmt.Errorf("no broker of cluster %s keeps records in a bucket", cluster)
	}
	return found, nil
}

func (m *mover) fillDisk(ctx context.Context, root string) error {
	st, err := disk.Open(root)
	if err != nil {
		return err
	}
	if err := errors.Join(m.copy(ctx, st), st.Close()); err != nil {
		return err
	}
	copied, err := disk.OpenReader(root)
	if err != nil {
		return err
	}
	return errors.Join(m.compare(ctx, copied), copied.Close())
}
