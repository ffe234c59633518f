// Package forward passes writes to mirror topics on to their sources, acknowledges them when they are mirrored, and suspends them while a
// promotion ends (rules W1 to W5). The Produce handler calls it through package link, on the broker that leads the mirror partition. It does not
// forward transactions.
package forward

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Write is what the batches of a Produce request have in common.
type Write struct {
	Client   uint32 // numbers the connection. Its batches stay in order
	AcksAll  bool
	Deadline time.Time
}

// Batch is one batch of a producer.
type Batch struct {
	To      kafka.PartitionID
	Records batch.Batch // the caller has them back when Forward returns

	// Local means that the topic does not forward any more, so the caller must append the batch.
	Local bool
	// Refused says why the batch was not sent.
	Refused error

	flight *flight // nil if it is local or refused
}

// flight is a batch on its way to the source, and from there to the mirror.
type flight struct {
	Write
	forwarder *Forwarder
	mirror    stored.Mirror
	to        kafka.PartitionID
	header    batch.Batch
	strict    bool
	patience  time.Duration // see apps.Awaited
	part      *part
	round     int

	// pending ends when the source has answered, at the deadline, or when the topic stops.
	pending context.Context
	abandon context.CancelFunc
	once    sync.Once

	ended  chan struct{} // closed when the fields below are set
	answer kmsg.ProduceResponseTopicPartition
	err    error
	at     time.Time
}

// part is a partition that has forwarded batches.
type part struct {
	apps.Forwarded
	mirrors context.Context // ends when the topic stops
	stop    context.CancelFunc
}

// Source is what forwarding uses of source.Cluster.
type Source interface {
	Leaders(ctx context.Context, topic string, refresh bool) (fetcher.Leaders, error)
	Producer(ctx context.Context, broker int32) (source.Producer, error)
}

// Link is what forwarding needs of its link.
type Link interface {
	ForwardSource() (Source, error)
	Status(m stored.Mirror, partition int32) fetcher.Status
	Prefer(m stored.Mirror, partition int32)
	NoteAcknowledged(m stored.Mirror, partition, records int32, end, synced kafka.Offset)
	Quiet() time.Duration // promote.quiet.ms
	// Noted returns what a promotion waits for.
	Noted(topic kafka.TopicID) []mirror.Problem
}

// Forwarder forwards for one link on one broker.
type Forwarder struct {
	broker *local.Broker
	link   Link
	id     kafka.TopicID
	name   string
	memory *semaphore.Weighted // of the requests in the queues of streams

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	work   sync.WaitGroup

	stored, failed, early atomic.Int64

	mu      sync.Mutex // guards the maps and what is in them, and orders the start of a batch with a suspension
	parts   map[kafka.PartitionID]*part
	streams map[route]*stream
	stale   map[string]bool // source topics whose leaders may have changed

	resting map[kafka.TopicID]time.Time // used by Promote alone: until when a topic is not suspended again
}

// New returns the forwarder of a link.
func New(b *local.Broker, link Link, id kafka.TopicID, name string) *Forwarder {
	f := &Forwarder{broker: b, link: link, id: id, name: name, memory: semaphore.NewWeighted(queuedMax), parts: map[kafka.PartitionID]*part{},
		streams: map[route]*stream{}, stale: map[string]bool{}, resting: map[kafka.TopicID]time.Time{}}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	return f
}

// Close fails the batches that are on their way, and waits for their connections.
func (f *Forwarder) Close() {
	f.mu.Lock()
	f.cancel()
	f.mu.Unlock()
	f.work.Wait()
}

// Counts has numbers of batches.
type Counts struct {
	Stored, Failed int64 // by the source
	Early          int64 // acknowledged to acks=all before they were mirrored
}

// Counts returns what has become of all batches.
func (f *Forwarder) Counts() Counts { return Counts{f.stored.Load(), f.failed.Load(), f.early.Load()} }

// WayOf returns what happens to a write to a topic.
func WayOf(img *meta.Image, topic kafka.TopicID) apps.Way {
	rec := img.Mirrors[topic]
	if rec == nil || img.Topics[topic] == nil || !settings.Forwards(img.Links[rec.Link]) || img.Restore.Waits(rec.Link) {
		return apps.WriteHere
	}
	return apps.WayOf(stored.NewMirror(rec, nil).State, rec.HeldMs != 0)
}

// hasStopped reports whether a topic gets no more records from its source.
func hasStopped(img *meta.Image, topic kafka.TopicID) bool {
	rec := img.Mirrors[topic]
	return rec == nil || rec.State == mirror.Stopping.String() || rec.State == mirror.Stopped.String()
}

var errMoved = kafka.Errorf(kafka.NotEnoughReplicas, "The topic has moved while the batch was on its way to the source. Try again.")

