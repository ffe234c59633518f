package migrate_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/migrate"
	"github.com/hawserio/hawser/store/disk"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/storetest"
)

// world is the data directory of a stopped broker, a bucket and an etcd.
type world struct {
	cfg   migrate.Config
	cloud *storetest.Cloud
	etcd  *metatest.Etcd
	id    kafka.PartitionID
}

const firstSegment, secondSegment = "00000000000000000000.log", "00000000000000000010.log"

func segment(t *testing.T, base kafka.Offset) []byte {
	t.Helper()
	b, err := batch.Build(batch.Spec{BaseOffset: base, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, []batch.Record{{Value: make([]byte, 100_000)}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func newWorld(t *testing.T, change func(log []byte)) *world {
	t.Helper()
	w := &world{cloud: storetest.NewCloud(), etcd: metatest.StartEtcd(t, metatest.EtcdConfig{}), id: kafka.PartitionID{Topic: kafka.NewTopicID()}}
	dir := t.TempDir()
	m := metatest.Open(t, meta.Config{Dir: filepath.Join(dir, "meta")})
	must(t, m.Close())
	st, err := disk.Open(filepath.Join(dir, "data"))
	must(t, err)
	d, err := st.Dir(w.id)
	must(t, err)
	for name, base := range map[string]kafka.Offset{firstSegment: 0, secondSegment: 10} {
		content := segment(t, base)
		if change != nil && name == firstSegment {
			change(content)
		}
		must(t, d.WriteAtomic(name, content))
	}
	must(t, st.Close())
	w.cfg = migrate.Config{Dir: dir, Cloud: migrate.Cloud{
		Name:  "s3://test/x",
		Below: func(string) object.Bucket { return w.cloud },
		First: func(context.Context) (string, error) {
			return strings.Join(w.cloud.Keys()[:min(1, len(w.cloud.Keys()))], ""), nil
		},
		Etcd: meta.Config{Endpoints: []string{w.etcd.Endpoint}, Process: meta.ThisProcess(meta.NoBroker, dir, nil, "t"), KeyCopy: &keyCopy{}},
	}}
	return w
}

type keyCopy struct{ key string }

func (k *keyCopy) Load(string) (string, error) { return k.key, nil }
func (k *keyCopy) Save(_, key string) error    { k.key = key; return nil }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestNoBrokerStartsOnAnUnfinishedMigration interrupts a migration. Until it has finished, no broker takes the etcd or the directory for its own.
func TestNoBrokerStartsOnAnUnfinishedMigration(t *testing.T) {
	w := newWorld(t, nil)
	ctx, stop := context.WithCancel(t.Context())
	w.cloud.SetFault(func(op, key string) storetest.Fault {
		if op == "put" && strings.HasPrefix(key, "wal/") {
			stop()
		}
		return storetest.NoFault
	})
	if _, err := migrate.ToBucket(ctx, w.cfg); err == nil {
		t.Fatal("the migration was not interrupted")
	}
	w.cloud.SetFault(nil)
	refused(t, w.cfg.Cloud.Etcd)
	sum, err := migrate.ToBucket(t.Context(), w.cfg)
	must(t, err)
	if sum.Partitions != 1 || sum.Files != 2 || sum.Batches != 2 || len(sum.Damaged) > 0 {
		t.Errorf("copied %+v", sum)
	}
	back := w.cfg
	back.Dir = filepath.Join(t.TempDir(), "back")
	again, err := migrate.ToDisk(t.Context(), back)
	must(t, err)
	if again.Bytes != sum.Bytes || again.Cluster != sum.Cluster {
		t.Errorf("copied %+v back, %+v before", again, sum)
	}
	must(t, migrate.CheckFinished(back.Dir))
	st, err := disk.OpenReader(filepath.Join(back.Dir, "data"))
	must(t, err)
	defer st.Close()
	files, err := st.List(w.id)
	if err != nil || len(files) != 2 || files[0].Name != firstSegment {
		t.Errorf("the directory holds %v, %v", files, err)
	}
}

func TestRecordsThatOnlyTheJournalHasAreMigrated(t *testing.T) {
	w := newWorld(t, nil)
	st, err := disk.Open(filepath.Join(w.cfg.Dir, "data"))
	must(t, err)
	defer st.Close()
	d, err := st.Dir(w.id)
	must(t, err)
	f, err := d.Open(secondSegment)
	must(t, err)
	defer f.Close()
	before, crashed := f.Size(), t.TempDir()
	must(t, errors.Join(f.Sync(), f.Append(segment(t, 11)), f.Sync(), os.CopyFS(crashed, os.DirFS(w.cfg.Dir))))
	must(t, os.Chmod(filepath.Join(crashed, "meta", "secret.key"), 0o600))
	must(t, os.Truncate(filepath.Join(crashed, "data", w.id.String(), secondSegment), before)) // as after a power failure
	w.cfg.Dir = crashed
	if sum, err := migrate.ToBucket(t.Context(), w.cfg); err != nil || sum.Batches != 3 || len(sum.Damaged) > 0 {
		t.Errorf("copied %+v: %v", sum, err)
	}
}

func refused(t *testing.T, cfg meta.Config) {
	t.Helper()
	cfg.Dir = t.TempDir()
	m, err := meta.Open(t.Context(), cfg)
	if err == nil {
		_ = m.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "has not finished") {
		t.Errorf("a broker that starts on a half migration gets %v", err)
	}
}

// TestDamageInTheSourceIsNamed copies a damaged log as it is, and says so.
func TestDamageInTheSourceIsNamed(t *testing.T) {
	w := newWorld(t, func(log []byte) { log[5000] ^= 1 })
	sum, err := migrate.ToBucket(t.Context(), w.cfg)
	must(t, err)
	if len(sum.Damaged) != 1 || !slices.ContainsFunc(sum.Damaged, func(s string) bool { return strings.Contains(s, firstSegment) }) {
		t.Errorf("damaged are %q", sum.Damaged)
	}
}

// damagingBucket stores other record bytes than it was sent.
type damagingBucket struct{ object.Bucket }

func (b damagingBucket) Put(ctx context.Context, key string, body []byte) error {
	if strings.HasPrefix(key, "wal/") && len(body) > 5000 {
		body = slices.Clone(body)
		body[5000] ^= 1
	}
	return b.Bucket.Put(ctx, key, body)
}

func TestTheCopyIsReadBackFromTheBucket(t *testing.T) {
	w := newWorld(t, nil)
	w.cfg.Cloud.Below = func(string) object.Bucket { return damagingBucket{w.cloud} }
	if _, err := migrate.ToBucket(t.Context(), w.cfg); err == nil || !strings.Contains(err.Error(), "the copy differs") {
		t.Errorf("a migration into a bucket that damages records returns %v", err)
	}
	w.cfg.Cloud.Below = func(string) object.Bucket { return w.cloud }
	_, err := migrate.ToBucket(t.Context(), w.cfg)
	must(t, err)
}

// The store repeats an upload without end, so only the stop signal ends the wait for it.
func TestAMigrationCanBeStoppedWhileUploadsFail(t *testing.T) {
	w := newWorld(t, nil)
	ctx, stop := context.WithCancel(t.Context())
	w.cloud.SetFault(func(op, key string) storetest.Fault {
		if op == "put" && strings.HasPrefix(key, "wal/") {
			stop()
			return storetest.Refused
		}
		return storetest.NoFault
	})
	if _, err := migrate.ToBucket(ctx, w.cfg); !errors.Is(err, context.Canceled) {
		t.Errorf("a stopped migration returns %v", err)
	}
}

// watchedBucket calls a function before each read.
type watchedBucket struct {
	object.Bucket
	before func()
}

func (b watchedBucket) Get(ctx context.Context, key string, from, n int64) ([]byte, error) {
	b.before()
	return b.Bucket.Get(ctx, key, from, n)
}

// The temporary directory is often in memory, and the migration keeps metadata there too.
func TestTheCacheLeavesRoomInTheTemporaryDirectory(t *testing.T) {
	const free = 24 << 20
	w := newWorld(t, nil)
	st, err := disk.Open(filepath.Join(w.cfg.Dir, "data"))
	must(t, err)
	d, err := st.Dir(w.id)
	must(t, err)
	must(t, errors.Join(d.WriteAtomic("large", make([]byte, free+12<<20)), st.Close()))
	back, tmp := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", tmp)
	var full atomic.Bool
	w.cfg.SetFreeBytes(free)
	w.cfg.Cloud.Below = func(string) object.Bucket {
		return watchedBucket{w.cloud, func() {
			one, _ := filepath.Glob(filepath.Join(tmp, "*", "cache", "*"))
			several, _ := filepath.Glob(filepath.Join(tmp, "*", "cache", "*", "*"))
			if blocks := len(one) + len(several); blocks<<20 >= free {
				full.Store(true)
			}
		}}
	}
	for _, move := range []func(context.Context, migrate.Config) (migrate.Summary, error){migrate.ToBucket, migrate.ToDisk} {
		_, err := move(t.Context(), w.cfg)
		must(t, err)
		if full.Swap(false) {
			t.Errorf("the migration of %s has filled the temporary directory", w.cfg.Dir)
		}
		w.cfg.Dir = back
	}
}

// A broker that was cut off from etcd has no registration, so a migration can begin. When it is back, it continues to write.
func TestRecordsThatArriveDuringTheCopyAreNotMissed(t *testing.T) {
	w := newWorld(t, nil)
	_, err := migrate.ToBucket(t.Context(), w.cfg)
	must(t, err)
	unregistered := w.cfg.Cloud.Etcd
	unregistered.Dir, unregistered.Process = t.TempDir(), meta.Process{}
	st, err := object.Open(t.Context(), object.Config{Stream: "0", Life: 1 << 40, CacheDir: t.TempDir()}, w.cloud, metatest.Open(t, unregistered).Ledger())
	must(t, err)
	w.cfg.Dir = filepath.Join(t.TempDir(), "back")
	w.cfg.Cloud.Below = func(string) object.Bucket { // the migration has read the ledger
		d, err := st.Dir(w.id)
		must(t, err)
		must(t, errors.Join(d.WriteAtomic("00000000000000000020.log", segment(t, 20)), st.Close()))
		return w.cloud
	}
	if _, err := migrate.ToDisk(t.Context(), w.cfg); err == nil || !strings.Contains(err.Error(), "during the copy") {
		t.Fatalf("a migration that has missed records returns %v", err)
	}
	if migrate.CheckFinished(w.cfg.Dir) == nil {
		t.Error("a broker can start on the incomplete copy")
	}
	w.cfg.Cloud.Below = func(string) object.Bucket { return w.cloud }
	if sum, err := migrate.ToDisk(t.Context(), w.cfg); err != nil || sum.Batches != 3 {
		t.Errorf("the second migration copied %+v, %v", sum, err)
	}
}
