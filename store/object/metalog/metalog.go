// Package metalog keeps the metadata of one broker in a bucket, as a numbered log of changes. Each entry is created only if its name is
// free, so only one broker can continue the log. Package broker passes it to package meta. It does not depend on what the records mean.
package metalog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"

	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
)

// Bucket is a bucket with conditional writes.
type Bucket interface {
	object.Bucket
	// Create is Put, but returns object.ErrObjectExists if the key is in use.
	Create(ctx context.Context, key string, body []byte) error
}

// ErrTakenOver means that another broker has started with the same bucket. This broker must not start again by itself.
var ErrTakenOver = errors.New("another broker has taken over the bucket")

// takenOver is ErrTakenOver with the name of the other broker. It is also store.ErrSuperseded.
type takenOver struct{ by Owner }

func (e takenOver) Error() string {
	return fmt.Sprintf("%v: %s. It has all acknowledged records. Without an external etcd, only one broker can use a bucket and prefix",
		ErrTakenOver, e.by.Name)
}

func (takenOver) Unwrap() []error { return []error{ErrTakenOver, store.ErrSuperseded} }

// Config defines how a log is written.
type Config struct {
	// SnapshotEntries is the number of entries after which all records are written as one object: 512.
	SnapshotEntries uint64
	Logger          *slog.Logger
}

// Log is the metadata in a bucket.
type Log struct {
	cfg    Config
	bucket Bucket
	owner  Owner // the latest one, which is this broker after Take

	mu       sync.Mutex // guards the following fields
	state    *state
	troubles map[string]string // what currently fails, and why
}

// Open reads the log. It writes nothing, so a running broker continues.
func Open(ctx context.Context, cfg Config, bucket Bucket) (*Log, error) {
	cfg.SnapshotEntries = cmp.Or(cfg.SnapshotEntries, 512)
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	l := &Log{cfg: cfg, bucket: bucket, troubles: map[string]string{}}
	err := retry(ctx, func(ctx context.Context) (err error) {
		if l.state, err = readState(ctx, bucket); err == nil {
			l.owner, err = LatestOwner(ctx, bucket)
		}
		return err
	})
	if err == nil && l.owner.Life < l.state.Owner.Life {
		err = missing(ownerKey(l.state.Owner.Life))
	}
	if err != nil {
		return nil, fmt.Errorf("read the metadata in the bucket: %w", err)
	}
	return l, nil
}

// Owner returns the broker that started last. Its life is 0 if there was none.
func (l *Log) Owner() Owner { return l.owner }

// Records returns all records. The caller must not change the values.
func (l *Log) Records() map[string][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.state.Records)
}

// End returns the number of the last entry.
func (l *Log) End() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.N
}

// Append durably stores all changes or none. A nil value deletes a record. The log keeps the values. Append tries until ctx ends or
// another broker has taken over. Only one goroutine may call it, after Take, and never again after an error.
func (l *Log) Append(ctx context.Context, changes map[string][]byte) error {
	e := entry{N: l.End() + 1, Changes: changes}
	body := encode(e)
	var other []byte
	err := l.persist(ctx, "store the metadata", len(body), func(ctx context.Context) (err error) {
		other, err = create(ctx, l.bucket, entryKey(e.N), body)
		return err
	})
	if err != nil {
		return err
	}
	if other != nil {
		return supersededBy(e.N, other)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.apply(e, len(body))
}

// supersededBy explains an entry that this broker did not write.
func supersededBy(n uint64, body []byte) error {
	var e entry
	if err := decode(entryKey(n), body, &e); err != nil {
		return fmt.Errorf("%w: %w", takenOver{Owner{Name: "its name is unknown"}}, err)
	}
	if e.Seal == nil {
		return takenOver{Owner{Name: "it wrote " + entryKey(n)}}
	}
	return takenOver{*e.Seal}
}

// create creates an object, or returns the other content that it has. It can be repeated after a lost response.
func create(ctx context.Context, bucket Bucket, key string, body []byte) (other []byte, err error) {
	if err := bucket.Create(ctx, key, body); !errors.Is(err, object.ErrObjectExists) {
		return nil, err
	}
	found, err := bucket.List(ctx, key, "")
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, missing(key)
	}
	if other, err = readObject(ctx, bucket, found[0]); err != nil || bytes.Equal(other, body) {
		return nil, err
	}
	return other, nil
}
