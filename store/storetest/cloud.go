package storetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

// Cloud is a bucket and a ledger in memory. Several stores can use them, one after another. Fault makes requests fail.
type Cloud struct {
	mu      sync.Mutex
	objects map[string][]byte
	damaged map[string]bool // objects that may be written again
	fault   func(op, key string) Fault
	late    []func() error // requests that have not arrived yet
	streams map[string]layout.Committed
	heads   map[layout.Writer]*head // lives that can commit
	notes   map[layout.Writer][]note
	clock   int64
}

type note struct {
	flush uint64
	bytes []byte
}

// head is a life that can commit.
type head struct {
	entry int64  // revision at which it was accepted
	next  uint64 // number of its next flush
}

// Fault is the way in which a request fails.
type Fault int

// The faults. If a response is lost, the request was carried out.
const (
	NoFault Fault = iota
	Refused
	AnswerLost
	Late // the request arrives after others, when its sender has given up
)

var errFault = errors.New("503 slow down")

// NewCloud returns an empty bucket.
func NewCloud() *Cloud {
	return &Cloud{objects: map[string][]byte{}, streams: map[string]layout.Committed{}, heads: map[layout.Writer]*head{},
		notes: map[layout.Writer][]note{}}
}

// SetFault sets the function that decides about each request from now on. op is "put", "get", "list", "delete", "append" or
// "checkpoint".
func (c *Cloud) SetFault(fault func(op, key string) Fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = fault
}

// Copy returns a copy of the current contents.
func (c *Cloud) Copy() *Cloud {
	c.mu.Lock()
	defer c.mu.Unlock()
	same := &Cloud{objects: maps.Clone(c.objects), streams: maps.Clone(c.streams), heads: map[layout.Writer]*head{}, clock: c.clock,
		notes: maps.Clone(c.notes)}
	for w, h := range c.heads {
		same.heads[w] = &head{h.entry, h.next}
	}
	return same
}

// Restore restores the ledger from a copy, like a backup of etcd. The objects stay.
func (c *Cloud) Restore(backup *Cloud) {
	old := backup.Copy()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams, c.heads, c.notes = old.streams, old.heads, old.notes
}

// Damage replaces an object by the result of change, which gets a copy of it. nil deletes the object.
func (c *Cloud) Damage(key string, change func([]byte) []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.damaged == nil {
		c.damaged = map[string]bool{}
	}
	c.damaged[key] = true
	c.objects[key] = change(slices.Clone(c.objects[key]))
	if c.objects[key] == nil {
		delete(c.objects, key)
	}
}

// Keys lists the objects.
func (c *Cloud) Keys() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.objects))
}

// do carries out a request, unless it fails.
func (c *Cloud) do(ctx context.Context, op, key string, act func() error) error {
	c.mu.Lock()
	fault := c.fault
	c.mu.Unlock()
	what := NoFault
	if fault != nil {
		what = fault(op, key)
	}
	if what == Refused {
		return errFault
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	if what == Late {
		c.late = append(c.late, act)
		return errFault
	}
	if err := act(); err != nil || what == NoFault {
		return err
	}
	return errFault
}

// Deliver carries out the oldest late request.
func (c *Cloud) Deliver() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.late) > 0 {
		_ = c.late[0]() // nobody waits for the response
		c.late = c.late[1:]
	}
}

// Put implements object.Bucket.
func (c *Cloud) Put(ctx context.Context, key string, body []byte) error {
	body = slices.Clone(body)
	return c.do(ctx, "put", key, func() error {
		if have, ok := c.objects[key]; ok && !slices.Equal(have, body) && !c.damaged[key] || len(body) == 0 {
			return fmt.Errorf("BUG: object %s is empty or written twice", key)
		}
		c.objects[key] = body
		return nil
	})
}

