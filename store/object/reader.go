package object

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

// Reader reads the files that a broker has committed to a bucket, while no broker is running. It changes nothing.
type Reader struct {
	*Files
	mu    sync.Mutex // guards the number of open files
	tree  *layout.Tree
	cache *cache
	end   context.CancelFunc
}

var (
	_ store.Reader = (*Reader)(nil)
	_ Log          = (*Reader)(nil)
)

// errReadOnly means that a reader cannot change files.
var errReadOnly = errors.New("the store was opened for reading only")

// OpenReader reads the committed state of a journal. It uses only the journal name, the directory and limits of the cache, and the
// logger from the config.
func OpenReader(ctx context.Context, cfg Config, bucket Bucket, at Committed) (*Reader, error) {
	cfg = cfg.withDefaults()
	tree, err := (&Store{cfg: cfg, bucket: bucket}).readJournal(ctx, cfg.Stream, at)
	if err != nil {
		return nil, fmt.Errorf("open the bucket: %w", err)
	}
	r := &Reader{tree: tree}
	r.Files = NewFiles(r)
	life, end := context.WithCancel(context.Background())
	if r.cache, err = openCache(cfg, bucket, life); err != nil {
		end()
		return nil, fmt.Errorf("open the cache: %w", err)
	}
	r.end = end
	return r, nil
}

// List lists the files of a directory.
func (r *Reader) List(id kafka.PartitionID) ([]store.Info, error) { return (&fileDir{r, id}).List() }

// Open opens a file.
func (r *Reader) Open(id kafka.PartitionID, name string) (store.ReadCloser, error) {
	return (&fileDir{r, id}).open(name)
}

// Close stops reading ahead.
func (r *Reader) Close() error {
	r.end()
	r.cache.close()
	return nil
}

// Do always returns an error.
func (r *Reader) Do(*layout.Entry, []byte, func(*layout.Tree) error) error { return errReadOnly }

// Settle does nothing.
func (r *Reader) Settle(kafka.PartitionID) error { return nil }

// SettleQuickly does nothing.
func (r *Reader) SettleQuickly(kafka.PartitionID, func(uint64)) error { return nil }

// Expedite does nothing.
func (r *Reader) Expedite(kafka.PartitionID) {}

// ChangesIn implements Log. A reader makes none.
func (r *Reader) ChangesIn(kafka.PartitionID) (last, durable uint64) { return 0, 0 }

// View shows the tree.
func (r *Reader) View(look func(*layout.Tree)) { look(r.tree) }

// Change passes the tree to a function that opens or closes a file.
func (r *Reader) Change(f func(*layout.Tree)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.tree)
}

// Read reads from the cache or the bucket.
func (r *Reader) Read(_ *File, e layout.Extent, from int64, p []byte) error {
	o := r.tree.Object(e.Object)
	return r.cache.read(o.Key, o.Size, e.At+from, p)
}

// Ahead makes the cache fetch what will be read soon.
func (r *Reader) Ahead(extents []layout.Extent) {
	for _, e := range extents {
		if o := r.tree.Object(e.Object); !r.cache.ahead(o.Key, o.Size, e.At, e.Len) {
			return
		}
	}
}
