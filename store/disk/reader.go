package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sort"
	"syscall"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/store"
)

// Reader reads the data directory of a stopped broker. It writes nothing, not even a lock file. After a crash, it shows the files as
// the replay of the journal will leave them.
type Reader struct {
	store   *Store
	lock    *Lock // nil if the directory has none
	journal leftover
}

var _ store.Reader = (*Reader)(nil)

// ErrInUse means that a broker is using the data directory.
var ErrInUse = errors.New("a broker uses the data directory")

// OpenReader opens a data directory. No broker can use it until Close.
func OpenReader(root string) (*Reader, error) {
	if _, err := os.Stat(filepath.Join(root, formatName)); err != nil {
		return nil, fmt.Errorf("%s is not the data directory of a broker: %w", root, err)
	}
	r := &Reader{store: &Store{root: root, hints: newHints()}}
	lock, err := os.Open(filepath.Join(root, lockName))
	switch {
	case errors.Is(err, os.ErrNotExist): // a copy without it
	case err != nil:
		return nil, fmt.Errorf("lock data directory %s: %w", root, err)
	default:
		if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			if errors.Is(err, syscall.EWOULDBLOCK) {
				err = ErrInUse
			}
			return nil, errors.Join(fmt.Errorf("lock data directory %s: %w", root, err), lock.Close())
		}
		r.lock = &Lock{lock}
	}
	format, err := readFormat(root)
	if format == formatJournal {
		r.journal, err = readJournal(root)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// Partitions lists the partition directories.
func (r *Reader) Partitions() ([]kafka.PartitionID, error) { return r.store.Partitions() }

// List lists the files of a partition directory.
func (r *Reader) List(id kafka.PartitionID) ([]store.Info, error) {
	dir := &Dir{r.store, r.store.path(id)}
	files, err := dir.List()
	for i, f := range files {
		_, files[i].Size = r.journal.extend(journalName(dir.join(f.Name)), f.Size)
	}
	return files, err
}

// Open opens a file.
func (r *Reader) Open(id kafka.PartitionID, name string) (store.ReadCloser, error) {
	f, err := os.Open(filepath.Join(r.store.path(id), name))
	if err != nil {
		return nil, fmt.Errorf("open file: %w", notExist(err))
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open file: %w", err), f.Close())
	}
	pieces, size := r.journal.extend(journalName(f.Name()), info.Size())
	return replayed{f, pieces, size}, nil
}

// Close lets brokers use the directory again.
func (r *Reader) Close() error {
	err := closeAll(r.journal.files...)
	if r.lock == nil {
		return err
	}
	return errors.Join(err, r.lock.Close())
}

// replayed is a file with the pieces that the journal has of it.
type replayed struct {
	store.ReadCloser
	pieces []piece
	size   int64
}

func (r replayed) ReadAt(p []byte, at int64) (int, error) {
	if _, err := r.ReadCloser.ReadAt(p, at); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	end := max(at, min(at+int64(len(p)), r.size))
	first := sort.Search(len(r.pieces), func(i int) bool { return r.pieces[i].end() > at })
	for _, one := range r.pieces[first:] {
		from, to := max(at, one.at), min(end, one.end())
		if from >= to {
			break
		}
		if _, err := one.journal.ReadAt(p[from-at:to-at], one.from+from-one.at); err != nil {
			return 0, err
		}
	}
	if n := int(end - at); n < len(p) {
		return n, io.EOF
	}
	return len(p), nil
}
