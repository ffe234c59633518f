package source

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
)

const (
	fetchKey = 1
	// restMost is how long a broker can throttle its clients, in addition to the request timeout. It is longer than any quota of Kafka
	// needs.
	restMost = 15 * time.Second
	// lastByName is the last version of Fetch with topic names instead of topic ids.
	lastByName = 12
	// noSession is the session epoch of a request that opens no fetch session.
	noSession = -1
)

// session is a fetch session (KIP-227) on its own connection. The first request has all partitions and opens the session on the broker.
// Later requests have only changed partitions. If the broker has no room for the session or has dropped it, the next request has all
// partitions again.
type session struct {
	cluster *Cluster
	broker  int32
	address string

	mu     sync.Mutex // guards client, because Close can run during a Fetch
	client *kgo.Client
	closed bool

	byName bool // the client uses only versions with topic names
	incremental
	served kafka.TopicPartition // the first partition with records in the last response that had any

	writing chan struct{} // has a value from the start of a fetch until its request is written
	broken  atomic.Bool   // a pipelined fetch has failed
	cached  atomic.Int32  // the id of the session that a working broker has, or 0
	inUse   atomic.Bool   // the last fetch got a response, and was not pipelined

	roundTrip atomic.Int64              // ns, the smallest measured value; 0 for none
	limited   atomic.Int64              // Unix ns until which the broker counts as throttling this client
	expected  atomic.Int64              // maximum expected size of the running response, in bytes
	arriving  atomic.Int64              // Unix ns until which the running response can take, after it has begun
	lent      atomic.Pointer[lent]      // of the fetch that holds writing
	counter   atomic.Pointer[func(int)] // counts the bytes as they arrive; nil for none
}

// incremental is what the broker knows about a fetch session.
type incremental struct {
	id    int32
	epoch int32 // 0: the next request has all partitions
	sent  map[kafka.TopicPartition]fetcher.Want
	names map[kafka.TopicID]string
	last  []fetcher.Want // what the last request wanted, in its order; comparing with it is faster than a lookup in sent
}

var _ fetcher.Session = (*session)(nil)

// Session returns a session with a broker. It connects with the first Fetch.
func (c *Cluster) Session(ctx context.Context, broker int32) (fetcher.Session, error) {
	if err := c.gate(); err != nil {
		return nil, err
	}
	address, err := c.addressOf(ctx, broker)
	if err != nil {
		return nil, err
	}
	s := &session{cluster: c, broker: broker, address: address, writing: make(chan struct{}, 1)}
	s.expected.Store(batchUsual)
	if s.client, err = s.newClient(); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *session) newClient(more ...kgo.Opt) (*kgo.Client, error) {
	timeout := min(max(s.cluster.cfg.FetchTimeout, 100*time.Millisecond), 15*time.Minute)
	return s.cluster.newClient([]string{s.address}, append(more, kgo.WithHooks(s), kgo.Dialer(s.dial), kgo.RequestTimeoutOverhead(timeout))...)
}

// Close closes the connection. A running Fetch returns. It can be called repeatedly.
func (s *session) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		s.cluster.free(s.address, s.cached.Load())
		s.client.Close()
	}
}

// Greet implements fetcher.Session. It is a fetch, because the library has a connection of its own for those.
func (s *session) Greet(ctx context.Context) error {
	client, err := s.prepare(nil, fetcher.Ask{})
	if err == nil {
		_, err = s.send(ctx, client, finalFetch(0), fetcher.Ask{}, 0)
	}
	return s.cluster.classify(err, s.address)
}

// OnBrokerE2E is a hook of kgo. The round trip is the duration of the fastest request, except fetches, which can wait at the broker.
func (s *session) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	took := int64(e2e.DurationE2E())
	if key == fetchKey || e2e.WriteErr != nil || e2e.ReadErr != nil || took <= 0 {
		return
	}
	if least := s.roundTrip.Load(); least == 0 || took < least {
		s.roundTrip.Store(took)
	}
}

// quotaMemory is how long a broker counts as throttling this client after it has done so.
const quotaMemory = 10 * time.Second

// OnBrokerThrottle is a hook of kgo. The broker throttles this client because of a quota.
func (s *session) OnBrokerThrottle(_ kgo.BrokerMetadata, wait time.Duration, _ bool) {
	s.limited.Store(time.Now().Add(wait + quotaMemory).UnixNano())
}

