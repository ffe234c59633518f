package archive

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	recordsDir  = "metadata/"
	journalsDir = "journals/"
	partKey     = recordsDir + "%016x-%016x-%016x"
	// decodedMost limits an object after decompression, in bytes: the largest size of etcd.
	decodedMost = 8 << 30
)

// part is an object with the changes of the records after the position from, up to to. If from is 0, it has all records.
type part struct{ to, from, life, size int64 }

func (p part) key() string { return fmt.Sprintf(partKey, p.to, p.from, p.life) }

// listParts lists the parts in the order of their ends.
func listParts(ctx context.Context, bucket object.Bucket) (parts []part, err error) {
	found, err := bucket.List(ctx, recordsDir, "")
	for _, o := range found {
		p := part{size: o.Size}
		if _, err := fmt.Sscanf(o.Key, partKey, &p.to, &p.from, &p.life); err == nil && p.key() == o.Key && p.from < p.to {
			parts = append(parts, p)
		}
	}
	return parts, err
}

func encode(value any) ([]byte, error) {
	var packed bytes.Buffer
	z, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	if err == nil {
		err = errors.Join(json.NewEncoder(z).Encode(value), z.Close())
	}
	return object.Wrap(packed.Bytes()), err
}

var errDamaged = errors.New("is missing or damaged")

func read(ctx context.Context, bucket object.Bucket, key string, size int64, value any) error {
	body, err := bucket.Get(ctx, key, 0, max(size, 1))
	if err != nil && !errors.Is(err, object.ErrNoObject) {
		return err
	}
	packed, whole := object.Unwrap(body)
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if !whole || err != nil || json.NewDecoder(io.LimitReader(z, decodedMost)).Decode(value) != nil {
		return fmt.Errorf("object %s %w", key, errDamaged)
	}
	return nil
}

// hideAll returns records with hidden secrets, as texts. A deleted record is "".
func hideAll(records map[string][]byte, lock *Lock) (map[string]string, error) {
	texts := make(map[string]string, len(records))
	for path, value := range records {
		value, _, err := meta.ReplaceSecrets(path, value, lock.hide)
		if err != nil {
			return nil, err
		}
		texts[path] = string(value)
	}
	return texts, nil
}

func encodeRecords(records map[string][]byte, lock *Lock) ([]byte, error) {
	texts, err := hideAll(records, lock)
	if err != nil {
		return nil, err
	}
	return encode(texts)
}

// State is the newest content of an archive.
type State struct {
	Records  map[string][]byte // as etcd stores them, but with hidden secrets
	Journals layout.References
	Position int64 // the highest one that the archive mentions
	// Gaps describe newer objects that cannot be used. Changes that only they have are lost.
	Gaps []string
}

// ErrNone means that a bucket has no archive.
var ErrNone = errors.New("the bucket has no copy of the metadata")

// Exists reports whether a cluster has an archive.
func Exists(ctx context.Context, bucket object.Bucket) (bool, error) {
	parts, err := listParts(ctx, bucket)
	return len(parts) > 0, err
}

// Read reads an archive. It writes nothing.
func Read(ctx context.Context, bucket object.Bucket) (State, error) {
	var s State
	parts, err := listParts(ctx, bucket)
	if err != nil || len(parts) == 0 {
		return s, cmp.Or(err, ErrNone)
	}
	newest := parts[len(parts)-1]
	for s.Position = newest.to; s.Records == nil; {
		chain := longestChain(parts)
		if chain == nil {
			return s, errors.New("no complete copy of the metadata in the bucket can be read. Restore the objects in " + recordsDir)
		}
		var bad part
		if s.Records, bad, err = readChain(ctx, bucket, chain); err != nil && !errors.Is(err, errDamaged) {
			return s, err
		}
		parts = slices.DeleteFunc(parts, func(p part) bool { return p == bad })
		if s.Records != nil && chain[len(chain)-1].to < newest.to {
			s.Gaps = append(s.Gaps, fmt.Sprintf("the last changes of the metadata, because object %s or one before it %v", newest.key(), errDamaged))
		}
	}
	s.Journals, err = Journals(ctx, bucket)
	s.Position = max(s.Position, s.Journals.Position)
	return s, err
}

// longestChain returns the parts that lead from a complete one to the highest position, or nil. All brokers have the same records at a
// position, so a chain can have parts of several. parts are in the order of their ends.
func longestChain(parts []part) (chain []part) {
	leadsTo := map[int64]part{}
	var end int64
	for _, p := range parts {
		if _, known := leadsTo[p.to]; !known && (p.from == 0 || leadsTo[p.from].to != 0) {
			leadsTo[p.to], end = p, p.to
		}
	}
	for ; end != 0; end = leadsTo[end].from {
		chain = append(chain, leadsTo[end])
	}
	slices.Reverse(chain)
	return chain
}

func readChain(ctx context.Context, bucket object.Bucket, chain []part) (records map[string][]byte, bad part, err error) {
	records = map[string][]byte{}
	for _, p := range chain {
		var changes map[string]string
		if err := read(ctx, bucket, p.key(), p.size, &changes); err != nil {
			return nil, p, err
		}
		for path, value := range changes {
			records[path] = []byte(value)
		}
	}
	maps.DeleteFunc(records, func(_ string, value []byte) bool { return len(value) == 0 })
	return records, part{}, nil
}

// Journals reads the newest intact copy of the ledger. An older one is as good while its objects exist. It is empty if no
// journal has begun.
func Journals(ctx context.Context, bucket object.Bucket) (refs layout.References, err error) {
	copies, err := bucket.List(ctx, journalsDir, "")
	for _, o := range slices.Backward(copies) {
		if err = read(ctx, bucket, o.Key, o.Size, &refs); !errors.Is(err, errDamaged) {
			break
		}
	}
	return refs, err
}
