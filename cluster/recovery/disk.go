package recovery

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"path/filepath"
	"strconv"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/migrate"
	"github.com/hawserio/hawser/store/disk"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// chunkBytes is how much of a file is one object. The object is named by its content, so a later backup finds it.
	chunkBytes = 16 << 20
	// diskLife is the life of the journal in the backup of a disk.
	diskLife = 1
)

// createFromDisk backs up a running broker without a bucket. The backup has the form of a cluster's, with one journal.
func createFromDisk(ctx context.Context, cfg Config, to Store, keep int) (_ Summary, err error) {
	snap, err := disk.RequestSnapshot(ctx, filepath.Join(cfg.DataDir, "data"))
	if err != nil {
		return Summary{}, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	contents, err := meta.ContentsOf(snap.Records)
	key, keyErr := meta.KeyIn(filepath.Join(cfg.DataDir, "meta"))
	lock, lockErr := archive.NewLock(cfg.Passphrase, contents.Cluster)
	b := &archive.Backup{Taken: snap.Taken}
	if err = errors.Join(err, keyErr, lockErr, checkPruning(snap.Records, keep), b.SetRecords(snap.Records, key, lock)); err != nil {
		return Summary{}, err
	}
	return addBackup(ctx, to, contents.Cluster, keep, func(r repository) (Summary, error) {
		tree, err := r.copyFiles(ctx, snap)
		if err != nil {
			return Summary{}, err
		}
		at, err := object.Rebuilt{Life: diskLife, Tree: tree}.Commit(ctx, r)
		if err != nil {
			return Summary{}, err
		}
		b.Objects = tree.Used()
		b.Journals = layout.References{Position: diskLife, Streams: map[string]layout.Committed{strconv.Itoa(int(snap.Node)): at}}
		return r.finish(ctx, b)
	})
}

// chunk is a part of a file, and the object that has it.
type chunk struct {
	file    disk.SnapshotFile
	node    *layout.Node
	at, len int64
	key     string
}

// copyFiles uploads the parts of files that no earlier backup has, and returns the tree of all files.
func (r repository) copyFiles(ctx context.Context, snap *disk.Snapshot) (*layout.Tree, error) {
	tree := layout.NewTree()
	var chunks []*chunk
	for _, dir := range snap.Dirs {
		err := tree.Apply(&layout.Entry{Op: layout.OpMakeDir, Dir: dir.ID}, 0)
		for _, f := range dir.Files {
			err = errors.Join(err, tree.Apply(&layout.Entry{Op: layout.OpWrite, Dir: dir.ID, Name: f.Name, Node: tree.NextNode, Inline: f.Content}, 0))
			for at := int64(0); f.Link != "" && at < f.Size; at += chunkBytes {
				chunks = append(chunks, &chunk{file: f, node: tree.Lookup(dir.ID, f.Name), at: at, len: min(chunkBytes, f.Size-at)})
			}
		}
		if err != nil {
			return nil, err
		}
	}
	there, err := sizesIn(ctx, r)
	if err == nil {
		err = parallel.UntilError(ctx, copiesAtOnce, chunks, func(ctx context.Context, _ int, c *chunk) error { return r.copyChunk(ctx, snap, c, there) })
	}
	if err != nil {
		return nil, err
	}
	ids := map[string]layout.ObjectID{}
	for _, c := range chunks {
		if ids[c.key] == 0 {
			ids[c.key] = tree.NextObject
			tree.AddObject(ids[c.key], c.key, c.len+layout.FooterBytes(c.len))
		}
		tree.Grow(c.node, layout.Extent{Object: ids[c.key], Len: c.len})
	}
	return tree, nil
}

func (r repository) copyChunk(ctx context.Context, snap *disk.Snapshot, c *chunk, there map[string]int64) error {
	body := make([]byte, c.len, c.len+layout.FooterBytes(c.len))
	if err := snap.ReadAt(c.file, body, c.at); err != nil {
		return err
	}
	sum := sha256.Sum256(body)
	c.key = layout.RunKey(diskLife, hex.EncodeToString(sum[:])+layout.Guarded)
	if there[c.key] == int64(cap(body)) {
		return nil
	}
	return r.Put(ctx, c.key, layout.AppendFooter(c.key, body, c.len))
}

// restoreToDisk copies a backup into an empty data directory.
func (r repository) restoreToDisk(ctx context.Context, cfg Config, name string, b *archive.Backup, lock *archive.Lock) (Report, error) {
	if cfg.InPlace {
		return Report{}, errors.New("--in-place is for a cluster. Stop the broker, move its data directory away, and restore into an empty one")
	}
	p := plan{state: archive.State{Records: b.Hidden()}}
	var err error
	if p.Report, err = describe(p.state.Records); err != nil {
		return p.Report, err
	}
	from := migrate.Backup{Name: "backup " + name, Cluster: r.cluster, Bucket: r, Journals: b.Journals, DryRun: cfg.DryRun,
		Etcd: meta.Config{KeyCopy: b.KeyCopy(lock), ForgetSecrets: cfg.ForgetSecrets || b.Key == ""}}
	err = migrate.FromBackup(ctx, migrate.Config{Dir: cfg.DataDir, Logger: cfg.Logger}, from, func(to *meta.Transfer) error {
		if err := p.renew(to, lock, nil); err != nil {
			return err
		}
		return to.Restore(ctx, meta.Restored{Store: from.Name, Records: p.state.Records})
	})
	return p.Report, err
}
