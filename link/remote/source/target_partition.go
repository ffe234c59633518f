package source

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// Partition reaches the leader of one partition of a target. Requests arrive in order, and none is sent twice. One goroutine uses it.
type Partition interface {
	Bounds() (pushplan.Bounds, error)
	// Producer returns the state of a producer together with the bounds.
	Producer(id kafka.ProducerID) (Producing, error)
	// Tip is Producer with fewer requests. Of the offsets, it has only End, which can be newer than the sequence number.
	// With kafka.NoProducerID, neither asks for a producer.
	Tip(id kafka.ProducerID) (Producing, error)
	// Send queues a batch without copying it. Landed returns the offset of the oldest batch that it has not returned yet, once all replicas have
	// it. Until then, its bytes must not change, and the other requests must not be made.
	Send(b batch.Batch)
	Landed() (kafka.Offset, error)
	// Waited returns the time that the last wave with batches has taken for each of them. Connections that work at the same time share it.
	Waited() time.Duration
	// Swap takes a buffer that may have queued batches. It returns one that may be overwritten, or nil.
	Swap(used []byte) []byte
	// Mark writes COMMIT markers, and returns the high watermark after that. The response has no offset, and one error code for all of them.
	// MarkersMax is how many of them keep a wave short.
	Mark(markers []pushplan.Marker) (high kafka.Offset, refusal kafka.ErrorCode, err error)
	// MarkOne writes one marker, whose error code is its own, and saves the question for the high watermark.
	MarkOne(marker pushplan.Marker) (refusal kafka.ErrorCode, err error)
	MarkersMax() int64
	// Relay has an agent carry out appends for about a time, if Relays reports true. It returns how many have landed. Without an error, that is at
	// least one, and the others were not sent.
	Relay(appends []Append, limit time.Duration) (done int, _ error)
	Relays() bool
	// Opened returns when its connection was opened. The broker has not restarted since, or the next request fails.
	Opened() time.Time
	// Fetch returns some batches from an offset on, without waiting for more. They are valid until the next Fetch. It waits for a quota.
	Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error)
	DeleteBefore(offset kafka.Offset) error
	// Share waits until the caller may read records from elsewhere into memory, and returns how many bytes. Hold says how many it has now.
	Share() (bytes int, _ error)
	Hold(bytes int)
	// Guard sets what decides about all later changes.
	Guard(Guard)
	// PatientUntil replaces Waves.PatientUntil for the partition. A wave waits as long as its most patient partition.
	PatientUntil(time.Time)
	Contact() *Contact
	Close()
}

// Producing is the state of a producer in a partition.
type Producing struct {
	pushplan.Bounds
	// Sequence is the number of its next batch. If Known is false, the leader accepts any.
	Sequence int32
	Known    bool
	// HighBefore is the high watermark before the producer was read. The sequence number belongs to Bounds if that is equal to End.
	HighBefore kafka.Offset
	// Epoch is that of the leader which has told End. It is kafka.NoEpoch if the target does not say.
	Epoch kafka.LeaderEpoch
}

// ErrNoTurn means that other partitions have used all memory until the time was over. Only Share and Fetch return it.
var ErrNoTurn = errors.New("other partitions have used up the time")

// Brokers finds the brokers of a target.
type Brokers interface {
	Leaders(ctx context.Context, topic string, refresh bool) (fetcher.Leaders, error)
	// Broker connects to one until ctx ends.
	Broker(ctx context.Context, id int32) (Exchanger, error)
}

// place names a partition of a target. A topic with another ID is refused, unless id is zero.
type place struct {
	on      Brokers
	tp      kafka.TopicPartition
	id      kafka.TopicID
	refresh bool // the cached leader may be wrong
}

func (p place) lookUp(ctx context.Context) (fetcher.Leaders, error) {
	leaders, err := p.on.Leaders(ctx, p.tp.Topic, p.refresh)
	if err == nil && !p.refresh && (leaders.TopicID != p.id || int(p.tp.Partition) >= len(leaders.List)) {
		return p.on.Leaders(ctx, p.tp.Topic, true)
	}
	return leaders, err
}