// RoundTrip returns how long the broker takes for a response without work, 0 if unknown. While a quota delays responses, it is unknown,
// because the delay does not show the distance, and more connections would not help.
func (s *session) RoundTrip() time.Duration {
	if time.Now().UnixNano() < s.limited.Load() {
		return 0
	}
	return time.Duration(s.roundTrip.Load())
}

// dial replaces a connection only after the caller has got an error. The library would replace an idle one silently, but the caller must compare
// the last batches of its mirrors on each new connection (rule E6).
func (s *session) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if s.inUse.Load() {
		return nil, &Error{Class: Refused, Address: address, Err: errors.New("the connection has ended"), Hint: hints[Refused]}
	}
	conn, err := s.cluster.open(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return newLending(s.cluster.watch(conn, address, s.expected.Load, &s.cluster.sizes, s.extend, s.count), s.lent.Load, s.cluster.cfg.MaxReadBytes), nil
}

// Fetch sends one request. See fetcher.Session.
func (s *session) Fetch(ctx context.Context, wanted []fetcher.Want, ask fetcher.Ask) ([]fetcher.Fetched, error) {
	if len(wanted) == 0 {
		s.reset()
		return nil, nil
	}
	client, err := s.prepare(wanted, ask)
	if err != nil {
		return nil, err
	}
	if ask.Pipelined {
		return s.pipelined(ctx, client, wanted, ask)
	}
	for try := 0; ; try++ {
		req := s.request(s.inTurn(wanted), ask)
		answer, err := s.send(ctx, client, req, ask, len(wanted))
		s.inUse.Store(err == nil)
		if err != nil {
			if ctx.Err() == nil { // the broker may be gone
				s.cached.Store(0)
			}
			s.reset()
			return nil, s.explain(s.cluster.classify(err, s.address))
		}
		if answer.ErrorCode == 0 {
			s.took(answer)
			s.cached.Store(s.id)
			list := s.read(answer)
			if ask.Withheld != nil {
				*ask.Withheld = answer.ThrottleMillis > 0 && len(list) == 0
			}
			if i := slices.IndexFunc(list, func(f fetcher.Fetched) bool { return len(f.Batches) > 0 }); i >= 0 {
				s.served = list[i].TopicPartition
			}
			return list, nil
		}
		s.reset()
		switch code := kafka.ErrorCode(answer.ErrorCode); {
		case try > 0, !sessionError(code):
			return nil, answered(answer.ErrorCode, "a fetch from broker %d", s.broker)
		}
	}
}

// inTurn lets partitions take turns at the front of the request if the broker has given no fetch session. A broker fills its response in the order
// of the request, and exceeds the limits only for the first batch. Only in a session does it change the order itself (KIP-74, KIP-227).
func (s *session) inTurn(wanted []fetcher.Want) []fetcher.Want {
	if s.id != 0 {
		return wanted
	}
	next := 1 + slices.IndexFunc(wanted, func(w fetcher.Want) bool { return w.TopicPartition == s.served })
	return slices.Concat(wanted[next:], wanted[:next])
}

// pipelined sends a request without a fetch session, because each request of a session needs the response before it.
func (s *session) pipelined(ctx context.Context, client *kgo.Client, wanted []fetcher.Want, ask fetcher.Ask) ([]fetcher.Fetched, error) {
	var single incremental
	req := single.request(wanted, ask)
	req.SessionEpoch = noSession
	answer, err := s.send(ctx, client, req, ask, len(wanted))
	if err != nil {
		return nil, s.explain(s.cluster.classify(err, s.address))
	}
	if answer.ErrorCode != 0 {
		return nil, answered(answer.ErrorCode, "a fetch from broker %d", s.broker)
	}
	list := single.read(answer)
	if ask.Withheld != nil {
		*ask.Withheld = answer.ThrottleMillis > 0 && len(list) == 0
	}
	return list, nil
}

// explain returns a better error for a fetch without a response, if the broker has answered shorter requests on this connection.
func (s *session) explain(err error) error {
	var known *Error
	if !errors.As(err, &known) || known.Class != Timeout || known.Hint != hints[Timeout] || s.RoundTrip() == 0 {
		return err
	}
	return &Error{Class: Timeout, Address: known.Address, Err: known.Err, Hint: "The broker may be overloaded. If this lasts: " + hintPackets}
}

