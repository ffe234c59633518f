package fetcher

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/quota"
)

// paceWindow limits a burst to the bytes of one second.
var paceWindow = quota.Windows{Count: 1, Size: time.Second}

// pace keeps all connections of a pool together below link.max.bytes.per.second. The size of a response is unknown before it arrives.
// So a connection reserves the expected size and pays the rest afterwards. The next fetch of any connection waits until this debt is
// paid. Without the reservation, the first responses of all brokers would arrive at the same time.
type pace struct {
	mu       sync.Mutex
	bucket   quota.Bucket
	pausedAt time.Time // when a connection has last waited for more than paceLong
}

// paceLong is a debt that only a batch can cause which is much larger than the limit of a second.
const paceLong = 5 * time.Second

// pauses reports whether such batches explain why partitions get no records.
func (p *pace) pauses(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return now.Sub(p.pausedAt) < progressTime
}

// charged returns the responses that count toward the limits. A large batch that only checks the alignment does not. The connection can be closed
// as idle while it pays for that, and the next one would read the same batch again, for ever.
func (x *exchange) charged(paced int) []Fetched {
	isFree := func(f Fetched) bool { return len(f.Batches) > paced && x.index[f.TopicPartition].asked.unproven }
	if !slices.ContainsFunc(x.answers, isFree) {
		return x.answers
	}
	return slices.DeleteFunc(slices.Clone(x.answers), isFree)
}

// takeTurns puts those partitions last that have just got a batch above the limit of a second. Only the first partition of a request can get such a
// batch. A session would rotate them, but does not outlast a long pause.
func (l *loop) takeTurns() {
	if l.pool.paced(l.at, frameMost) < frameMost {
		slices.SortStableFunc(l.parts, func(a, b *part) int { return a.largeAt.Compare(b.largeAt) })
	}
}

// paid counts the bytes of a response, including the reserved ones.
func (p *pace) paid(limit int64, answers []Fetched, reserved int) {
	if limit <= 0 {
		return
	}
	bytes := bytesOf(answers) - reserved
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bucket.Take(paceWindow, float64(limit), float64(bytes), time.Now())
}

func bytesOf(answers []Fetched) (bytes int) {
	for i := range answers {
		bytes += len(answers[i].Batches)
	}
	return bytes
}

// wait waits until there is no debt, and reserves the expected bytes. It reads limit repeatedly, so that a change applies immediately.
func (p *pace) wait(ctx context.Context, limit func() int64, expected int) (reserved int, err error) {
	for {
		rate := limit()
		if rate <= 0 {
			return 0, nil
		}
		p.mu.Lock()
		debt := p.bucket.Wait(paceWindow, float64(rate), time.Now())
		if debt == 0 {
			p.bucket.Take(paceWindow, float64(rate), float64(expected), time.Now())
		} else if debt > paceLong {
			p.pausedAt = time.Now()
		}
		p.mu.Unlock()
		if debt == 0 {
			return expected, nil
		}
		if !backoff.Sleep(ctx, min(debt, paceLook)) {
			return 0, ctx.Err()
		}
	}
}

// paceLook is how often a waiting connection checks whether the limit has changed.
const paceLook = 250 * time.Millisecond

// rateMax returns link.max.bytes.per.second. 0 or less means no limit.
func (p *Pool) rateMax() int64 { return p.cfg.Load().RateMax }

// paced limits the size of one fetch, so that a debt is paid in about a second.
func (p *Pool) paced(at slot, bytes int) int {
	for _, rate := range [...]int64{p.rateMax(), p.backlogRate(at)} {
		if rate > 0 {
			bytes = int(min(int64(bytes), max(rate, paceLeast)))
		}
	}
	return bytes
}

// paceLeast is the minimum size of a fetch in bytes. Smaller responses would have mostly headers.
const paceLeast = 16 << 10