// Create implements metalog.Bucket.
func (c *Cloud) Create(ctx context.Context, key string, body []byte) error {
	body = slices.Clone(body)
	return c.do(ctx, "create", key, func() error {
		if c.objects[key] != nil {
			return object.ErrObjectExists
		}
		c.objects[key] = body
		return nil
	})
}

// Get implements object.Bucket.
func (c *Cloud) Get(ctx context.Context, key string, from, n int64) (part []byte, err error) {
	err = c.do(ctx, "get", key, func() error {
		body, ok := c.objects[key]
		if !ok {
			return object.ErrNoObject
		}
		part = slices.Clone(body[min(from, int64(len(body))):min(from+n, int64(len(body)))])
		return nil
	})
	return part, err
}

// List implements object.Bucket.
func (c *Cloud) List(ctx context.Context, prefix, after string) (list []object.Info, err error) {
	err = c.do(ctx, "list", prefix, func() error {
		for _, key := range slices.Sorted(maps.Keys(c.objects)) {
			if strings.HasPrefix(key, prefix) && key > after {
				list = append(list, object.Info{Key: key, Size: int64(len(c.objects[key]))})
			}
		}
		return nil
	})
	return list, err
}

// Page implements object.Bucket.
func (c *Cloud) Page(ctx context.Context, after string, most int) ([]object.Info, error) {
	list, err := c.List(ctx, "", after)
	return list[:min(len(list), most)], err
}

// Scan implements object.FastBucket.
func (c *Cloud) Scan(ctx context.Context, prefix string, most int) ([]object.Info, error) {
	list, err := c.List(ctx, prefix, "")
	slices.Reverse(list) // nobody may rely on the order
	return list[:min(len(list), most)], err
}

// Delete implements object.Bucket.
func (c *Cloud) Delete(ctx context.Context, keys ...string) error {
	return c.do(ctx, "delete", "", func() error {
		for _, key := range keys {
			delete(c.objects, key)
		}
		return nil
	})
}

// tick returns the revision of the next change.
func (c *Cloud) tick() int64 {
	c.clock++
	return c.clock
}

// seal ends earlier lives.
func (c *Cloud) seal(stream string, before layout.Life) (object.Committed, error) {
	now := c.streams[stream]
	if now.Life >= before {
		return now, layout.ErrLaterLife
	}
	for w := range c.heads {
		if w.Stream == stream && w.Life < before {
			delete(c.heads, w)
		}
	}
	for _, n := range c.notes[layout.Writer{Stream: stream, Life: now.Life}] {
		now.Notes = append(now.Notes, n.bytes)
	}
	return now, nil
}

// Take implements object.Ledger.
func (c *Cloud) Take(ctx context.Context, w layout.Writer) (now object.Committed, err error) {
	err = c.do(ctx, "take", "", func() error {
		if now, err = c.seal(w.Stream, w.Life); err != nil {
			return err
		}
		c.heads[w] = &head{c.tick(), 1}
		now.Entry = c.heads[w].entry
		return nil
	})
	return now, err
}

// Seal implements object.Ledger.
func (c *Cloud) Seal(ctx context.Context, stream string, before layout.Life) (now object.Committed, err error) {
	err = c.do(ctx, "seal", "", func() error {
		now, err = c.seal(stream, before)
		return err
	})
	return now, err
}

// Begin implements object.Ledger.
func (c *Cloud) Begin(ctx context.Context, w layout.Writer, image layout.Ref, before object.Committed) error {
	return c.do(ctx, "begin", "", func() error {
		if h := c.heads[w]; h == nil || h.entry != before.Entry || c.streams[w.Stream].Token != before.Token {
			return store.ErrSuperseded
		}
		c.streams[w.Stream] = layout.Committed{Life: w.Life, Image: image, Token: c.tick()}
		return nil
	})
}