// send limits the duration of a request. The client library limits it only after the request was written. Before that, it waits as long
// as the broker has requested, which can be weeks after a single wrong bit.
func (s *session) send(ctx context.Context, client *kgo.Client, req *kmsg.FetchRequest, ask fetcher.Ask, partitions int) (*kmsg.FetchResponse, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer s.bound(ctx, cancel, ask.MaxWait+s.cluster.cfg.FetchTimeout+restMost).Stop()
	select {
	case s.writing <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	l := &lent{memory: ask.Memory, written: sync.OnceFunc(func() {
		s.lent.Store(nil)
		<-s.writing
	})}
	defer l.written()
	if s.broken.Load() { // the library may still write the failed request, and this fetch would get its response
		return nil, net.ErrClosed
	}
	expected := max(int64(req.MaxBytes), batchUsual) + fetchExtra + partitionExtra*int64(partitions)
	if ask.Pipelined { // the response to a larger request may arrive first
		expected = max(expected, s.expected.Load())
	} else {
		s.arriving.Store(0)
	}
	s.expected.Store(expected)
	s.counter.Store(&ask.Arrived)
	s.lent.Store(l)
	resp, err := client.SeedBrokers()[0].Request(ctx, req)
	if err != nil {
		s.broken.Store(ask.Pipelined)
		if cause := context.Cause(ctx); errors.Is(cause, context.DeadlineExceeded) {
			err = cause
		}
		return nil, err
	}
	s.cluster.heard.answer()
	return l.answer(resp)
}

// extend sets a later time limit for the running response, because a large batch on a slow connection can take longer than
// request.timeout.ms.
func (s *session) extend(until time.Time) { s.arriving.Store(until.UnixNano()) }

// count counts bytes as they arrive.
func (s *session) count(n int) {
	if counter := s.counter.Load(); counter != nil && *counter != nil {
		(*counter)(n)
	}
}

// bound cancels a request after a time, or later while its response is arriving.
func (s *session) bound(ctx context.Context, cancel context.CancelCauseFunc, after time.Duration) *time.Timer {
	return time.AfterFunc(after, func() {
		left := time.Until(time.Unix(0, s.arriving.Load()))
		switch {
		case ctx.Err() != nil: // the request has ended
		case left > 0:
			s.bound(ctx, cancel, left)
		default:
			cancel(context.DeadlineExceeded)
		}
	})
}

// sessionError reports whether a new session solves the error (KIP-227, KIP-516).
func sessionError(code kafka.ErrorCode) bool {
	switch code {
	case kafka.FetchSessionIDNotFound, kafka.InvalidFetchSessionEpoch, kafka.FetchSessionTopicIDError:
		return true
	}
	return false
}

// reset makes the next request include all partitions. It keeps the id of the session, so that the broker closes the old session when
// it opens the new one.
func (s *incremental) reset() {
	s.epoch = 0
}

// prepare returns the client to use. For a topic without an id, from before Kafka 2.8, it reconnects with versions that do not need
// topic ids.
func (s *session) prepare(wanted []fetcher.Want, ask fetcher.Ask) (*kgo.Client, error) {
	if err := s.cluster.gate(); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errClosed
	}
	if s.byName || ask.Changed != nil || !withoutID(wanted) {
		return s.client, nil
	}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(fetchKey, lastByName)
	client, err := s.newClient(kgo.MaxVersions(versions))
	if err != nil {
		return nil, err
	}
	s.cluster.free(s.address, s.cached.Swap(0))
	s.client.Close()
	s.client, s.byName, s.id = client, true, 0
	s.inUse.Store(false)
	s.reset()
	return client, nil
}

func withoutID(wanted []fetcher.Want) bool {
	for i := range wanted {
		if wanted[i].TopicID.IsZero() {
			return true
		}
	}
	return false
}

