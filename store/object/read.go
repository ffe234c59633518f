package object

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

// readJournal reads all files of a journal whose writer was ended. It fails if the bucket has later flushes than the ledger.
func (s *Store) readJournal(ctx context.Context, stream string, at Committed) (*layout.Tree, error) {
	keys, err := laterFlushes(ctx, s.bucket, stream, at)
	if err != nil {
		return nil, err
	}
	if err := layout.CheckHistory(map[string]Committed{stream: at}, keys); err != nil && !plant.On("restored-etcd-unnoticed") {
		return nil, err
	}
	return s.readTree(ctx, at)
}

// laterFlushes lists the flushes of a journal from its last committed one on. It can have millions of older ones.
func laterFlushes(ctx context.Context, bucket Bucket, stream string, at Committed) ([]string, error) {
	last := layout.FlushKey(layout.Writer{Stream: stream, Life: at.Life}, at.Last(), 0, "")
	objects, err := bucket.List(ctx, layout.FlushPrefix(stream), last)
	return keysOf(objects), err
}

// CheckLedger returns layout.ErrOldMetadata if the bucket has committed flushes of a journal that the ledger lacks. It writes nothing.
func CheckLedger(ctx context.Context, bucket Bucket, ledger Ledger) error {
	refs, err := ledger.References(ctx)
	if err != nil {
		return err
	}
	var keys []string
	for stream, at := range refs.Streams {
		later, err := laterFlushes(ctx, bucket, stream, at)
		if err != nil {
			return err
		}
		keys = append(keys, later...)
	}
	if refs, err = ledger.References(ctx); err != nil { // running brokers have committed more since
		return err
	}
	return layout.CheckHistory(refs.Streams, keys)
}

func keysOf(objects []Info) []string {
	keys := make([]string, len(objects))
	for i, o := range objects {
		keys[i] = o.Key
	}
	return keys
}

// readTree reads an image and the flushes after it.
func (s *Store) readTree(ctx context.Context, at Committed) (*layout.Tree, error) {
	tree := layout.NewTree()
	if at.Image.Key != "" {
		image, err := readLists(ctx, s.bucket, at.Image)
		if err != nil && plant.On("failed-read-is-empty") {
			return tree, nil
		}
		if err != nil {
			return nil, err
		}
		if tree, err = layout.DecodeTree(image); err != nil {
			return nil, fmt.Errorf("object %s: %w", at.Image.Key, err)
		}
	}
	flushes := make([]*layout.Flush, len(at.Flushes))
	err := parallel.UntilError(ctx, s.cfg.atOnce, at.Flushes, func(ctx context.Context, i int, ref layout.Ref) error {
		entries, err := readEntries(ctx, s.bucket, ref)
		if err != nil {
			return err
		}
		if flushes[i], err = layout.DecodeFlush(entries); err != nil {
			return fmt.Errorf("object %s: %w", ref.Key, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i, f := range flushes {
		if err := tree.Replay(f, at.Flushes[i]); err != nil {
			return nil, fmt.Errorf("object %s: %w", at.Flushes[i].Key, err)
		}
	}
	return tree, nil
}

// entriesAttempts limits the reads of one flush.
const entriesAttempts = 5

// readEntries reads the entries of a flush, or a note. It repeats a failed read, because a journal needs hundreds of them to succeed.
func readEntries(ctx context.Context, bucket NoteBucket, ref layout.Ref) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		entries, err := readPart(ctx, bucket, ref)
		if err == nil || errors.Is(err, ErrNoObject) || attempt == entriesAttempts {
			return entries, err
		}
		if !backoff.Sleep(ctx, retryFirst<<attempt) {
			return nil, err
		}
	}
}

// readPart reads a part of an object.
func readPart(ctx context.Context, bucket NoteBucket, ref layout.Ref) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience*timeFor(int(ref.Len)))
	defer cancel()
	part, err := getExactly(ctx, bucket, ref.Key, ref.At, ref.Len)
	if err == nil && crc32.Checksum(part, castagnoli) != ref.CRC {
		err = &damage{ref.Key, "not as it was written", true, errChanged}
	}
	if errors.Is(err, store.ErrLost) {
		return nil, fmt.Errorf("%w. Restore it from a backup or an older version of the bucket", err)
	}
	return part, err
}

// readLists reads an image or a handover, or its twin if it is damaged.
func readLists(ctx context.Context, bucket Bucket, ref layout.Ref) ([]byte, error) {
	lists, err := readPart(ctx, bucket, ref)
	ref.Key = layout.Twin(ref.Key)
	if !errors.Is(err, store.ErrLost) || ref.Key == "" {
		return lists, err
	}
	lists, twinErr := readPart(ctx, bucket, ref)
	if errors.Is(twinErr, store.ErrLost) {
		return nil, err
	}
	return lists, twinErr
}