// Append implements object.Ledger.
func (c *Cloud) Append(ctx context.Context, w layout.Writer, n uint64, flush layout.Ref) error {
	return c.do(ctx, "append", flush.Key, func() error {
		h, now := c.heads[w], c.streams[w.Stream]
		switch {
		case plant.On("owner-by-commit-alone") && n == now.Last()+1 && w.Life == now.Life, h != nil && h.next == n:
			if h != nil {
				h.next++
			}
			now.Flushes = append(slices.Clone(now.Flushes), flush)
			c.streams[w.Stream] = now
			c.notes[w] = slices.DeleteFunc(slices.Clone(c.notes[w]), func(one note) bool { return one.flush <= n })
			return nil
		case h != nil && n > now.Covered && n < h.next && now.Flushes[n-now.Covered-1].Key == flush.Key:
			return nil
		}
		return store.ErrSuperseded
	})
}

// Note implements object.Ledger.
func (c *Cloud) Note(ctx context.Context, w layout.Writer, flush, _ uint64, bytes []byte) error {
	return c.do(ctx, "note", "", func() error {
		switch h := c.heads[w]; {
		case h == nil:
			return store.ErrSuperseded
		case len(bytes) > 1<<20:
			return errors.New("etcdserver: request is too large")
		case h.next <= flush:
			c.notes[w] = append(slices.Clone(c.notes[w]), note{flush, bytes})
		}
		return nil
	})
}

// Finish implements object.Ledger.
func (c *Cloud) Finish(ctx context.Context, by layout.Writer, stream string, sealed object.Committed, flush layout.Ref) (first layout.Ref, err error) {
	err = c.do(ctx, "finish", flush.Key, func() error {
		now := c.streams[stream]
		if now.Token != sealed.Token || now.Last() == sealed.Last() && c.heads[by] == nil {
			return errors.New("the journal has changed")
		}
		if now.Last() == sealed.Last() {
			now.Flushes = append(slices.Clone(now.Flushes), flush)
			c.streams[stream] = now
			delete(c.notes, layout.Writer{Stream: stream, Life: now.Life})
		}
		first = now.Flushes[len(sealed.Flushes)]
		return nil
	})
	return first, err
}

// Checkpoint implements object.Ledger.
func (c *Cloud) Checkpoint(ctx context.Context, w layout.Writer, n uint64, image layout.Ref) error {
	return c.do(ctx, "checkpoint", image.Key, func() error {
		if c.heads[w] == nil {
			return store.ErrSuperseded
		}
		if now := c.streams[w.Stream]; n > now.Covered {
			now.Flushes = slices.Clone(now.Flushes[n-now.Covered:])
			now.Covered, now.Image, now.Token = n, image, c.tick()
			c.streams[w.Stream] = now
		}
		return nil
	})
}

// Latest implements object.Ledger.
func (c *Cloud) Latest(ctx context.Context, stream string) (life layout.Life, err error) {
	err = c.do(ctx, "latest", "", func() error {
		life = c.streams[stream].Life
		return nil
	})
	return life, err
}

// Retire implements object.Ledger.
func (c *Cloud) Retire(ctx context.Context, stream string, sealed object.Committed, image layout.Ref) error {
	return c.do(ctx, "retire", image.Key, func() error {
		now := c.streams[stream]
		if now.Token != sealed.Token || c.heads[layout.Writer{Stream: stream, Life: now.Life}] != nil {
			return store.ErrSuperseded
		}
		c.streams[stream] = layout.Committed{Life: now.Life, Covered: now.Last(), Image: image, Token: c.tick()}
		return nil
	})
}

// References implements object.Ledger.
func (c *Cloud) References(ctx context.Context) (layout.References, error) {
	refs := layout.References{Streams: map[string]layout.Committed{}, Alive: map[layout.Life]bool{}}
	err := c.do(ctx, "references", "", func() error {
		maps.Copy(refs.Streams, c.streams)
		refs.Position = c.tick()
		for w := range c.heads {
			refs.Alive[w.Life] = true
		}
		return nil
	})
	return refs, err
}
