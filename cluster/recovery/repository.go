package recovery

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// repositoryPrefix and the ID of a cluster is the directory of its backups. No cluster has such a directory, so deleting in it is safe
	// even if the backups are in the prefix of a cluster.
	repositoryPrefix = "backups."
	backupsDir       = "backup/"
	busyDir          = "busy/"
	// A command that changes a repository writes its mark this often. The mark of one that was killed counts for busyFor.
	busyEvery = time.Minute
	busyFor   = 5 * time.Minute
)

// repository has the backups of one cluster. They share the objects that they have in common.
type repository struct {
	object.Bucket
	cluster string
}

// Summary describes a backup.
type Summary struct {
	Name, Cluster string
	Taken         time.Time
	Objects       int
	Bytes         int64
	Passwords     bool // it has them, under the operator's key
}

func (r repository) summary(name string, b *archive.Backup) Summary {
	s := Summary{Name: name, Cluster: r.cluster, Taken: b.Taken, Objects: len(b.Objects), Passwords: b.Key != ""}
	for _, size := range b.Objects {
		s.Bytes += size
	}
	return s
}

func openRepository(ctx context.Context, store Store, cluster string) (repository, error) {
	dirs, err := store.Dirs(ctx, dirsMost)
	if err != nil {
		return repository{}, err
	}
	var clusters []string
	for _, dir := range dirs {
		if id, is := strings.CutPrefix(dir, repositoryPrefix); is && (cluster == "" || cluster == id) {
			clusters = append(clusters, id)
		}
	}
	switch len(clusters) {
	case 0:
		return repository{}, fmt.Errorf("%s has no backups. Correct --backups", store.Name)
	case 1:
		return repository{store.Below(repositoryPrefix + clusters[0]), clusters[0]}, nil
	}
	return repository{}, fmt.Errorf("%s has backups of the clusters %s. Choose one with --cluster-id", store.Name, strings.Join(clusters, ", "))
}

// each reads the backups, oldest first, except for those that are left out.
func (r repository) each(ctx context.Context, without []string, do func(name string, b *archive.Backup)) error {
	found, err := r.List(ctx, backupsDir, "")
	if err != nil {
		return err
	}
	for _, o := range found {
		name := strings.TrimPrefix(o.Key, backupsDir)
		if slices.Contains(without, name) {
			continue
		}
		b, err := archive.ReadBackup(ctx, r, o)
		if err != nil {
			return fmt.Errorf("read backup %s. If it is damaged, delete it: %w", name, err)
		}
		do(name, &b)
	}
	return nil
}

func (r repository) find(ctx context.Context, name string) (object.Info, error) {
	found, err := r.List(ctx, backupsDir+name, "")
	if err == nil && (len(found) == 0 || found[0].Key != backupsDir+name) {
		err = fmt.Errorf("there is no backup %q. To see the names, use 'hawser backup list'", name)
	}
	if err != nil {
		return object.Info{}, err
	}
	return found[0], nil
}

// exclusively calls do while no other command changes the repository. A deletion would remove the objects of an unfinished backup.
func (r repository) exclusively(ctx context.Context, do func() error) (err error) {
	own := busyDir + rand.Text()
	mark := func() error { return r.Put(ctx, own, []byte("busy")) }
	if err := mark(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Delete(context.WithoutCancel(ctx), own)) }()
	marks, err := r.List(ctx, busyDir, "")
	i := slices.IndexFunc(marks, func(o object.Info) bool { return o.Key == own })
	if err != nil || i < 0 {
		return errors.Join(errors.New("the listing of the backups lacks an object that was just written"), err)
	}
	for _, other := range marks {
		if other.Key != own && marks[i].Modified.Sub(other.Modified) < busyFor { // both times are those of the server
			return errors.New("another command is changing these backups. Try again when it has finished, or 5 minutes after it was killed")
		}
	}
	stop, done := make(chan struct{}), make(chan struct{})
	defer func() { close(stop); <-done }()
	go func() {
		defer close(done)
		for {
			select {
			case <-time.After(busyEvery):
				_ = mark() // a backup checks at its end that its objects are there
			case <-stop:
				return
			}
		}
	}()
	return do()
}

// remove deletes backups, and then all objects that no other backup needs.
func (r repository) remove(ctx context.Context, names ...string) error {
	needed := map[string]bool{}
	err := r.each(ctx, names, func(_ string, b *archive.Backup) { addNeeded(needed, b) })
	for i := 0; err == nil && i < len(names); i++ {
		err = r.Delete(ctx, backupsDir+names[i])
	}
	if err != nil {
		return err
	}
	return removeOthers(ctx, r, needed)
}

func addNeeded(needed map[string]bool, b *archive.Backup) {
	for key := range b.Objects {
		needed[key] = true
	}
	for _, at := range b.Journals.Streams {
		needed[at.Image.Key], needed[layout.Twin(at.Image.Key)] = true, true
	}
}

// removeOthers deletes the objects of journals that are not needed.
func removeOthers(ctx context.Context, bucket object.Bucket, needed map[string]bool) error {
	all, err := bucket.List(ctx, "", "")
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(o object.Info) bool { return needed[o.Key] || layout.LifeOf(o.Key) == 0 })
	return parallel.UntilError(ctx, deletesAtOnce, all, func(ctx context.Context, _ int, o object.Info) error { return bucket.Delete(ctx, o.Key) })
}

// List describes the backups in a store, oldest first. cluster can be "" if it has those of one cluster.
func List(ctx context.Context, store Store, cluster string) (list []Summary, err error) {
	r, err := openRepository(ctx, store, cluster)
	if err == nil {
		err = r.each(ctx, nil, func(name string, b *archive.Backup) { list = append(list, r.summary(name, b)) })
	}
	return list, err
}

// Delete deletes a backup. A dry run only checks that it exists.
func Delete(ctx context.Context, store Store, cluster, name string, dryRun bool) error {
	r, err := openRepository(ctx, store, cluster)
	if err == nil {
		_, err = r.find(ctx, name)
	}
	if err != nil || dryRun {
		return err
	}
	return r.exclusively(ctx, func() error { return r.remove(ctx, name) })
}