func (p place) leaderIn(leaders fetcher.Leaders, err error) (int32, error) {
	switch {
	case err != nil:
		return 0, err
	case !p.id.IsZero() && leaders.TopicID != p.id:
		return 0, kafka.Errorf(kafka.InconsistentTopicID, "Topic '%s' was deleted and created again on the other cluster.", p.tp.Topic)
	case int(p.tp.Partition) >= len(leaders.List) || leaders.List[p.tp.Partition].Broker < 0:
		return 0, kafka.Errorf(kafka.LeaderNotAvailable, "Partition %s has no leader on the other cluster.", p.tp)
	}
	return leaders.List[p.tp.Partition].Broker, nil
}

// Partition implements Target.
func (c *Cluster) Partition(ctx context.Context, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (Partition, error) {
	return Alone(ctx, c, tp, id, refresh)
}

// Alone gives a partition a connection of its own.
func Alone(ctx context.Context, on Brokers, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (Partition, error) {
	s := &seat{place: place{on, tp, id, refresh}}
	leader, err := s.leaderIn(s.lookUp(ctx))
	if err != nil {
		return nil, err
	}
	broker, err := on.Broker(ctx, leader)
	if err != nil {
		return nil, err
	}
	s.lane = &lane{broker: broker, contact: &Contact{Broker: leader}, seats: []*seat{s}, budget: 2 * fetchBytes}
	s.wait, s.close = func() { s.lane.wave() }, broker.Close
	return s, nil
}

// seat is the part of one partition in the waves of a lane.
type seat struct {
	place
	lane *lane
	err  error // why it has no lane
	// wait returns after the next wave. next lets the partition's code run up to its next wait, and reports whether that has come.
	wait  func()
	next  func() bool
	close func()
	guard Guard
	// onLanded is Waves.Landed for this partition, or nil.
	onLanded func(end kafka.Offset)
	// patientUntil is zero for that of its lane.
	patientUntil time.Time

	call    Call // for the next wave. It has the results after that
	landed  []Landing
	fetched []byte
	large   bool // a batch has not fitted into its share of a response
	most    int  // the bytes to ask for after a dropped read; 0 for no limit
	// In bytes: the batches of call, and the records of the caller.
	queued, held int
	// The buffers from Swap: those that wait for the next wave, and those that it has passed.
	spent, free [][]byte
}

func (s *seat) Close() {
	if s.close != nil {
		s.close()
	}
}

func (s *seat) Guard(g Guard) { s.guard = g }

func (s *seat) PatientUntil(t time.Time) { s.patientUntil = t }

func (s *seat) Contact() *Contact { return s.lane.contact }

// ask takes part in the next wave.
func (s *seat) ask(c Call) Call {
	c.Batches = s.call.Batches
	s.call = c
	s.wait()
	c, s.call = s.call, Call{}
	return c
}

func (s *seat) Bounds() (pushplan.Bounds, error) {
	c := s.ask(Call{Step: AskBounds})
	return c.Bounds, c.Err
}

func (s *seat) Tip(id kafka.ProducerID) (Producing, error) {
	c := s.ask(Call{Step: AskTip, Producer: id})
	return c.Producing, c.Err
}

func (s *seat) Producer(id kafka.ProducerID) (Producing, error) {
	c := s.ask(Call{Step: AskProducer, Producer: id})
	return c.Producing, c.Err
}

func (s *seat) Send(b batch.Batch) {
	s.call.Batches = append(s.call.Batches, b)
	s.resize(&s.queued, s.queued+len(b))
	if s.queued >= s.lane.share() {
		s.ask(Call{})
	}
}

func (s *seat) Swap(used []byte) (next []byte) {
	pinned := cap(used)
	for _, buffer := range s.spent {
		pinned += cap(buffer)
	}
	if len(s.call.Batches) > 0 && pinned-s.queued > s.lane.share() { // a few small batches must not hold many buffers
		s.ask(Call{})
	}
	if len(s.call.Batches) == 0 {
		return used
	}
	s.spent = append(s.spent, used)
	if n := len(s.free) - 1; n >= 0 {
		next, s.free[n], s.free = s.free[n], nil, s.free[:n]
	}
	return next
}

func (s *seat) Landed() (kafka.Offset, error) {
	if len(s.landed) == 0 {
		s.ask(Call{})
	}
	first := s.landed[0]
	s.landed = s.landed[1:]
	return first.Base, first.Err
}

func (s *seat) Waited() time.Duration { return s.lane.waited }

func (s *seat) Mark(markers []pushplan.Marker) (high kafka.Offset, refusal kafka.ErrorCode, err error) {
	c := s.ask(Call{Step: WriteMarkers, Markers: markers})
	return c.High, c.Refusal, c.Err
}

func (s *seat) MarkOne(marker pushplan.Marker) (refusal kafka.ErrorCode, err error) {
	c := s.ask(Call{Step: WriteMarkers, Markers: []pushplan.Marker{marker}, skipsHigh: true})
	return c.Refusal, c.Err
}

func (s *seat) MarkersMax() int64 { return int64(max(waveMarkers/len(s.lane.seats), markersLeast)) }

func (s *seat) Relay(appends []Append, limit time.Duration) (done int, _ error) {
	c := s.ask(Call{Step: RelayAppends, Appends: appends, Time: limit})
	return c.Done, c.Err
}

func (s *seat) Relays() bool { return s.lane.broker.Relays() }

func (s *seat) Opened() time.Time { return s.lane.broker.Opened() }

func (s *seat) DeleteBefore(offset kafka.Offset) error {
	return s.ask(Call{Step: DeleteRecords, Offset: offset}).Err
}

func (s *seat) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	s.free = nil // the writing is over, and these do not count as used
	began := time.Now()
	for crowded := 0; ; {
		share, err := s.Share()
		if crowded > 1 && s.givesUp() {
			err = cmp.Or(err, ErrNoTurn)
		}
		if err != nil {
			return nil, nil, err
		}
		if s.lane.fetchMax > 0 {
			share = min(share, max(s.lane.fetchMax/len(s.lane.seats), shareLeast))
		}
		if s.large {
			share = fetchBytes
		}
		size := min(share, cmp.Or(s.most, fetchBytes))
		switch c := s.ask(Call{Step: FetchRecords, Offset: from, Isolation: isolation, MaxBytes: size}); {
		case c.Throttled:
			if time.Since(began) >= starvedAfter {
				return nil, nil, s.lane.errStarved()
			}
		case c.Crowded:
			began = time.Now() // the quota has served another partition
			s.large, crowded = true, crowded+1
		case c.Dropped && size > shareLeast:
			s.most = size / 4
		default:
			return c.Read, c.Aborted, c.Err
		}
	}
}

// Share lets a partition without records wait early, so that those with some can go on and finish. The first one never waits.
func (s *seat) Share() (int, error) {
	limit := s.lane.budget
	if s.holds() {
		limit *= overdraft
	}
	for s.lane.used.Load() >= int64(limit) && s.lane.seats[0] != s {
		if s.givesUp() {
			return 0, ErrNoTurn
		}
		s.ask(Call{})
	}
	return s.lane.share(), nil
}

func (s *seat) Hold(bytes int) { s.resize(&s.held, bytes) }

func (s *seat) holds() bool { return s.held+len(s.fetched) > 0 }

// givesUp reports whether the partition should leave its work to the next round. One that has begun does not, because it would lose some.
func (s *seat) givesUp() bool { return !s.holds() && s.lane.over != nil && s.lane.over() }

func (s *seat) resize(size *int, to int) {
	s.lane.used.Add(int64(to - *size))
	*size = to
}

// take takes the results of a wave. The connection uses the buffer of its responses again.
func (s *seat) take() {
	s.landed = append(s.landed, s.call.Landings...)
	s.resize(&s.queued, 0)
	s.free, s.spent = append(s.free, s.spent...), nil
	if s.call.Step == FetchRecords && !s.call.Crowded {
		before := cap(s.fetched)
		s.fetched = append(s.fetched[:0], s.call.Read...)
		s.call.Read = s.fetched
		s.lane.used.Add(int64(cap(s.fetched) - before))
	}
}

// leave gives the memory of a partition back.
func (s *seat) leave() {
	s.lane.used.Add(-int64(s.held + s.queued + cap(s.fetched)))
	s.call, s.fetched, s.spent, s.free = Call{}, nil, nil, nil
}

// CommittedRange returns the committed records in a range of a partition of another cluster.
func CommittedRange(remote Partition, from, to kafka.Offset) compare.Range {
	return compare.Range{From: from, To: to, Read: func(at kafka.Offset) (compare.Page, error) {
		read, aborted, err := remote.Fetch(at, kafka.ReadCommitted)
		if err != nil {
			return compare.Page{}, err
		}
		return compare.Committed(read, aborted, at)
	}}
}
