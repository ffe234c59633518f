package brokers

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/storetest"
)

// remote is the bucket and the ledger as a process reaches them. The requests of moves and takeovers go over the network.
type remote struct {
	*storetest.Cloud
	p *process
}

func (r remote) Put(ctx context.Context, key string, body []byte) error {
	kind, _, _ := strings.Cut(key, "/") // the rest is random
	if strings.HasSuffix(key, ".twin") {
		kind += " twin" // both are sent at the same time, and the same dice would make them race
	}
	return tell(ctx, r.p, "put "+kind, func() error { return r.Cloud.Put(r.p.ctx, key, body) })
}

func (r remote) Get(ctx context.Context, key string, from, n int64) ([]byte, error) {
	get := func() ([]byte, error) { return r.Cloud.Get(r.p.ctx, key, from, n) }
	if strings.HasPrefix(key, "wal/") || strings.HasPrefix(key, layout.NotePrefix) {
		return get() // these are read in parallel, in an order that no seed determines
	}
	return ask(ctx, r.p, "get", get)
}

func (r remote) Take(ctx context.Context, w layout.Writer) (object.Committed, error) {
	return ask(ctx, r.p, "take", func() (object.Committed, error) { return r.Cloud.Take(r.p.ctx, w) })
}

func (r remote) Begin(ctx context.Context, w layout.Writer, image layout.Ref, before object.Committed) error {
	return tell(ctx, r.p, "begin", func() error { return r.Cloud.Begin(r.p.ctx, w, image, before) })
}

func (r remote) Append(ctx context.Context, w layout.Writer, n uint64, flush layout.Ref) error {
	return tell(ctx, r.p, "append", func() error { return r.Cloud.Append(r.p.ctx, w, n, flush) })
}

func (r remote) Note(ctx context.Context, w layout.Writer, flush, n uint64, note []byte) error {
	op := fmt.Sprint("note of ", len(note)) // two can begin at the same time
	return tell(ctx, r.p, op, func() error { return r.Cloud.Note(r.p.ctx, w, flush, n, note) })
}

func (r remote) Finish(ctx context.Context, by layout.Writer, stream string, sealed object.Committed, flush layout.Ref) (layout.Ref, error) {
	return ask(ctx, r.p, "finish", func() (layout.Ref, error) {
		r.p.note("%v uploads the notes of journal %s", r.p, stream)
		return r.Cloud.Finish(r.p.ctx, by, stream, sealed, flush)
	})
}

// fastBuckets gives broker 1 and 2 a fast bucket, which is down for a part of the storm.
func (p *process) fastBuckets() object.FastBuckets {
	fast := object.FastBuckets{Connect: func(string) (object.FastBucket, error) { return remote{p.fast, p}, nil }}
	if p.fast != nil && p.node < 3 {
		fast.URL = "fast"
	}
	return fast
}

func (w *world) fastBucketFault(string, string) storetest.Fault {
	if w.storming() && time.Since(w.begun)%(30*time.Second) > 22*time.Second {
		return storetest.Refused
	}
	return storetest.NoFault
}

func (r remote) Checkpoint(ctx context.Context, w layout.Writer, n uint64, image layout.Ref) error {
	return tell(ctx, r.p, "checkpoint", func() error { return r.Cloud.Checkpoint(r.p.ctx, w, n, image) })
}

func (r remote) Seal(ctx context.Context, stream string, before layout.Life) (object.Committed, error) {
	return ask(ctx, r.p, "seal", func() (object.Committed, error) {
		r.p.note("%v seals journal %s before life %d", r.p, stream, before)
		return r.Cloud.Seal(r.p.ctx, stream, before)
	})
}

func (r remote) Latest(ctx context.Context, stream string) (layout.Life, error) {
	return ask(ctx, r.p, "latest", func() (layout.Life, error) {
		r.p.overtake()
		return r.Cloud.Latest(r.p.ctx, stream)
	})
}

func (r remote) Retire(ctx context.Context, stream string, sealed object.Committed, image layout.Ref) error {
	return tell(ctx, r.p, "retire", func() error {
		r.p.note("%v retires journal %s", r.p, stream)
		return r.Cloud.Retire(r.p.ctx, stream, sealed, image)
	})
}

// journal is the store of a process for its mover.
type journal struct{ *object.Store }

// Hurry lets the store react before the mover continues. Otherwise, the two would race.
func (j journal) Hurry() func() {
	time.Sleep(time.Nanosecond)
	done := j.Store.Hurry()
	time.Sleep(time.Nanosecond)
	return func() { time.Sleep(time.Nanosecond); done() }
}
