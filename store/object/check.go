package object

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

// footersKept is how many footers stay in memory, so that reading an object costs only one more request.
const footersKept = 4096

// damage is what is wrong with an object. It is the error of a read.
type damage struct {
	key     string
	problem string // follows "is"
	all     bool   // otherwise only the block that was read
	cause   error
}

func (d *damage) Error() string   { return fmt.Sprintf("object %s is %s", d.key, d.problem) }
func (d *damage) Unwrap() []error { return []error{store.ErrLost, d.cause} }

var errChanged = errors.New("wrong checksum")

// checker reads blocks from the bucket, checks them, and remembers the damaged ones.
type checker struct {
	bucket Bucket
	found  chan struct{} // has a value after more damage was found
	// holes has the damaged objects by key. It is replaced, not changed, and nil while there are none.
	holes atomic.Pointer[map[string]layout.Holes]

	mu       sync.Mutex // guards the following fields, and writes of holes
	footers  map[string]*footerRead
	problems map[string]string
}

func newChecker(bucket Bucket) *checker {
	return &checker{bucket: bucket, found: make(chan struct{}, 1), footers: map[string]*footerRead{}, problems: map[string]string{}}
}

// known returns the damaged objects. The caller must not change them.
func (c *checker) known() map[string]layout.Holes {
	if holes := c.holes.Load(); holes != nil {
		return *holes
	}
	return nil
}

// read returns a block of an object of this size. A wrong block is read twice, because the fault may be on the way.
func (c *checker) read(ctx context.Context, id blockID, size int64) ([]byte, error) {
	content, err := c.readOnce(ctx, id, size)
	if errors.Is(err, errChanged) {
		content, err = c.readOnce(ctx, id, size)
	}
	var d *damage
	if errors.As(err, &d) || err == nil && c.known() != nil {
		c.note(id, d)
	}
	return content, err
}

func (c *checker) readOnce(ctx context.Context, id blockID, size int64) ([]byte, error) {
	from := id.n * blockBytes
	checked := layout.IsGuarded(id.key) && !plant.On("block-unchecked")
	var beside *footerRead
	if checked && from+blockBytes < size { // the last block usually has the footer
		beside = c.footer(ctx, id.key, size)
	}
	content, err := getExactly(ctx, c.bucket, id.key, from, min(blockBytes, size-from))
	if beside != nil {
		<-beside.done
	}
	if err != nil || !checked {
		return content, err
	}
	var footer layout.Footer
	if beside != nil {
		footer, err = beside.footer, beside.err
	} else if f, ok := layout.ParseFooter(id.key, size, content); ok {
		footer = f
	} else {
		footer, err = readFooter(ctx, c.bucket, id.key, size)
	}
	if err != nil {
		return nil, err
	}
	if !footer.Matches(id.n, content) {
		return nil, &damage{key: id.key, problem: "not as it was written", cause: errChanged}
	}
	return content, nil
}

// getExactly reads a part of an object that must be there.
func getExactly(ctx context.Context, bucket NoteBucket, key string, from, n int64) ([]byte, error) {
	content, err := bucket.Get(ctx, key, from, n)
	switch {
	case errors.Is(err, ErrNoObject):
		return nil, &damage{key, "missing", true, ErrNoObject}
	case err == nil && int64(len(content)) != n:
		return nil, &damage{key, "shorter than it was", layout.IsGuarded(key), errChanged} // without its footer, no block can be checked
	}
	return content, err
}

// footerRead is a footer that was read or is being read.
type footerRead struct {
	done   chan struct{} // closed when the other fields are set
	footer layout.Footer
	err    error
}

// footer begins to read the footer of an object, unless that has begun. Blocks that are read at the same time then need only one more
// request, which runs beside theirs.
func (c *checker) footer(ctx context.Context, key string, size int64) *footerRead {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.footers[key]; r != nil {
		return r
	}
	if len(c.footers) >= footersKept {
		clear(c.footers)
	}
	r := &footerRead{done: make(chan struct{})}
	c.footers[key] = r
	go func() {
		defer close(r.done)
		r.footer, r.err = readFooter(ctx, c.bucket, key, size)
		if r.err != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.footers, key)
		}
	}()
	return r
}

func readFooter(ctx context.Context, bucket Bucket, key string, size int64) (layout.Footer, error) {
	if content := layout.ContentBytes(size); content > 0 {
		tail, err := getExactly(ctx, bucket, key, content, size-content)
		if err != nil {
			return layout.Footer{}, err
		}
		if f, ok := layout.ParseFooter(key, size, tail); ok {
			return f, nil
		}
	}
	return layout.Footer{}, &damage{key, "not as it was written", true, errChanged}
}

// note records the result of reading a block: d is nil if it is intact.
func (c *checker) note(id blockID, d *damage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before, damaged := c.known()[id.key]
	if d == nil && !damaged || d != nil && (before.All && d.all || !d.all && before.Blocks[id.n]) {
		return
	}
	now := layout.Holes{All: d != nil && d.all, Blocks: map[int64]bool{}}
	maps.Copy(now.Blocks, before.Blocks)
	delete(now.Blocks, id.n)
	if d != nil {
		c.problems[id.key] = d.problem
		if !d.all {
			now.Blocks[id.n] = true
		}
	}
	c.set(id.key, now)
	wakeup.Send(c.found)
}

// forget records that an object is intact, or not needed.
func (c *checker) forget(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.set(key, layout.Holes{})
}

// set needs mu.
func (c *checker) set(key string, holes layout.Holes) {
	all := map[string]layout.Holes{}
	maps.Copy(all, c.known())
	all[key] = holes
	if !holes.All && len(holes.Blocks) == 0 {
		delete(all, key)
		delete(c.problems, key)
	}
	if len(all) == 0 {
		c.holes.Store(nil)
		return
	}
	c.holes.Store(&all)
}

func (c *checker) problem(key string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.problems[key]
}
