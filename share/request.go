package share

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/share/ranges"
)

const (
	// responseMost limits the records of a response, in bytes. They are in memory, because each batch must be looked at.
	responseMost = 8 << 20
	// prepareTime is how long a fetch waits for states that must be read first, whatever its own limit is.
	prepareTime = 5 * time.Second
	// lookEvery is how often a waiting fetch looks for changes that wake nobody.
	lookEvery = 500 * time.Millisecond
)

// Request is a ShareFetch or ShareAcknowledge request.
type Request struct {
	Group, Member string
	Epoch         int32
	Connection    any     // see Disconnected
	Parts         []*Part // each partition once
	Fetch         *Fetch  // nil for ShareAcknowledge
	// Find returns a partition that this broker leads and the client may read.
	Find func(kafka.PartitionID) (*partition.Partition, error)
}

// Fetch is what only a ShareFetch request has.
type Fetch struct {
	Forget             []kafka.PartitionID
	Records, Portion   int64 // see ranges.Take. Without Records, nothing is fetched
	Exact              bool
	MinBytes, MaxBytes int
	MaxWait            time.Duration
	// Waiting is called before the request waits for records, with a function that ends the wait. Its result is called afterwards.
	Waiting func(stop func()) (done func())
}

// Part is a partition of a request or its session, with its results.
type Part struct {
	ID     kafka.PartitionID // as the client names it
	Acks   []ranges.Ack
	AckErr error // the caller sets it if the acknowledgements are malformed

	Err      error
	Records  []byte
	Acquired []ranges.Range

	implied bool      // only the session names it
	since   time.Time // when it was added to the session; zero if it is not fetched
	lane    *lane
	write   *job
}

func (p *Part) acknowledges() bool { return len(p.Acks) > 0 || p.AckErr != nil }

// Response has the partitions that the request names, and those of its session that have records or an error.
type Response struct {
	Parts []*Part
	Lock  time.Duration // how long the member has its records
	// Waited is the time in which the request only waited for the store.
	Waited time.Duration
}

// turn is a request with its session.
type turn struct {
	l        *Leader
	rq       *Request
	session  *session
	settings settings
	parts    []*Part
	waited   time.Duration
}

// Serve applies the acknowledgements of a request, and then fetches. It returns when the acknowledgements are durable. An error is about the session.
func (l *Leader) Serve(ctx context.Context, rq *Request) (Response, error) {
	t, err := l.begin(rq)
	if kafka.CodeOf(err) == kafka.ShareSessionLimitReached {
		t, err = l.awaitRoom(ctx, rq)
	}
	if err != nil {
		return Response{}, err
	}
	for _, part := range t.parts {
		t.resolve(part)
	}
	var released []*job
	if rq.Epoch == closingEpoch {
		released = l.closeSession(t.session)
	} else if rq.Fetch != nil && rq.Fetch.Records > 0 {
		t.fetch(ctx)
	}
	begun := time.Now()
	for _, part := range t.parts {
		if err := part.write.wait(ctx); err != nil {
			part.AckErr = unconfirmed(err)
		}
	}
	for _, j := range released {
		_ = j.wait(ctx) // without the write, the delivery only does not count
	}
	parts := slices.DeleteFunc(t.parts, func(p *Part) bool { return p.implied && p.Err == nil && len(p.Acquired) == 0 })
	return Response{parts, t.settings.lock, t.waited + time.Since(begun)}, nil
}

// unconfirmed returns the error for acknowledgements that are not stored. After this code, clients continue without sending them again. With a
// coordinator's code, they would: the window has them already, and FlushAcks of franz-go can then wait forever.
func unconfirmed(err error) error {
	return kafka.Errorf(kafka.NotLeaderForPartition, "The acknowledgements are not stored, so the records may be delivered again. %s", *kafka.MessageOf(err))
}

// resolve finds the lane of a part, and applies its acknowledgements.
func (t *turn) resolve(part *Part) {
	fetched := !part.since.IsZero()
	p, err := t.rq.Find(part.ID)
	if err == nil {
		part.lane = t.l.lane(t.rq.Group, p, fetched)
	} else if fetched {
		part.Err = err
	}
	switch {
	case len(part.Acks) == 0 || part.AckErr != nil:
	case err != nil:
		part.AckErr = err
	case part.lane == nil:
		part.AckErr = errNotAcquired
	case !t.settings.renew && slices.ContainsFunc(part.Acks, func(a ranges.Ack) bool { return a.Verdict == ranges.Renew }):
		part.AckErr = kafka.Errorf(kafka.InvalidRecordState, "Renewing acquisition locks is not enabled for the group (share.renew.acknowledge.enable).")
	default:
		if err := t.l.env.Refuse(p.Name()); err != nil {
			part.AckErr = unconfirmed(err)
			return
		}
		part.write, part.AckErr = part.lane.acknowledge(t.rq.Member, part.Acks, t.settings)
	}
}

