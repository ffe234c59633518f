package metalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/store/object"
)

const (
	// readsAtOnce is how many entries are read in parallel.
	readsAtOnce = 32
	// objectMost is the size in bytes of the largest object that S3 accepts in one request.
	objectMost = 5 << 30
)

// LatestOwner returns the broker that started last. Its life is 0 if the bucket has no log.
func LatestOwner(ctx context.Context, bucket Bucket) (owner Owner, err error) {
	last, err := newest(ctx, bucket, ownersDir)
	if err == nil && last.Key != "" {
		err = readInto(ctx, bucket, last, &owner)
	}
	return owner, err
}

// newest returns the object with the highest number in a directory. Its key is "" if there is none.
func newest(ctx context.Context, bucket Bucket, dir string) (last object.Info, err error) {
	found, err := bucket.List(ctx, dir, "")
	for _, o := range found {
		if numberOf(o.Key) > numberOf(last.Key) {
			last = o
		}
	}
	return last, err
}

// readState reads the latest snapshot and the entries after it.
func readState(ctx context.Context, bucket Bucket) (*state, error) {
	snapshot, err := newest(ctx, bucket, snapshotsDir)
	if err != nil {
		return nil, err
	}
	s := &state{Records: map[string][]byte{}, snapshot: numberOf(snapshot.Key), snapshotBytes: int(snapshot.Size)}
	if snapshot.Key != "" {
		if err := readInto(ctx, bucket, snapshot, s); err != nil {
			return nil, err
		}
	}
	found, err := bucket.List(ctx, entriesDir, "")
	if err != nil {
		return nil, err
	}
	for some := range slices.Chunk(slices.DeleteFunc(found, func(o object.Info) bool { return numberOf(o.Key) <= s.N }), readsAtOnce) {
		if err := s.readEntries(ctx, bucket, some); err != nil {
			return nil, err
		}
	}
	return s, s.checkSnapshot(ctx, bucket)
}

func (s *state) readEntries(ctx context.Context, bucket Bucket, objects []object.Info) error {
	entries := make([]entry, len(objects))
	var g errgroup.Group
	for i, o := range objects {
		g.Go(func() error { return readInto(ctx, bucket, o, &entries[i]) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for i, e := range entries {
		if err := s.apply(e, int(objects[i].Size)); err != nil {
			return err
		}
	}
	return nil
}

// checkSnapshot fails if there is a newer snapshot. Entries before it may have been deleted, and a late request may have used their
// numbers again.
func (s *state) checkSnapshot(ctx context.Context, bucket Bucket) error {
	snapshot, err := newest(ctx, bucket, snapshotsDir)
	if err == nil && numberOf(snapshot.Key) != s.snapshot {
		return errors.New("a running broker has replaced the snapshot. Try again")
	}
	return err
}

func readInto(ctx context.Context, bucket Bucket, o object.Info, value any) error {
	body, err := readObject(ctx, bucket, o)
	if err != nil {
		return err
	}
	return decode(o.Key, body, value)
}

func readObject(ctx context.Context, bucket Bucket, o object.Info) ([]byte, error) {
	if o.Size <= 0 || o.Size > objectMost {
		return nil, fmt.Errorf("object %s %w: it has %d bytes. %s", o.Key, errUnreadable, o.Size, repair)
	}
	body, err := bucket.Get(ctx, o.Key, 0, o.Size)
	if err == nil && int64(len(body)) != o.Size {
		err = fmt.Errorf("get object %s: the response has %d of %d bytes", o.Key, len(body), o.Size)
	}
	return body, err
}
