package fetcher

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Reader reads a partition of the source in order, without mirroring it. Over a distance, it uses several connections. It must not be used
// concurrently.
type Reader struct {
	lanes  *lanes
	stream *stream
	cancel context.CancelCauseFunc
	ready  []Fetched // of the current stretch
	at     kafka.Offset

	mu   sync.Mutex // guards left
	left int64      // bytes that it can still hold
}

// NewReader reads from want.Offset to to, exclusive. It uses at most memory bytes, but at least one complete batch.
func NewReader(ctx context.Context, src Source, broker int32, want Want, to kafka.Offset, memory int64) *Reader {
	r := &Reader{left: memory, at: want.Offset, lanes: newLanes(src, broker, 0, stretchMost, func() int64 { return memory })}
	r.lanes.fresh = true
	r.lanes.awaitsQuota = true
	r.lanes.share = r.share
	r.lanes.pace = func(context.Context, int) (int, error) { return 0, nil }
	r.lanes.paid = func([]Fetched, int) {}
	ctx, r.cancel = context.WithCancelCause(ctx)
	want.LastEpoch = kafka.NoEpoch
	r.stream = &stream{lanes: r.lanes, ctx: ctx, want: want, high: to, planned: want.Offset}
	r.lanes.join(r.stream)
	return r
}

func (r *Reader) share(bytes int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if bytes > 0 && bytes > r.left {
		return false
	}
	r.left -= bytes
	return true
}

// At returns the offset after the batches that Next has returned.
func (r *Reader) At() kafka.Offset { return r.at }

// Next returns the next batches, or nil at the end. The caller owns them. After an error, the reader cannot be used.
func (r *Reader) Next() (batch.Batches, error) {
	for {
		for len(r.ready) > 0 {
			fresh := after(r.ready[0].Batches, r.at)
			r.ready = r.ready[1:]
			if len(fresh) > 0 {
				r.at = lastOf(fresh).NextOffset()
				return fresh, nil
			}
		}
		x, err := r.stream.next()
		if err != nil || x == nil {
			return nil, err
		}
		r.ready = x.answers
		r.stream.release(x)
	}
}

// Close closes its connections.
func (r *Reader) Close() {
	r.cancel(context.Canceled)
	r.stream.leave()
	r.lanes.close(0 * time.Second)
	r.lanes.wg.Wait()
}