// Forward queues batches for the source, and Batch.Wait returns their results. While one of their topics is suspended, it waits.
func (f *Forwarder) Forward(ctx context.Context, w Write, batches []*Batch) {
	ctx, cancel := context.WithDeadline(ctx, w.Deadline)
	defer cancel()
	passing, ok := f.begin(w, batches)
	for stopped := false; !ok && !stopped && ctx.Err() == nil; {
		waiting, resume := context.WithCancel(ctx)
		f.broker.Metadata.Watch(waiting, func(_, img *meta.Image) {
			if !anySuspended(img, batches) {
				resume()
			}
		})
		stopped = waiting.Err() == nil // the broker stops
		resume()
		passing, ok = f.begin(w, batches)
	}
	if !ok {
		for _, b := range batches {
			b.Refused = kafka.Errorf(kafka.NotEnoughReplicas, "The topic is being promoted or reversed. Try again.")
		}
		return
	}
	defer context.AfterFunc(ctx, func() {
		for _, b := range passing {
			b.flight.abandon()
		}
	})()
	f.send(w, passing)
}

func anySuspended(img *meta.Image, batches []*Batch) bool {
	return slices.ContainsFunc(batches, func(b *Batch) bool { return WayOf(img, b.To.Topic) == apps.WriteLater })
}

// begin registers the batches that go to the source, unless a topic is suspended. It reads the metadata under the lock. So after BusyCall has
// found a suspended topic idle, no batch can begin (rule W1).
func (f *Forwarder) begin(w Write, batches []*Batch) (passing []*Batch, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	img := f.broker.Metadata.Image()
	if anySuspended(img, batches) {
		return nil, false
	}
	for _, b := range batches {
		b.Local = WayOf(img, b.To.Topic) == apps.WriteHere
		if b.Local {
			continue
		}
		p := f.parts[b.To]
		if p == nil {
			p = &part{}
			p.mirrors, p.stop = context.WithCancel(f.ctx) //nolint:fatcontext // each has the forwarder's as its parent
			f.parts[b.To] = p
		}
		x := &flight{Write: w, forwarder: f, mirror: stored.NewMirror(img.Mirrors[b.To.Topic], img.Topics[b.To.Topic]), to: b.To,
			header: slices.Clone(b.Records[:batch.HeaderSize]), strict: settings.ForwardsStrictly(img.Links[f.id]),
			patience: min(patienceMax, time.Until(w.Deadline)/2), part: p, round: p.Begin(), ended: make(chan struct{})}
		x.pending, x.abandon = context.WithDeadline(p.mirrors, w.Deadline)
		context.AfterFunc(x.pending, func() { x.fail(errUnanswered) })
		b.flight, passing = x, append(passing, b)
	}
	return passing, true
}

func (x *flight) fail(err error) { x.end(kmsg.ProduceResponseTopicPartition{}, err) }

// end notes what the source has done with the batch. Only the first call counts.
func (x *flight) end(answer kmsg.ProduceResponseTopicPartition, err error) {
	x.once.Do(func() {
		defer close(x.ended)
		defer x.abandon()
		f := x.forwarder
		x.answer, x.err, x.at = answer, x.translate(err), f.broker.Now()
		if x.err == nil && !x.awaitsMirror() {
			x.err = x.acknowledgeEarly() // before a promotion can find the partition idle
		}
		base, counter := kafka.Offset(answer.BaseOffset), &f.stored
		if x.err != nil {
			base, counter = kafka.NoOffset, &f.failed
		}
		counter.Add(1)
		f.mu.Lock()
		defer f.mu.Unlock()
		x.part.End(x.round, base, x.header.Count(), x.at)
		if kafka.CodeOf(x.err).Retriable() && !errors.Is(err, errLate) {
			f.stale[x.mirror.Rec.SourceTopic] = true
		}
	})
}

// translate returns the error that the producer gets for one of the source.
func (x *flight) translate(err error) error {
	if err == nil {
		return nil
	}
	switch img, code := x.forwarder.broker.Metadata.Image(), kafka.CodeOf(err); {
	case hasStopped(img, x.to.Topic):
		return errMoved
	case code == kafka.InvalidRequest && apps.WayOf(stored.NewMirror(img.Mirrors[x.to.Topic], nil).State, false) == apps.WriteLater:
		return errMoved // the source of a topic that is being reversed refuses writes as a mirror topic does
	case code == kafka.NotLeaderForPartition, code == kafka.LeaderNotAvailable, code == kafka.UnknownTopicOrPartition:
		return unsent(err) // this broker still leads the mirror partition, so the client need not look for another
	case code == kafka.DuplicateSequenceNumber && x.strict:
		return errNoOffset // clients take this error for a success
	}
	return err
}

// Follow ends the waits of batches whose topics have stopped. Their producers then write to this cluster.
func (f *Forwarder) Follow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	img := f.broker.Metadata.Image()
	for id, p := range f.parts {
		if hasStopped(img, id.Topic) {
			p.stop()
			delete(f.parts, id)
		}
	}
	if len(f.parts) == 0 {
		clear(f.stale)
	}
}