// fetch acquires records. It waits until there are enough, or a partition fails.
func (t *turn) fetch(ctx context.Context) {
	parts := slices.DeleteFunc(slices.Clone(t.parts), func(p *Part) bool { return p.since.IsZero() || p.lane == nil })
	t.prepare(ctx, parts)
	moved := slices.ContainsFunc(t.parts, func(p *Part) bool { return kafka.CodeOf(p.Err) == kafka.NotLeaderForPartition })
	last := t.rq.Fetch.MaxWait <= 0 || len(parts) == 0 || moved
	if !t.collect(parts, last, nil) && !last {
		t.wait(ctx, parts)
	}
	for _, part := range parts {
		if err := part.lane.problem(); err != nil && part.Err == nil && len(part.Acquired) == 0 {
			// Java clients end at the errors of coordinators.
			part.Err = kafka.Errorf(kafka.KafkaStorageError, "The state of the share group cannot be read: %s", *kafka.MessageOf(err))
		}
	}
}

// prepare reads the states that are not in memory, side by side.
func (t *turn) prepare(ctx context.Context, parts []*Part) {
	var jobs []*job
	for _, part := range parts {
		if ready, j := part.lane.prepare(part.since, t.settings); !ready && j != nil && part.lane.problem() == nil {
			jobs = append(jobs, j)
		}
	}
	if len(jobs) == 0 {
		return
	}
	begun := time.Now()
	ctx, cancel := context.WithTimeout(ctx, prepareTime)
	defer cancel()
	for _, j := range jobs {
		_ = j.wait(ctx) // the lane keeps the error
	}
	t.waited += time.Since(begun)
}

func (t *turn) wait(ctx context.Context, parts []*Part) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer t.rq.Fetch.Waiting(cancel)()
	waiter := partition.NewWaiter()
	for _, part := range parts {
		defer part.lane.watch(waiter)()
	}
	limit, look := time.NewTimer(t.rq.Fetch.MaxWait), time.NewTicker(lookEvery)
	defer limit.Stop()
	defer look.Stop()
	// Also before the first wait: something may have changed before the watch began.
	for !t.collect(parts, false, waiter) {
		select {
		case <-waiter.C:
		case <-look.C:
		case <-limit.C:
			t.collect(parts, true, nil)
			return
		case <-t.session.ended:
			return
		case <-ctx.Done():
			return
		}
	}
}

// collect makes one attempt, and reports whether the response can be sent. The last attempt does not wait for MinBytes.
func (t *turn) collect(parts []*Part, last bool, waiter *partition.Waiter) (done bool) {
	f := t.rq.Fetch
	records, bytes := f.Records, min(f.MaxBytes, responseMost)
	ready := slices.DeleteFunc(slices.Clone(parts), func(p *Part) bool {
		is, _ := p.lane.prepare(p.since, t.settings)
		p.Err = p.lane.p.Err()
		done = done || p.Err != nil
		return !is || p.Err != nil
	})
	if !last && !done && !t.enough(ready, min(f.MinBytes, bytes), bytes) {
		return false
	}
	for _, part := range ready {
		first := records == f.Records
		if records <= 0 || bytes <= 0 && !first {
			break
		}
		h := &haul{Take: ranges.Take{Member: t.rq.Member, Records: records, Exact: f.Exact, Portion: f.Portion}, session: t.session,
			settings: t.settings, bytesMost: bytes, first: first}
		more, err := part.lane.take(h)
		if h.Count == 0 {
			part.Err = err // otherwise, the next fetch reports it
		}
		part.Records, part.Acquired = h.records, h.Acquired
		records, bytes, done = records-h.Count, bytes-len(h.records), done || err != nil || h.Count > 0
		if more && waiter != nil {
			wakeup.Send(waiter.C)
		}
	}
	return done
}

// enough reports whether the partitions have at least this many bytes for a member.
func (t *turn) enough(parts []*Part, least, most int) bool {
	if least <= 1 {
		return true
	}
	for _, part := range parts {
		least -= part.lane.available(2*most, t.settings)
	}
	return least <= 0
}
