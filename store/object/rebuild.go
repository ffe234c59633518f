package object

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

// Rebuilt is a journal as the bucket has it.
type Rebuilt struct {
	Life layout.Life
	Tree *layout.Tree
	Last uint64 // the number of the last flush that may have been committed
	// Unconfirmed counts the last flushes in the tree, of which no later one shows that they were committed.
	Unconfirmed uint64
	// Lost counts the flushes that are not in the tree although they may have been committed, and Why is what is wrong with the first one.
	Lost uint64
	Why  error
}

// Rebuild reads a journal without its ledger. at is a copy of the ledger from after the last image. If its life was not ended then, the
// flushes after it are taken from the bucket: each one that was acknowledged is there, and the others could have been.
func Rebuild(ctx context.Context, bucket Bucket, stream string, at Committed, ended bool) (Rebuilt, error) {
	s := &Store{cfg: Config{}.withDefaults(), bucket: bucket}
	last := layout.FlushKey(layout.Writer{Stream: stream, Life: at.Life}, at.Last(), 0, "")
	found, err := bucket.List(ctx, layout.FlushPrefix(stream), last)
	if err != nil {
		return Rebuilt{}, err
	}
	later := make([]layout.Ref, len(found))
	for i, o := range found {
		later[i] = layout.Ref{Key: o.Key, Size: o.Size}
	}
	refs, confirmed, err := layout.Continue(at, ended || plant.On("recovery-stops-at-ledger"), later)
	if err != nil {
		return Rebuilt{}, err
	}
	r := Rebuilt{Life: at.Life, Last: max(at.Covered+uint64(len(refs)), confirmed)}
	if r.Tree, err = s.readTree(ctx, Committed{Image: at.Image}); err != nil {
		return r, err
	}
	flushes, damages, err := readFlushes(ctx, bucket, refs)
	if err != nil {
		return r, err
	}
	n := at.Covered
	for i := 0; i < len(refs) && r.Why == nil; i++ {
		r.Why = damages[i]
		if r.Why != nil {
			break
		}
		if err := r.Tree.Replay(flushes[i], refs[i]); err != nil {
			return r, fmt.Errorf("object %s: %w", refs[i].Key, err)
		}
		n++
	}
	r.Lost, r.Unconfirmed = r.Last-n, n-min(n, confirmed)
	if r.Lost > 0 && r.Why == nil {
		r.Why = fmt.Errorf("the object of flush %d of life %d is missing", n+1, at.Life)
	}
	return r, nil
}

// readFlushes reads the entries of flushes. damages has the error of each one that is damaged.
func readFlushes(ctx context.Context, bucket Bucket, refs []layout.Ref) (flushes []*layout.Flush, damages []error, err error) {
	flushes, damages = make([]*layout.Flush, len(refs)), make([]error, len(refs))
	checked := &cache{checker: newChecker(bucket), log: Config{}.withDefaults().Logger}
	return flushes, damages, parallel.UntilError(ctx, readsAtOnce, refs, func(ctx context.Context, i int, ref layout.Ref) (err error) {
		var entries []byte
		if ref.Len > 0 {
			entries, err = readEntries(ctx, bucket, ref)
		} else {
			entries, err = checked.entriesOf(ctx, ref)
		}
		if errors.Is(err, store.ErrLost) {
			damages[i] = err
			return nil
		}
		if err == nil {
			flushes[i], err = layout.DecodeFlush(entries)
		}
		return err
	})
}

// entriesOf reads the entries of a flush of which only the key and the size are known.
func (c *cache) entriesOf(ctx context.Context, ref layout.Ref) ([]byte, error) {
	if !layout.IsGuarded(ref.Key) {
		return nil, fmt.Errorf("object %s was written by a version that cannot be recovered without its etcd", ref.Key)
	}
	var tail []byte
	for n := (ref.Size - 1) / blockBytes; n >= 0; n-- {
		block, err := c.get(ctx, blockID{ref.Key, n}, ref.Size)
		if err != nil {
			return nil, err
		}
		tail = append(block, tail...)
		if f, ok := layout.ParseFooter(ref.Key, ref.Size, tail); ok && f.Entries >= n*blockBytes {
			return tail[f.Entries-n*blockBytes : f.Content-n*blockBytes], nil
		}
	}
	return nil, &damage{ref.Key, "not as it was written", true, errChanged}
}

// Commit uploads the tree as an image, and returns the journal for a new ledger. The caller repeats failed requests.
func (r Rebuilt) Commit(ctx context.Context, bucket Bucket) (Committed, error) {
	image := r.Tree.Encode()
	key, size := layout.ImageKey(r.Life, r.Last, Config{}.withDefaults().name()), int64(len(image))
	ref := layout.Ref{Key: key, Size: size, Len: size, CRC: crc32.Checksum(image, castagnoli)}
	return Committed{Life: r.Life, Image: ref, Covered: r.Last}, errors.Join(bucket.Put(ctx, key, image), bucket.Put(ctx, layout.Twin(key), image))
}