// request builds a request with the difference between the session of the broker and the wanted partitions, and stores it as sent.
// After any failure, the next request has all partitions.
func (s *incremental) request(wanted []fetcher.Want, ask fetcher.Ask) *kmsg.FetchRequest {
	if s.epoch == 0 {
		s.sent = make(map[kafka.TopicPartition]fetcher.Want, len(wanted))
		s.names, s.last = make(map[kafka.TopicID]string), s.last[:0]
	}
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis = int32(min(ask.MaxWait.Milliseconds(), math.MaxInt32))
	req.MinBytes = int32(max(ask.MinBytes, 0))
	req.MaxBytes = int32(min(ask.MaxBytes, math.MaxInt32))
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	var topic *kmsg.FetchRequestTopic
	for _, i := range s.changed(wanted, ask) {
		w := &wanted[i]
		old, ok := s.sent[w.TopicPartition]
		if ok && old == *w {
			continue
		}
		if ok && old.TopicID != w.TopicID { // the topic was created again, and the old one would stay in the session of the broker
			s.reset()
			return s.request(wanted, ask)
		}
		s.sent[w.TopicPartition] = *w
		if topic == nil || topic.Topic != w.TopicPartition.Topic {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = w.TopicPartition.Topic, w.TopicID
			req.Topics = append(req.Topics, t)
			topic = &req.Topics[len(req.Topics)-1]
			s.names[w.TopicID] = t.Topic
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = w.TopicPartition.Partition
		p.CurrentLeaderEpoch = int32(w.CurrentEpoch)
		p.LastFetchedEpoch = int32(w.LastEpoch)
		p.FetchOffset = int64(w.Offset)
		p.PartitionMaxBytes = int32(min(w.MaxBytes, math.MaxInt32))
		topic.Partitions = append(topic.Partitions, p)
	}
	if len(s.sent) > len(wanted) {
		req.ForgottenTopics = s.forget(wanted)
	}
	return req
}

// changed returns the indexes of the wanted partitions that can differ from the last request, and remembers them for the next one.
func (s *incremental) changed(wanted []fetcher.Want, ask fetcher.Ask) (list []int) {
	if ask.Changed != nil && s.epoch > 1 { // the first request of a session can have another order, see inTurn
		for _, i := range ask.Changed {
			s.last[i] = wanted[i]
		}
		return ask.Changed
	}
	for i := range wanted {
		if i >= len(s.last) || s.last[i] != wanted[i] {
			list = append(list, i)
		}
	}
	s.last = append(s.last[:0], wanted...)
	return list
}

// forget removes partitions from the session that are no longer wanted.
func (s *incremental) forget(wanted []fetcher.Want) []kmsg.FetchRequestForgottenTopic {
	still := make(map[kafka.TopicPartition]struct{}, len(wanted))
	for i := range wanted {
		still[wanted[i].TopicPartition] = struct{}{}
	}
	var list []kmsg.FetchRequestForgottenTopic
	for tp, old := range s.sent {
		if _, ok := still[tp]; ok {
			continue
		}
		delete(s.sent, tp)
		if n := len(list); n == 0 || list[n-1].Topic != tp.Topic {
			t := kmsg.NewFetchRequestForgottenTopic()
			t.Topic, t.TopicID = tp.Topic, old.TopicID
			list = append(list, t)
		}
		last := &list[len(list)-1]
		last.Partitions = append(last.Partitions, tp.Partition)
	}
	return list
}

// took stores the session id and epoch for the next request.
func (s *incremental) took(answer *kmsg.FetchResponse) {
	s.id = answer.SessionID
	switch {
	case s.id == 0: // the broker has no room for a session, so each request has all partitions
		s.epoch = 0
	case s.epoch == math.MaxInt32:
		s.epoch = 1
	default:
		s.epoch++
	}
}

// read converts a response. It drops partitions that were not requested.
func (s *incremental) read(answer *kmsg.FetchResponse) []fetcher.Fetched {
	count := 0
	for i := range answer.Topics {
		count += len(answer.Topics[i].Partitions)
	}
	count = min(count, len(s.sent))
	seen := make(map[kafka.TopicPartition]struct{}, count)
	list := make([]fetcher.Fetched, 0, count)
	for i := range answer.Topics {
		t := &answer.Topics[i]
		name := t.Topic
		if answer.Version > lastByName {
			name = s.names[kafka.TopicID(t.TopicID)]
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			tp := kafka.TopicPartition{Topic: name, Partition: p.Partition}
			want, ok := s.sent[tp]
			if _, again := seen[tp]; again || !ok {
				continue
			}
			seen[tp] = struct{}{}
			list = append(list, fetcher.Fetched{
				TopicPartition: tp,
				Offset:         want.Offset,
				Err:            answered(p.ErrorCode, "partition %s", tp),
				HighWatermark:  kafka.Offset(p.HighWatermark),
				LogStart:       kafka.Offset(p.LogStartOffset),
				LastStable:     kafka.Offset(p.LastStableOffset),
				Diverging:      p.DivergingEpoch.EndOffset >= 0,
				Batches:        p.RecordBatches,
			})
		}
	}
	return list
}

// String returns a description for logs.
func (s *session) String() string {
	return fmt.Sprintf("fetch session %d to broker %d at %s", s.id, s.broker, s.address)
}
