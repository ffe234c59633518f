package forward

import (
	"context"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/link/remote/source"
)

const (
	// StreamsMax is how many connections one link and broker have to each broker of the source. More clients share them.
	StreamsMax = 16
	// unansweredMax is how many requests of one connection are on their way at once.
	unansweredMax = 256
	// queuedMax limits the bytes that wait for a connection. Each batch counts with flightBytes more than its size.
	queuedMax   = 64 << 20
	flightBytes = 1 << 10
	// silenceLeast is how long a connection stays open without a response, so that one impatient client does not fail the others.
	silenceLeast = 10 * time.Second
)

// route names a stream. A client always has the same slot.
type route struct {
	broker int32
	slot   uint32
}

// stream sends requests to one broker in order, without waiting for earlier responses. It exists while it has requests.
type stream struct {
	forwarder *Forwarder
	route     route
	wake      chan struct{} // room for one: queue has grown
	queue     []*request    // guarded by Forwarder.mu
}

func (f *Forwarder) enqueue(to route, rq *request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ctx.Err() != nil {
		return // that ends its batches
	}
	s := f.streams[to]
	if s == nil {
		s = &stream{forwarder: f, route: to, wake: make(chan struct{}, 1)}
		f.streams[to] = s
		f.work.Go(s.run)
	}
	s.queue = append(s.queue, rq)
	wakeup.Send(s.wake)
}

func (s *stream) run() {
	for more := true; more; more = !s.retire() {
		conn, err := s.connect()
		if err == nil {
			s.serve(conn)
			continue
		}
		for rq := s.take(); rq != nil; rq = s.take() {
			s.forwarder.memory.Release(rq.bytes)
			rq.fail(unsent(err))
		}
	}
}

func (s *stream) connect() (source.Producer, error) {
	src, err := s.forwarder.link.ForwardSource()
	if err != nil {
		return nil, err
	}
	return src.Producer(s.forwarder.ctx, s.route.broker)
}

// retire removes the stream if it has no requests.
func (s *stream) retire() bool {
	s.forwarder.mu.Lock()
	defer s.forwarder.mu.Unlock()
	if len(s.queue) == 0 {
		delete(s.forwarder.streams, s.route)
	}
	return len(s.queue) == 0
}

// take returns the next request, or nil.
func (s *stream) take() (rq *request) {
	s.forwarder.mu.Lock()
	defer s.forwarder.mu.Unlock()
	if len(s.queue) > 0 {
		rq, s.queue[0] = s.queue[0], nil
		s.queue = s.queue[1:]
	}
	return rq
}

// serve uses a connection until nothing is left to send, or it must be replaced. It waits for all responses, so that no request on the next
// connection overtakes one on this.
func (s *stream) serve(conn source.Producer) {
	defer conn.Release()
	defer context.AfterFunc(s.forwarder.ctx, conn.Abort)()
	sent, answered := make(chan *request, unansweredMax), make(chan struct{}, unansweredMax)
	defer close(sent)
	s.forwarder.work.Go(func() {
		for rq := range sent {
			receive(conn, rq)
			answered <- struct{}{}
		}
	})
	for rq, unanswered := s.take(), 0; rq != nil || unanswered > 0; {
		if rq == nil {
			select {
			case <-answered:
				unanswered--
			case <-s.wake:
			}
		} else if err := s.write(conn, rq); err != nil {
			rq.fail(uncertain(err))
		} else {
			sent <- rq
			unanswered++
		}
		rq = nil
		if unanswered < unansweredMax && conn.Usable() {
			rq = s.take()
		}
	}
}

func (s *stream) write(conn source.Producer, rq *request) error {
	defer s.forwarder.memory.Release(rq.bytes)
	topics := rq.topics()
	rq.records = nil
	if len(topics) == 0 {
		return context.DeadlineExceeded
	}
	return conn.Send(topics)
}

func receive(conn source.Producer, rq *request) {
	silence := time.AfterFunc(max(time.Until(rq.flights[0].Deadline), silenceLeast), conn.Abort)
	resp, err := conn.Receive()
	silence.Stop()
	if err != nil {
		rq.fail(uncertain(err))
		return
	}
	rq.answer(resp)
}
